// Measures the keys of a snapshot, so that a node can check whether it has enough memory. The
// format of the size list is described in native-snapshot/fit-check.ts.

import { Scale } from "../../backup/scale.ts";
import { RING_FORMAT, type RingFormatName } from "../../base/ring-format.ts";
import { sameBytes } from "../../base/same-bytes.ts";
import type { Codec } from "../../codec/codec.ts";
import { commands as rows } from "../../commands/commands.ts";
import { decodeWrite, FRAME, frameHead } from "../../link/frame.ts";
import { kindOf } from "../../native-snapshot/any-snapshot.ts";
import { weightOf } from "../../native-snapshot/commands/command-words.ts";
import {
  keyOf,
  nameOf,
  readCommands,
  selected,
} from "../../native-snapshot/commands/read-commands.ts";
import { formatOfRecord } from "../../native-snapshot/needed-formats.ts";
import { PlainRecords } from "../../native-snapshot/plain-records.ts";
import { MEASURES, SIZE_LIST_HEAD } from "../../native-snapshot/size-list-head.ts";
import { beginningOf, type StreamBytes } from "../../native-snapshot/snapshot.ts";
import { hasMergeStates, readFrames } from "../../native-snapshot/snapshot-body.ts";
import { nodeRuntime } from "../../runtime/node/node-runtime.ts";
import { loadKernel, loadKernelOf } from "../../runtime/node/wasm/kernel.ts";

/** A record or a command that writes a key. */
interface Write {
  readonly database: number;
  readonly key: Uint8Array;
  /** The ring format that it needs. */
  readonly format: RingFormatName;
  /** The size of the record or command. */
  readonly bytes: number;
  to(scale: Scale): void;
}

/** Snapshots use RESTORE only for streams and the types of modules. */
const COMMAND_FORMATS: ReadonlyMap<string, RingFormatName | undefined> = new Map([
  ...rows.map(({ name, ring }) => [name, ring?.format] as const),
  ["restore", "allTypes"],
]);

/** Yields the size list in pieces. All writes of a key must follow each other in the streams. */
export async function* sizeList(
  streams: AsyncIterable<StreamBytes>,
  codec: Codec,
): AsyncGenerator<Uint8Array> {
  const [full, ring] = [
    new Scale(false, Date.now(), loadKernelOf),
    new Scale(true, Date.now(), loadKernelOf),
  ];
  let current: Write | undefined;
  let format: number = RING_FORMAT.initial;
  let longestBytes = 0;
  const finish = ({ database, key }: Write) => {
    const sizes = [full.finishKey(), ring.finishKey()];
    return codec.writeRequest([String(database), key, ...sizes, format - 1]);
  };
  yield SIZE_LIST_HEAD;
  for await (const stream of streams) {
    for await (const writes of writesOf(stream, codec)) {
      const entries: Uint8Array[] = [];
      for (const write of writes) {
        if (
          current &&
          (write.database !== current.database || !sameBytes(write.key, current.key))
        ) {
          entries.push(finish(current));
          format = RING_FORMAT.initial;
        }
        current = write;
        longestBytes = Math.max(longestBytes, write.bytes);
        write.to(full);
        write.to(ring);
        format = Math.max(format, RING_FORMAT[write.format]);
      }
      yield Buffer.concat(entries);
    }
  }
  if (current !== undefined) yield finish(current);
  yield codec.writeRequest([[MEASURES, full.spread(), ring.spread(), longestBytes].join(" ")]);
}

async function* writesOf(stream: StreamBytes, codec: Codec): AsyncGenerator<Write[]> {
  if (kindOf(await beginningOf(stream)) === "records") {
    yield* recordsOf(stream);
    return;
  }
  let database = 0;
  for await (const commands of readCommands(codec, stream)) {
    const writes: Write[] = [];
    for (const command of commands) {
      const name = nameOf(command);
      const key = keyOf(name, command);
      if (name === "select") database = selected(command);
      else if (key !== undefined && name !== "function") {
        const index = database;
        writes.push({
          database,
          key,
          format: COMMAND_FORMATS.get(name) ?? "initial",
          bytes: weightOf(command),
          to: (scale) => scale.run(index, command),
        });
      }
    }
    yield writes;
  }
}

async function* recordsOf(stream: StreamBytes): AsyncGenerator<Write[]> {
  const parts = { runtime: nodeRuntime, loadRingKernel: loadKernel };
  const plain = (await hasMergeStates(stream)) ? new PlainRecords(parts) : undefined;
  /** Describes a frame that only the scales chosen by `isFor` take. */
  const writes = (frame: Uint8Array, isFor: (scale: Scale) => boolean): Write[] => {
    if (frameHead(frame).type !== FRAME.write) return [];
    const { database, key } = decodeWrite(frame);
    const format = formatOfRecord(frame, plain !== undefined);
    return [
      {
        database,
        key,
        format,
        bytes: frame.length,
        to: (scale) => isFor(scale) && scale.apply(frame),
      },
    ];
  };
  const converted = (frames: Iterable<Uint8Array>) =>
    [...frames].flatMap((frame) => writes(frame, ({ isRing }) => !isRing));
  for await (const frames of readFrames(stream)) {
    yield frames.flatMap((frame) => {
      if (plain === undefined) return writes(frame, () => true);
      return [...converted(plain.push(frame)), ...writes(frame, ({ isRing }) => isRing)];
    });
  }
  yield converted(plain?.end() ?? []);
}
