// Accessors for RESP replies whose shape is known.

import { type RespValue, stringOf } from "../../codec/resp-value.ts";

/** Returns the items of an array or set, or an empty array for any other reply. */
export function itemsOf(value: RespValue | undefined): readonly RespValue[] {
  return value !== undefined && "items" in value ? value.items : [];
}

/** Returns the value of an integer, or 0 for any other reply. */
export function numberOf(value: RespValue | undefined): number {
  return value?.type === "integer" ? Number(value.value) : 0;
}

/** Like numberOf(), but exact for all 64 bits. */
export function integerOf(value: RespValue | undefined): bigint {
  return value?.type === "integer" ? BigInt(value.value) : 0n;
}

/** Returns the bytes of a string, or no bytes for any other reply. */
export function bytesOf(value: RespValue | undefined): Uint8Array {
  return value !== undefined && "bytes" in value
    ? value.bytes
    : new TextEncoder().encode(stringOf(value));
}

/** Returns the text of an error reply, or undefined for any other reply. */
export function errorOf(value: RespValue | undefined): string | undefined {
  return value?.type === "error" || value?.type === "bulk-error" ? stringOf(value) : undefined;
}
