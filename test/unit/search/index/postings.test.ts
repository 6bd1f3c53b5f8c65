// Compares a posting list with a Map, while its blocks are split and emptied.

import { expect, it } from "vitest";
import { Arena } from "../../../../src/search/index/storage/arena.ts";
import { END, PostingCursor, Postings } from "../../../../src/search/index/storage/postings.ts";
import { Random } from "../../../../src/sim/random.ts";
import { SEED } from "../../../seed.ts";

it.each([1, 2 ** 33])("keeps postings that are multiples of %d in order", (spacing) => {
  const random = new Random(`postings ${SEED}`);
  const arena = new Arena();
  const postings = new Postings(arena);
  const list = { blocks: undefined, lastBlock: 0, lastKey: 0 };
  const model = new Map<number, number>();
  const keys = Array.from({ length: 1500 }, (_, i) => (i + 1) * spacing);
  for (const density of [0.9, 0.01, 0.5, 0.1, 1, 0]) {
    for (const key of random.shuffled(keys)) {
      if (model.delete(key)) postings.remove(list, key);
      if (!random.chance(density)) continue;
      model.set(key, random.pick([1, 2, 300]));
      postings.add(list, key, model.get(key)!);
    }
    const found: number[][] = [];
    const cursor = new PostingCursor(arena, list);
    for (; cursor.key !== END; cursor.restart(cursor.key + 1))
      found.push([cursor.key, cursor.count]);
    expect(found).toEqual([...model].sort((a, b) => a[0] - b[0]));
  }
  expect([arena.bytes, postings.bytes, postings.size]).toEqual([0, 0, 0]);
});
