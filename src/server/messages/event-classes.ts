/** Parses the event class letters of notify-keyspace-events. */
import { SettingError } from "../../base/settings/settings.ts";

export interface WantedEvents {
  /** Whether to publish on the __keyspace channels (K) and on the __keyevent channels (E). */
  readonly byKey: boolean;
  readonly byEvent: boolean;
  /**
   * The letters of the event classes. g: generic, $: string, l: list, s: set, h: hash, z: sorted
   * set, x: expired, e: evicted, t: stream, n: new key, m: key miss.
   */
  readonly classes: ReadonlySet<string>;
}

/** The classes that "A" stands for. "d" is the class of module types. */
const ALL = "g$lshzxetd";
const ORDER = "g$lshzxetdnKEm";

/** Normalizes the letters to the order that CONFIG GET uses in Redis. Throws SettingError. */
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

/** Parses the setting. No classes are enabled unless K or E is present. Throws SettingError. */
export function wantedEvents(setting: string): WantedEvents {
  const letters = eventLetters(setting).replace("A", ALL);
  const [byKey, byEvent] = [letters.includes("K"), letters.includes("E")];
  return { byKey, byEvent, classes: new Set(byKey || byEvent ? letters : "") };
}

/**
 * Returns true if the setting asks for more than expiration and eviction events, which are all that
 * a ring supports.
 */
export const wantsCommands = (setting: string): boolean =>
  [...wantedEvents(setting).classes].some((letter) => !"xeKEd".includes(letter));
