// Adapts search and JSON to the client libraries of Valkey, which identify themselves with CLIENT
// SETINFO. One reply cannot suit them and the libraries of Redis. Only the client's own member adapts
// a reply, so no stored result depends on the library.

import { fromLatin1, latin1 } from "../base/latin1.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import type { CommandRow } from "../engine/command-table.ts";
import type { LaterReply, LateWrite } from "../engine/kernel-driver.ts";
import type { Arguments } from "../store/arguments.ts";

/** The version that INFO reports to these libraries. */
export const VALKEY_VERSION = "9.1.0";

export interface ValkeyLibrary {
  /** True for GLIDE, which speaks RESP3, but reads some replies only in their RESP2 form. */
  readonly readsOnlyResp2: boolean;
  /** The commands on keys that this file may adapt, and that therefore need the dispatcher. */
  readonly dispatchedCommands: ReadonlySet<string>;
}

/** The other JSON commands have the same form in both protocols. */
const RESP2_JSON = ["json.type", "json.numincrby", "json.nummultby"];

const OTHER: ValkeyLibrary = {
  readsOnlyResp2: false,
  dispatchedCommands: new Set(["json.toggle"]),
};
const GLIDE: ValkeyLibrary = {
  readsOnlyResp2: true,
  dispatchedCommands: new Set(["json.toggle", ...RESP2_JSON]),
};

/** The libraries that are not GLIDE, whatever their version and the suffix of their name. */
const NOT_GLIDE =
  /^(go-redis|ioredis|iovalkey|jedis|lettuce|node-redis|phpredis|predis|redis-(py|rb|rs)|rueidis|se\.redis|valkey-(go|java|py))/i;

/**
 * Recognizes names such as GlideJS, GlidePySync(…) and valkey-py. GLIDE's option libName replaces
 * the name, but not the version, which GLIDE for Node.js reports as "unknown".
 */
export function valkeyLibraryOf(name: string, version: string): ValkeyLibrary | undefined {
  const mayBeGlide = version === "unknown" || /(^|[^a-z])glide/i.test(name);
  if (mayBeGlide && !NOT_GLIDE.test(name)) return GLIDE;
  return /^valkey/i.test(name) ? OTHER : undefined;
}

interface ValkeyClient {
  readonly valkeyLibrary: ValkeyLibrary | undefined;
  readonly database: number;
  readonly transaction: { readonly names: readonly string[] } | undefined;
  needsResp2: boolean;
}

const isSearch = (name: string): boolean => name.startsWith("ft.");

const needsResp2 = ({ valkeyLibrary }: ValkeyClient, name: string): boolean =>
  valkeyLibrary?.readsOnlyResp2 === true && (isSearch(name) || RESP2_JSON.includes(name));

/** Calls `run`, which runs a command of a Valkey library, and adapts its reply. */
export function runForValkeyLibrary(
  client: ValkeyClient,
  { fullName }: CommandRow,
  args: Arguments,
  reply: RespWriter,
  run: () => LaterReply | undefined,
): LaterReply | undefined {
  const isResp2 = needsResp2(client, fullName);
  const queued = fullName === "exec" ? client.transaction?.names : undefined;
  const { database, needsResp2: before } = client;
  // A cluster runs a transaction in one protocol. GLIDE reads all other commands in either.
  client.needsResp2 = isResp2 || queued?.some((name) => needsResp2(client, name)) === true;
  try {
    if (!isResp2 && !isSearch(fullName)) return run();
    // The name of the index is the second argument of these commands, and otherwise the first.
    const at = /^ft\.(cursor|alias(add|update))/.test(fullName) ? 2 : 1;
    const index = at < args.length ? args.text(at).slice(0, MAX_NAME_BYTES) : "";
    const adapted = <T>(to: RespWriter, write: () => T): T => {
      const { protocol, length } = to;
      if (isResp2) to.protocol = 2;
      try {
        return write();
      } finally {
        to.protocol = protocol;
        if (to.hasErrorAt(length)) rewordMissingIndex(to, length, index, database);
      }
    };
    return adapted(reply, run)?.then((write): LateWrite => {
      const first = (to: RespWriter) => adapted(to, () => write(to));
      return Object.assign(first, write);
    });
  } finally {
    client.needsResp2 = before;
  }
}

const MAX_NAME_BYTES = 128;

/** Mem0 and GLIDE look for "not found". The words of Redis stay, for programs that look for those. */
function rewordMissingIndex(reply: RespWriter, at: number, index: string, database: number): void {
  const text = latin1(reply.view().subarray(at));
  const isOfQuery = text.endsWith(": no such index\r\n");
  if (!isOfQuery && text !== "-Unknown index name\r\n") return;
  const error = `Unknown index name: ${index} not found in database ${database}`;
  reply.errorInstead(at, isOfQuery ? `${error}: no such index` : error);
}

/** These options choose the members that answer. Ringlet always reports on the whole index. */
const INFO_OPTIONS = /^(local|primary|cluster|(all|some)shards|(in)?consistent)$/;

/**
 * Returns the equivalent of a command that has the right number of arguments only in Valkey. The
 * client's member replaces the command, because a member of an earlier release would refuse it.
 */
export function fromValkeySyntax(
  { valkeyLibrary }: ValkeyClient,
  { fullName }: CommandRow,
  args: Arguments,
): Uint8Array[] | undefined {
  if (fullName === "json.toggle" && args.length === 2 && valkeyLibrary !== undefined) {
    return [...args.copy(), fromLatin1(".")];
  }
  if (fullName !== "ft.info" || args.length < 3) return undefined;
  for (let at = 2; at < args.length; at++) if (!INFO_OPTIONS.test(args.word(at))) return undefined;
  return [args.bytes(0), args.bytes(1)];
}
