/** Tests which scripts a full cache of strict members keeps. */
import { createHash } from "node:crypto";
import { expect, it, vi } from "vitest";
import { LOG_VERSION } from "../../../../src/base/log-version.ts";
import { MAX_CACHED_BYTES } from "../../../../src/scripts/script-cache.ts";
import { LogScriptCache, MAX_LOADED } from "../../../../src/strict/scripts/log-script-cache.ts";
import type { LogScripts } from "../../../../src/strict/scripts/scripts.ts";
import { cachedIn, pipelineOf, startCaching } from "../../../sim/strict/cache-use.ts";
import { Cluster, type ClusterOptions, proposalOf, type Seat } from "../cluster-under-test.ts";

const digestOf = (code: string) => createHash("sha1").update(code).digest("hex");
const EARLIER = LOG_VERSION.loadedScripts - 1;

async function start(options: ClusterOptions = {}) {
  const cluster = await Cluster.start({ ...options, attach: startCaching });
  let made = 0;
  const fill = (count: number, command: (code: string) => string[]) => {
    const commands = Array.from({ length: count }, () => command(`return ${++made}`));
    return cluster.send(cluster.leader, pipelineOf(commands))();
  };
  return {
    cluster,
    evaluate: (count: number) => fill(count, (code) => ["EVAL", code, "0"]),
    load: (count: number) => fill(count, (code) => ["SCRIPT", "LOAD", code]),
    call: (code: string, seat = cluster.leader) => cluster.run(seat, "EVALSHA", digestOf(code), 0),
    read: (code: string, seat: Seat) =>
      cluster.send(seat, proposalOf(["EVALSHA_RO", digestOf(code), 0], true))(),
    expectSameCaches: async () => {
      await cluster.ready();
      const [first, ...others] = cluster.running.map(({ machine }) => cachedIn(machine).join());
      for (const other of others) expect(other === first).toBe(true);
    },
  };
}

it("loaded scripts outlast any number of EVALs, also on members that restart or copy the state", async () => {
  const test = await start({ durable: true, maxLogBytes: 8192 });
  const { cluster } = test;
  await cluster.run(cluster.leader, "EVAL", "return 'first'", 0);
  await cluster.run(cluster.leader, "SCRIPT", "LOAD", "return 'first'");
  const [behind, restarted] = cluster.followers;
  behind!.node.crash();
  await test.load(600);
  for (let round = 0; round < 3; round++) await test.evaluate(200);
  await cluster.advance(1000);
  behind!.node.start();
  await cluster.ready();
  expect(behind!.member.takenStates).toBe(1);
  restarted!.node.crash();
  restarted!.node.start();
  await cluster.ready();
  await test.evaluate(510);
  await test.expectSameCaches();
  expect(cachedIn(behind!.machine)).toHaveLength(601 + 500);
  for (const seat of cluster.seats) {
    expect(await test.read("return 'first'", seat)).toBe("$5 first");
    expect(await test.read("return 1", seat)).toBe(":1");
  }
});

it("a copy of the state sends many large scripts in pieces", async () => {
  const test = await start({ maxLogBytes: 8192 });
  const { cluster } = test;
  const behind = cluster.followers[0]!;
  behind.node.crash();
  for (const name of "abcd") {
    await cluster.run(cluster.leader, "SCRIPT", "LOAD", `--${name.repeat(200_000)}`);
  }
  await cluster.advance(1000);
  const sent = cluster.running.map(({ member }) => vi.spyOn(member.own, "sendAndFlush").mock);
  behind.node.start();
  await test.expectSameCaches();
  const packets = sent.flatMap(({ calls }) => calls.map(([, packet]) => packet));
  const sizes = packets.map((packet) => (packet.type === "part" ? packet.bytes.length : 0));
  expect(Math.max(...sizes)).toBe(256 * 1024 + 1);
});

it("each use refreshes a script, and reads at a follower need few entries", async () => {
  const test = await start();
  const { cluster } = test;
  const follower = cluster.followers[0]!;
  for (const name of ["early", "called", "read", "idle"]) {
    await cluster.run(cluster.leader, "SCRIPT", "LOAD", `return '${name}'`);
    await cluster.run(cluster.leader, "EVAL", `return "${name}"`, 0);
  }
  const entriesOfReads = async (name: string) => {
    await cluster.advance(300);
    const { changes } = follower.machine;
    for (let round = 0; round < 5; round++) {
      for (const code of [`return '${name}'`, `return "${name}"`])
        expect(follower.holds("EVALSHA_RO", digestOf(code), 0)).toContain(name);
      await cluster.advance(200);
    }
    return follower.machine.changes - changes;
  };
  expect(await entriesOfReads("early")).toBe(0);
  await test.load(MAX_LOADED - 10);
  await test.evaluate(490);
  expect(await entriesOfReads("read")).toBe(1);
  for (const code of ["return 'called'", 'return "called"']) await test.call(code, follower);
  await test.load(20);
  await test.evaluate(20);
  await test.expectSameCaches();
  const kept = (quote: string) =>
    ["called", "read", "idle"].filter((name) =>
      cachedIn(follower.machine).includes(digestOf(`return ${quote}${name}${quote}`)),
    );
  expect([kept("'"), kept('"')]).toEqual([
    ["called", "read"],
    ["called", "read"],
  ]);
});

it("a member that cannot compile a script has the same cache, and invalid scripts stay unknown", async () => {
  const test = await start();
  const { cluster } = test;
  const { lua } = cluster.followers[0]!.machine.store!.scripts as LogScripts;
  lua.compile = () => "not enough memory";
  await test.load(1);
  await test.evaluate(1);
  await test.expectSameCaches();
  expect(await cluster.run(cluster.leader, "SCRIPT", "LOAD", "bad(")).toMatch(/^-ERR Error comp/);
  expect(await cluster.run(cluster.leader, "EVAL", "worse(", 0)).toMatch(/^-ERR Error comp/);
  expect(await cluster.run(cluster.leader, "EVAL", "return 0", "x")).toMatch(/^-ERR value/);
  for (const code of ["bad(", "worse(", "return 0"]) {
    expect(await test.call(code)).toMatch(/^-NOSCRIPT/);
    expect(await cluster.run(cluster.leader, "SCRIPT", "EXISTS", digestOf(code))).toBe("*1 :0");
  }
});

it("keeps the earlier rules until all members are upgraded, and then protects the cached scripts", async () => {
  const test = await start({ durable: true, versions: [EARLIER] });
  const { cluster } = test;
  await cluster.run(cluster.leader, "SCRIPT", "LOAD", "return 'early'");
  await test.evaluate(490);
  expect(await test.call("return 'early'")).toBe("$5 early");
  expect(await test.read("return 'early'", cluster.followers[0]!)).toBe("$5 early");
  await cluster.advance(300);
  await test.evaluate(10);
  expect(await test.call("return 'early'")).toMatch(/^-NOSCRIPT/);
  await cluster.run(cluster.leader, "SCRIPT", "LOAD", "return 'late'");
  const old = cluster.seats[0]!;
  old.node.crash();
  old.options = {};
  old.node.start();
  await cluster.until(() => cluster.seats.every(({ machine }) => machine.logVersion > EARLIER));
  await cluster.ready();
  await test.evaluate(510);
  expect(await test.call("return 'late'")).toBe("$4 late");
  await test.expectSameCaches();
});

it("large scripts displace only scripts of their own kind, and one that cannot fit displaces none", () => {
  const cache = new LogScriptCache(() => {});
  cache.divide();
  const add = (digest: string, share: number, isLoaded: boolean) => {
    const code = { length: MAX_CACHED_BYTES * share } as Uint8Array;
    cache.add({ digest, code, flags: undefined, reference: -1, instance: 0, isLoaded });
  };
  add("loaded", 0.6, true);
  add("evaluated", 0.6, false);
  add("evaluated later", 0.6, false);
  for (const isLoaded of [true, false]) expect(() => add("huge", 2, isLoaded)).toThrow("not fit");
  expect([...cache].map(({ digest }) => digest)).toEqual(["loaded", "evaluated later"]);
  add("loaded later", 0.6, true);
  expect([...cache].map(({ digest }) => digest)).toEqual(["loaded later", "evaluated later"]);
});
