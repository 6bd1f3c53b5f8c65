// Serializes a large Bloom filter in steps, for DUMP, saves and exports.

import { fromLatin1 } from "../../base/latin1.ts";
import { PAYLOAD_BYTES } from "../../base/layouts/rdb.ts";
import {
  BATCH_BLOCKS,
  FilterReader,
  headerIn,
  openFilter,
} from "../../store/bloom/filter-reader.ts";
import { bytesOf, decodeHeader } from "../../store/bloom/header.ts";
import { CommandError } from "../../store/command.ts";
import type { Database } from "../../store/database.ts";
import type { OpenElements } from "../../store/elements.ts";
import { type LongReply, runNow, type Steps } from "../../store/slices/steps.ts";
import { Crc64 } from "../crc64.ts";
import { beginModuleValue } from "../module-values.ts";
import { RdbOutput } from "../rdb-output.ts";
import { shownKey } from "../shown-key.ts";
import { OLDEST_VERSION, TYPE } from "../value-types.ts";
import { FILTER_FORMAT } from "./format.ts";
import { FilterImage } from "./image.ts";

/** The number of bytes that one step compresses or adds to a checksum. */
const STEP_BYTES = 128 * 1024;

/** Describes a filter of which only blocks have arrived. */
export const incompleteFilter = (key: Uint8Array): string =>
  `the Bloom filter ${shownKey(key)} has not been copied completely. Try again when its replication or import has finished, or delete the key`;

/** Returns true unless the open filter is complete, and can be serialized in one step. */
export function isLongFilter(open: OpenElements): boolean {
  const header = open.size > BATCH_BLOCKS ? undefined : headerIn(open);
  return header === undefined || bytesOf(decodeHeader(header)) > STEP_BYTES;
}

/** Writes the type byte and the value. */
export function* writeImage(output: RdbOutput, image: FilterImage): Steps {
  const items = beginModuleValue(output.u8(TYPE.module), FILTER_FORMAT);
  yield* image.write(items);
  items.end();
}

/** Like writeImage(), for a filter that has its header. Writes nothing if it is replaced meanwhile. */
export function* writeFilter(output: RdbOutput, filter: FilterReader): Steps {
  const image = new FilterImage(filter.header!);
  for (const elements of filter.batches()) {
    image.addElements(elements);
    yield;
  }
  if (!filter.isReplaced) yield* writeImage(output, image);
}

/** Writes the reply of DUMP, and releases the filter. */
export function* dumpFilter(
  database: Database,
  key: Uint8Array,
  filter: FilterReader,
  reply: LongReply,
): Steps {
  const output = new RdbOutput();
  try {
    if (filter.header === undefined) throw new CommandError(`TRYAGAIN ${incompleteFilter(key)}`);
    yield* writeFilter(output, filter);
  } finally {
    filter.release();
  }
  if (!filter.isReplaced) yield* writePayload(output, reply);
  else if (openFilter(database, key) === undefined) reply.null();
  else runNow(dumpFilter(database, key, new FilterReader(database, key), reply));
}

/** Replies with a value and its footer, in pieces. */
function* writePayload(output: RdbOutput, reply: LongReply): Steps {
  const length = output.size + PAYLOAD_BYTES.footer;
  const summed = output.u16(OLDEST_VERSION).done();
  const checksum = new Crc64();
  reply.expect(length);
  reply.raw(fromLatin1(`$${length}\r\n`));
  for (let at = 0; at < summed.length; at += STEP_BYTES) {
    const piece = summed.subarray(at, at + STEP_BYTES);
    checksum.add(piece);
    reply.raw(piece);
    yield;
  }
  reply.raw(new RdbOutput().u64(checksum.value).raw(fromLatin1("\r\n")).done());
}
