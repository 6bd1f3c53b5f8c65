/**
 * Sends the attempt of a blocking pop to its executor in the same batch as other commands. The
 * attempts of many workers then share one quorum read and one replicated write.
 */
import { RespWriter } from "../../codec/resp-writer.ts";
import { writeWhole } from "../../engine/kernel-driver.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { CONNECTION } from "../../store/kernel/kernel.ts";
import type { ClientOptions } from "../commands/client-command.ts";
import { groupsOfKeys, keyListOf } from "../commands/key-lists.ts";
import type { RunBatches } from "../commands/run-batches.ts";
import { encodeHostRun } from "../commands/run-format.ts";
import { LEVELS } from "../quorum/levels.ts";
import type { RingPort } from "../ring-api.ts";

export interface BatchedAttemptParts {
  readonly ring: Pick<RingPort, "refusal">;
  readonly store: EmbeddedStore;
  readonly runs: Pick<RunBatches, "add">;
}

/** Longer commands are not batched. The kernel has the same limit for its runs. */
const MAX_RUN_BYTES = 64 * 1024;

/**
 * Runs a write on `keys` in a batch, and resolves to its reply. Resolves to undefined if the
 * command did not run and must be routed in the ordinary way.
 */
export async function runInBatch(
  { ring, store, runs }: BatchedAttemptParts,
  args: readonly Uint8Array[],
  keys: readonly Uint8Array[],
  { database, protocol, noTouch, writeLevel }: ClientOptions,
): Promise<Uint8Array | undefined> {
  const requests = encodeHostRun(args);
  const mayBatch = store.hasAllTypes && ring.refusal === undefined;
  if (!mayBatch || writeLevel === "DC_EACH_SAFE_QUORUM" || requests.length > MAX_RUN_BYTES) {
    return undefined;
  }
  const [group, other] = groupsOfKeys(store, keyListOf(keys.map((key) => ({ database, key }))));
  if (group === undefined || other !== undefined) return undefined;
  const flags = (protocol === 3 ? CONNECTION.resp3 : 0) | (noTouch ? CONNECTION.noTouch : 0);
  const level = LEVELS.indexOf(writeLevel);
  const run = { connection: 0, flags, database, requests, commands: 1, group, level, writes: true };
  const reply = new RespWriter();
  await writeWhole(runs.add(run, undefined), reply);
  return reply.length === 0 ? undefined : reply.view();
}
