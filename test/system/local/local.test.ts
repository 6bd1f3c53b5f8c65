/** An in-memory local database, from the built package. */
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Redis as Upstash } from "@upstash/redis";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { ioredisOptions, upstashRequester } from "../../../src/adapters/adapters.ts";
import { textQuery } from "../../../src/adapters/query.ts";
import { sessionCommands } from "../../../src/server/session-commands.ts";
import { blocksOf, PageShell } from "../helpers/page-shell.ts";
import { requireProgram } from "../helpers/programs.ts";
import { folderWithout, opened } from "./opened.ts";

const LUA_AND_SEARCH = /-(lua|search|languages)-/;

it("runs transactions, blocking commands and Pub/Sub, and exports, without the files of Lua and search", async () => {
  const { db, run } = await opened({}, folderWithout(LUA_AND_SEARCH));
  const popped = run("BLPOP", "jobs", 0);
  const news = db.subscribe("news");
  await news.ready;
  const commands = [
    ["RPUSH", "jobs", "a"],
    ["PUBLISH", "news", "hi"],
    ["JSON.SET", "j", "$", "[1]"],
  ];
  expect(await db.transaction(commands)).toEqual([1, 1, "OK"]);
  expect(await popped).toEqual(["jobs", "a"]);
  expect((await news[Symbol.asyncIterator]().next()).value.channel).toBe("news");
  expect((await db.importRdb(await db.exportRdb())).keys).toBe(1);
});

it("a command whose code cannot be loaded rejects with LOAD_FAILED, and others keep working", async () => {
  const { db, run } = await opened({}, folderWithout(/-(lua|search|values|transfer|http-api)-/));
  const failed = { code: "LOAD_FAILED", message: expect.stringContaining("reload the page") };
  await run("SET", "a", 1);
  for (const command of [
    ["EVAL", "return 1", 0],
    ["SCRIPT", "FLUSH"],
    ["FT._LIST"],
    ["DUMP", "a"],
  ]) {
    await expect(run(...command)).rejects.toMatchObject(failed);
  }
  await expect(db.exportRdb()).rejects.toMatchObject(failed);
  await expect(new Upstash(upstashRequester(db)).get("a")).rejects.toMatchObject(failed);
  expect(await run("GET", "a")).toBe("1");
});

it("commands stay in order while Lua and search load, also in a transaction and in a script", async () => {
  const { db, run } = await opened();
  const replies = await Promise.all([
    run("HSET", "doc", "title", "red fox"),
    db.transaction([
      ["FT.CREATE", "i", "SCHEMA", "title", "TEXT"],
      ["INCR", "n"],
    ]),
    run("EVAL", "return {redis.call('FT._LIST'), #redis.call('DUMP', 'n') > 0}", 0),
    run("INCR", "n"),
  ]);
  expect(replies).toEqual([1, ["OK", 1], [["i"], 1], 2]);
  expect(await run("FT.SEARCH", "i", "fox")).toSatisfy((found) => found.get("total_results") === 1);
});

it("the stemmers load before a transaction that needs them", async () => {
  const { db } = await opened();
  const replies = await db.transaction([
    ["FT.CREATE", "i", "LANGUAGE_FIELD", "lang", "SCHEMA", "t", "TEXT"],
    ["HSET", "doc", "lang", "german", "t", "Häuser"],
    ["FT.SEARCH", "i", "haus"],
  ]);
  expect(replies[2]).toSatisfy((found) => found.get("total_results") === 1);
});

it("no error advises a flag, a subcommand of the CLI or a Worker", async () => {
  const { run } = await opened({ maxmemory: "1mb" });
  const parameters = [...((await run("CONFIG", "GET", "*")) as Map<string, string>).keys()];
  const commands = [
    ...sessionCommands
      .filter(({ name }) => name !== "monitor")
      .flatMap(({ name, subcommands = [] }) => [
        [name],
        ...subcommands.map((sub) => [name, sub.name]),
      ]),
    ...[
      ["REPLICAOF", "a", 1],
      ["SHUTDOWN", "SAVE"],
      ["SET", "a", "x".repeat(2e6)],
      ["SET", "b", 1],
    ],
    ...parameters.flatMap((name) => ["yes", "?"].map((value) => ["CONFIG", "SET", name, value])),
  ];
  const errors: string[] = [];
  for (const command of commands)
    await run(...command).catch(({ message }) => errors.push(message));
  expect(errors.filter((text) => /\s\(?--\w|Worker|[\s`]ringlet [a-z]+/.test(text))).toEqual([]);
  const all = errors.join("\n");
  expect(all).toContain("Move data with exportRdb() and importRdb()");
  expect(all).toContain("the database is in memory only");
  expect(all).toContain("a local database has no password");
  expect(all).toContain("used memory > 'maxmemory'");
});

it.for([
  [{ maxMemory: 1 }, "use maxmemory"],
  [{ notifyKeyspaceEvents: "?" }, "notify"],
  [{ connect: "ws://127.0.0.1" }, "connect: unknown option"],
  ["notes", "expected an object"],
] as const)("openLocal(%j) rejects with the reason", async ([options, reason]) => {
  await expect(opened(options as never)).rejects.toMatchObject({
    code: "BAD_SETTING",
    message: expect.stringContaining(reason),
  });
});

it("close() rejects pending and later calls", async () => {
  const { db, run } = await opened();
  const pending = run("BLPOP", "never", 0).catch(({ code }) => code);
  await run("PING");
  await db.close();
  expect(await pending).toBe("CLOSED");
  for (const call of [run("PING"), db.exportRdb(), new Upstash(upstashRequester(db)).get("a")]) {
    await expect(call).rejects.toMatchObject({ code: "CLOSED" });
  }
});

it("@upstash/redis runs commands, transactions, scripts and subscriptions", async () => {
  const { db, run } = await opened();
  const redis = new Upstash(upstashRequester(db));
  await redis.set("user", { name: "Zoë" });
  expect(await run("GET", "user")).toBe('{"name":"Zoë"}');
  expect(await redis.multi().incr("n").get("user").exec()).toEqual([1, { name: "Zoë" }]);
  expect(await redis.eval("return ARGV[1]", [], ["x"])).toBe("x");
  await expect(redis.incr("user")).rejects.toThrow("not an integer");
  const subscriber = redis.subscribe("news");
  const message = new Promise((resolve) => subscriber.on("message", resolve));
  await expect.poll(() => run("PUBLISH", "news", "hi")).toBe(1);
  expect(await message).toEqual({ channel: "news", message: "hi" });
  await subscriber.unsubscribe();
  await expect.poll(() => run("PUBLISH", "news", "hi")).toBe(0);
});

it("ioredis runs commands, and ends when the database closes", async () => {
  const { db } = await opened();
  const redis = new Redis(ioredisOptions(db));
  onTestFinished(() => redis.disconnect());
  expect(await redis.multi().incr("n").exec()).toEqual([[null, 1]]);
  await db.close();
  await expect.poll(() => redis.status).toBe("end");
});

it("the examples of the guide print the output in their comments", async (context) => {
  const shell = new PageShell(requireProgram(context, "redis-cli"));
  const upstash = fileURLToPath(new URL("../../../node_modules/@upstash", import.meta.url));
  symlinkSync(upstash, join(shell.folder, "node_modules/@upstash"));
  for (const heading of ["Getting started", "API", "Export and import"]) {
    const { text } = blocksOf("docs/edge/local.md", heading)[0]!;
    const lines = [...text.matchAll(/^console\.log.*; \/\/ (.*)$/gm)].map(([, line]) => line);
    expect((await shell.program(text)).trimEnd().split("\n")).toEqual(lines);
  }
});

it("the React page of the guide finds a note whose text has stop words", async () => {
  const page = blocksOf("docs/edge/live-queries.md", "A React page").at(-1)!.text;
  const queryFor = new Function(
    "search",
    "textQuery",
    `return ${/const query = (.*);/.exec(page)![1]}`,
  );
  const { db, run } = await opened();
  await db.execute(JSON.parse(/\["FT\.CREATE".*\]/.exec(page)![0]));
  await run("HSET", "note:1", "text", "call the plumber");
  await run("HSET", "note:2", "text", "water the plants");
  for (const typed of ["call the", "call the plu", "call the plumber"]) {
    const reply = await db.execute<Map<string, Map<string, string>[]>>(
      ["FT.SEARCH", "notes", queryFor(typed, textQuery), "NOCONTENT"],
      { as: "text" },
    );
    expect(
      reply.get("results")!.map((result) => result.get("id")),
      typed,
    ).toEqual(["note:1"]);
  }
});
