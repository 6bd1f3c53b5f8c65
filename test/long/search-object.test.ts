// Search in Durable Objects and their shards, under workerd.
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import {
  CREATE_INDEX,
  comparable,
  LONG_PADDING,
  QUERIES,
  writeDocuments,
} from "../reference/whole-index-queries.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { newDirectory } from "../system/helpers/killed-under-load.ts";
import { until } from "../system/helpers/until.ts";
import { workerStarter } from "./package/workerd.ts";

const SCHEMA = "$.t AS t TEXT $.v AS v VECTOR HNSW 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2";
const NEAREST = "FT.SEARCH i @t:run=>[KNN\t1\t@v\t$q] PARAMS 2 q AA NOCONTENT DIALECT 2";

/** Starts the Worker. Returns a function that runs commands in an object, and returns the last reply. */
async function startWorker(context: TestContext, file = "worker.mjs") {
  const [port] = (await freePorts(1)) as [number];
  const script = fileURLToPath(new URL(`../smoke/search-object/${file}`, import.meta.url));
  const worker = (await workerStarter(context, { script, port, folder: await newDirectory() }))();
  onTestFinished(() => void worker.process.kill("SIGKILL"));
  const run = async (name: string, ...lines: string[]) => {
    const request = { method: "POST", body: lines.join("\n") };
    return (await fetch(`http://127.0.0.1:${port}/${name}`, request)).json();
  };
  await until(() => run("plain", "PING").then(Boolean, () => false));
  return run;
}

it("an object searches if it imports the engine, also after a restart and as a shard", async (context) => {
  const run = await startWorker(context);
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

  await run("marks", "FT.CREATE i SCHEMA t TEXT", "HSET k t runs");
  expect(await run("marks", "FT.SEARCH i run HIGHLIGHT SUMMARIZE")).toMatchObject({
    results: [{ extra_attributes: { t: "<b>runs</b>... " } }],
  });
});

it("an object keeps synonyms and dictionaries, and a shard needs them in its slot", async (context) => {
  const run = await startWorker(context);
  const spellcheck = "FT.SPELLCHECK {a}i cort TERMS INCLUDE {a}d";
  for (const name of ["one", "shards"]) {
    await run(name, "FT.CREATE {a}i PREFIX 1 {a}: SCHEMA t TEXT", "HSET {a}:1 t auto");
    await run(name, "FT.SYNUPDATE {a}i g car auto", "FT.DICTADD {a}d cart");
    if (name === "one") await run(name, "reset", "PING");
    expect(await run(name, "FT.SEARCH {a}i car")).toMatchObject({ total_results: 1 });
    expect(await run(name, spellcheck)).toEqual({ results: { cort: [{ cart: 0 }] } });
  }
  expect(await run("shards", `${spellcheck} TERMS EXCLUDE {b}d`)).toMatch(/CROSSSLOT/);
});

it("an object limits its dictionaries to what fits its isolate", async (context) => {
  const run = await startWorker(context);
  const words = Array.from({ length: 32_768 }, (_, i) => `w${i}`).join(" ");
  for (const name of "abcd") expect(await run("one", `FT.DICTADD ${name} ${words}`)).toBe(32_768);
  expect(await run("one", "FT.DICTADD a more")).toMatch(/131072 words .*isolateMemoryBytes/);
  expect(await run("one", "FT.DICTDEL a w0", "FT.DICTADD a more")).toBe(1);
});

it("the first query after an object wakes waits for the whole index", async (context) => {
  const run = await startWorker(context);
  await run("one", ...[CREATE_INDEX, ...writeDocuments(LONG_PADDING)].map((all) => all.join(" ")));
  for (const query of Object.values(QUERIES).map((words) => words.join(" "))) {
    const complete = await run("one", query);
    expect(complete, query).toBeTypeOf("object");
    expect(comparable(await run("one", "reset", query)), query).toBe(comparable(complete));
  }
});

it("an object has other languages only if it imports their stemmers", async (context) => {
  const create = "FT.CREATE i LANGUAGE german SCHEMA t TEXT";
  const english = await startWorker(context);
  expect(await english("one", create)).toContain("ringlet/search/languages");
  await english("one", "FT.CREATE i LANGUAGE chinese SCHEMA t TEXT", "HSET k t 我喜欢北京");
  expect(await english("one", "FT.SEARCH i 北京")).toMatchObject({ total_results: 1 });

  const run = await startWorker(context, "languages-worker.mjs");
  await run("one", create, "HSET k t Häuser");
  expect(await run("one", "reset", "FT.SEARCH i haus")).toMatchObject({ total_results: 1 });
});

it("an object refuses JSON commands and queries that would not fit its isolate", async (context) => {
  const run = await startWorker(context);
  const text = (bytes: number) => JSON.stringify("x".repeat(bytes));
  const zeros = (count: number) => JSON.stringify(new Array(count).fill(0));
  const repeated = (word: string, count: number) => new Array(count).fill(word);
  await run("json", `JSON.SET d $ ${zeros(20_000)}`, `JSON.SET e $ ${zeros(20_000)}`);
  await run("json", `JSON.SET s $ [${text(1_000_000)}]`);
  for (const line of [
    `JSON.SET d $[*] ${text(3000)}`,
    `JSON.MSET d $[*] ${text(500)} e $[*] ${text(500)}`,
    `JSON.GET s $[${repeated("0", 20)}]`,
    `JSON.RESP s $[${repeated("0", 20)}]`,
    `JSON.MGET ${repeated("s", 20).join(" ")} $`,
    `JSON.GET d INDENT ${"x".repeat(1000)}`,
  ]) {
    expect(await run("json", line), line.slice(0, 20)).toMatch(/limited to 16777216 bytes/);
  }
  expect(await run("json", `JSON.DEL d $[${repeated("*", 14)}]`)).toMatch(
    /more than 262144 values/,
  );
  expect(await run("json", "JSON.GET d .")).toBe(zeros(20_000));

  const hashes = Array.from({ length: 24 }, (_, n) => `HSET h${n} t a big ${n}${text(1_000_000)}`);
  await run("rows", "FT.CREATE i SCHEMA t TAG", ...hashes);
  for (const line of [
    "FT.AGGREGATE i * LOAD 1 @big GROUPBY 1 @big",
    "FT.AGGREGATE i * LOAD 1 @big",
    "FT.SEARCH i * LIMIT 0 24",
  ]) {
    expect(await run("rows", line), line).toMatch(/needs more than 16777216 bytes/);
  }
  // The refused queries have released their memory.
  expect(await run("rows", "FT.SEARCH i * LIMIT 0 3")).toMatchObject({ total_results: 24 });
});
