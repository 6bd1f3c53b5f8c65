/** The definitions of search indexes in RDB files and append-only files. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import {
  CREATE_INDEX,
  comparable,
  LONG_PADDING,
  QUERIES,
  writeDocuments,
} from "../../reference/whole-index-queries.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import {
  type Endpoint,
  exportFrom,
  importInto,
  logOf,
  runLines,
  startServer,
  startStandalone,
} from "../migration/servers.ts";

const HASHES = [
  "FT.CREATE hashes PREFIX 2 a: b: FILTER @n>0 SCORE 0.5 SCORE_FIELD s STOPWORDS 1 of NOFREQS TEMPORARY 60 SCHEMA",
  "t TEXT WEIGHT 2 NOSTEM SORTABLE UNF g TAG SEPARATOR ; CASESENSITIVE INDEXEMPTY INDEXMISSING",
  "n NUMERIC SORTABLE NOINDEX p GEO v VECTOR HNSW 8 TYPE FLOAT16 DIM 4 DISTANCE_METRIC IP M 5",
].join(" ");
const DOCUMENTS =
  "FT.CREATE documents ON JSON STOPWORDS 0 SCHEMA $.g AS g TAG $.v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2";

/** Returns the name, options, definition and attributes that FT.INFO reports. */
async function describeIndex({ client }: Endpoint, database: number, name: string) {
  await client.select(database);
  return ((await client.call("FT.INFO", name)) as unknown[]).slice(0, 8);
}

it("an export has the indexes and aliases, and Redis still loads it", async (context) => {
  const [source, target] = [await startStandalone(), await startStandalone()];
  await runLines(source, HASHES, "FT.ALIASADD alias hashes", "HSET a:1 t red n 1");
  await runLines(source, "SELECT 5", DOCUMENTS);
  const folder = temporaryFolder();
  const path = join(folder, "dump.rdb");
  await exportFrom(source, path);

  expect(await importInto(target, path)).toContain("created 3 of 3 search indexes and aliases");
  expect(String(await target.client.call("FT.SEARCH", "alias", "red"))).toContain(",id,a:1,");
  for (const place of [
    [0, "hashes"],
    [5, "documents"],
  ] as [number, string][]) {
    expect(await describeIndex(target, ...place)).toEqual(await describeIndex(source, ...place));
  }
  expect(await importInto(target, path)).toContain('"hashes" was refused: Index already exists');

  const redis = await startServer(context, "redis-server", folder);
  expect(await redis.client.hget("a:1", "t")).toBe("red");
});

it("queries during an import find no index, or return complete results", async () => {
  const [source, target] = [await startStandalone(), await startStandalone()];
  const call = ({ client }: Endpoint, [name, ...args]: string[]) => client.call(name!, ...args);
  for (const command of [CREATE_INDEX, ...writeDocuments(LONG_PADDING)])
    await call(source, command);
  const path = join(temporaryFolder(), "dump.rdb");
  await exportFrom(source, path);
  const queries = Object.values(QUERIES);
  const complete = await Promise.all(queries.map((query) => call(source, query)));

  let isImported = false;
  const imported = importInto(target, path).finally(() => {
    isImported = true;
  });
  for (let isLast = false; !isLast; await sleep(1)) {
    isLast = isImported;
    const replies = await Promise.allSettled(queries.map((query) => call(target, query)));
    for (const [i, reply] of replies.entries()) {
      if (reply.status === "rejected" && !isLast) {
        expect(reply.reason.message).toMatch(/no such index|Unknown index name/);
      } else
        expect(comparable(reply)).toBe(comparable({ status: "fulfilled", value: complete[i] }));
    }
  }
  await imported;
});

it("an export has the synonyms and dictionaries", async () => {
  const [source, target] = [await startStandalone(), await startStandalone()];
  const words = Array.from({ length: 1200 }, (_, i) => `w${i}`).join(" ");
  await runLines(source, "FT.CREATE i SCHEMA t TEXT", "FT.SYNUPDATE i g x skipinitialscan");
  await runLines(source, `FT.DICTADD d ${words}`);
  const path = join(temporaryFolder(), "dump.rdb");
  await exportFrom(source, path);
  expect(await importInto(target, path)).toContain("added 1202 of 1202 synonyms and dictionary");
  expect(await target.client.call("FT._DUMP")).toEqual(await source.client.call("FT._DUMP"));
});

it("an import creates the indexes of an append-only file", async () => {
  const path = join(temporaryFolder(), "appendonly.aof");
  writeFileSync(path, logOf("FT.CREATE i SCHEMA t TEXT", "HSET k t red"));
  const target = await startStandalone();
  await importInto(target, path);
  expect(String(await target.client.call("FT.SEARCH", "i", "red"))).toContain(",id,k,");
});

it("an import replays the internal commands of RediSearch, and reports those that fail", async () => {
  const path = join(temporaryFolder(), "appendonly.aof");
  const log = logOf(
    "FT._CREATEIFNX i SCHEMA t TEXT",
    "_FT._CREATEIFNX dropped SCHEMA t TEXT",
    "_FT._CREATEIFNX names SCHEMA s TEXT PHONETIC dm:en",
    "_FT._ALTERIFNX i SCHEMA ADD g TAG",
    "FT._ALIASADDIFNX alias i",
    "HSET k t red g x",
    "FT._DROPIFX dropped _FORCEKEEPDOCS",
  );
  writeFileSync(path, log);
  const target = await startStandalone();
  expect(await importInto(target, path)).toMatch(/skipped 1 .*FT.CREATE "names".*PHONETIC/);
  expect(await target.client.call("FT._LIST")).toEqual(["i"]);
  expect(String(await target.client.call("FT.SEARCH", "alias", "@g:{x}"))).toContain(",id,k,");

  writeFileSync(path, logOf("HSET k t red", "FT._DROPINDEXIFX unknown DD"));
  await expect(importInto(target, path)).rejects.toThrow("Unknown index name");
});

it("an import says that the indexes in an RDB file of RediSearch must be created again", async () => {
  const path = join(temporaryFolder(), "dump.rdb");
  // A module ID is the name in base64url, followed by 10 bits of version.
  const id = Buffer.from("ft_index0AA", "base64url").toString("latin1");
  writeFileSync(path, `REDIS0011\xf7\x81${id}\x02\x01\0\xff${"\0".repeat(8)}`, "latin1");
  expect(await importInto(await startStandalone(), path)).toContain("run FT.CREATE again");
});
