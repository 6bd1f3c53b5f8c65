/**
 * Tests that a member's stored group data is either read back intact or reported as corrupt,
 * whichever record is changed, moved or removed.
 */
import { beforeEach, describe, expect, test, vi } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import { GroupStore, type PersistedGroup } from "../../../src/group/storage/group-store.ts";
import type { Entry } from "../../../src/raft/entry.ts";
import { MemoryPersistence } from "../../../src/store/memory-persistence.ts";
import type { Entry as Record } from "../../../src/store/persistence.ts";
import { breadth } from "../../breadth.ts";
import { RandomSource } from "../store/random-source.ts";

const SELF = { voters: ["me"], outgoing: [], learners: [] };
const entryAt = (index: number): Entry => ({
  index,
  term: 2,
  kind: "command",
  command: Uint8Array.from({ length: index * 3 }, (_, at) => at + index),
});

let persistence: MemoryPersistence;
let store: GroupStore;
let before: PersistedGroup | undefined;

beforeEach(async () => {
  persistence = new MemoryPersistence();
  store = new GroupStore(persistence, "g");
  await store.begin("me", SELF);
  for (let first = 1; first < 30; first += 3) {
    const state = { term: 2, vote: "me", committed: first - 1 };
    const entries = [0, 1, 2].map((more) => entryAt(first + more));
    await store.persist({ state, entries, snapshot: undefined, isOptional: false }, undefined);
  }
  const snapshot = { at: { index: 20, term: 2 }, configuration: SELF };
  const parts = [1, 2, 3].map((part) => new Uint8Array(part * 100).fill(part));
  await store.compact({ snapshot, parts }, 10);
  before = await load();
});

const load = () => new GroupStore(persistence, "g").load();
const records = () => persistence.scan(Uint8Array.of(0), Uint8Array.of(0xff));
const isOfLogBeforeState = async ({ key }: Record) =>
  key[3] === 4 && new DataView(key.buffer, key.byteOffset).getBigUint64(4) <= 20n;

describe("loading a member's stored group detects corruption", () => {
  test("if a bit of a record is flipped", async () => {
    const random = new RandomSource(1);
    for (const { key, value } of await records()) {
      for (let time = 0; time < breadth(2, 8); time++) {
        const [at, bit] = [random.below(value.length), 1 << random.below(8)];
        value[at]! ^= bit;
        const loaded = await load().catch((error: { code: string }) => error.code);
        // The eight bytes of the seal are no part of what was written.
        if (loaded !== "DATA_CORRUPT") expect(loaded, `${key} ${at}`).toEqual(before);
        if (at < value.length - 8 && !(await isOfLogBeforeState({ key, value }))) {
          expect(loaded, `${key} ${at}`).toBe("DATA_CORRUPT");
        }
        value[at]! ^= bit;
      }
    }
  });

  test("if a record is missing or stored under another key", async () => {
    for (const record of await records()) {
      if (await isOfLogBeforeState(record)) continue;
      const { key, value } = record;
      await persistence.write([{ kind: "delete", key }]);
      await expect(load(), `without ${key}`).rejects.toMatchObject({ code: "DATA_CORRUPT" });
      const other = key.with(key.length - 1, key.at(-1)! ^ 0x40);
      await persistence.write([{ kind: "put", key: other, value }]);
      await expect(load(), `${key} as ${other}`).rejects.toMatchObject({ code: "DATA_CORRUPT" });
      await persistence.write([
        { kind: "delete", key: other },
        { kind: "put", key, value },
      ]);
    }
    expect(await load()).toEqual(before);
  });
});

test("salvaging truncates the log before a damaged entry, and the result loads without error", async () => {
  const damaged = (await records()).find(({ key }) => key[3] === 4 && key.at(-1) === 25)!;
  damaged.value[30]! ^= 1;
  const left = await store.salvage();
  expect(left!.entries.map(({ index }) => index)).toEqual([21, 22, 23, 24]);
  expect(left!.state.committed).toBe(24);
  expect(await load()).toEqual(left);
});

test("a member that stopped right after initialization loads its state, with or without a snapshot", async () => {
  for (const index of [0, 7]) {
    persistence = new MemoryPersistence();
    const snapshot = { at: { index, term: 0 }, configuration: SELF };
    const state = index === 0 ? undefined : { snapshot, parts: [Uint8Array.of(1)] };
    await new GroupStore(persistence, "g").begin("me", SELF, state);
    expect(await load()).toMatchObject({ id: "me", state: { committed: index }, snapshot });
  }
});

test("a failed read is not taken for damage, and a salvage deletes nothing for it", async () => {
  const failure = new RingletError("TOO_MANY_OPEN_FILES", "no descriptors");
  const scan = vi.spyOn(persistence, "scan").mockRejectedValue(failure);
  await expect(load()).rejects.toBe(failure);
  await expect(store.salvage()).rejects.toBe(failure);
  scan.mockRestore();
  expect(await load()).toEqual(before);
});
