// Tests replicas at the memory limit, and streams whose frames arrive out of order.
import { describe, expect, it } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import { applyRecord } from "../../../src/native-snapshot/merge-states.ts";
import { elementFrame, recordFrames } from "../../../src/store/replication/record-frames.ts";
import { type Argument, Harness } from "./harness.ts";
import { Replica } from "./replica.ts";
import { START_MS } from "./store-under-test.ts";

const words = (command: string): Argument[] => command.split(" ");
/** Returns a replica whose commands run in the kernel, which enforces the memory limit. */
const limitedReplica = () => new Replica(0, new Harness({ tombstones: true }));

describe.each(["noeviction", "volatile-lru"] as const)("a full replica with %s", (policy) => {
  const [writer, full] = [new Replica(0), new Replica(1)];
  const send = (command: string) => writer.run(words(command)).map((frame) => full.apply(frame));
  for (let i = 1; i <= 9; i++) send(`xadd x ${i}-1 f v`);
  send("xgroup create x g 0");
  send("rpush l a b c");
  send("hset h a 1 b 2");
  send("hincrby h a 1");
  send("zincrby z 1 m");
  send("incr n");
  send("pfadd p a");
  send(`set filler ${"x".repeat(200_000)}`);
  full.store.setMaxMemory(100_000, policy);

  it.each([
    ["x", "xreadgroup group g ada count 3 streams x >"],
    ["x", "xack x g 1-1"],
    ["x", "xautoclaim x g grace 0 0"],
    ["x", "xdel x 2-1"],
    ["x", "xtrim x maxlen 2"],
    ["l", "lpop l"],
    ["h", "hdel h b"],
    ["h", "hincrby h a 1"],
    ["z", "zincrby z 1 m"],
    ["n", "incr n"],
  ])("accepts a write that adds no data to %s: %s", (key, command) => {
    expect(send(command)).toEqual(["applied"]);
    expect(full.state(key)).toBe(writer.state(key));
  });

  it.each([
    ["x", "xadd x 20-1 f v"],
    ["l", "rpush l d"],
    ["h", "hincrby h new 1"],
    ["z", "zincrby z 1 new"],
    ["new", "incr new"],
    ["sketch", "pfadd sketch a"],
  ])("refuses a write that adds data to %s, and changes nothing: %s", (key, command) => {
    const before = full.state(key);
    expect(send(command)).toEqual(["noMemory"]);
    expect(full.state(key)).toBe(before);
  });
});

it("finds the keys with an expiry among many hashes whose fields expire", () => {
  const replica = limitedReplica();
  for (let i = 0; i < 1500; i++) {
    replica.run(["hset", `h${i}`, "f", "v"], ["hexpire", `h${i}`, 1000, "fields", 1, "f"]);
  }
  replica.store.setMaxMemory(replica.store.counter("usedBytes") + 300_000, "volatile-random");
  const value = "x".repeat(10_000);
  for (let i = 0; i < 100; i++) {
    expect(replica.harness.raw("set", `k${i}`, value, "ex", 1000)).toBe("+OK\r\n");
  }
  for (let i = 0; i < 1500; i += 50) expect(replica.content(`h${i}`)).toBe("f=v");
});

describe("a full cache", () => {
  const name = (i: number) => `key:${i}`.padEnd(200, ".");

  it.each([
    ["deleted strings", (key: string) => [words(`set ${key} v`), words(`del ${key}`)]],
    ["expired counters", (key: string) => [words(`incr ${key}`), words(`pexpire ${key} 10`)]],
    ["emptied lists", (key: string) => [words(`rpush ${key} v`), words(`lpop ${key}`)]],
  ])("frees the old tombstones of %s before it evicts live keys", (_, commandsOf) => {
    const replica = limitedReplica();
    replica.run(words("set live v"));
    replica.store.setMaxMemory(replica.store.counter("usedBytes") + 100_000, "allkeys-lru");
    for (let i = 0; i < 1000; i++) {
      replica.run(...commandsOf(name(i)));
      replica.store.setNow(START_MS + 1000 * (i + 1));
      replica.run(["exists", name(i)]);
    }
    expect(replica.content("live")).toBe('"v"');
    expect(replica.harness.raw("set", name(1000), "v")).toBe("+OK\r\n");
  });

  it("frees recent tombstones if there is nothing else to evict", () => {
    const replica = limitedReplica();
    replica.store.setMaxMemory(100_000, "allkeys-lru");
    for (let i = 0; i < 1000; i++) {
      expect(replica.harness.raw("set", name(i), "v")).toBe("+OK\r\n");
      replica.run(["del", name(i)]);
    }
  });
});

describe("a stream", () => {
  /** Applies frames to a new replica, and returns what XINFO says about the stream there. */
  function infoAfter(frames: readonly Uint8Array[]): string {
    const replica = new Replica(2);
    for (const frame of frames) replica.apply(frame);
    return replica.harness.raw("xinfo", "stream", "x");
  }

  it("keeps the metadata of an import that arrives after a later write", () => {
    const writer = new Replica(0);
    const standalone = new Harness();
    for (const id of ["1-1", "2-1", "3-1"]) standalone.run("xadd", "x", id, "f", "v");
    standalone.run("xdel", "x", "3-1");
    applyRecord(writer.store, elementFrame(standalone.store, standalone.find("x")));
    const imported = recordFrames(writer.store, 0, fromLatin1("x"));
    const later = writer.run(words("xgroup create x g 0"));
    expect(infoAfter([...later, ...imported])).toBe(writer.harness.raw("xinfo", "stream", "x"));
  });

  it("is the same in any order if only a removal is newer than a DEL", () => {
    const [a, b] = [new Replica(0), new Replica(1)];
    const created = a.run(words("xadd x 1-1 f v"));
    b.store.setNow(START_MS + 1);
    const deleted = b.run(words("set x 1"), words("del x"));
    a.store.setNow(START_MS + 2);
    const group = a.run(words("xgroup create x g 0"));
    const destroyed = a.run(words("xgroup destroy x g"));
    expect(infoAfter([...created, ...group, ...destroyed, ...deleted])).toBe(
      infoAfter([...created, ...deleted, ...group, ...destroyed]),
    );
  });
});
