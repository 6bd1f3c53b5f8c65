// FT.HYBRID through node-redis, in each mode and protocol.
import { createClient } from "redis";
import { describe, expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { useMode } from "../helpers/modes.ts";

const vector = (...elements: number[]) => Buffer.from(Float32Array.from(elements).buffer);
const SCHEMA = "name TEXT v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2".split(" ");
const NAMES = ["red shoes", "blue shoes", "red hat", "scarf"];

describe.each(["standalone", "strict", "ring"] as const)("%s", (mode) => {
  // Every strict member runs a query in the same way.
  const members = { standalone: 1, strict: breadth(1, 3), ring: 3 }[mode];
  const levels = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;
  const connect = useMode(mode, levels, members);

  it("fuses rankings in RESP2, RESP3, transactions and scripts", async () => {
    const admin = connect();
    await admin.call("FT.CREATE", "i", "PREFIX", 1, "p:", "SCHEMA", ...SCHEMA);
    for (const [i, name] of NAMES.entries()) await admin.hset(`p:${i}`, { name, v: vector(i, 0) });

    for (const RESP of [2, 3] as const) {
      const socket = { host: "127.0.0.1", port: connect(RESP - 1).options.port! };
      const client = await createClient({ socket, RESP }).connect();
      onTestFinished(() => client.destroy());
      const reply = await client.ft.hybrid("i", {
        SEARCH: { query: "red" },
        VSIM: { field: "@v", vector: "$q", method: { type: "KNN", K: 2 }, YIELD_SCORE_AS: "near" },
        COMBINE: { method: { type: "RRF", CONSTANT: 0 }, YIELD_SCORE_AS: "score" },
        LOAD: "@name",
        PARAMS: { q: vector(3, 0) },
      });
      expect(reply).toEqual({
        totalResults: 3,
        warnings: [],
        executionTime: expect.toSatisfy((ms) => ms >= 0),
        results: [
          { name: "red shoes", score: "1" },
          { name: "red hat", score: "1", near: "0.5" },
          { name: "scarf", score: "1", near: "1" },
        ],
      });
    }

    // A script on a ring reads only the member's own replica, which may not have every write yet.
    if (mode === "ring") {
      await admin.call("RINGLET", "CONSISTENCY", "DC_ONE");
      await expect.poll(() => admin.eval("return redis.call('FT.SEARCH', 'i', '*')[1]", 0)).toBe(4);
    }
    const words = ["i", "SEARCH", "hat", "VSIM", "@v", vector(2, 0), "LOAD", 1, "@name"];
    const script = "return redis.call('FT.HYBRID', unpack(ARGV))[4][1]";
    expect(await admin.eval(script, 0, ...words)).toEqual(["name", "red hat"]);
    const replies = await admin.multi().call("FT.HYBRID", words).exec();
    expect(String(replies![0]![1])).toContain("results,name,red hat");
  });
});

describe("a ring that postpones the format switch", () => {
  const connect = useMode("ring", { formatUpgrade: "postpone" });

  it("refuses the command and names the format", async () => {
    await expect(
      connect().call("FT.HYBRID", "i", "SEARCH", "*", "VSIM", "@v", "A"),
    ).rejects.toThrow("no FT.HYBRID command until it has switched to ring format 8");
  });
});
