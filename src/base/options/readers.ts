/** Validators for common option types, for use with readOptions(). */
import { type HostPort, LOCAL_HOST, parseAddress } from "../host-port.ts";
import { nearestOf } from "../nearest.ts";
import { parseBytes } from "../settings/setting.ts";
import { SettingError } from "../settings/setting-error.ts";
import {
  type OptionReader,
  type OptionTable,
  type ReadOptions,
  readOptions,
  wrongOption,
} from "./options.ts";

/** An address, as "host:port" or `{ host, port }`. The host defaults to 127.0.0.1. */
export type AddressOption = string | { readonly host?: string | undefined; readonly port: number };

export const text: OptionReader<string> = (value, at) => {
  if (typeof value === "string") return value;
  throw wrongOption(at, "a string", value);
};

/** Accepts a string or an array of strings. */
export const texts: OptionReader<readonly string[]> = (value, at) => {
  if (typeof value === "string") return [value];
  if (!Array.isArray(value)) throw wrongOption(at, "a string or an array of strings", value);
  return value.map((each, i) => text(each, `${at}[${i}]`));
};

export const truth: OptionReader<boolean> = (value, at) => {
  if (typeof value === "boolean") return value;
  throw wrongOption(at, "true or false", value);
};

export function wholeNumber(min: number, max: number): OptionReader<number> {
  return (value, at) => {
    const wanted = `a whole number from ${min} to ${max}`;
    if (typeof value !== "number") throw wrongOption(at, wanted, value);
    if (Number.isInteger(value) && value >= min && value <= max) return value;
    throw new SettingError(at, `expected ${wanted}, not ${value}`);
  };
}

/**
 * A size: a number of bytes, or a string with a unit as in redis.conf, such as "100mb". The units
 * k, m and g are powers of 1000, and kb, mb and gb are powers of 1024.
 */
export type SizeOption = number | string;

/** Accepts a size from `min` to `max` bytes. */
export function size(min: number, max: number): OptionReader<number> {
  const read = wholeNumber(min, max);
  return (value, at) => {
    if (typeof value !== "string") return read(value, at);
    const bytes = parseBytes(value);
    if (bytes !== undefined && bytes >= min && bytes <= max) return bytes;
    const wanted =
      bytes === undefined
        ? 'a whole number with an optional unit (b, k, kb, m, mb, g or gb), as in "100mb"'
        : `a size from ${min} to ${max} bytes`;
    throw new SettingError(at, `expected ${wanted}, not ${JSON.stringify(value)}`);
  };
}

export function choice<Choice extends string>(choices: readonly Choice[]): OptionReader<Choice> {
  return (value, at) => {
    // Accept a number for a numeric choice such as "2".
    const meant = typeof value === "number" ? String(value) : value;
    const found = choices.find((known) => known === meant);
    if (found !== undefined) return found;
    const wanted = `one of ${choices.join(", ")}`;
    if (typeof value !== "string") throw wrongOption(at, wanted, value);
    throw new SettingError(at, `expected ${wanted}${nearestOf(value, choices)}`);
  };
}

/** Accepts a function or, if `methods` are given, an object with those methods. */
export function callable<T>(...methods: readonly string[]): OptionReader<T> {
  return (value, at) => {
    const wanted =
      methods.length === 0 ? "a function" : `an object with the methods ${methods.join(", ")}`;
    const isRight =
      methods.length === 0
        ? typeof value === "function"
        : value !== null &&
          (typeof value === "object" || typeof value === "function") &&
          methods.every((name) => typeof (value as Record<string, unknown>)[name] === "function");
    if (isRight) return value as T;
    throw wrongOption(at, wanted, value);
  };
}

/** Accepts a password, or a function that returns the current password. */
export const passwordOf: OptionReader<() => string> = (value, at) => {
  if (typeof value === "string") return () => value;
  if (typeof value === "function") return value as () => string;
  throw wrongOption(at, "a string or a function that returns one", value);
};

/** Accepts a nested options object. */
export function group<Table extends OptionTable>(table: Table): OptionReader<ReadOptions<Table>> {
  return (value, at) => readOptions(table, value, { at });
}

const PORT = wholeNumber(0, 65_535);
const ADDRESS_PARTS = { host: text, port: PORT };

/** Accepts an address to listen on or connect to. */
export const address: OptionReader<HostPort> = (value, at) => {
  const wanted = `"host:port", as in "${LOCAL_HOST}:8102", or { host, port }`;
  if (typeof value === "string") {
    const found = parseAddress(value);
    if (found !== undefined) return found;
    throw new SettingError(at, `${JSON.stringify(value)} is not an address: expected ${wanted}`);
  }
  if (typeof value !== "object" || value === null) throw wrongOption(at, wanted, value);
  const { host = "", port } = readOptions(ADDRESS_PARTS, value, { at });
  if (port === undefined)
    throw new SettingError(`${at}.port`, "a port is required: use 0 for any free port");
  return { host: host.replace(/^\[(.*)\]$/, "$1") || LOCAL_HOST, port };
};

/** Accepts an address, or false for no listener. */
export const addressOrFalse: OptionReader<HostPort | false> = (value, at) =>
  value === false ? false : address(value, at);

/** Accepts an address, or "off" or false for no listener. */
export const addressOrOff: OptionReader<HostPort | undefined> = (value, at) =>
  value === "off" || value === false ? undefined : address(value, at);
