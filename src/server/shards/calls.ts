/** The calls with which a member has work done in a shard, and their answers. */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { type Client, replyProtocolOf } from "../../engine/client.ts";

/**
 * The kinds of calls, with their bodies. Every result that starts with "-" is an error reply.
 * - requests: pipelined commands on keys, in RESP. The result has the replies of those that ran.
 * - command: one command in RESP.
 * - transaction: an encoded StrictTransaction. The result is that of encodeReplies().
 * - watch: a WATCH command. The result is that of encodeReplies(), with the version of each key.
 * - kill: one byte, 1 for FUNCTION KILL and 0 for SCRIPT KILL.
 * - flushed: empty. Announces to every member that the script caches have been flushed.
 * - clusterHost: a host name. Announces to every member that the host runs a Cluster client.
 * - counts: empty. See key-counts.ts.
 * - search: see shard-source.ts.
 * - changes: see src/ring/changes/messages.ts. The result starts with a 0 byte.
 */
const CALL_KINDS = [
  "requests",
  "command",
  "transaction",
  "watch",
  "kill",
  "flushed",
  "clusterHost",
  "counts",
  "search",
  "changes",
] as const;

export type CallKind = (typeof CALL_KINDS)[number];

/** The state of a client that travels with its calls. Its `origin` stays at its own member. */
export type Caller = Pick<Client, "id" | "database" | "protocol" | "noTouch" | "reads"> &
  Partial<Pick<Client, "scriptPermissions" | "numbered" | "origin" | "needsResp2">>;

/** The caller of the work that no client has asked for. */
export const NOBODY: Caller = { id: 0, database: 0, protocol: 2, noTouch: true, reads: "newest" };

export interface Call {
  readonly kind: CallKind;
  readonly caller: Caller;
  readonly body: Uint8Array;
  /** False if the call may be sent again when its outcome is unknown. */
  readonly writes: boolean;
  /** The slot of the keys, or of the first request. Only the shard that owns it runs the call. */
  readonly slot?: number | undefined;
  /**
   * Set if the call concerns a whole shard. A shard only ever loses slots, so their number shows
   * whether it still is what the caller's map says.
   */
  readonly whole?: { readonly shard: number; readonly slots: number } | undefined;
  /** Set for a command that the DefinitionCoordinator runs in all shards. */
  readonly isOrdered?: boolean;
}

/**
 * - done: the last bytes of the result.
 * - part: some bytes of the result. More follow when the caller asks for them.
 * - blocked: the command waits for data. The bytes are those of encodeWait().
 * - notRun: nothing was run, and another member or shard should be asked.
 * - lost: the outcome is unknown, because the link has closed or the member has failed.
 */
export const ANSWER_KINDS = ["done", "part", "blocked", "notRun", "lost"] as const;

export interface Answer {
  readonly kind: (typeof ANSWER_KINDS)[number];
  readonly bytes: Uint8Array;
}

export const NOTHING = new Uint8Array(0);
export const NOT_RUN: Answer = { kind: "notRun", bytes: NOTHING };
export const LOST: Answer = { kind: "lost", bytes: NOTHING };
export const done = (bytes: Uint8Array): Answer => ({ kind: "done", bytes });

const READS = ["newest", "here", "logged"] as const;
const [NO_TOUCH, WRITES, WHOLE, PERMISSIONS, NUMBERED, SLOT, ORDERED] = [1, 2, 4, 8, 16, 32, 64];

/** Writes all fields of a call except its body. */
export function writeCall(writer: FieldWriter, call: Call): void {
  const { kind, caller, writes, slot, whole } = call;
  const { scriptPermissions, numbered } = caller;
  const flags =
    (caller.noTouch ? NO_TOUCH : 0) |
    (writes ? WRITES : 0) |
    (call.isOrdered ? ORDERED : 0) |
    (slot === undefined ? 0 : SLOT) |
    (whole === undefined ? 0 : WHOLE) |
    (scriptPermissions === undefined ? 0 : PERMISSIONS) |
    (numbered === undefined ? 0 : NUMBERED);
  writer.u8(CALL_KINDS.indexOf(kind)).u8(flags).integer(caller.id);
  writer.u8(caller.database).u8(caller.protocol).u8(READS.indexOf(caller.reads));
  if (scriptPermissions !== undefined) writer.text(scriptPermissions);
  if (numbered !== undefined) writer.text(numbered.series).text(String(numbered.number));
  if (slot !== undefined) writer.u16(slot);
  if (whole !== undefined) writer.u16(whole.shard).u16(whole.slots);
}

/** Reads the output of writeCall(), followed by the body as a byte string. */
export function readCall(reader: FieldReader): Call {
  const kind = CALL_KINDS[reader.u8()]!;
  const flags = reader.u8();
  const caller: Caller = {
    id: reader.integer(),
    database: reader.u8(),
    protocol: reader.u8() === 3 ? 3 : 2,
    reads: READS[reader.u8()]!,
    noTouch: (flags & NO_TOUCH) !== 0,
    scriptPermissions: flags & PERMISSIONS ? reader.text() : undefined,
    numbered:
      flags & NUMBERED ? { series: reader.text(), number: Number(reader.text()) } : undefined,
  };
  const slot = flags & SLOT ? reader.u16() : undefined;
  const whole = flags & WHOLE ? { shard: reader.u16(), slots: reader.u16() } : undefined;
  const writes = (flags & WRITES) !== 0;
  const isOrdered = (flags & ORDERED) !== 0;
  return { kind, caller, slot, whole, writes, isOrdered, body: reader.bytes() };
}

/** Returns the settings of a client at this moment, without permissions or a write number. */
export const callerOf = (client: Caller): Caller => ({
  id: client.id,
  database: client.database,
  protocol: replyProtocolOf(client),
  noTouch: client.noTouch,
  reads: client.reads,
  origin: client.origin,
});

/** A blocked command's timeout in ms, and the request with which it continues in another member. */
export interface Wait {
  readonly timeoutMs: number;
  readonly request: Uint8Array;
}

export const encodeWait = ({ timeoutMs, request }: Wait): Uint8Array =>
  new FieldWriter().text(String(timeoutMs)).bytes(request).done();

export function decodeWait(bytes: Uint8Array): Wait {
  const reader = new FieldReader(bytes);
  return { timeoutMs: Number(reader.text()), request: reader.bytes() };
}
