/**
 * Tests a replicated cell on three nodes over TCP, also with an independent client that uses only
 * the wire protocol.
 */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { type CellWriter, defineCell, utf8 } from "../../../src/collections/collections.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { CellPeer } from "../../reference/cell-peer.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { linked } from "../helpers/linked.ts";
import { until } from "../helpers/until.ts";
import { startMember } from "./group-member.ts";

let nodes: Node[];
beforeAll(async () => {
  const ports = await freePorts(3);
  nodes = await Promise.all(ports.map((_, i) => startMember(ports, i)));
  await linked(nodes);
});
afterAll(() => Promise.all(nodes.map((node) => node.close())).then(() => {}));

const cellOf = <T>(name: string) => defineCell<T>({ name, type: "value@1" });

describe("a cell", () => {
  it("has the latest value on all nodes, whichever node opened it first", async () => {
    const config = cellOf<string>("latest");
    const reader = await config.reader(nodes[2]!);
    expect([reader.value, reader.isSet, await reader.read()]).toEqual([
      undefined,
      false,
      undefined,
    ]);
    const writers = await Promise.all(nodes.map((node) => config.writer(node)));
    for (let i = 0; i < 100; i++) await writers[i % 3]!.set(`v${i}`);
    expect(writers[0]!.value).toBe("v99");
    const { version } = await writers[1]!.set("last");
    expect([writers[1]!.value, writers[1]!.version >= version]).toEqual(["last", true]);
    await reader.when.reaches(version);
    expect([reader.value, reader.isSet, reader.groupId]).toEqual(["last", true, config.groupId]);
    const late = await config.reader(nodes[0]!);
    expect(await late.read({ consistency: "linearizable" })).toBe("last");
    await writers[2]!.clear();
    await writers[2]!.clear();
    expect(await reader.read({ consistency: "linearizable" })).toBeUndefined();
    // @ts-expect-error: the type of a reader has nothing that writes.
    await expect(reader.set("x")).rejects.toMatchObject({
      code: "COLLECTION_READ_ONLY",
      value: "x",
    });
  });

  it("swaps its value only if it equals the expected value, which may be undefined", async () => {
    const cell = await cellOf<string>("exchange").writer(nodes[0]!);
    const steps: readonly [string | undefined, string | undefined, boolean, string | undefined][] =
      [
        [undefined, undefined, true, undefined],
        ["a", "b", false, undefined],
        [undefined, "a", true, "a"],
        [undefined, "b", false, "a"],
        ["x", "b", false, "a"],
        ["a", "b", true, "b"],
        ["b", undefined, true, undefined],
      ];
    for (const [expected, next, swapped, actual] of steps) {
      const result = await cell.compareAndSet(expected, next);
      expect([expected, next, result.swapped, result.actual, cell.value]).toEqual([
        ...[expected, next, swapped, actual, actual],
      ]);
    }
  });

  it("loses no increment of concurrent writers that use compareAndSet()", async () => {
    const counter = cellOf<number>("counter");
    const writers = await Promise.all(nodes.map((node) => counter.writer(node)));
    const count = async (cell: CellWriter<number>) => {
      for (let left = 30; left > 0;) {
        const { value } = cell;
        if ((await cell.compareAndSet(value, (value ?? 0) + 1)).swapped) left--;
      }
    };
    await Promise.all(writers.map(count));
    for (const cell of writers) expect(await cell.read({ consistency: "linearizable" })).toBe(90);
  });

  it("reports a refused value and its outcome in the error", async () => {
    const cell = await cellOf<unknown>("errors").writer(nodes[1]!);
    const value = { run: () => 1 };
    await expect(cell.set(value)).rejects.toMatchObject({
      code: "COLLECTION_ENCODING",
      value,
      outcome: "none",
    });
    await expect(cell.compareAndSet(1, value)).rejects.toMatchObject({ value: [1, value] });
    await cell.close();
    await expect(cell.set(5)).rejects.toMatchObject({
      code: "COLLECTION_CLOSED",
      value: 5,
      outcome: "none",
    });
  });
});

describe("a client that implements only the wire protocol", () => {
  const text = defineCell<string>({ name: "text", type: "text@1", codec: utf8() });

  it("reads and changes the value, and receives the changes of others", async () => {
    const cell = await text.writer(nodes[0]!);
    await cell.set("before");
    const peer = await CellPeer.open(nodes[1]!.address.port, "text", "text@1");
    onTestFinished(() => peer.close());
    await until(() => peer.isOnline && peer.value === "before");
    await peer.write("by the program");
    await cell.when.is((value) => value === "by the program");
    expect(await peer.compareExchange("wrong", "no")).toBe(false);
    expect(await peer.compareExchange("by the program", "yes")).toBe(true);
    expect(await cell.read({ consistency: "linearizable" })).toBe("yes");
    expect(await cell.compareAndSet("yes", undefined)).toMatchObject({ swapped: true });
    await until(() => peer.value === undefined);
    expect(await peer.compareExchange(undefined, "first")).toBe(true);
    await peer.clear();
    expect(await cell.read({ consistency: "linearizable" })).toBeUndefined();
  });

  it("is refused if its type differs, and leaves the value unchanged", async () => {
    const cell = await text.writer(nodes[0]!);
    await cell.set("here");
    const other = await CellPeer.open(nodes[1]!.address.port, "text", "other@1");
    onTestFinished(() => other.close());
    await until(() => other.refusal !== undefined);
    expect(other.refusal).toBe("GROUP_TYPE_MISMATCH");
    expect(await cell.read({ consistency: "linearizable" })).toBe("here");
  });
});

it("a cell accepts writes while a majority is up, and reports that it is offline otherwise", async () => {
  const cell = await cellOf<string>("majority").writer(nodes[0]!);
  await cell.set("all");
  await nodes[2]!.close();
  await cell.set("two of three");
  // A leader that closes hands over, which takes the group offline for a moment, so wait afterwards.
  await nodes[1]!.close();
  await cell.when.offline();
  expect([cell.isOnline, cell.value]).toEqual([false, "two of three"]);
  const { group } = nodes[0]!;
  expect(group.unavailableReason).toEqual(expect.any(String));
  nodes[0]!.served.node.settings.set("groupTimeoutMs", 200);
  const refused = await cell.set("alone").catch((error: unknown) => error);
  expect(refused).toMatchObject({ value: "alone" });
  expect((refused as { code: string }).code).toMatch(/^COLLECTION_(OFFLINE|OUTCOME_UNKNOWN)$/);
});
