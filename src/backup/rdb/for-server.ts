// Converts values for the server that is to load an export. Redis and Valkey share the encodings
// up to RDB version 11. Since then each has added its own, which the other one refuses.

import { shownKey } from "../../base/shown-key.ts";
import { MAX_EXPIRY_MS } from "../../commands/parse.ts";
import { VALKEY_FILTER_TYPE } from "../../rdb/bloom/format.ts";
import { moduleName } from "../../rdb/module-values.ts";
import type { OpenPayload } from "../../rdb/payload.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { RdbInput } from "../../rdb/rdb-input.ts";
import { RdbOutput } from "../../rdb/rdb-output.ts";
import { readRest } from "../../rdb/read-stream.ts";
import { readElements } from "../../rdb/read-value.ts";
import { FIRST_OF_VALKEY, TYPE, versionOf } from "../../rdb/value-types.ts";
import { writeRest } from "../../rdb/write-stream.ts";
import { FILTER_TYPE } from "../../store/bloom/type.ts";

/** The server that will load an exported file. */
export type ExportTarget = "redis" | "valkey";

/** The type of the Bloom filters that each server cannot load. */
const FOREIGN_FILTERS = { redis: VALKEY_FILTER_TYPE, valkey: FILTER_TYPE.name } as const;

/** Returns the name of a value's module type, or undefined if it has another type. */
export const moduleOf = (body: Uint8Array): string | undefined =>
  body[0] === TYPE.module ? moduleName(RdbInput.of(body.subarray(1)).integer()) : undefined;

/** Throws RdbError RDB_DOES_NOT_FIT if the first bytes of a value are those of a foreign filter. */
export function requireLoadable(target: ExportTarget, key: Uint8Array, start: Uint8Array): void {
  if (moduleOf(start) !== FOREIGN_FILTERS[target]) return;
  throw new RdbError(
    "RDB_DOES_NOT_FIT",
    `the key ${shownKey(key)} is a Bloom filter, which ${target} cannot load because its filters use another hash; nothing was written. Delete the keys of the type ${FOREIGN_FILTERS[target]}, or choose the other target with --target, or with the setting rdb-target for saves`,
  );
}

/**
 * Returns a value in an encoding of `target`, with the lowest RDB version that has the encoding.
 * Throws RdbError RDB_DOES_NOT_FIT for a value that only the other server has.
 */
export function forServer(target: ExportTarget, key: Uint8Array, value: OpenPayload): OpenPayload {
  const { body, version } = value;
  const type = body[0]!;
  requireLoadable(target, key, body);
  if (type <= TYPE.stream3) return { body, version: versionOf(type) };
  const isOfValkey = version >= FIRST_OF_VALKEY;
  if (isOfValkey === (target === "valkey")) return value;
  const input = RdbInput.of(body.subarray(1));
  if (isOfValkey) {
    if (type === TYPE.hashExpiring) return payloadOf(hashForRedis(fieldsOf(input, type)));
  } else if (type === TYPE.hashExpiringOfRedis || type === TYPE.hashListpackExpiring) {
    return payloadOf(hashForValkey(fieldsOf(input, type)));
  } else if (type === TYPE.stream4 || type === TYPE.stream5) {
    for (let strings = 2 * input.count(); strings > 0; strings--) input.string();
    const output = new RdbOutput().u8(TYPE.stream3).raw(body.subarray(1, 1 + input.position));
    writeRest(output, TYPE.stream3, readRest(input, type));
    return payloadOf(output);
  }
  throw new RdbError(
    "RDB_DOES_NOT_FIT",
    `the key ${shownKey(key)} has the RDB type ${type}, which ${target} does not have; nothing was written`,
  );
}

function payloadOf(output: RdbOutput): OpenPayload {
  const body = output.done();
  return { body, version: versionOf(body[0]!) };
}

interface Field {
  readonly name: Uint8Array;
  readonly value: Uint8Array;
  /** In ms since the epoch, 0 for never. */
  readonly expiry: number;
}

function fieldsOf(input: RdbInput, type: number): Field[] {
  return [...readElements(input, type)].flatMap(({ items, expiries }) =>
    expiries!.map((expiry, at) => ({
      name: items[2 * at]!,
      value: items[2 * at + 1]!,
      expiry: Math.min(expiry, MAX_EXPIRY_MS),
    })),
  );
}

/** Redis stores the earliest expiry, and for each field the distance from it plus 1. */
function hashForRedis(fields: readonly Field[]): RdbOutput {
  const earliest = fields.reduce((min, { expiry }) => Math.min(min, expiry || min), MAX_EXPIRY_MS);
  const output = new RdbOutput().u8(TYPE.hashExpiringOfRedis).u64(BigInt(earliest));
  output.length(fields.length);
  for (const { name, value, expiry } of fields) {
    output.length(expiry === 0 ? 0 : expiry - earliest + 1);
    output.string(name).string(value);
  }
  return output;
}

function hashForValkey(fields: readonly Field[]): RdbOutput {
  const output = new RdbOutput().u8(TYPE.hashExpiring).length(fields.length);
  for (const { name, value, expiry } of fields) {
    output.string(name).string(value);
    output.u64(BigInt(expiry || -1));
  }
  return output;
}
