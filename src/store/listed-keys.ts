/** Reads the lists of keys that the kernel collects (assembly/kernel/records/key-list.ts). */
import { LISTED_KEY_AT } from "../base/layouts/table.ts";
import { u32At } from "../base/little-endian.ts";
import type { Table } from "./table.ts";

export interface ListedKey {
  readonly database: number;
  readonly key: Uint8Array;
}

/** Returns copies of the keys in `length` bytes of linear memory. */
export function listedKeys({ memory }: Pick<Table, "memory">, start: number, length: number) {
  const { bytes } = memory;
  const keys: ListedKey[] = [];
  for (let at = start; at < start + length;) {
    const from = at + LISTED_KEY_AT.key;
    const end = from + u32At(bytes, at + LISTED_KEY_AT.keyLength);
    keys.push({ database: u32At(bytes, at + LISTED_KEY_AT.database), key: bytes.slice(from, end) });
    at = end;
  }
  return keys;
}
