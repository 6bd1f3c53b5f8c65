// Measures the keys of a snapshot, so that a node can check whether it has enough memory. The
// format of the size list is described in entropy/fit-check.ts.

import { sameBytes } from "../base/same-bytes.ts";
import type { Codec } from "../codec/codec.ts";
import { beginningOf, kindOf } from "../entropy/any-snapshot.ts";
import { nameOf, readCommands, selected } from "../entropy/commands/read-commands.ts";
import { SIZE_LIST_HEAD } from "../entropy/fit-check.ts";
import type { StreamBytes } from "../entropy/snapshot.ts";
import { readFrames } from "../entropy/snapshot-body.ts";
import { decodeWrite, FRAME, frameHead } from "../link/frame.ts";
import { Scale } from "./scale.ts";

/** A record or a command that writes a key. */
interface Write {
  readonly database: number;
  readonly key: Uint8Array;
  /** Returns false if the scale's kind of database cannot store it. */
  to(scale: Scale): boolean;
}

/** Yields the size list in pieces. All writes of a key must follow each other in the streams. */
export async function* sizeList(
  streams: AsyncIterable<StreamBytes>,
  codec: Codec,
): AsyncGenerator<Uint8Array> {
  const [full, ring] = [new Scale(false, Date.now()), new Scale(true, Date.now())];
  let current: Write | undefined;
  let fitsRing = true;
  const finish = ({ database, key }: Write) => {
    const ringBytes = ring.finishKey();
    return codec.writeRequest([String(database), key, full.finishKey(), fitsRing ? ringBytes : -1]);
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
          fitsRing = true;
        }
        current = write;
        write.to(full);
        fitsRing &&= write.to(ring);
      }
      yield Buffer.concat(entries);
    }
  }
  if (current !== undefined) yield finish(current);
}

async function* writesOf(stream: StreamBytes, codec: Codec): AsyncGenerator<Write[]> {
  if (kindOf(await beginningOf(stream)) === "records") {
    for await (const frames of readFrames(stream)) {
      yield frames
        .filter((frame) => frameHead(frame).type === FRAME.write)
        .map((frame) => {
          const { database, key } = decodeWrite(frame);
          return { database, key, to: (scale) => scale.apply(frame) };
        });
    }
    return;
  }
  let database = 0;
  for await (const commands of readCommands(codec, stream)) {
    const writes: Write[] = [];
    for (const command of commands) {
      const name = nameOf(command);
      // Of the commands in a snapshot, only XGROUP has its key after a subcommand.
      const key = command[name === "xgroup" ? 2 : 1];
      if (name === "select") database = selected(command);
      else if (key !== undefined && name !== "function") {
        const index = database;
        writes.push({ database, key, to: (scale) => scale.run(index, command) });
      }
    }
    yield writes;
  }
}
