/**
 * Tests rejected collection calls: the error, that it quotes the input, and that nothing changes.
 */
import { beforeEach, describe, expect, it } from "vitest";
import { type CellWriter, defineCell } from "../../../src/collections/cell.ts";
import { json } from "../../../src/collections/codec/json.ts";
import { CollectionError } from "../../../src/collections/collection-error.ts";
import { defineMap } from "../../../src/collections/map.ts";
import { defineOnce } from "../../../src/collections/once.ts";
import { defineSet } from "../../../src/collections/set.ts";
import type { StandardSchema } from "../../../src/collections/standard-schema.ts";
import { GroupError } from "../../../src/group/error.ts";
import { TestGroup, type TestNode } from "./test-group.ts";

/** Numbers, or texts that are numbers: what is written is a number. */
function numbers(delay?: () => Promise<void>): StandardSchema<number | string, number> {
  const judge = (value: unknown) =>
    Number.isFinite(Number(value))
      ? { value: Number(value) }
      : { issues: [{ message: "is no number", path: ["a", { key: 0 }] }] };
  const validate = (value: unknown) =>
    delay === undefined ? judge(value) : delay().then(() => judge(value));
  return { "~standard": { version: 1, vendor: "test", validate } };
}

async function errorOf(work: Promise<unknown>): Promise<CollectionError> {
  const error = await work.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  expect(error).toBeInstanceOf(CollectionError);
  return error as CollectionError;
}

let group: TestGroup;
let node: TestNode;
let cell: CellWriter<number, number | string>;

beforeEach(async () => {
  group = new TestGroup();
  node = group.join();
  const definition = defineCell({ name: "n", type: "n@1", schema: numbers(), maxEntryBytes: 100 });
  cell = await definition.writer(node);
});

describe("a change", () => {
  it.each([
    ["COLLECTION_VALIDATION", "x", "a.0: is no number"],
    ["COLLECTION_VALIDATION", {}, "does not match the schema"],
  ])("is rejected if it fails the schema: %s", async (code, value, message) => {
    const error = await errorOf(cell.set(value as string));
    expect(error).toMatchObject({ code, value, outcome: "none", name: "CollectionError" });
    expect(error.message).toContain(message);
    expect(group.log).toEqual([]);
  });

  it("stores the schema's output if it is accepted", async () => {
    await cell.set("42");
    expect(cell.value).toBe(42);
    expect(await cell.compareAndSet(42, "43")).toMatchObject({ swapped: true, actual: 43 });
  });

  it("is rejected if it cannot be encoded", async () => {
    const map = await defineMap({ name: "m", type: "m@1" }).writer(node);
    const value = () => 1;
    expect(await errorOf(map.set("k", value))).toMatchObject({
      code: "COLLECTION_ENCODING",
      value: ["k", value],
      message: expect.stringMatching(/^msgpack\/1 cannot encode the value: it is a function/),
    });
    expect(() => map.get("\ud800")).toThrow(/^ordered\/1 cannot encode/);
    expect(group.log).toEqual([]);
  });

  it("is rejected if it is too large", async () => {
    const set = await defineSet({ name: "s", type: "s@1", maxEntryBytes: 100 }).writer(node);
    const values = ["x".repeat(50), "y".repeat(50)];
    expect(await errorOf(set.addAll(values))).toMatchObject({
      code: "COLLECTION_TOO_LARGE",
      value: values,
    });
    expect(set.size).toBe(0);
    await set.add(values[0]!);
  });

  it("is rejected if it is made through a reader", async () => {
    const reader = await defineOnce<number>({ name: "o", type: "o@1" }).reader(node);
    // @ts-expect-error: the type of a reader has nothing that writes.
    const refused = errorOf(reader.set(1));
    expect(await refused).toMatchObject({ code: "COLLECTION_READ_ONLY", value: 1 });
    expect(group.log).toEqual([]);
  });

  it("is rejected while the group is offline", async () => {
    node.setOnline(false);
    expect(await errorOf(cell.compareAndSet(1, 2))).toMatchObject({
      code: "COLLECTION_OFFLINE",
      value: [1, 2],
      outcome: "none",
    });
    expect(await errorOf(cell.read({ consistency: "linearizable" }))).toMatchObject({
      code: "COLLECTION_OFFLINE",
    });
  });

  it("is rejected after the collection or its node is closed", async () => {
    const other = await defineOnce<number>({ name: "o", type: "o@1" }).writer(node);
    const waiting = errorOf(other.value());
    await cell.close();
    expect(await errorOf(cell.set(1))).toMatchObject({ code: "COLLECTION_CLOSED", value: 1 });
    node.close();
    expect(await waiting).toMatchObject({ code: "COLLECTION_CLOSED" });
    expect(await errorOf(other.set(1))).toMatchObject({ code: "COLLECTION_CLOSED", value: 1 });
  });
});

describe("an unknown outcome", () => {
  it("is reported as COLLECTION_OUTCOME_UNKNOWN if the reply is lost", async () => {
    node.losesNextAnswer = true;
    const error = await errorOf(cell.set(5));
    expect(error).toMatchObject({
      code: "COLLECTION_OUTCOME_UNKNOWN",
      value: 5,
      outcome: "unknown",
    });
    expect(error.cause).toBeInstanceOf(GroupError);
    await cell.catchUp();
    expect(cell.value).toBe(5);
  });

  it("is reported if a change is aborted after it was sent, but not before", async () => {
    const controller = new AbortController();
    node.pause();
    const sent = errorOf(cell.set(6, { signal: controller.signal }));
    controller.abort("enough");
    expect(await sent).toMatchObject({
      name: "AbortError",
      outcome: "unknown",
      value: 6,
      cause: "enough",
    });
    const late = await errorOf(cell.set(7, { signal: controller.signal }));
    expect(late).toMatchObject({ name: "AbortError", outcome: "none", value: 7 });
    node.resume();
    expect(cell.value).toBe(6);
  });
});

describe("an abort signal", () => {
  it("cancels every kind of wait", async () => {
    const controller = new AbortController();
    const { signal } = controller;
    const states = cell.states({ signal });
    await states.next();
    const waits = [
      cell.when.reaches(5, { signal }),
      cell.when.is((value) => value === 1, { signal }),
      cell.changes({ signal }).next(),
      states.next(),
    ].map(errorOf);
    controller.abort();
    for (const error of await Promise.all(waits)) {
      expect(error).toMatchObject({ name: "AbortError", outcome: "none" });
    }
  });

  it("cancels opening a collection that stays offline", async () => {
    node.setOnline(false);
    const other = defineCell({ name: "other", type: "n@1" });
    const controller = new AbortController();
    const opening = errorOf(other.writer(node, { signal: controller.signal }));
    setImmediate(() => controller.abort());
    expect(await opening).toMatchObject({ code: "COLLECTION_ABORTED" });
    const offline = await other.writer(node, { mayBeOffline: true });
    expect(offline.isOnline).toBe(false);
  });
});

describe("definitions", () => {
  it.each([
    ["type", defineCell({ name: "n", type: "n@2" })],
    ["kind", defineOnce({ name: "n", type: "n@1" })],
    ["codec", defineCell({ name: "n", type: "n@1", codec: json() })],
  ])(
    "with the same name but a different %s fail with COLLECTION_TYPE_MISMATCH",
    async (_, definition) => {
      const opening = errorOf(definition.reader(group.join()));
      expect(await opening).toMatchObject({ code: "COLLECTION_TYPE_MISMATCH" });
    },
  );

  it.each([{ name: "", type: "t" }, { name: "n" }, { name: "n", type: "t", maxEntryBytes: 0 }])(
    "are rejected if they are invalid: %o",
    (options) => {
      const wrong = options as { name: string; type: string };
      expect(() => defineMap(wrong)).toThrow(expect.objectContaining({ code: "BAD_COLLECTION" }));
    },
  );
});

describe("an asynchronous schema", () => {
  it("preserves the call order of changes", async () => {
    const delays = [3, 0, 2, 0, 1];
    const delay = async () => {
      for (let turns = delays.shift()!; turns > 0; turns--) await new Promise(setImmediate);
    };
    const definition = defineCell({ name: "slow", type: "n@1", schema: numbers(delay) });
    const slow = await definition.writer(node);
    const results = await Promise.all([
      slow.set(1),
      slow.clear(),
      slow.set("no").catch(({ code }) => code),
      slow.replace(2),
      slow.replace(3),
    ]);
    expect(results).toEqual([
      { version: 1 },
      { version: 2 },
      "COLLECTION_VALIDATION",
      { version: 3, previous: undefined },
      { version: 4, previous: 2 },
    ]);
    await slow.clear();
  });
});

it("the strict option also validates values on read", async () => {
  const plain = await defineCell<unknown>({ name: "loose", type: "n@1" }).writer(node);
  await plain.set("x");
  const options = { name: "loose", type: "n@1", schema: numbers() };
  const strict = await defineCell({ ...options, strict: true }).reader(node);
  expect(() => strict.value).toThrow("is no number");
  expect((await defineCell(options).reader(node)).value).toBe("x");
});
