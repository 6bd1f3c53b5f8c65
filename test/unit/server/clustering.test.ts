// Tests the replies to Redis Cluster and Sentinel clients that can be checked with one node.
import { describe, expect, it, onTestFinished } from "vitest";
import { keySlot } from "../../../src/base/key-slot.ts";
import type { Reply } from "../../../src/client/plain-reply.ts";
import { readAdvertised } from "../../../src/doors/advertised.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";

/** As redis-server 7 answers CLUSTER KEYSLOT. */
const SLOTS_OF_KEYS: readonly (readonly [string, number])[] = [
  ["", 0],
  ["foo", 12182],
  ["123456789", 12739],
  ["{user1}:a", 8106],
  ["user1", 8106],
  ["a{b}c", 3300],
  ["{}x", 10595],
  ["a{}b{c}", 7353],
  ["{a", 10276],
  ["}a{", 11710],
  ["{{a}}", 10276],
  ["a}{b}", 3300],
  ["ü{é}", 10180],
];

describe("the slot of a key", () => {
  it.each(SLOTS_OF_KEYS)("%j matches Redis Cluster", (key, slot) => {
    expect(keySlot(new TextEncoder().encode(key))).toBe(slot);
  });

  it("matches Redis Cluster for a key with every byte value", () => {
    expect(keySlot(Uint8Array.from({ length: 256 }, (_, byte) => byte))).toBe(16155);
  });
});

describe("--advertise", () => {
  it.each([
    ["", undefined],
    [" 203.0.113.5:6379 ", { host: "203.0.113.5", port: 6379 }],
    ["redis.example", { host: "redis.example", port: 0 }],
    ["2001:db8::1", { host: "2001:db8::1", port: 0 }],
    ["[2001:db8::1]:6379", { host: "2001:db8::1", port: 6379 }],
  ])("parses %j", (text, expected) => expect(readAdvertised(text)).toEqual(expected));

  it.each(["0.0.0.0:6379", "a b", ":6379", "host:99999"])("%j is refused", (text) => {
    expect(() => readAdvertised(text)).toThrow(/give host:port/);
  });

  it("sets the address that a strict node reports in CLUSTER NODES and SENTINEL", async () => {
    const listen = { host: "127.0.0.1", port: 0 };
    const node = await createNode({
      listen,
      strict: "all",
      answerAs: "any",
      advertise: "redis.example:7000",
    });
    onTestFinished(() => node.close());
    await node.ready();
    const text = (reply: Reply): unknown =>
      reply instanceof Uint8Array
        ? new TextDecoder().decode(reply)
        : Array.isArray(reply)
          ? reply.map(text)
          : reply;
    expect(text(await node.execute(["CLUSTER", "NODES"]))).toMatch(
      / redis\.example:7000@0 myself,master - .* 0-16383\n$/,
    );
    const master = await node.execute(["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "any"]);
    expect(text(master)).toEqual(["redis.example", "7000"]);
    expect(text(await node.execute(["ROLE"]))).toEqual(["master", expect.any(Number), []]);
  });
});
