/** Parses the event class letters of notify-keyspace-events. */
import { SettingError } from "../../base/settings/settings.ts";

export interface WantedEvents {
  /** Whether to publish on the __keyspace channels (K) and on the __keyevent channels (E). */
  readonly byKey: boolean;
  readonly byEvent: boolean;
  /**
   * The letters of the event classes. g: generic, $: string, l: list, s: set, h: hash, z: sorted
   * set, x: expired, e: evicted, t: stream, d: JSON, n: new key, m: key miss.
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
      "notifyKeyspaceEvents",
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

/** Removes the letters that this version does not know from another member's setting. */
export const knownLetters = (letters: string): string =>
  [...letters].filter((letter) => ORDER.includes(letter)).join("");

/** Returns true if any events are enabled that commands produce, beyond expiry and eviction. */
export const wantsCommands = ({ classes }: WantedEvents): boolean =>
  [...classes].some((letter) => !"xeKE".includes(letter));

/** The error for event classes that a ring cannot produce. */
export const UNSUPPORTED_IN_RING =
  "this ring sends notifications only for expired keys (Kx, Ex or KEx) and evicted keys (e), because it has backends or Dynomite members, or has not switched to all data types yet; without backends, use RINGLET CHANGES";
