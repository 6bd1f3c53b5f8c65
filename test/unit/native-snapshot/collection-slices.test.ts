// A receiver without merge states must find the slices that belong to one collection.
import { expect, it } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import { withWholeKeys } from "../../../src/native-snapshot/old-files/whole-keys.ts";
import { plainSink } from "../../../src/native-snapshot/plain-records.ts";
import { streamOf } from "../../../src/native-snapshot/snapshot.ts";
import { MERGE_STATES_HEAD, readFrames } from "../../../src/native-snapshot/snapshot-body.ts";
import { Staging } from "../../../src/native-snapshot/staged-bytes.ts";
import { TableSink } from "../../../src/native-snapshot/table-sink.ts";
import { TableSource } from "../../../src/native-snapshot/table-source.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { recordFrames } from "../../../src/store/replication/record-frames.ts";
import { Harness } from "../store/harness.ts";
import { openKernel, START_MS } from "../store/store-under-test.ts";

const parts = {
  runtime: { ...nodeRuntime, now: () => START_MS },
  staging: new Staging({ limitBytes: () => Number.POSITIVE_INFINITY }),
};

function ringTable(): Harness {
  const table = new Harness({ tombstones: true });
  table.store.useRingFormat();
  return table;
}

async function framesOf({ store }: Harness): Promise<Uint8Array[]> {
  const all: Uint8Array[] = [];
  for await (const stream of new TableSource({ ...parts, store }).streams(5000)) {
    for await (const frames of readFrames(stream)) all.push(...frames.map((one) => one.slice()));
  }
  return all;
}

const streamWith = (frames: readonly Uint8Array[]) => streamOf([MERGE_STATES_HEAD, ...frames]);

it("keeps consecutive collections that have the same name in two databases", async () => {
  const [from, to] = [ringTable(), new Harness()];
  from.run("hset", "key", "field", "value");
  from.run("copy", "key", "key", "db", 1);
  const table = new TableSink({ ...parts, store: to.store });
  const sink = plainSink(table, { ...parts, loadRingKernel: openKernel });
  await sink.take(streamWith(await framesOf(from)), "sender");
  expect([0, 1].map((index) => to.store.databases[index]!.size)).toEqual([1, 1]);
});

it("joins the slices of an older file across a stream that has only strings", async () => {
  const [hashes, strings] = [ringTable(), ringTable()];
  for (let i = 0; i < 1000; i++) hashes.run("hset", "hash", `field:${i}`, i);
  strings.run("set", "string", 1);
  const [first, ...rest] = recordFrames(hashes.store, 0, fromLatin1("hash"), 5000);
  expect(rest).not.toEqual([]);
  const streams = [[first!], await framesOf(strings), rest].map(streamWith);
  expect(await withWholeKeys(streams)).toHaveLength(1);
});
