// FT.SEARCH uses the HNSW graph, with the options of the index and of the query.

import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/exports.ts";
import { Random } from "../../../src/sim/random.ts";
import { SEED } from "../../seed.ts";
import { CheckedVectors, randomVector } from "../../unit/search/vector/checked-vectors.ts";

/** The graph is poor on purpose, so that its results differ from those of a scan. */
const SCHEMA = "v VECTOR HNSW 10 TYPE FLOAT32 DIM 10 DISTANCE_METRIC L2 M 3 EF_CONSTRUCTION 6";
const QUERIES = 40;

it("links vectors in the background, and finds more neighbors with a higher EF_RUNTIME", async () => {
  const node = await createNode({ listen: "127.0.0.1:0" });
  const client = new Redis(node.url, { protocol: 2 });
  onTestFinished(async () => {
    client.disconnect();
    await node.close();
  });
  const random = new Random(`graph ${SEED}`);
  const draw = () => randomVector(random, 10);
  const model = new CheckedVectors({ dimensions: 10 }).add(3000, draw);

  const unlinked = async () => {
    const info = (await client.call("FT.INFO", "i")) as unknown[];
    return Number(info[info.indexOf("unlinked_vectors") + 1]);
  };
  const recall = async (options: string) => {
    let hits = 0;
    for (const query of Array.from({ length: QUERIES }, draw)) {
      const rest = ["NOCONTENT", "PARAMS", 2, "q", Buffer.from(query.buffer), "DIALECT", 2];
      const reply = await client.call("FT.SEARCH", "i", `*=>[KNN 10 @v $q ${options}]`, ...rest);
      hits += model
        .expected(query, 10)
        .filter(({ id }) => (reply as unknown[]).includes(`d:${id}`)).length;
    }
    return hits / (10 * QUERIES);
  };

  await client.call("FT.CREATE", "i", "SCHEMA", ...SCHEMA.split(" "));
  await Promise.all(
    [...model.vectors].map(([id, { buffer }]) => client.hset(`d:${id}`, "v", Buffer.from(buffer))),
  );
  await expect.poll(unlinked).toBe(0);
  const poor = await recall("");
  expect(poor).toBeLessThan(0.7);
  expect(await recall("EF_RUNTIME 100")).toBeGreaterThan(poor + 0.15);
  expect(await recall("EF_RUNTIME 3000")).toBe(1);
});
