// Search in Durable Objects and their shards, under workerd.
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { freePorts } from "../system/cluster-harness.ts";
import { newDirectory } from "../system/killed-under-load.ts";
import { until } from "../system/until.ts";
import { workerStarter } from "./package/workerd.ts";

const SCHEMA = "$.t AS t TEXT $.v AS v VECTOR HNSW 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2";
const NEAREST = "FT.SEARCH i @t:run=>[KNN\t1\t@v\t$q] PARAMS 2 q AA NOCONTENT DIALECT 2";

it("an object searches if it imports the engine, also after a restart and as a shard", async (context) => {
  const [port] = (await freePorts(1)) as [number];
  const script = fileURLToPath(new URL("../smoke/search-object/worker.mjs", import.meta.url));
  const worker = (await workerStarter(context, { script, port, folder: await newDirectory() }))();
  onTestFinished(() => void worker.process.kill("SIGKILL"));
  const run = async (name: string, ...lines: string[]) => {
    const request = { method: "POST", body: lines.join("\n") };
    return (await fetch(`http://127.0.0.1:${port}/${name}`, request)).json();
  };
  await until(() => run("plain", "PING").then(Boolean, () => false));

  const documents = [1, 60, 120].map((n) => `JSON.SET d${n} $ {"t":"running","v":[${n},${n}]}`);
  await run("one", `FT.CREATE i ON JSON SCHEMA ${SCHEMA}`, ...documents);
  expect(await run("one", NEAREST)).toMatchObject({ results: [{ id: "d60" }] });
  expect(await run("one", "reset", NEAREST)).toMatchObject({ results: [{ id: "d60" }] });
  const total = "FT.AGGREGATE i run GROUPBY 0 REDUCE COUNT 0 AS n";
  expect(await run("one", "reset", total)).toMatchObject({
    results: [{ extra_attributes: { n: "3" } }],
  });
  for (const name of ["one", "shards"]) {
    expect(await run(name, "FT.SUGADD s Zürich 1", "FT.SUGGET s zu FUZZY")).toEqual(["Zürich"]);
  }
  expect(await run("one", "reset", "FT.SUGGET s z")).toEqual(["Zürich"]);
  expect(JSON.stringify(await run("one", "MODULE LIST"))).toContain("search");

  expect(await run("plain", "FT._LIST")).toContain("ringlet/search");
  expect(JSON.stringify(await run("plain", "MODULE LIST"))).not.toContain("search");

  expect(await run("shards", "FT.CREATE i PREFIX 1 d: SCHEMA t TAG")).toMatch(
    /CROSSSLOT.*one shard/,
  );
  for (const tag of ["{a}", "{b}"]) {
    await run("shards", `FT.CREATE ${tag}i PREFIX 1 ${tag}: SCHEMA t TAG`, `HSET ${tag}:1 t x`);
    expect(await run("shards", `FT.SEARCH ${tag}i * NOCONTENT`)).toMatchObject({
      results: [{ id: `${tag}:1` }],
    });
  }
  expect(await run("shards", "FT._LIST")).toHaveLength(2);
});
