// Runs the snapshot sources on a store, with a runtime in which every step ends a turn.
import type { Runtime } from "../../../src/base/runtime.ts";
import { concat } from "../../../src/codec/concat.ts";
import {
  type SnapshotRequest,
  type StreamSource,
  streamOf,
} from "../../../src/native-snapshot/snapshot.ts";
import { readFrames } from "../../../src/native-snapshot/snapshot-body.ts";
import { Staging } from "../../../src/native-snapshot/staged-bytes.ts";
import type { TableGroupsParts } from "../../../src/native-snapshot/table-groups.ts";
import { TableSource } from "../../../src/native-snapshot/table-source.ts";
import type { EmbeddedStore } from "../../../src/store/embedded-store.ts";

/** `between` runs whenever the source lets clients run. */
export function sourceParts(
  store: EmbeddedStore,
  between = (): unknown => undefined,
): TableGroupsParts {
  let clock = 0;
  const runtime = {
    now: () => store.now,
    monotonic: () => 1000 * clock++,
    after(_: number, task: () => void) {
      setImmediate(() => {
        between();
        task();
      });
    },
  } as unknown as Runtime;
  return { store, runtime, staging: new Staging({ limitBytes: () => Number.POSITIVE_INFINITY }) };
}

/** Returns the bytes of a snapshot that fits in one stream. */
export async function sentBytes(source: StreamSource, request?: SnapshotRequest) {
  const pieces: Uint8Array[] = [];
  for await (const stream of source.streams(2 ** 30, request))
    for await (const piece of stream.pieces()) pieces.push(piece);
  return concat(pieces);
}

/** Returns the records of a store, one frame each. */
export async function recordsOf(store: EmbeddedStore): Promise<Uint8Array[]> {
  const frames: Uint8Array[] = [];
  const bytes = await sentBytes(new TableSource(sourceParts(store)));
  for await (const some of readFrames(streamOf([bytes]))) frames.push(...some);
  return frames;
}
