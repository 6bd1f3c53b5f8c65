/** Gives a bucket access to the table of a strict member. */
import { sha256 } from "@noble/hashes/sha2.js";
import { toHex } from "../../base/hex.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import type { TableSource } from "../../bucket/table/table-source.ts";
import { joined } from "../../codec/concat.ts";
import type { StrictMachine } from "./machine.ts";

const ID_BYTES = 16;

export function strictSource(machine: StrictMachine): TableSource {
  return {
    get store() {
      return machine.store;
    },
    get isWhole() {
      return machine.isSettled;
    },
    get raftIndex() {
      return machine.index;
    },
    nextChance: () => machine.nextChance(),
    onStore: (listener) => machine.onStore(listener),
  };
}

/**
 * Returns the dataset's ID as 32 hexadecimal digits, or undefined while the member has no table. It
 * is the same on all members, and the table's secret cannot be derived from it.
 */
export function datasetIdOf({ secret }: StrictMachine): string | undefined {
  if (secret === undefined) return undefined;
  return toHex(sha256(joined([fromLatin1("ringlet dataset id\n"), secret])).subarray(0, ID_BYTES));
}
