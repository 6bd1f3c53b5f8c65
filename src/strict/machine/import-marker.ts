/**
 * The replicated state from which members know whether their cluster is new, is importing a restored
 * bucket, or may serve clients.
 *
 * A cluster is new until its table has had a write. The newest stamp shows that, even after a flush.
 * An import is marked by a function library, because a key could be evicted, and would not survive
 * the FLUSHALL with which an import is repeated. Its name includes the cluster's dataset, so a copy
 * in another cluster means nothing.
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { joined } from "../../codec/concat.ts";
import { encodeRequest } from "../../engine/kernel-driver.ts";
import type { Scripts } from "../../scripts/scripts.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { proposalOf } from "../clients/strict-driver.ts";
import type { StrictKeyspace } from "../keyspace.ts";

export interface ImportMarker {
  /** The dataset of the restored prefix. */
  readonly source: string;
  /** True once the cluster has all data. */
  readonly isComplete: boolean;
}

export type Beginning = "new" | "used" | ImportMarker;

/** More than the two first lines of a marker. */
const HEAD_BYTES = 256;
const CATCH_UP_MS = 5000;

export const markerName = (dataset: string): string => `ringlet_import_${dataset}`;

export function markerCode(dataset: string, marker: ImportMarker): string {
  const name = markerName(dataset);
  return `#!lua name=${name}\n--${JSON.stringify(marker)}\nredis.register_function('${name}', function() end)`;
}

/** The table must be settled. */
export function beginningOf(store: EmbeddedStore, dataset: string): Beginning {
  for (const code of (store.scripts as Scripts | undefined)?.libraries.codes ?? []) {
    const [first, second] = latin1(code.subarray(0, HEAD_BYTES)).split("\n");
    if (first === `#!lua name=${markerName(dataset)}`) return JSON.parse(second!.slice(2));
  }
  return store.newestStamp === 0n ? "new" : "used";
}

/** Like beginningOf(), after all committed entries. Rejects if the group is unavailable. */
export async function currentBeginning(strict: StrictKeyspace, dataset: string) {
  await strict.group.catchUp(CATCH_UP_MS);
  return strict.group.whenSettled(() => beginningOf(strict.store!, dataset), CATCH_UP_MS);
}

/** Ends the state "new" with a write that leaves no key. Rejects if the group is unavailable. */
export async function markUsed(strict: StrictKeyspace, dataset: string): Promise<void> {
  const key = markerName(dataset);
  const commands = [
    ["SET", key, ""],
    ["DEL", key],
  ].map((words) => encodeRequest(words.map((word) => fromLatin1(word))));
  const client = { database: 0, protocol: 2, noTouch: true, reads: "newest" } as const;
  await strict.order(proposalOf(client, joined(commands), false));
}
