// Tests the aspects of streams on a standalone node that differential tests cannot observe.
import { describe, expect, it } from "vitest";
import { settle, TestNode } from "../server/node-under-test.ts";
import { Harness } from "../store/harness.ts";

describe("blocked consumers", () => {
  it("receive one entry each, and stay blocked when another consumer is served", async () => {
    const node = new TestNode();
    const [one, two, writer] = [node.connect(), node.connect(), node.connect()];
    expect(writer.run("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")).toBe("OK");
    one.send(["XREADGROUP", "GROUP", "g", "one", "BLOCK", "0", "STREAMS", "s", ">"]);
    two.send(["XREADGROUP", "GROUP", "g", "two", "BLOCK", "0", "STREAMS", "s", ">"]);
    writer.run("XADD", "s", "1-1", "f", "a");
    await settle();
    expect(one.read()).toEqual([["s", [["1-1", ["f", "a"]]]]]);
    expect(two.take()).toBe("");
    writer.run("XADD", "s", "1-2", "f", "b");
    await settle();
    expect(two.read()).toEqual([["s", [["1-2", ["f", "b"]]]]]);
  });
});

describe("MAXLEN ~", () => {
  it("removes whole nodes of 100 entries", () => {
    const harness = new Harness({ types: true });
    for (let i = 1; i <= 1000; i++)
      harness.run("XADD", "s", "MAXLEN", "~", 555, `${i}-0`, "f", "v");
    expect(harness.run("XLEN", "s")).toBe(600);
    expect(harness.run("XTRIM", "s", "MAXLEN", "~", 0, "LIMIT", 250)).toBe(200);
  });

  it("leaves fewer long entries than Redis, which removes nodes of 4 KiB", () => {
    const harness = new Harness({ types: true });
    for (let i = 1; i <= 300; i++) {
      harness.run(
        "XADD",
        "s",
        "MAXLEN",
        "~",
        20,
        `${i}-0`,
        "event",
        "v".repeat(i < 150 ? 40 : 200),
      );
      const length = Number(harness.run("XLEN", "s"));
      expect(length >= Math.min(i, 20) && length < 20 + 12).toBe(true);
    }
  });
});

it("an incremental XRANGE or XREVRANGE returns the entries as of its start", () => {
  const harness = new Harness({ types: true });
  const ids = Array.from({ length: 9000 }, (_, at) => `${at + 1}-0`);
  for (const id of ids) harness.run("xadd", "s", id, "field", "v".repeat(60));
  for (const [command, ...range] of [
    ["xrange", "-", "+"],
    ["xrevrange", "+", "-"],
  ]) {
    const telling = harness.begin(command!, "s", ...range);
    telling.step();
    harness.run("xdel", "s", "4000-0", "8999-0");
    harness.run("xadd", "s", "*", "late", "v");
    while (!telling.step());
    const told = (telling.reply() as [string, string[]][]).map(([id]) => id);
    expect(command === "xrange" ? told : told.reverse()).toEqual(ids);
    for (const id of ["4000-0", "8999-0"]) ids.splice(ids.indexOf(id), 1);
    ids.push((harness.run("xrevrange", "s", "+", "-", "count", 1) as [string][])[0]![0]);
  }
});

it.each([10, 5000, 70_000])("groups work with names and entries of %i bytes", (length) => {
  const node = new Harness();
  const text = "x".repeat(length);
  for (let ms = 1; ms <= 20; ms++) node.run("xadd", "k", ms, "field", text);
  const entries = node.run("xrange", "k", "-", "+");
  node.run("xgroup", "create", "k", text, 0);
  for (const id of [">", "0"]) {
    expect(node.run("xreadgroup", "group", text, text, "streams", "k", id)).toEqual([
      ["k", entries],
    ]);
  }
  expect(node.run("xack", "k", text, 1, 2, 1)).toBe(2);
  expect(node.run("xpending", "k", text)).toEqual([18, "3-0", "20-0", [[text, "18"]]]);
});
