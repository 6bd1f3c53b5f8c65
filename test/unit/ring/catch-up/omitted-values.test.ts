// Tests that a change of expiry crosses to another datacenter without the value, and what a replica
// does if it does not hold that value. Periodic repair is off, so that it hides no fault.
import { describe, expect, it } from "vitest";
import { FieldWriter } from "../../../../src/base/fields.ts";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { REQUEST_KIND } from "../../../../src/cluster/ring-api.ts";
import { executedFrames, NO_BALLOT } from "../../../../src/ring/quorum/executed-frames.ts";
import { type ClusterFacts, places, type SimNode } from "../../../../src/sim/cluster.ts";
import { newMemberAt } from "../../../../src/sim/faults/changes.ts";
import { linkAllDatacenters } from "../../../../src/sim/faults/degrade.ts";
import { MEMCACHED_PORT } from "../../../../src/sim/places.ts";
import { recordFrames } from "../../../../src/store/replication/record-frames.ts";
import { breadth } from "../../../breadth.ts";
import { type Connection, QUORUM, SimulatedRing } from "../simulated-ring.ts";

const VALUE = "v".repeat(4000);
const OTHER = "w".repeat(4000);
const DELAY_MS = 50;
/** The time for a write to cross the link, and for its receiver to fetch the value. */
const FETCH_MS = 3 * DELAY_MS + 30;
const LATER = 4_000_000_000;
const KEYS = Array.from({ length: breadth(24, 40) }, (_, i) => `{k}${i}`);
const ONE = "RINGLET CONSISTENCY DC_ONE";

const storeOf = ({ served }: SimNode) => served!.node.store;
const ringOf = ({ served }: SimNode) => served!.node.ring!;

function withResolvers() {
  let resolve!: (response: Uint8Array) => void;
  const promise = new Promise<Uint8Array>((settle) => {
    resolve = settle;
  });
  return { promise, resolve };
}

async function start(settings: Partial<SettingValues> = {}, facts: Partial<ClusterFacts> = {}) {
  const shape = places({ dc1: 2, dc2: 2 });
  const ring = await SimulatedRing.start(
    shape,
    { ...QUORUM, repairIntervalMs: 0, ...settings },
    facts,
  );
  const near = ring.nodes.filter(({ place }) => place.datacenter === "dc1");
  const far = ring.nodes.filter((node) => !near.includes(node));
  const [executor] = ring.executorFirst("k", near[0]);
  const pairs = near.flatMap((one) => far.map((other) => [one.host, other.host] as const));
  for (const [one, other] of pairs) {
    ring.network.delay(one, other, DELAY_MS);
    ring.network.delay(other, one, DELAY_MS);
  }
  const links = linkAllDatacenters(ring.cluster);
  const sentBytes = () => links.reduce((sum, { bytes }) => sum + bytes, 0);
  await ring.settle(3000);
  const client = await ring.connect(executor);
  const readers: Connection[] = [];
  for (const node of far) readers.push(await ring.connect(node));
  for (const reader of readers) await reader.run(ONE);
  const recordsOf = (node: SimNode, keys: readonly string[]) =>
    keys.map((key) =>
      recordFrames(storeOf(node), 0, fromLatin1(key)).map((frame) => latin1(frame)),
    );
  return {
    ring,
    near,
    far,
    executor,
    client,
    readers,
    /** Runs a command on each of KEYS, which replaces K. Commands are separated by "; ". */
    async forAllKeys(lines: string) {
      for (const key of KEYS) await client.run(...lines.replaceAll(/\bK\b/g, key).split("; "));
    },
    /** Returns the traffic between the datacenters for each of KEYS. */
    async bytesPerKey(work: () => Promise<unknown>) {
      const before = sentBytes();
      await work();
      await ring.settle(FETCH_MS);
      return (sentBytes() - before) / KEYS.length;
    },
    /** Expects that all members store the same records, with all their stamps. */
    expectEqualRecords(keys: readonly string[] = KEYS) {
      const expected = recordsOf(executor, keys);
      for (const node of ring.nodes) expect(recordsOf(node, keys)).toEqual(expected);
    },
    async expectRemotely(line: string, reply: unknown) {
      for (const reader of readers) expect(await reader.run(line)).toEqual(reply);
    },
    /** Sets a key at DC_ONE on the member that is not the executor, whose links are slow. */
    async setOverSlowLinks(...keys: string[]) {
      const writer = near.find((node) => node !== executor)!;
      for (const { host } of far) ring.network.delay(writer.host, host, 3000);
      await (await ring.connect(writer)).run(ONE, ...keys.map((key) => `SET ${key} ${VALUE}`));
      await ring.settle(5);
    },
    /** Leaves all requests for omitted values unanswered. */
    withholdValues() {
      for (const node of near) {
        ringOf(node).onRequest(REQUEST_KIND.records, () => new Promise(() => {}));
      }
    },
    cut() {
      for (const open of pairs.flatMap((pair) => ring.network.between(...pair))) open.cut("reset");
      return ring.settle(DELAY_MS + 10).then(() => ring.partition("block", ...near));
    },
    async heal() {
      ring.partition("unblock", ...near);
      await ring.until(() => ring.cluster.isWhole);
      await ring.settle(2000);
    },
  };
}

describe("a change of expiry crosses to another datacenter without the value", () => {
  it("for every command, at both levels", async () => {
    const { client, forAllKeys, bytesPerKey, expectEqualRecords } = await start();
    for (const level of ["DC_QUORUM", "DC_ONE"]) {
      await client.run(`RINGLET CONSISTENCY ${level}`);
      expect(await bytesPerKey(() => forAllKeys(`SET K ${VALUE}`))).toBeGreaterThan(4000);
      for (const lines of [
        "EXPIRE K 600",
        "PEXPIRE K 700000",
        `EXPIREAT K ${LATER}`,
        "PERSIST K",
        "GETEX K EX 800",
        "MULTI; EXPIRE K 900; GET K; EXEC",
        "WATCH K; MULTI; EXPIRE K 950; EXEC",
        "EVAL return(redis.call('expire','K',1000)) 1 K",
      ]) {
        expect(await bytesPerKey(() => forAllKeys(lines)), lines).toSatisfy(
          (bytes) => bytes > 100 && bytes < 500,
        );
        expectEqualRecords();
      }
    }
  });

  it("for memcached's touch, which keeps the item's flags", async () => {
    const cluster = await start({}, { memcached: true });
    const { ring, executor, bytesPerKey } = cluster;
    const transport = ring.network.transport(ring.world.process("memcached"), "10.9.9.8");
    const dialled = transport.dial({ host: executor.host, port: MEMCACHED_PORT }, 1000);
    await ring.settle();
    const stream = await dialled;
    let replies = "";
    const received = (bytes: Uint8Array) => void (replies += latin1(bytes));
    stream.start({ received, ended() {}, drained() {}, closed() {} });
    const run = async (request: (key: string) => string, reply: string) => {
      replies = "";
      stream.write(fromLatin1(KEYS.map(request).join("")));
      await ring.until(() => replies === reply.repeat(KEYS.length));
    };
    await bytesPerKey(() => run((key) => `set ${key} 7 60 4000\r\n${VALUE}\r\n`, "STORED\r\n"));
    const touch = () => run((key) => `touch ${key} 600\r\n`, "TOUCHED\r\n");
    expect(await bytesPerKey(touch)).toBeLessThan(500);
    cluster.expectEqualRecords();
  });

  it("for a HyperLogLog, unless the same transaction has added to it", async () => {
    const { forAllKeys, bytesPerKey, expectEqualRecords, ring } = await start();
    const elements = Array.from({ length: 400 }, (_, i) => i).join(" ");
    await bytesPerKey(() => forAllKeys(`PFADD K ${elements}`));
    expect(await bytesPerKey(() => forAllKeys("EXPIRE K 600"))).toBeLessThan(500);
    expectEqualRecords();
    await forAllKeys("MULTI; PFADD K a b c; EXPIRE K 700; EXEC");
    await ring.settle(DELAY_MS + 10);
    expectEqualRecords();
  });

  it("but not as a hint, which is deleted when it is acknowledged", async () => {
    const { ring, executor, far, forAllKeys, cut, heal, expectRemotely, expectEqualRecords } =
      await start();
    await forAllKeys(`SET K ${VALUE} EX 2`);
    await ring.settle(FETCH_MS);
    await cut();
    await forAllKeys("EXPIRE K 600");
    await ring.settle(3000);
    await expectRemotely(`EXISTS ${KEYS.join(" ")}`, 0);
    const { hints } = ringOf(executor);
    ring.partition("unblock", ...far);
    await ring.until(() => hints.counts.delivered >= KEYS.length);
    expect(far.map((node) => storeOf(node).databases[0]!.size)).toEqual(far.map(() => KEYS.length));
    await heal();
    expectEqualRecords();
  });

  it("but not in ring format 1", async () => {
    const cluster = await start({ formatUpgrade: "postpone" });
    const { forAllKeys, bytesPerKey } = cluster;
    await bytesPerKey(() => forAllKeys(`SET K ${VALUE}`));
    expect(await bytesPerKey(() => forAllKeys("EXPIRE K 600"))).toBeGreaterThan(4000);
    cluster.expectEqualRecords();
  });
});

describe("a replica that does not hold the omitted value", () => {
  it.each(["DEL k", `SET k ${OTHER}`, "HSET k a b"].map((line) => [line.slice(0, 9), line]))(
    "fetches it if it has only seen %s",
    async (_, before) => {
      const { ring, client, setOverSlowLinks, expectRemotely } = await start();
      await client.run(before);
      await ring.settle(FETCH_MS);
      await setOverSlowLinks("k");
      await client.run(`EXPIREAT k ${LATER}`);
      await ring.settle(FETCH_MS);
      await expectRemotely("GET k", VALUE);
      await expectRemotely("EXPIRETIME k", LATER);
    },
  );

  it("keeps its newer write or deletion, and gives a newer write the expiry", async () => {
    const { ring, client, readers, expectRemotely, expectEqualRecords } = await start();
    for (const [write, read, reply, expiry] of [
      [`SET k ${OTHER}`, "GET k", OTHER, LATER],
      ["DEL k", "GET k", null, -2],
      ["DEL k; HSET k a b", "HGET k a", "b", LATER],
    ] as const) {
      await client.run(`SET k ${VALUE}`);
      await ring.settle(FETCH_MS);
      await readers[0]!.run(...write.split("; "));
      await ring.settle(5);
      expect(await client.run(`EXPIREAT k ${LATER}`)).toBe(1);
      await ring.settle(FETCH_MS);
      await expectRemotely(read, reply);
      await expectRemotely("EXPIRETIME k", expiry);
      expectEqualRecords(["k"]);
    }
  });

  it("gets the key back if it has just expired there", async () => {
    const { ring, client, expectRemotely } = await start();
    await client.run(`SET k ${VALUE} PX 1000`);
    await ring.settle(980);
    expect(await client.run("PERSIST k")).toBe(1);
    await ring.settle(30);
    await expectRemotely("GET k", null);
    await ring.settle(FETCH_MS);
    await expectRemotely("GET k", VALUE);
  });

  it("gets the keys back that have expired there during a cut", async () => {
    const { ring, forAllKeys, cut, heal, expectRemotely, expectEqualRecords } = await start();
    await forAllKeys(`SET K ${VALUE} EX 2`);
    await ring.settle(FETCH_MS);
    await cut();
    await forAllKeys("EXPIRE K 600");
    await ring.settle(3000);
    await expectRemotely(`EXISTS ${KEYS.join(" ")}`, 0);
    await heal();
    expectEqualRecords();
  });

  it("applies the rest of the transaction together with it, and other writes at once", async () => {
    const { ring, client, setOverSlowLinks, expectRemotely } = await start();
    await setOverSlowLinks("k");
    client.send("MULTI", "PEXPIRE k 600000", "SET {k}same 1", "EXEC", "SET {k}other 1");
    await ring.settle(2 * DELAY_MS);
    await expectRemotely("MGET k {k}same {k}other", [null, null, "1"]);
    await ring.settle(FETCH_MS);
    await expectRemotely("MGET k {k}same {k}other", [VALUE, "1", "1"]);
  });

  it("does not acknowledge the write", async () => {
    const { ring, client, executor, far, setOverSlowLinks } = await start();
    await client.run(`SET {k}held ${VALUE}`);
    await setOverSlowLinks("k");
    await client.run("EXPIRE k 600", "EXPIRE {k}held 600");
    const sender = ringOf(executor);
    const since = storeOf(executor).newestStamp;
    const header = { since, node: 0, ballot: NO_BALLOT, spread: true };
    const outcomes = ["k", "{k}held"].map((key) => {
      const [batch] = executedFrames(recordFrames(storeOf(executor), 0, fromLatin1(key)), header);
      return sender.send(
        [sender.topology.memberAt(ringOf(far[0]!).topology.self.index)!],
        batch!,
        1,
      );
    });
    await ring.settle(FETCH_MS);
    expect((await Promise.all(outcomes)).map(({ ok }) => ok)).toEqual([false, true]);
  });

  it("does not count for WAIT until it has the value", async () => {
    const { ring, client, expectRemotely } = await start();
    // The values take several round trips, because they exceed the window.
    const keys = Array.from({ length: 30 }, (_, i) => `{k}${i}`);
    const expiry = Math.floor(ringOf(ring.nodes[0]!).clock.now()) + 2000;
    await client.run(...keys.map((key) => `SET ${key} ${"x".repeat(100_000)} PXAT ${expiry}`));
    await ring.settle(expiry - ringOf(ring.nodes[0]!).clock.now() - 20);
    client.send(...keys.map((key) => `PERSIST ${key}`), "WAIT 3 0");
    await ring.settle(30);
    await expectRemotely(`EXISTS ${keys.join(" ")}`, 0);
    await ring.until(() => client.replies.length > keys.length);
    expect(client.replies).toEqual([...keys.map(() => 1), 3]);
    await expectRemotely(`EXISTS ${keys.join(" ")}`, keys.length);
  });

  it("does not keep the next membership change waiting for a cleanup", async () => {
    const { ring, client, executor, far, expectRemotely } = await start();
    const isClean = (node: SimNode) => ringOf(node).keeper.progress.isClean;
    const { keeper } = ringOf(executor);
    ring.cluster.join(newMemberAt(executor.place, 2));
    await ring.until(() => keeper.version > 0 && keeper.document.change === undefined);
    await ring.settle(3000);
    expect(far.map(isClean)).toEqual([true, true]);
    await client.run(`SET k ${VALUE} PX 1000`);
    await ring.settle(980);
    client.send("PERSIST k");
    await ring.settle(30);
    await expectRemotely("GET k", null);
    await ring.settle(FETCH_MS);
    await expectRemotely("GET k", VALUE);
    expect(far.map(isClean)).toEqual([true, true]);
  });

  it("does not count for WAIT while a failed fetch is left to catching up", async () => {
    const { ring, client, far, expectRemotely } = await start();
    // The sender answers as if it had lost the key.
    for (const node of ring.nodes.filter((one) => !far.includes(one))) {
      ringOf(node).onRequest(REQUEST_KIND.records, () => new FieldWriter().list([]).done());
    }
    await client.run(`SET k ${VALUE} PX 1000`);
    await ring.settle(980);
    client.send("PERSIST k", "WAIT 3 0");
    await ring.settle(30);
    await expectRemotely("GET k", null);
    await ring.until(() => client.replies.length > 1);
    expect(client.replies).toEqual([1, 3]);
    await expectRemotely("GET k", VALUE);
  });

  it("does not count for WAIT if its answer is too late on a slow link", async () => {
    const { ring, client, near, far, withholdValues, expectRemotely } = await start();
    for (const one of near) {
      for (const other of far) {
        ring.network.delay(one.host, other.host, 200);
        ring.network.delay(other.host, one.host, 200);
      }
    }
    withholdValues();
    await client.run(`SET k ${VALUE} PX 1000`);
    await ring.settle(980);
    expect(await client.run("PERSIST k")).toBe(1);
    await ring.settle(30);
    await expectRemotely("GET k", null);
    expect(await client.run("WAIT 3 3000")).toBe(1);
  });

  it("counts the write in the lag until it has the value", async () => {
    const { ring, client, near, expectRemotely } = await start();
    const lags = () => ring.nodes.map((node) => ringOf(node).datacenterLags[0]!);
    const expectLag = (seconds: number) => {
      for (const { state, lagSeconds } of lags()) {
        expect(state).toBe("catching-up");
        expect(lagSeconds).toSatisfy((lag) => lag > seconds - 2.5 && lag < seconds + 1);
      }
    };
    // The sender answers late, and as if it had lost the key. The copy that follows is slow too.
    const { promise: answer, resolve } = withResolvers();
    for (const node of near) ringOf(node).onRequest(REQUEST_KIND.records, () => answer);
    await client.run(`SET k ${VALUE} PX 1000`);
    await ring.settle(980);
    await client.run("PERSIST k");
    await ring.settle(30);
    await expectRemotely("GET k", null);
    await ring.settle(8000);
    await expectRemotely("GET k", null);
    expectLag(8);
    const { promise: compared, resolve: compare } = withResolvers();
    for (const node of near) ringOf(node).onRequest(REQUEST_KIND.compareLocally, () => compared);
    resolve(new FieldWriter().list([]).done());
    await ring.settle(4000);
    await expectRemotely("GET k", null);
    expectLag(12);
    compare(new Uint8Array(0));
    await ring.until(() => lags().every(({ state }) => state === "live"));
    await expectRemotely("GET k", VALUE);
  });

  it("copies the value if it restarts during a long fetch, also in a cache", async () => {
    const { ring, client, far, withholdValues, expectRemotely } = await start(
      { cache: true, maxStampAheadMs: 500, requestTimeoutMs: 500 },
      { disks: true },
    );
    withholdValues();
    await client.run(`SET k ${VALUE} PX 1000`);
    await ring.settle(980);
    client.send("PERSIST k");
    await ring.settle(30);
    await expectRemotely("GET k", null);
    expect(await client.read()).toBe(1);
    // Later writes advance the stamp from which a restarted member copies.
    for (let second = 0; second < 8; second++) {
      await ring.settle(1000);
      await client.run(`SET other ${second}`);
    }
    await expectRemotely("GET k", null);
    for (const node of far) node.crash("process");
    for (const node of far) node.start();
    await ring.whole();
    await ring.settle(5000);
    for (const node of far) {
      expect(await (await ring.connect(node)).run(ONE, "STRLEN k")).toBe(VALUE.length);
    }
  });

  it("catches up if the link breaks before the value arrives", async () => {
    const { ring, client, cut, heal, expectRemotely } = await start();
    await client.run(`SET k ${VALUE} PX 1000`);
    await ring.settle(980);
    await client.run("MULTI", "PERSIST k", "SET {k}same 1", "EXEC");
    await ring.settle(30);
    await expectRemotely("GET k", null);
    await ring.settle(30);
    await cut();
    await expectRemotely("GET k", null);
    await heal();
    await ring.settle(10_000);
    await expectRemotely("MGET k {k}same", [VALUE, "1"]);
  });
});
