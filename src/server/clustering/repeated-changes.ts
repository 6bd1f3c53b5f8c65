/**
 * Cluster clients send a change of functions or indexes to every master, but the first command
 * changes the whole cluster. The others succeed too, if the cluster has what they ask for. This is
 * decided after a command has failed, so replicas and Raft logs do not depend on the client's port.
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { RespWriter } from "../../codec/resp-writer.ts";
import { formatOf } from "../../commands/generic/dump.ts";
import type { SearchRunner } from "../../commands/search/family.ts";
import { contentOf, isError, itemsOf } from "../../engine/encoded-replies.ts";
import {
  encodeRequest,
  type LaterReply,
  laterBytes,
  writeWhole,
} from "../../engine/kernel-driver.ts";
import type { RequestReader } from "../../engine/request-reader.ts";
import type { Arguments } from "../../store/arguments.ts";
import type { ClientState } from "../client-state.ts";
import type { CommandHost, ServerRow } from "../session-command.ts";

export interface RepeatParts {
  readonly host: CommandHost;
  readonly session: ClientState;
  readonly reader: RequestReader;
  /** Runs a command without checking permissions. Writes an error reply instead of throwing. */
  readonly run: (row: ServerRow, args: Arguments, reply: RespWriter) => LaterReply | undefined;
}

interface Repeat {
  /** Matches the error of a repeated command. Its group, if any, is the reply instead of OK. */
  readonly error: RegExp;
  /** Resolves to true if the existing definition equals that of the command. Deletions have none. */
  readonly isIdentical?: (parts: RepeatParts, words: readonly Uint8Array[]) => Promise<boolean>;
}

const REPEATS: Readonly<Record<string, Repeat>> = {
  "function|load": {
    error: /^-ERR Library '(\w+)' already exists/,
    isIdentical: (parts, words) => hasLibraries(parts, [words.at(-1)!]),
  },
  "function|restore": {
    error: /^-ERR Library \w+ already exists/,
    isIdentical: (parts, words) => hasLibraries(parts, librariesIn(parts, words[2]!)),
  },
  "function|delete": { error: /^-ERR Library not found/ },
  "ft.create": { error: /^-Index already exists/, isIdentical: hasDefinition },
  "ft.alter": { error: /^-ERR Duplicate field/, isIdentical: hasDefinition },
  "ft.aliasadd": { error: /^-Alias already exists/, isIdentical: hasDefinition },
  "ft.aliasdel": { error: /^-Alias does not exist/ },
  "ft.drop": { error: /^-Unknown index name/ },
  "ft.dropindex": { error: /^-Unknown index name/ },
};

export const repeatedChanges = {
  /** Returns true for a command that fails if it is repeated. */
  covers: ({ fullName }: ServerRow): boolean => fullName in REPEATS,

  run: (parts: RepeatParts, row: ServerRow, args: Arguments): LaterReply =>
    laterBytes(runRepeatable(parts, row, args)),
};

async function runRepeatable(parts: RepeatParts, row: ServerRow, args: Arguments) {
  const { error, isIdentical } = REPEATS[row.fullName]!;
  const words = args.copy();
  const reply = await replyOf(parts, row, args);
  const match = error.exec(latin1(reply));
  if (match === null || (await isIdentical?.(parts, words)) === false) return reply;
  const [, name] = match;
  return fromLatin1(name === undefined ? "+OK\r\n" : `$${name.length}\r\n${name}\r\n`);
}

async function replyOf({ session, run }: RepeatParts, row: ServerRow, args: Arguments) {
  const reply = new RespWriter();
  reply.protocol = session.protocol;
  const later = run(row, args, reply);
  if (later !== undefined) await writeWhole(later, reply);
  return reply.view().slice();
}

/** Runs a command for the client. Resolves to undefined if it fails, or if the client is gone. */
async function read(parts: RepeatParts, ...words: string[]): Promise<Uint8Array | undefined> {
  const { host, session } = parts;
  if (host.clients.get(session.id) === undefined) return undefined;
  const request = encodeRequest(words.map(fromLatin1));
  const { pending } = parts.reader.read(request, (args) => ({
    pending: replyOf(parts, host.table.find(args), args),
  }));
  const reply = await pending;
  return isError(reply) ? undefined : reply;
}

/** `payload` must be a valid reply of FUNCTION DUMP. */
const librariesIn = ({ host }: RepeatParts, payload: Uint8Array): Uint8Array[] =>
  formatOf(host).readFunctions(payload)!;

async function hasLibraries(parts: RepeatParts, codes: readonly Uint8Array[]): Promise<boolean> {
  const dump = await read(parts, "FUNCTION", "DUMP");
  if (dump === undefined) return false;
  const loaded = new Set(textsOf(librariesIn(parts, contentOf(dump))));
  return textsOf(codes).every((code) => loaded.has(code));
}

async function hasDefinition(parts: RepeatParts, words: readonly Uint8Array[]): Promise<boolean> {
  const dump = await read(parts, "FT._DUMP");
  if (dump === undefined) return false;
  const commands = itemsOf(dump).map((command) => textsOf(itemsOf(command).map(contentOf)));
  return (parts.host.store.search as SearchRunner).isInDump(textsOf(words), commands);
}

const textsOf = (list: readonly Uint8Array[]): string[] => list.map((bytes) => latin1(bytes));
