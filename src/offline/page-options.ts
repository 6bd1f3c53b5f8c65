/** The options of an offline page, and their validation. */

import { RingletError } from "../base/errors.ts";
import { type OptionReader, type OptionTable, readOptions } from "../base/options/options.ts";
import {
  choice,
  passwordOf,
  type SizeOption,
  size,
  text,
  texts,
  wholeNumber,
} from "../base/options/readers.ts";
import { SettingError } from "../base/settings/setting-error.ts";
import { checkPrefixes } from "../client/prefixes.ts";
import { type AnyFormat, REPLY_FORMATS } from "../client/reply-format.ts";
import { MAX_DATABASES } from "../store/kernel/kernel.ts";

export interface OfflinePageOptions {
  /**
   * The server's WebSocket address: `ws://host:port`, or `wss://host:port` for TLS. For a strict
   * database, list several members. If one is unreachable, the page tries the next.
   */
  readonly connect: string | URL | readonly string[];
  /** The page holds every key that starts with one of these prefixes. "" selects all keys. */
  readonly prefixes: string | readonly string[];
  /**
   * A ticket (JWT) or the server's password. A function is called for each new connection, and
   * again before its ticket expires. Default: none.
   */
  readonly password?: string | (() => string | Promise<string>) | undefined;
  /**
   * The name of the page's local storage. Tabs with the same name share their data and one
   * connection. Use a different name for each user and each server, because a page can read
   * its storage without a ticket. openPage() fails without a name.
   */
  readonly name?: string | undefined;
  /** The database number on the server. Default: 0. */
  readonly database?: number | undefined;
  /** The maximum memory that the keys under the prefixes may use. Default: "32mb". */
  readonly maxBytes?: SizeOption | undefined;
  /** The maximum number of writes that the server has not confirmed. Default: 10,000. */
  readonly maxPendingWrites?: number | undefined;
}

/** Validated OfflinePageOptions. */
export interface PageOptions {
  readonly addresses: readonly string[];
  /** Sorted. No prefix starts with another one. */
  readonly prefixes: readonly string[];
  readonly password: () => string | Promise<string>;
  readonly name: string;
  readonly database: number;
  readonly maxBytes: number;
  readonly maxPendingWrites: number;
  /** The format of the calls that have no option `as`. */
  readonly as?: AnyFormat | undefined;
}

/**
 * Validates the options of an offline page. `others` holds the runtime's additional options. Throws
 * RingletError BAD_SETTING or BAD_URL.
 */
export function readPageOptions(options: unknown, others: OptionTable = {}): PageOptions {
  const read = readOptions({ ...others, ...READERS }, options, NAMING);
  const { connect: addresses = [] } = read;
  if (addresses.length === 0) {
    throw new SettingError(
      "connect",
      "the server's address is required, as in wss://host:port. For a database without a server, use openLocal() from ringlet/local",
    );
  }
  const prefixes = checkPrefixes(read.prefixes);
  for (const address of addresses) {
    if (URL.canParse(address) && /^wss?:$/.test(new URL(address).protocol)) continue;
    throw new RingletError(
      "BAD_URL",
      `${address} is not a valid server address: use ws://host:port or wss://host:port`,
    );
  }
  if (!read.name?.trim()) {
    throw new SettingError(
      "name",
      'the name of the storage is required. Use one for each user, as in "todo-ada", so that the next user of the browser cannot read the data. Pages that were opened without a name have their data and unsent writes under the name "ringlet"',
    );
  }
  return {
    addresses,
    prefixes,
    password: read.password ?? (() => ""),
    name: read.name,
    database: read.database ?? 0,
    maxBytes: read.maxBytes ?? 32 * MIB,
    maxPendingWrites: read.maxPendingWrites ?? 10_000,
    as: read.as,
  };
}

const MIB = 1024 * 1024;

/** Accepts a URL object, a string or an array of strings. */
const urls: OptionReader<readonly string[]> = (value, at) =>
  texts(value instanceof URL ? value.href : value, at);

const READERS = {
  connect: urls,
  prefixes: texts,
  password: passwordOf,
  name: text,
  database: wholeNumber(0, MAX_DATABASES - 1),
  maxBytes: size(1024, 256 * MIB),
  maxPendingWrites: wholeNumber(1, 100_000),
  as: choice(REPLY_FORMATS),
} as const;

const NAMING = { alsoCalled: { url: "connect", prefix: "prefixes", ticket: "password" } } as const;
