/** Which events of keys notify-keyspace-events asks for, in Redis's letters. */
import { SettingError } from "../../base/settings/settings.ts";

/** g: any type, $: strings, l: lists, s: sets, h: hashes, z: sorted sets, x: expired, e: evicted, t: streams, n: new keys, m: missed keys. */
export type EventClass = "g" | "$" | "l" | "s" | "h" | "z" | "x" | "e" | "t" | "n" | "m";

export interface WantedEvents {
  /** Whether they are told in the channels of keys, and in those of events. */
  readonly byKey: boolean;
  readonly byEvent: boolean;
  readonly classes: ReadonlySet<string>;
}

/** Those that A stands for; d is for types of modules. */
const ALL = "g$lshzxetd";
const ORDER = "g$lshzxetdnKEm";

/** The letters in Redis's order, as CONFIG GET tells them. Throws SettingError. */
export function eventLetters(setting: string): string {
  const text = setting.trim().replaceAll("A", ALL);
  if ([...text].some((letter) => !ORDER.includes(letter))) {
    throw new SettingError(
      "keyspaceEvents",
      "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.",
    );
  }
  const letters = [...ORDER].filter((letter) => text.includes(letter)).join("");
  return letters.replace(ALL, "A");
}

/** What a setting asks for; nothing where no channels are named. Throws SettingError. */
export function wantedEvents(setting: string): WantedEvents {
  const letters = eventLetters(setting).replace("A", ALL);
  const [byKey, byEvent] = [letters.includes("K"), letters.includes("E")];
  return { byKey, byEvent, classes: new Set(byKey || byEvent ? letters : "") };
}

/** Whether a setting asks for more than the keys that expire and are evicted, of which rings tell. */
export const wantsCommands = (setting: string): boolean =>
  [...wantedEvents(setting).classes].some((letter) => !"xeKEd".includes(letter));
