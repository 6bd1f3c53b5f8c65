// Tests index definitions, availability and transactions for search on a ring.
import { describe, expect, it } from "vitest";
import { nodeCommands } from "../../../../src/runtime/node/all-commands.ts";
import type { Reply } from "../../../../src/sim/client/replies.ts";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { CALM_PATH } from "../../../../src/sim/network.ts";
import { QUORUM, SIX, type SimulatedRing, THREE, TWO_DATACENTERS } from "../simulated-ring.ts";
import { startSearchRing } from "./searching-ring.ts";

const CREATE = "FT.CREATE docs PREFIX 1 d: SCHEMA n NUMERIC";
const COUNT = "FT.SEARCH docs * LIMIT 0 0";
const WRITES = Array.from({ length: 20 }, (_, i) => `HSET d:${i} n ${i} t x`);

const failure = (text: string) => ({ error: expect.stringContaining(text) });

/** Runs commands on a new connection to the member at an index, and returns the last reply. */
async function run(ring: SimulatedRing, index: number, ...lines: string[]): Promise<Reply> {
  return (await ring.connect(ring.nodes[index]!)).run(...lines);
}

const indexesOn = ({ served }: SimNode) => served!.node.store.search!.counters().indexes;

describe("definitions", () => {
  it("reach all members of all datacenters, with their changes and aliases", async () => {
    const ring = await startSearchRing(TWO_DATACENTERS);
    expect(await run(ring, 0, ...WRITES, CREATE)).toBe("OK");
    expect(ring.nodes.map(indexesOn)).toEqual([1, 1, 1, 1, 1, 1]);
    expect(await run(ring, 3, CREATE)).toEqual({ error: "Index already exists" });
    await run(ring, 4, "FT.ALTER docs SCHEMA ADD t TAG", "FT.ALIASADD|caf\xe9 1|docs");
    expect(await run(ring, 1, "FT.SEARCH|caf\xe9 1|@t:{x}|LIMIT|0|0")).toEqual([20]);
    expect(await run(ring, 1, "SELECT 1", "FT._LIST")).toEqual([]);
    await run(ring, 2, "FT.DROPINDEX docs", CREATE);
    expect(await run(ring, 5, "FT.SEARCH|caf\xe9 1|*")).toEqual(failure("no such index"));
  });

  it("change only on the majority's side of a partition, and stay dropped", async () => {
    const ring = await startSearchRing(THREE);
    await run(ring, 0, CREATE);
    ring.partition("block", ring.nodes[0]!);
    await ring.settle(15_000);
    expect(await run(ring, 0, "FT.CREATE other SCHEMA t TAG")).toEqual(failure("Quorum"));
    expect(await run(ring, 0, CREATE)).toEqual({ error: "Index already exists" });
    expect(await run(ring, 1, "FT.DROPINDEX docs")).toBe("OK");
    ring.partition("unblock", ring.nodes[0]!);
    await ring.whole();
    expect(ring.nodes.map(indexesOn)).toEqual([0, 0, 0]);
  });

  it("are dropped by FLUSHDB, also on a member that missed it", async () => {
    const ring = await startSearchRing(THREE, QUORUM);
    ring.nodes[0]!.jumpClock(900);
    await run(ring, 0, CREATE, "SELECT 1", CREATE);
    ring.partition("block", ring.nodes[0]!);
    expect(await run(ring, 1, "FLUSHDB", "FT._LIST")).toEqual([]);
    await ring.settle(15_000);
    ring.partition("unblock", ring.nodes[0]!);
    await ring.whole();
    expect(await run(ring, 0, "FT._LIST")).toEqual([]);
    expect(await run(ring, 0, "SELECT 1", "FT._LIST")).toEqual(["docs"]);
    await run(ring, 0, "FLUSHALL");
    expect(await run(ring, 2, CREATE, ...WRITES, COUNT)).toEqual([20]);
    expect(ring.nodes.map(indexesOn)).toEqual([1, 1, 1]);
  });

  it("are dropped with the documents of all members by DD", async () => {
    const ring = await startSearchRing(SIX, QUORUM);
    await run(ring, 0, CREATE, ...WRITES, "SET d:string 1", "HSET other n 1");
    expect(await run(ring, 3, "FT.DROPINDEX docs DD")).toBe("OK");
    expect(await run(ring, 4, "DBSIZE")).toBe(2);
    expect(await run(ring, 1, CREATE, COUNT)).toEqual([0]);
  });
});

describe("a query", () => {
  it.each(["DC_ONE", "DC_QUORUM", "DC_SAFE_QUORUM", "DC_EACH_SAFE_QUORUM"])(
    "sees the earlier writes of its pipeline at %s, although a replica gets them late",
    async (level) => {
      const ring = await startSearchRing(SIX);
      const [entry, late] = [ring.nodes[4]!, ring.nodes[5]!];
      ring.network.path = (from, to) =>
        to === late.host && from !== entry.host ? { ...CALM_PATH, latencyMs: 40 } : CALM_PATH;
      const client = await ring.connect(entry);
      await client.run(`RINGLET CONSISTENCY ${level} ${level}`, CREATE);
      for (let i = 0; i < 8; i++) {
        client.send(`HSET d:${i} n 1`, COUNT, `DEL d:${i}`, COUNT);
        await ring.until(() => client.replies.length === 4);
        expect(client.replies.splice(0)).toEqual([1, [1], 1, [0]]);
      }
    },
  );

  it("needs one replica of each range at DC_ONE, and a quorum at DC_QUORUM", async () => {
    const ring = await startSearchRing(SIX);
    await run(ring, 0, CREATE, ...WRITES);
    await ring.settle();
    for (const index of [1, 3]) ring.nodes[index]!.crash("process");
    expect(await run(ring, 0, COUNT)).toEqual([20]);
    expect(await run(ring, 0, "RINGLET CONSISTENCY DC_QUORUM DC_QUORUM", COUNT)).toEqual(
      failure("Quorum"),
    );
    ring.nodes[5]!.crash("process");
    for (const line of [COUNT, "FT.INFO docs", "FT.AGGREGATE docs *"]) {
      expect(await run(ring, 0, line)).toEqual(failure("the reply would be incomplete"));
    }
  });

  it("counts each JSON document once, with a 128-bit hash function", async () => {
    const shape = SIX.map((place, i) => ({ ...place, tokens: String(BigInt(i + 1) << 124n) }));
    const ring = await startSearchRing(shape, {}, { cluster: { hash: "murmur3" } });
    const writes = WRITES.map((_, i) => `JSON.SET d:${i} $ {"n":${i}}`);
    await run(ring, 0, "FT.CREATE docs ON JSON SCHEMA $.n AS n NUMERIC", ...writes);
    const info = (await run(ring, 3, "FT.INFO docs")) as Reply[];
    expect(Number(info[info.indexOf("num_docs") + 1])).toBe(20);
    expect(await run(ring, 5, "FT.SEARCH|docs|@n:[7 7]")).toEqual([1, "d:7", ["$", '{"n":7}']]);
  });

  it("avoids a member that has no search engine", async () => {
    const ring = await startSearchRing(SIX, QUORUM, {
      services: (node) => (node.ring!.topology.self.index === 1 ? {} : { commands: nodeCommands }),
    });
    expect(await run(ring, 0, CREATE, ...WRITES, COUNT)).toEqual([20]);
    expect(await run(ring, 1, COUNT)).toEqual(failure("no search engine"));
  });

  it("is refused if a member's part does not fit in a frame", async () => {
    const ring = await startSearchRing(SIX, { maxFrameBytes: 2 << 20, maxBulkBytes: 1 << 20 });
    const writes = WRITES.slice(0, 4).map((_, i) => `HSET d:{a}${i} t ${"x".repeat(600_000)}`);
    const stranger = ring.nodes.indexOf(ring.executorFirst("a")[0]) ^ 1;
    expect(await run(ring, stranger, CREATE, ...writes, "FT.AGGREGATE docs * LOAD 1 t")).toEqual(
      failure("Ask for fewer documents"),
    );
    expect(ring.cluster.isWhole).toBe(true);
  });
});

describe("transactions and scripts", () => {
  const script = (line: string) =>
    `EVAL|return redis.pcall(unpack(ARGV))|1|k|${line.replaceAll(" ", "|")}`;

  it("can query if every member holds all keys, but cannot change indexes", async () => {
    const ring = await startSearchRing(THREE);
    await run(ring, 0, CREATE);
    expect(await run(ring, 1, "MULTI", COUNT, WRITES[0]!, COUNT, "EXEC")).toEqual([[0], 2, [1]]);
    expect(await run(ring, 2, script(COUNT))).toEqual([1]);
    const refusal = failure("cannot change indexes");
    expect(await run(ring, 1, "MULTI", "FT.DROPINDEX docs DD")).toEqual(refusal);
    expect(await run(ring, 1, script("FT.DROPINDEX docs DD"))).toEqual(refusal);
    expect(await run(ring, 1, COUNT)).toEqual([1]);
  });

  it("cannot query a sharded ring", async () => {
    const ring = await startSearchRing(SIX);
    expect(await run(ring, 0, CREATE, "MULTI", COUNT)).toEqual(failure("works on all owners"));
    expect(await run(ring, 0, script(COUNT))).toEqual(failure("works on the keys of all members"));
  });
});
