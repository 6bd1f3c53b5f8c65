// Parsers for the values of configuration keys. A reader returns undefined for an invalid value,
// after reporting the error, and for a value that counts as unset.

import type { UnixSocket } from "../backend/options.ts";
import { RingletError } from "../base/errors.ts";
import { formatHostPort, type HostPort, parseAddress } from "../base/host-port.ts";
import { nearestOf } from "../base/nearest.ts";
import { type Setting, wantedBy } from "../base/settings/setting.ts";
import { SETTINGS, type SettingName, type SettingValues } from "../base/settings/setting-table.ts";
import { parseSetting, SettingError } from "../base/settings/settings.ts";
import { splitPeers } from "../cluster/placement/cluster-readers.ts";
import { parseSeed, type Seed, shown, splitTokens } from "../cluster/placement/seed.ts";
import { checkName } from "../cluster/placement/topology.ts";
import {
  BIND_WANTED,
  PERMISSIONS_WANTED,
  PORT_WANTED,
  parsePermissions,
  parsePort,
  splitBind,
} from "./client-listeners.ts";
import type { Findings, Position } from "./diagnostic.ts";
import type { Value } from "./document.ts";

/** The key being read, and the collector for its errors. */
export interface Reading {
  readonly key: string;
  readonly findings: Findings;
}

export type Reader<T> = (value: Value, reading: Reading) => T | undefined;

/** A text and its position. */
export interface Placed {
  readonly at: Position;
  readonly text: string;
}

/** Reads any single value. */
export function text(): Reader<string> {
  return (value, reading) => scalarOf(value, reading)?.text;
}

/** Reads an integer. As in Dynomite, 0 means unset. */
export function count(bounds: {
  readonly min?: number;
  readonly max: number;
  readonly multipleOf?: number;
}): Reader<number> {
  const { min = 1, max, multipleOf = 1 } = bounds;
  const wanted = `a whole number from ${min} to ${max}${multipleOf === 1 ? "" : `, a multiple of ${multipleOf}`}, or 0 for the default`;
  return (value, reading) => {
    const found = scalarOf(value, reading);
    if (found === undefined) return undefined;
    const digits = normalizedWord(found);
    const number = /^\d{1,15}$/.test(digits) ? Number(digits) : Number.NaN;
    if (number === 0) return undefined;
    if (number >= min && number <= max && number % multipleOf === 0) return number;
    return refuse(found, reading, wanted);
  };
}

/** Reads true or false, as in Dynomite, and also yes or no. */
export function truth(): Reader<boolean> {
  return (value, reading) => {
    const found = scalarOf(value, reading);
    if (found === undefined) return undefined;
    const truth = truthOf(normalizedWord(found));
    return truth ?? refuse(found, reading, "true or false");
  };
}

/**
 * Reads one of `choices`, treating - as _. The names in `ignored` are accepted with a warning, and
 * replaced by `ignored.instead`.
 */
export function choice<Choice extends string>(
  choices: readonly Choice[],
  ignored:
    | { readonly names: readonly string[]; readonly instead: NoInfer<Choice> }
    | undefined = undefined,
): Reader<Choice> {
  return (value, reading) => {
    const found = scalarOf(value, reading);
    if (found === undefined) return undefined;
    const underscored = normalizedWord(found).replaceAll("-", "_");
    const known = choices.find((name) => name === underscored);
    if (known !== undefined) return known;
    if (ignored?.names.includes(found.text) === true) {
      const { key, findings } = reading;
      findings.warn(
        found.at,
        key,
        `${key} has no effect: Dynomite ignores ${found.text}, and ${ignored.instead} is used`,
      );
      return ignored.instead;
    }
    return refuse(found, reading, `one of ${choices.join(", ")}${nearestOf(found.text, choices)}`);
  };
}

/** Normalizes a word to lower case, and converts the full-width letters of East Asian keyboards. */
const normalizedWord = ({ text }: Placed): string => text.normalize("NFKC").toLowerCase();

/** Reads one of several words, and returns the value that it maps to. */
export function word<T>(meanings: Readonly<Record<string, T>>): Reader<T> {
  return (value, reading) => {
    const found = scalarOf(value, reading);
    if (found === undefined) return undefined;
    const word = normalizedWord(found);
    if (Object.hasOwn(meanings, word)) return meanings[word];
    const words = Object.keys(meanings);
    return refuse(found, reading, `one of ${words.join(", ")}${nearestOf(found.text, words)}`);
  };
}

/** Reads an address to listen on or connect to. */
export function address(): Reader<HostPort> {
  return (value, reading) => {
    const found = scalarOf(value, reading);
    return found === undefined ? undefined : addressOf(found, reading);
  };
}

/** Reads an address to listen on, or `off`. */
export function addressOrOff(): Reader<HostPort | "off"> {
  return (value, reading) => {
    const found = scalarOf(value, reading);
    if (found === undefined) return undefined;
    return normalizedWord(found) === "off" ? "off" : addressOf(found, reading, ", or off");
  };
}

/** Reads the hosts of `bind`, from a string or a list. */
export function bindHosts(): Reader<readonly string[]> {
  return (value, reading) => {
    const found = value.kind === "list" ? textsOf(value, reading) : [scalarOf(value, reading)];
    if (found.includes(undefined)) return undefined;
    const text = found.map((one) => one?.text).join(" ");
    return splitBind([text]) ?? refuse({ at: value.at, text }, reading, BIND_WANTED);
  };
}

/** Reads the entries of `peers`, from a string or a list. */
export function peers(): Reader<readonly string[]> {
  return (value, reading) => {
    const found = value.kind === "list" ? textsOf(value, reading) : [scalarOf(value, reading)];
    return found.flatMap((one) => splitPeers(one?.text ?? ""));
  };
}

/** Reads the octal permissions of a file. */
export function permissions(): Reader<number> {
  return (value, reading) => {
    const found = scalarOf(value, reading);
    return found && (parsePermissions(found.text) ?? refuse(found, reading, PERMISSIONS_WANTED));
  };
}

/** Reads a port, which may be 0. */
export function port(): Reader<number> {
  return (value, reading) => {
    const found = scalarOf(value, reading);
    return found && (parsePort(normalizedWord(found)) ?? refuse(found, reading, PORT_WANTED));
  };
}

/** Reads the two characters that delimit a hash tag. */
export function hashTag(): Reader<string> {
  return (value, reading) => {
    if (value.kind === "mapping") {
      const { key, findings } = reading;
      findings.error(
        value.at,
        key,
        `${key} must be in quotes, as in ${key}: '{}': without them YAML takes braces for a mapping`,
      );
      return undefined;
    }
    const found = scalarOf(value, reading);
    if (found === undefined || /^[\x21-\x7e]{2}$/.test(found.text)) return found?.text;
    return refuse(found, reading, "exactly two ASCII characters, as in '{}'");
  };
}

/** Reads the name of a cluster, datacenter or rack. */
export function name(what: string): Reader<string> {
  return (value, reading) => {
    const found = scalarOf(value, reading);
    if (found === undefined) return undefined;
    return orRefused(found, reading, () => checkName(what, found.text));
  };
}

/**
 * Reads tokens from a comma-separated string or a list. They are validated once the hash function
 * is known.
 */
export function tokens(): Reader<readonly Placed[]> {
  return (value, reading) => {
    const texts = value.kind === "list" ? textsOf(value, reading) : [scalarOf(value, reading)];
    return texts.flatMap((found) =>
      found === undefined
        ? []
        : splitTokens(found.text).map((token) => ({ at: found.at, text: token })),
    );
  };
}

/** A seed as written, with its parsed form. */
export interface PlacedSeed extends Placed {
  readonly seed: Seed;
}

/** Reads a list of seeds. Their tokens are validated once the hash function is known. */
export function seeds(): Reader<readonly PlacedSeed[]> {
  return (value, reading) =>
    textsOf(value, reading).flatMap((found) => {
      const seed = orRefused(found, reading, () => {
        const seed = parseSeed(found.text);
        checkName("rack", seed.rack);
        checkName("datacenter", seed.datacenter);
        return seed;
      });
      return seed === undefined ? [] : [{ ...found, seed }];
    });
}

/** Reads a list of strings. */
export function texts(): Reader<readonly Placed[]> {
  return textsOf;
}

/** The address and name of a backend. */
export interface PlacedServer {
  readonly at: Position;
  readonly address: HostPort | UnixSocket;
  readonly name: string;
}

/**
 * Reads a list with exactly one `host:port:weight [name]` or `/path:weight [name]`. The weight is
 * ignored.
 */
export function server(): Reader<PlacedServer> {
  return (value, reading) => {
    const found = textsOf(value, reading);
    const [first, second] = found;
    if (second !== undefined) {
      const { key, findings } = reading;
      findings.error(
        second.at,
        key,
        `${key} must name exactly one server, and names ${found.length}: remove the others`,
      );
    }
    return first === undefined ? undefined : serverOf(first, reading);
  };
}

/** Reads the value of a node setting. */
export function setting<Name extends SettingName>(settingName: Name): Reader<SettingValues[Name]> {
  const facts: Setting = SETTINGS[settingName];
  return (value, reading) => {
    const found = scalarOf(value, reading);
    if (found === undefined) return undefined;
    const written = facts.type === "text" ? found.text.trim() : normalizedWord(found).trim();
    const truth = facts.type === "boolean" ? truthOf(written) : undefined;
    try {
      return parseSetting(settingName, truth === undefined ? written : truth ? "yes" : "no");
    } catch (error) {
      if (!(error instanceof SettingError)) throw error;
      return refuse(found, reading, wantedBy(facts, found.text));
    }
  };
}

/** Reads a setting for which 0 means unset, as in Dynomite. */
export function countSetting<Name extends SettingName>(
  settingName: Name,
): Reader<SettingValues[Name]> {
  const read = setting(settingName);
  return (value, reading) =>
    value.kind === "text" && /^0+$/.test(value.text) ? undefined : read(value, reading);
}

function truthOf(text: string): boolean | undefined {
  switch (text) {
    case "true":
    case "yes":
      return true;
    case "false":
    case "no":
      return false;
    default:
      return undefined;
  }
}

function addressOf(found: Placed, reading: Reading, also = ""): HostPort | undefined {
  const address = parseAddress(found.text.normalize("NFKC"));
  if (address !== undefined && address.port > 0) return address;
  if (found.text.startsWith("/")) {
    const { key, findings } = reading;
    findings.error(
      found.at,
      key,
      `${key} cannot be a Unix socket: give host:port, as in 127.0.0.1:8102${also}. For Redis clients, there is the key unixsocket`,
    );
    return undefined;
  }
  return refuse(
    found,
    reading,
    `host:port, as in 127.0.0.1:8102, with a port from 1 to 65535${also}`,
  );
}

/**
 * Matches a server entry. Dynomite parses it from the right, so an IPv6 address needs no brackets.
 */
const SERVER = /^(?<path>\/.*):\d+$|^(?<host>\[[^\]\s]+\]|[^\s[\]/]+):(?<port>\d{1,5}):\d+$/;

function serverOf(found: Placed, reading: Reading): PlacedServer | undefined {
  const [head = "", ...names] = found.text.trim().split(/\s+/);
  const { path, host, port } = SERVER.exec(head)?.groups ?? {};
  const name = names[0];
  if (names.length <= 1 && path !== undefined) {
    return { at: found.at, address: { path }, name: name ?? path };
  }
  const number = Number(port);
  if (names.length > 1 || host === undefined || number < 1 || number > 65_535) {
    return refuse(
      found,
      reading,
      "host:port:weight, as in 127.0.0.1:6379:1, or /path:weight, optionally followed by a space and a name",
    );
  }
  const address = { host: host.replace(/^\[|\]$/g, ""), port: number };
  return { at: found.at, address, name: name ?? formatHostPort(address) };
}

/** Returns the text of a single value, or reports an error for any other kind of value. */
function scalarOf(value: Value, { key, findings }: Reading): Placed | undefined {
  switch (value.kind) {
    case "text":
      return value;
    case "refused":
      return undefined;
    case "nothing":
      findings.error(
        value.at,
        key,
        value.isComment
          ? `${key} has no value, since # begins a comment: put a value that begins with it in quotes`
          : `${key} has no value: give it one, or remove it`,
      );
      return undefined;
    case "list":
      findings.error(value.at, key, `${key} cannot be a list: give one value, without - or [ ]`);
      return undefined;
    case "mapping":
      findings.error(
        value.at,
        key,
        `${key} cannot have keys of its own: give one value, in quotes if it begins with { or [`,
      );
      return undefined;
  }
}

function textsOf(value: Value, reading: Reading): Placed[] {
  if (value.kind === "refused") return [];
  if (value.kind !== "list") {
    const { key, findings } = reading;
    findings.error(
      value.at,
      key,
      `${key} must be a list: give each value on a line of its own below it, after - and a space`,
    );
    return [];
  }
  return value.items.flatMap((item) => scalarOf(item, reading) ?? []);
}

function refuse(found: Placed, { key, findings }: Reading, wanted: string): undefined {
  findings.error(found.at, key, `${key} cannot be ${shown(found.text)}: give ${wanted}`);
  return undefined;
}

/** Returns the result of `read`, or reports its RingletError under the key. */
function orRefused<T>(found: Placed, { key, findings }: Reading, read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    findings.error(found.at, key, `${key}: ${error.message}`);
    return undefined;
  }
}
