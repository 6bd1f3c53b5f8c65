// Encodes the body of an "execute" request, which carries a client's commands to the member that
// runs them.
//
//   u8 kind   u8 database   u8 level, and HAS_START_BY
//   u8 FLAG bits, and the number of relays in bits 4 and 5
//   with HAS_START_BY: u64 the time by which the write must start
//   with FLAG.permissions: text permissions
//   kinds that write: u64 counter   text run ID of the sender   text expected run ID of the executor
//
//   kind             the rest of the request                          the response
//   1 read, 2 write  the arguments                                    the reply in RESP
//   3 transaction    the watched keys (database, key, version),       u8 1 if it ran, the replies
//                    the commands (database, arguments)
//   4 versions       the keys                                         the versions
//   5 readRuns,      a batch (run-format.ts),                         a result (run-format.ts)
//   6 writeRuns      a list with at most one offer (looks.ts)
//
// With FLAG.wantsStamp, the response to a write starts with the executor's newest stamp (u64).
// If the offer asks for it, the response to writeRuns may start with a receipt (receipts.ts).

import { RingletError } from "../../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../../base/fields.ts";
import { GrowingBytes } from "../../../base/growing-bytes.ts";
import { type ConsistencyLevel, LEVELS } from "../../../cluster/quorum/levels.ts";
import type { QueuedCommand, WatchedKey } from "../../../engine/transaction.ts";
import type { RunOptions } from "../local-commands.ts";

/** The options of a request. */
export interface RequestOptions extends RunOptions {
  readonly level: ConsistencyLevel;
  /** True if the write came from another datacenter, and must not be sent to other datacenters. */
  readonly isOfDatacenter?: boolean | undefined;
  /** How many members have passed the request on to the holder of the claim. Default: 0. */
  readonly relays?: number | undefined;
  /** Asks the executor of a write for its newest stamp. Needs ring format 3. */
  readonly wantsStamp?: boolean | undefined;
  /**
   * The time after which a write must not start, in ms since the epoch on the receiver's clock. Needs
   * ring format 4.
   */
  readonly startBy?: number | undefined;
  /** The encoded permissions of a restricted client, for the commands that its scripts call. Needs ring format 3. */
  readonly permissions?: string | undefined;
}

/** Identifies a write, so that its executor runs it once however often it is sent. */
export interface RequestId {
  /** Increases with each write of the sender's process. */
  readonly counter: bigint;
  /** The run ID of the sender, and the run ID of the executor when the write was first sent. */
  readonly epoch: string;
  readonly executorEpoch: string;
  /** True if the write was sent before. */
  readonly isRetry: boolean;
}

export type ExecuteRequest =
  | {
      readonly kind: "read";
      readonly options: RequestOptions;
      readonly args: readonly Uint8Array[];
    }
  | {
      readonly kind: "write";
      readonly options: RequestOptions;
      readonly id: RequestId;
      readonly args: readonly Uint8Array[];
    }
  | {
      readonly kind: "transaction";
      readonly options: RequestOptions;
      readonly id: RequestId;
      readonly watched: readonly WatchedKey[];
      readonly commands: readonly QueuedCommand[];
    }
  | {
      readonly kind: "versions";
      readonly options: RequestOptions;
      readonly keys: readonly Uint8Array[];
    }
  | {
      readonly kind: "readRuns";
      readonly options: RequestOptions;
      readonly runs: Uint8Array;
      readonly offer: Uint8Array | undefined;
    }
  | {
      readonly kind: "writeRuns";
      readonly options: RequestOptions;
      readonly id: RequestId;
      readonly runs: Uint8Array;
      readonly offer: Uint8Array | undefined;
    };

/** The highest number of relays that a request can hold. */
export const MAX_RELAYS = 3;
const RELAYS_SHIFT = 4;
const HAS_START_BY = 128;

/** The usual maximum size of a request without its runs. */
const AROUND_RUNS_BYTES = 256;

const KINDS = ["", "read", "write", "transaction", "versions", "readRuns", "writeRuns"] as const;
const FLAG = {
  resp3: 1,
  noTouch: 2,
  retry: 4,
  isOfDatacenter: 8,
  wantsStamp: 64,
  permissions: 128,
} as const;

export function encodeExecute(request: ExecuteRequest): Uint8Array {
  const { options } = request;
  const id = "id" in request ? request.id : undefined;
  const bytes = AROUND_RUNS_BYTES + ("runs" in request ? request.runs.length : 0);
  const writer = new FieldWriter(new GrowingBytes(bytes))
    .u8(KINDS.indexOf(request.kind))
    .u8(options.database)
    .u8(LEVELS.indexOf(options.level) | (options.startBy === undefined ? 0 : HAS_START_BY))
    .u8(
      (options.protocol === 3 ? FLAG.resp3 : 0) |
        (options.noTouch ? FLAG.noTouch : 0) |
        (options.isOfDatacenter ? FLAG.isOfDatacenter : 0) |
        (options.wantsStamp ? FLAG.wantsStamp : 0) |
        (options.permissions === undefined ? 0 : FLAG.permissions) |
        ((options.relays ?? 0) << RELAYS_SHIFT) |
        (id?.isRetry ? FLAG.retry : 0),
    );
  if (options.startBy !== undefined) writer.integer(options.startBy);
  if (options.permissions !== undefined) writer.text(options.permissions);
  if (id !== undefined) writer.u64(id.counter).text(id.epoch).text(id.executorEpoch);
  switch (request.kind) {
    case "read":
    case "write":
      return writer.list(request.args).done();
    case "transaction":
      writer.u32(request.watched.length);
      for (const { database, key, version } of request.watched) {
        writer.u8(database).bytes(key).text(version);
      }
      writer.u32(request.commands.length);
      for (const { database, args } of request.commands) writer.u8(database).list(args);
      return writer.done();
    case "versions":
      return writer.list(request.keys).done();
    case "readRuns":
    case "writeRuns":
      return writer
        .bytes(request.runs)
        .list(request.offer ? [request.offer] : [])
        .done();
  }
}

/**
 * Decodes a request. Its byte arrays are views of `body`. Throws RingletError MALFORMED_REQUEST.
 */
export function decodeExecute(body: Uint8Array): ExecuteRequest {
  const reader = new FieldReader(body);
  const kind = KINDS[reader.u8()];
  const database = reader.u8();
  const levelByte = reader.u8();
  const level = LEVELS[levelByte & ~HAS_START_BY];
  const flags = reader.u8();
  if (kind === undefined || kind === "" || level === undefined || database > 15) throw malformed();
  const relays = (flags >> RELAYS_SHIFT) & MAX_RELAYS;
  const options: RequestOptions = {
    database,
    level,
    protocol: flags & FLAG.resp3 ? 3 : 2,
    noTouch: (flags & FLAG.noTouch) !== 0,
    ...((flags & FLAG.isOfDatacenter) !== 0 && { isOfDatacenter: true }),
    ...((flags & FLAG.wantsStamp) !== 0 && { wantsStamp: true }),
    ...((levelByte & HAS_START_BY) !== 0 && { startBy: reader.integer() }),
    ...((flags & FLAG.permissions) !== 0 && { permissions: reader.text() }),
    ...(relays !== 0 && { relays }),
  };
  const request = readRest(reader, kind, options, (flags & FLAG.retry) !== 0);
  reader.end();
  return request;
}

function readRest(
  reader: FieldReader,
  kind: ExecuteRequest["kind"],
  options: RequestOptions,
  isRetry: boolean,
): ExecuteRequest {
  switch (kind) {
    case "read":
      return { kind, options, args: reader.list() };
    case "write":
      return { kind, options, id: readId(reader, isRetry), args: reader.list() };
    case "transaction": {
      const id = readId(reader, isRetry);
      const watched: WatchedKey[] = [];
      for (let left = reader.u32(); left > 0; left--) {
        watched.push({
          database: readDatabase(reader),
          key: reader.bytes(),
          version: reader.text(),
        });
      }
      const commands: QueuedCommand[] = [];
      for (let left = reader.u32(); left > 0; left--) {
        commands.push({ database: readDatabase(reader), args: reader.list() });
      }
      return { kind, options, id, watched, commands };
    }
    case "versions":
      return { kind, options, keys: reader.list() };
    case "readRuns":
      return { kind, options, runs: reader.bytes(), offer: reader.list()[0] };
    case "writeRuns":
      return {
        kind,
        options,
        id: readId(reader, isRetry),
        runs: reader.bytes(),
        offer: reader.list()[0],
      };
  }
}

function readDatabase(reader: FieldReader): number {
  const database = reader.u8();
  if (database > 15) throw malformed();
  return database;
}

function readId(reader: FieldReader, isRetry: boolean): RequestId {
  return { counter: reader.u64(), epoch: reader.text(), executorEpoch: reader.text(), isRetry };
}

const malformed = (): RingletError =>
  new RingletError(
    "MALFORMED_REQUEST",
    "a request between nodes cannot be read; nothing of it was run",
  );
