/** The options of an edge node, and their validation. */
import { RingletError } from "../base/errors.ts";
import { type OptionReader, type OptionTable, readOptions } from "../base/options/options.ts";
import { choice, passwordOf, texts, wholeNumber } from "../base/options/readers.ts";
import { type AnyFormat, REPLY_FORMATS } from "../client/reply-format.ts";
import type { PasswordSource } from "./tickets.ts";

/** The options that clients and edge nodes have in common. */
export interface RemoteOptions {
  /**
   * The password (`--requirepass`) or a ticket (JWT). A function is called for each new connection,
   * and again before its ticket expires. Default: none.
   */
  readonly password?: string | (() => string | Promise<string>) | undefined;
  /** The database of the calls that have no option `database`. Default: 0. */
  readonly database?: number | undefined;
}

export interface EdgeNodeOptions extends RemoteOptions {
  /** Selects an edge node instead of a node that stores data. */
  readonly role: "edge";
  /**
   * The `--web-listen` address of one or more members: `ws://host:port`, or `wss://host:port` for
   * TLS. If a member is unreachable, the node tries the next address.
   */
  readonly connect: string | readonly string[];
}

/** Validated EdgeNodeOptions. */
export interface EdgeOptions {
  readonly addresses: readonly string[];
  readonly password: PasswordSource;
  readonly database: number | undefined;
  readonly as: AnyFormat | undefined;
}

/**
 * Validates the options of an edge node. `others` holds the runtime's additional options. Throws
 * RingletError EDGE_CANNOT for options that only members support, BAD_SETTING for other unknown
 * options, or BAD_URL.
 */
export function readEdgeOptions(options: unknown, others: OptionTable): EdgeOptions {
  const foreign = Object.keys(options ?? {}).find((name) => MEMBER_OPTIONS.test(name));
  if (foreign !== undefined) {
    throw new RingletError(
      "EDGE_CANNOT",
      `an edge node does not support "${foreign}": it connects to a member, which stores the data. ${MEMBER_HINT}`,
    );
  }
  const read = readOptions({ ...READERS, ...others }, options ?? {}, NAMING);
  const { role, connect, password, database, as } = read;
  if (role === undefined || connect === undefined) {
    throw new RingletError(
      "EDGE_CANNOT",
      `only an edge node can be created here: { role: "edge", connect: "wss://…" }. ${MEMBER_HINT}`,
    );
  }
  if (connect.length === 0) throw badUrl("[]");
  for (const address of connect) {
    if (!URL.canParse(address) || !/^wss?:$/.test(new URL(address).protocol)) throw badUrl(address);
  }
  return { addresses: connect, password: password ?? (() => ""), database, as };
}

/** Accepts a URL object, a string, or an array of both. */
export const urls: OptionReader<readonly string[]> = (value, at) =>
  texts(Array.isArray(value) ? value.map(hrefOf) : hrefOf(value), at);

const hrefOf = (value: unknown): unknown => (value instanceof URL ? value.href : value);

/** Validators for RemoteOptions and `as`. */
export const REMOTE_READERS = {
  password: passwordOf,
  database: wholeNumber(0, 2 ** 31 - 1),
  as: choice(REPLY_FORMATS),
} as const;

const READERS = {
  role: choice(["edge"]),
  connect: urls,
  ...REMOTE_READERS,
} as const;

const NAMING = { alsoCalled: { requirepass: "password", url: "connect" } } as const;

/** Matches options that members support and edge nodes do not. */
const MEMBER_OPTIONS =
  /^(listen|\w+Listen|cluster|tokens|backend|data|dataFolder|bucket\w*|log|logLevel|shutdown)$/;

const MEMBER_HINT =
  "To create a member, which listens, owns tokens, votes and stores data, use createNode() from ringlet/node, ringlet/deno or ringlet/bun, or memberObject() from ringlet/workers";

const badUrl = (address: string): RingletError =>
  new RingletError(
    "BAD_URL",
    `${address} is not a valid member address: use ws://host:port or wss://host:port`,
  );
