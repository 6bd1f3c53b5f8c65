// Sends the snapshot of a ring member to a standalone node while a client writes.
import { expect, it } from "vitest";
import { withWholeKeys } from "../../../src/native-snapshot/old-files/whole-keys.ts";
import { plainSink } from "../../../src/native-snapshot/plain-records.ts";
import { type StreamBytes, streamOf } from "../../../src/native-snapshot/snapshot.ts";
import { BODY_HEAD, readFrames } from "../../../src/native-snapshot/snapshot-body.ts";
import { Staging } from "../../../src/native-snapshot/staged-bytes.ts";
import { TableSink } from "../../../src/native-snapshot/table-sink.ts";
import { TableSource } from "../../../src/native-snapshot/table-source.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { Harness } from "../store/harness.ts";
import { openKernel, START_MS } from "../store/store-under-test.ts";

const unchanged = async (stream: StreamBytes) => [stream];

/** Ends a stream after every frame, as that release may, and reads the streams as an import does. */
async function throughOldFile(stream: StreamBytes): Promise<StreamBytes[]> {
  const streams: StreamBytes[] = [];
  for await (const frames of readFrames(stream)) {
    streams.push(...frames.map((frame) => streamOf([BODY_HEAD, frame])));
  }
  return withWholeKeys(streams);
}

it.each([
  ["has switched to all types", true, unchanged],
  ["has only strings and hashes", false, unchanged],
  ["has only strings and hashes, and runs release 0.6.0", false, throughOldFile],
])("keeps all fields of a hash that changes in a ring that %s", async (_, hasAllTypes, carry) => {
  const [from, to] = [new Harness({ tombstones: true }), new Harness()];
  if (hasAllTypes) from.store.useRingFormat();
  expect(from.store.hasAllTypes).toBe(hasAllTypes);
  for (let i = 0; i < 1000; i++) from.run("hset", "hash", `field:${i}`, i);
  for (let i = 0; i < 300; i++) from.run("set", `string:${i}`, i);
  const runtime = {
    ...nodeRuntime,
    now: () => START_MS,
    // The snapshot waits after each page.
    after(ms: number, callback: () => void) {
      from.run("hset", "hash", "field:0", 0);
      return nodeRuntime.after(ms, callback);
    },
  };
  const parts = { runtime, staging: new Staging({ limitBytes: () => Number.POSITIVE_INFINITY }) };
  const table = new TableSink({ ...parts, store: to.store });
  const sink = plainSink(table, { ...parts, loadRingKernel: openKernel });

  for await (const stream of new TableSource({ ...parts, store: from.store }).streams(5000)) {
    for (const carried of await carry(stream)) await sink.take(carried, "sender");
  }
  expect([to.run("hlen", "hash"), to.database.size]).toEqual([1000, 301]);
});
