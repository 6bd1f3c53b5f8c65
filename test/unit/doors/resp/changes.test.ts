// Tests the key change events of RINGLET CHANGES.
import { describe, expect, it } from "vitest";
import { type Grant, readGrant } from "../../../../src/engine/permissions/grant.ts";
import type { Argument } from "../../store/harness.ts";
import { failed, type TestClient, TestNode } from "./node-under-test.ts";

const TOPIC = "ringlet:changes";

/** A node with a client that writes, and one that follows. */
function following(words: readonly Argument[], settings = {}) {
  const node = new TestNode(settings);
  const writer = node.connect();
  const reader = node.connect();
  reader.run("HELLO", "3");
  const position = reader.run("RINGLET", "CHANGES", ...words) as string;
  return { node, writer, reader, position };
}

/** All pushes that have come, without topic and position. */
async function told(node: TestNode, reader: TestClient): Promise<unknown[][]> {
  return (await pushes(node, reader)).map(([, kind, , ...rest]) => [kind, ...rest]);
}

async function pushes(node: TestNode, reader: TestClient): Promise<unknown[][]> {
  await node.runtime.advance(1);
  const all: unknown[][] = [];
  for (;;) {
    try {
      all.push(reader.read() as unknown[]);
    } catch {
      return all;
    }
  }
}

describe("RINGLET CHANGES", () => {
  it("tells what becomes of keys with a prefix, of named ones, and of no others", async () => {
    const { node, writer, reader } = following([
      "VALUES",
      "PREFIX",
      "a:",
      "PREFIX",
      "b:",
      "KEY",
      "k",
    ]);
    writer.send(["SET", "a:1", "x"], ["SET", "c", "y"], ["SET", "b:", "z"], ["SET", "k", "1"]);
    writer.send(["INCR", "k"], ["SET", "kk", "2"], ["DEL", "a:1", "c"]);
    expect(await told(node, reader)).toEqual([
      ["set", "a:1", "x"],
      ["set", "b:", "z"],
      ["set", "k", "2"],
      ["deleted", "a:1"],
    ]);
  });

  it("tells keys alone unless values are asked for", async () => {
    const { node, writer, reader } = following(["PREFIX", ""]);
    writer.run("SET", "k", "v");
    expect(await told(node, reader)).toEqual([["set", "k"]]);
  });

  it("tells of hashes and long values that they are to be read", async () => {
    const { node, writer, reader } = following(["VALUES", "PREFIX", ""]);
    writer.run("HSET", "h", "f", "v");
    writer.run("SET", "long", "x".repeat(70_000));
    expect(await told(node, reader)).toEqual([
      ["set", "h", null],
      ["set", "long", null],
    ]);
  });

  it("tells of expiry, of a removal before it, and of emptied databases", async () => {
    const { node, writer, reader } = following(["PREFIX", ""]);
    writer.send(["SET", "soon", "1", "PX", "50"], ["SET", "removed", "1", "PX", "50000"]);
    expect(await told(node, reader)).toEqual([
      ["set", "soon"],
      ["set", "removed"],
    ]);
    writer.run("DEL", "removed");
    await node.runtime.advance(200);
    writer.run("FLUSHALL");
    expect(await told(node, reader)).toEqual([
      ["deleted", "removed"],
      ["expired", "soon"],
      ["flushed"],
    ]);
  });

  it("keeps databases apart", async () => {
    const { node, writer, reader } = following(["PREFIX", ""]);
    writer.run("SELECT", "3");
    writer.run("SET", "k", "v");
    writer.run("FLUSHDB");
    expect(await told(node, reader)).toEqual([]);
  });

  it("goes on from a position after the client was gone", async () => {
    const { node, writer, reader } = following(["PREFIX", ""]);
    writer.run("SET", "one", "1");
    const [push] = await pushes(node, reader);
    expect(push![0]).toBe(TOPIC);
    reader.hangUp();
    writer.run("SET", "two", "2");
    await node.runtime.advance(1000);
    const next = node.connect();
    next.run("HELLO", "3");
    const position = push![2] as string;
    expect(next.run("RINGLET", "CHANGES", "FROM", position, "PREFIX", "")).toBe(position);
    expect(await told(node, next)).toEqual([["set", "two"]]);
  });

  it.each([
    ["of another run", "0123456789abcdef-0"],
    ["that has not been", "0707070707070707-99"],
    ["that is none", "yesterday"],
  ])("tells who comes with a position %s to begin anew", async (_, position) => {
    const { node, writer, reader } = following(["FROM", position, "PREFIX", ""]);
    writer.run("SET", "k", "v");
    expect(await told(node, reader)).toEqual([["resync"], ["set", "k"]]);
  });

  it("forgets what was when nobody has followed for a minute", async () => {
    const { node, reader, position } = following(["PREFIX", ""]);
    reader.hangUp();
    await node.runtime.advance(61_000);
    expect(node.served.node.changes.bytes).toBe(0);
    const next = node.connect();
    next.run("HELLO", "3");
    next.run("RINGLET", "CHANGES", "FROM", position, "PREFIX", "");
    expect(node.served.node.changes.followers).toBe(1);
  });

  it("holds no more for a slow reader than the log and a little, and tells it to begin anew", async () => {
    const { node, writer, reader } = following(["VALUES", "PREFIX", ""], {
      changesBufferBytes: 128 * 1024,
    });
    reader.isReading = false;
    for (let i = 0; i < 200; i++) {
      writer.run("SET", `k${i}`, "x".repeat(10_000));
      await node.runtime.advance(1);
    }
    expect(reader.bufferedBytes).toBeLessThan(100_000);
    expect(node.served.node.changes.bytes).toBeLessThanOrEqual(128 * 1024);
    const before = await told(node, reader);
    expect(before[0]!.slice(0, 2)).toEqual(["set", "k0"]);
    reader.isReading = true;
    reader.takeAll();
    const after = await told(node, reader);
    expect(after).toEqual([["resync"]]);
    writer.run("SET", "k", "v");
    expect(await told(node, reader)).toEqual([["set", "k", "v"]]);
  });

  it("follows something else when it comes again, and nothing after OFF, RESET and HELLO 2", async () => {
    const { node, writer, reader } = following(["PREFIX", "a"]);
    reader.run("RINGLET", "CHANGES", "PREFIX", "b");
    writer.send(["SET", "a", "1"], ["SET", "b", "1"]);
    expect(await told(node, reader)).toEqual([["set", "b"]]);
    for (const end of [["RINGLET", "CHANGES", "OFF"], ["RESET"], ["HELLO", "2"]]) {
      reader.run("HELLO", "3");
      reader.run("RINGLET", "CHANGES", "PREFIX", "");
      reader.run(...end);
      expect(node.served.node.changes.followers).toBe(0);
    }
    writer.run("SET", "b", "2");
    expect(await told(node, reader)).toEqual([]);
  });

  it("refuses what cannot be", () => {
    const { reader, writer } = following(["PREFIX", ""]);
    expect(writer.run("RINGLET", "CHANGES", "PREFIX", "")).toEqual(
      failed(
        "NOPROTO changes are sent as RESP3 pushes: send HELLO 3 first; the change stream was not started",
      ),
    );
    for (const words of [["VALUES"], ["KEY"], ["PREFIX", "a", "b", "c"]]) {
      expect(reader.run("RINGLET", "CHANGES", ...words)).toEqual(failed("ERR syntax error"));
    }
  });

  it("lets who has a ticket follow the keys that it may read, and no others", async () => {
    const { node, writer, reader } = following(["PREFIX", ""]);
    const grant = readGrant({ read: ["own:*"] }) as Grant;
    const [, session] = [...node.served.dispatcher.clients].map((client) => client.session);
    session!.admit({ subject: "", expiresAt: Number.POSITIVE_INFINITY, grant, print: "" });
    const refused = { error: expect.stringMatching(/^NOPERM /) };
    for (const words of [
      ["PREFIX", ""],
      ["PREFIX", "own"],
      ["KEY", "own:1", "KEY", "other"],
    ]) {
      expect(reader.run("RINGLET", "CHANGES", ...words)).toEqual(refused);
    }
    reader.run("RINGLET", "CHANGES", "PREFIX", "own:");
    writer.send(["SET", "other", "1"], ["SET", "own:1", "1"]);
    expect(await told(node, reader)).toEqual([["set", "own:1"]]);
  });
});
