// Tests that the readers of a stream notice any missing piece of a collection or filter in parts.
import { describe, expect, it } from "vitest";
import { concat } from "../../../src/codec/concat.ts";
import { annotationOf } from "../../../src/native-snapshot/commands/annotations.ts";
import { readMarkedCommands } from "../../../src/native-snapshot/commands/read-commands.ts";
import { TableCommands } from "../../../src/native-snapshot/commands/table-commands.ts";
import { countRecords } from "../../../src/native-snapshot/count-records.ts";
import { decodeMark, isMark } from "../../../src/native-snapshot/marks.ts";
import { streamOf } from "../../../src/native-snapshot/snapshot.ts";
import { BODY_HEAD, readMarkedFrames } from "../../../src/native-snapshot/snapshot-body.ts";
import { TableSource } from "../../../src/native-snapshot/table-source.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import type { EmbeddedStore } from "../../../src/store/embedded-store.ts";
import { Harness } from "../store/harness.ts";
import { sentBytes, sourceParts } from "./sent-streams.ts";

const codec = loadCodec();
const ITEMS = Array.from({ length: 900 }, (_, i) => `${i}`.padEnd(1000, "-"));

const VALUES = {
  list: ["rpush", "k", ...ITEMS],
  set: ["sadd", "k", ...ITEMS],
  filter: ["bf.insert", "k", "capacity", 700_000, "items", ...ITEMS],
};

/** A frame, command or mark of a stream. */
interface Piece {
  readonly bytes: Uint8Array;
  readonly mark?: string | undefined;
}

const FORMATS = {
  async records(store: EmbeddedStore): Promise<Piece[]> {
    const all = await sentBytes(new TableSource(sourceParts(store)), { withMarks: true });
    const pieces: Piece[] = [{ bytes: all.slice(0, BODY_HEAD.length) }];
    for await (const frames of readMarkedFrames(streamOf([all]))) {
      for (const bytes of frames)
        pieces.push({ bytes, mark: isMark(bytes) ? decodeMark(bytes).type : undefined });
    }
    return pieces;
  },
  async commands(store: EmbeddedStore): Promise<Piece[]> {
    const all = await sentBytes(new TableCommands(sourceParts(store)), { withMarks: true });
    const pieces: Piece[] = [];
    for await (const items of readMarkedCommands(codec, streamOf([all]))) {
      for (const item of items) {
        if ("type" in item) pieces.push({ bytes: annotationOf(item), mark: item.type });
        else pieces.push({ bytes: codec.writeRequest(item) });
      }
    }
    return pieces;
  },
};

const read = (pieces: readonly Piece[]) =>
  countRecords(codec, streamOf([concat(pieces.map(({ bytes }) => bytes))]));

describe.each([
  ["records", "a standalone node"],
  ["records", "a ring"],
  ["commands", "a standalone node"],
] as const)("the %s of %s", (format, mode) => {
  it.each(Object.entries(VALUES))("are refused if a %s lacks a part or a mark", async (_, fill) => {
    const source = new Harness({ types: mode !== "a ring" });
    source.store.useRingFormat();
    source.run(...fill);
    const pieces = await FORMATS[format](source.store);
    const first = pieces.findIndex(({ mark }) => mark === "first");
    const last = pieces.findIndex(({ mark }) => mark === "last");
    expect(last - first).toBeGreaterThan(3);
    await read(pieces);
    const damaged = [first, first + 1, first + 2, last - 1, last].map((at) =>
      pieces.toSpliced(at, 1),
    );
    for (const rest of [...damaged, pieces.slice(0, first + 3)])
      await expect(read(rest)).rejects.toThrow('the key "k" of database 0 is incomplete');
  });
});
