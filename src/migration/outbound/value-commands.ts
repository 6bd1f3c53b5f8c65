// Turns a value of the source into the commands that replace its key on the target.

import type { ReadableFile } from "../../backup/rdb/files.ts";
import type { ExportTarget } from "../../backup/rdb/for-server.ts";
import { dividedCommandsOf } from "../../backup/rdb/long-values.ts";
import { MisreadStreams } from "../../backup/rdb/misread-streams.ts";
import type { FirstMark } from "../../backup/rdb/part-reader.ts";
import { PAYLOAD_BYTES } from "../../base/layouts/rdb.ts";
import { SURE_BYTES } from "../../client/request-limits.ts";
import { restoring } from "../../native-snapshot/commands/key-commands.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { openValue } from "../../rdb/digest-value.ts";
import { sealPayload } from "../../rdb/payload.ts";
import { RdbInput } from "../../rdb/rdb-input.ts";
import { RdbOutput } from "../../rdb/rdb-output.ts";
import { isStreamType, TYPE, unknownModule, versionOf } from "../../rdb/value-types.ts";

export interface Value {
  readonly key: Uint8Array;
  /** In ms since the epoch, or 0 for no expiry. */
  readonly expiry: bigint;
  /** The payload of DUMP without its footer, and its RDB version. */
  readonly body: Uint8Array;
  readonly version: number;
  readonly position?: FirstMark["position"];
}

/** The database into which a value is written. */
export interface Destination {
  /** Undefined for Ringlet. */
  readonly server: ExportTarget | undefined;
  readonly canRestore: boolean;
  readonly isRing: boolean;
  /** Undefined if the target does not report its limit. */
  readonly maxArgumentBytes: number | undefined;
}

/** From this size on, Redis and Valkey restore a collection faster than its commands are built. */
const MIN_RESTORED_BYTES = 16 * 1024;
/** A larger payload would block the target for too long. */
const MAX_RESTORED_BYTES = 32 * 1024 * 1024;
/** The encodings of collections that every supported server loads. */
const SHARED_TYPES: ReadonlySet<number> = new Set([TYPE.list, TYPE.set, TYPE.zset, TYPE.hash]);

export const hasExpiringFields = ({ body }: Value): boolean =>
  body[0] === TYPE.hashExpiring ||
  body[0] === TYPE.hashExpiringOfRedis ||
  body[0] === TYPE.hashListpackExpiring;

/**
 * The first command replaces the whole key, so the commands can be repeated after a failure. Expiry
 * times are left to the target's clock. Throws RdbError.
 */
export function commandsFor(
  value: Value,
  { server, canRestore, isRing, maxArgumentBytes = SURE_BYTES }: Destination,
): Iterable<Command> {
  const { key, expiry, body, version } = value;
  const type = body[0]!;
  const isMisread = server !== undefined && isStreamType(type) && isMisreadStream(value);
  const isFaster =
    isStreamType(type) || (SHARED_TYPES.has(type) && body.length >= MIN_RESTORED_BYTES);
  const fits = body.length + PAYLOAD_BYTES.footer <= Math.min(MAX_RESTORED_BYTES, maxArgumentBytes);
  if (server && canRestore && isFaster && !isMisread && fits) {
    return [restoring(key, sealPayload(new RdbOutput().raw(body), versionOf(type)), expiry)];
  }
  const bytes = body.subarray(1);
  const input = RdbInput.of(bytes);
  const file: Pick<ReadableFile, "read"> = { read: (at, size) => bytes.subarray(at, at + size) };
  const opened = openValue(input, type, version);
  if (opened === undefined) throw unknownModule();
  const part = { is: "key", database: 0, key, expiry, type, ...opened, valueStart: 0 } as const;
  return dividedCommandsOf(file, input, part, 0, !isRing, !isMisread, maxArgumentBytes);
}

/** Returns the bytes of a string. */
export const stringIn = ({ body }: Value): Uint8Array => RdbInput.of(body.subarray(1)).string();

/** Returns true for a stream that would crash Redis or Valkey if it were restored. */
function isMisreadStream({ key, body }: Value): boolean {
  const misread = new MisreadStreams();
  misread.check(0, key, body);
  return misread.warning !== "";
}
