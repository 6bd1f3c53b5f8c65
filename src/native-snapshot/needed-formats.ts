// Checks that a node has the formats and the databases that the contents of a snapshot need.

import { ELEMENT, ELEMENT_AT, ELEMENT_BYTES, KIND } from "../base/layouts/collections.ts";
import { u32At } from "../base/little-endian.ts";
import type { RingFormatName } from "../base/ring-format.ts";
import { requireRingFormat } from "../commands/ring-formats.ts";
import { decodeWrite, FRAME, FRAME_FLAG, frameDatabase, frameHead } from "../link/frame.ts";
import { CommandError } from "../store/command.ts";
import { howToGetDatabase } from "../store/count-databases.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { hasElements } from "../store/replication/element-frames.ts";
import { typeOfKind, VALUE_TYPES } from "../store/types/registry.ts";
import { EntropyError } from "./entropy-error.ts";

/** Returns the ring format that a record needs. `anyState` is hasMergeStates() of its stream. */
export function formatOfRecord(frame: Uint8Array, anyState: boolean): RingFormatName {
  if (!anyState && !hasElements(frame)) return "initial";
  const head = frameHead(frame);
  const isCollection = head.type === FRAME.write && (head.flags & FRAME_FLAG.object) !== 0;
  const value = isCollection ? decodeWrite(frame).value : undefined;
  if (value?.[0] === KIND.hash && hasElements(frame) && !hasExpiringFields(value)) return "initial";
  const type = value && typeOfKind(value[0]!);
  return type === undefined || type.ringFormat === "initial" ? "allTypes" : type.ringFormat;
}

/** `value` has the plain elements of a hash, or of a part of one. */
function hasExpiringFields(value: Uint8Array): boolean {
  for (let at: number = ELEMENT_BYTES.head; at < value.length;) {
    if (value[at] === ELEMENT.expiring) return true;
    at +=
      ELEMENT_BYTES.set +
      u32At(value, at + ELEMENT_AT.nameLength) +
      u32At(value, at + ELEMENT_AT.valueLength);
  }
  return false;
}

/** Throws EntropyError ENTROPY_BAD_RECORD if a store cannot hold the type of a record yet. */
export function requireTypeOf(
  store: EmbeddedStore | undefined,
  frame: Uint8Array,
  anyState = false,
): void {
  const refusal = typesRefusal(store, formatOfRecord(frame, anyState));
  if (refusal === undefined) return;
  throw new EntropyError("ENTROPY_BAD_RECORD", `nothing of the stream was applied: ${refusal}`);
}

/** Returns the reason if a node with `count` databases cannot store the keys of a database. */
export const databaseRefusal = (database: number, count: number): string | undefined =>
  database < count
    ? undefined
    : `it has data in database ${database}, and the node has ${count} databases. ${howToGetDatabase(database)}`;

/** Throws EntropyError ENTROPY_BAD_RECORD if a node with `count` databases lacks that of a record. */
export function requireDatabaseOf(frame: Uint8Array, count: number): void {
  const refusal = databaseRefusal(frameDatabase(frame), count);
  if (refusal === undefined) return;
  throw new EntropyError("ENTROPY_BAD_RECORD", `nothing of the stream was applied: ${refusal}`);
}

/**
 * Returns the reason if a store cannot yet hold the types that came with a ring format. `store` is
 * undefined for strict databases that have not started.
 */
export function typesRefusal(
  store: EmbeddedStore | undefined,
  format: RingFormatName,
): string | undefined {
  if (format === "initial") return undefined;
  const types = VALUE_TYPES.filter(({ ringFormat }) => ringFormat === format);
  const missing = types.find(({ logVersion = 0 }) => logVersion > (store?.logVersion ?? 0));
  if (missing !== undefined) {
    return `${missing.plural} need log version ${missing.logVersion}, which the strict databases use once all members are upgraded and running, and none postpones the switch`;
  }
  const features =
    format === "allTypes"
      ? "lists, sets, sorted sets, streams or hash fields that expire"
      : types.map(({ plural }) => plural).join(" or ");
  try {
    if (store !== undefined) requireRingFormat(store, format, features);
    return undefined;
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return error.message.replace(/^ERR |; nothing was changed/g, "");
  }
}
