// `ringlet compare` finds equal data equal, and finds each damage, however it has to read a server.
import { expect, it, onTestFinished } from "vitest";
import { Progress } from "../../../src/backup/progress.ts";
import { openSide } from "../../../src/cli/compare/open-side.ts";
import { compareSides } from "../../../src/migration/compare/comparison.ts";
import { Findings } from "../../../src/migration/compare/findings.ts";
import type { Server } from "../../../src/migration/compare/server.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { InProcessRing } from "../cluster/in-process-ring.ts";
import { places } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { startDivided } from "../migration/divided-cluster.ts";
import { askMigration, FOLLOWING, startMigration, startSource } from "../migration/migration.ts";
import { connect, HOST, runLines, startStandalone } from "../migration/servers.ts";
import { addressOf, asUser, compare, DAMAGES, damage, fill, KEY_COUNT, LATER_MS } from "./data.ts";

const EQUAL = { code: 0, result: "equal", listed: [], problems: [] };
const libraryOf = (name: string, result: number) =>
  `#!lua name=${name}\nredis.register_function('${name}', function() return ${result} end)`;

it("the command lists the differences in all databases, with escaped names", async (context) => {
  const a = await startSource(context, "redis-server", "--databases", "20");
  const b = await startStandalone();
  await a.client.set(Buffer.from('\xff\x1b[2J"\n', "latin1"), "x");
  await runLines(a, "SET same 1", "SELECT 3", `SET t x PXAT ${LATER_MS}`, "SELECT 19", "SET far x");
  await runLines(b, "SET same 1", "SELECT 3", "SET t x", "SELECT 15", "SET é x");
  const { code, stdout } = await runRinglet(["compare", `redis://${addressOf(a)}/0`, addressOf(b)]);
  expect(stdout).toBe(`A: ${addressOf(a)}
B: ${addressOf(b)}
missing in B      db 0 key "\\xff\\x1b[2J\\"\\n"
different expiry  db 3 key "t": 2100-01-01T00:00:00.000Z in A, none in B
missing in A      db 15 key "é"
missing in B      db 19 key "far"
different: 1 key is equal; 4 differences (1 missing in A, 2 missing in B, 1 different expiry)
`);
  expect(code).toBe(1);
});

it("counts more differences than it lists, and gives binary and long names in JSON", async () => {
  const [a, b] = [await startStandalone(), await startStandalone()];
  await a.client.set(Buffer.alloc(2000, 0xff), "x");
  await b.client.mset(Array.from({ length: 2500 }, (_, at) => [`k${at}`, "x"]).flat());
  const args = ["compare", addressOf(a), addressOf(b), "--max-listed", "1"];
  const [text, json] = await Promise.all([runInProcess(args), runInProcess([...args, "--json"])]);
  expect(text.stdout).toContain('\\xff"… (2000 bytes)\n… and 2500 more');
  expect(JSON.parse(json.stdout)).toMatchObject({
    counts: { missingInA: 2500, missingInB: 1 },
    differences: [{ nameBase64: Buffer.alloc(1024, 0xff).toString("base64"), nameBytes: 2000 }],
  });
});

it.for([
  ["DUMP and MDIGEST", "+@all", "+@all"],
  ["DUMP without sizes, and MDUMP", "+@all -memory", "+@all -mdigest"],
  ["ordinary commands", "+@all -dump -pexpiretime", "+@all -dump"],
  [
    "the rules in the manual",
    "+@read +@connection +info +function|list +cluster|nodes",
    "+@read +@connection +info +function|list +cluster|nodes +ringlet|consistency",
  ],
] as const)("compares every type of Redis and Ringlet with %s", async ([, ofA, ofB], context) => {
  const [a, b] = [await startSource(context, "redis-server"), await startStandalone()];
  await Promise.all([fill(a), fill(b, true)]);
  const urls = [await asUser(a, `%R~* ${ofA}`), await asUser(b, `%R~* ${ofB}`)] as const;
  // A time that is derived from PTTL is only as exact as the machine is fast.
  const flags = ["--expiry-tolerance", "900"];
  expect(await compare(...urls, ...flags)).toMatchObject({
    ...EQUAL,
    counts: { equal: KEY_COUNT },
  });
  await damage(b);
  expect(await compare(...urls)).toMatchObject({ code: 1, listed: DAMAGES });
});

it("reads large values in parts, and does not count as an access", async (context) => {
  const [a, b] = [await startSource(context, "valkey-9.1"), await startStandalone()];
  const pieces = Array.from({ length: 50 }, (_, at) => Buffer.alloc(100_000, at));
  for (const { client } of [a, b]) {
    await client.set("string", Buffer.concat(pieces));
    await client.hset("hash", ...pieces.flatMap((piece, at) => [at, piece]));
    await client.call("HPEXPIREAT", "hash", LATER_MS, "FIELDS", 1, 7);
    await client.config("SET", "maxmemory-policy", "allkeys-lfu");
    await client.set("small", "x");
  }
  const counts = () => Promise.all([a, b].map(({ client }) => client.object("FREQ", "small")));
  const before = await counts();
  expect(await compare(a, b)).toMatchObject(EQUAL);
  // A count can decay meanwhile.
  for (const [at, count] of (await counts()).entries()) {
    expect(Number(count)).toBeLessThanOrEqual(Number(before[at]));
  }
  expect(await a.client.info("commandstats")).toContain("cmdstat_dump:calls=1,");
  await a.client.setrange("string", 4_999_999, "x");
  await a.client.call("HPERSIST", "hash", "FIELDS", 1, 7);
  expect((await compare(a, b)).listed).toEqual(["value hash", "value string"]);
});

it("compares a ring with strict shards, through any member", async () => {
  const ring = await InProcessRing.start(places(1, 2), () => ({ clusterEnabled: true }));
  onTestFinished(() => ring.close());
  const [a, other] = ring.indexes.map((index) => connect(ring.node(index).address.port));
  const { first, second } = await startDivided({ strict: "all", strictShards: true });
  await Promise.all([fill(a!), fill(first, true)]);
  expect(await compare(other!, second)).toMatchObject({ ...EQUAL, counts: { equal: KEY_COUNT } });
  await damage(first);
  expect((await compare(other!, second)).listed).toEqual(DAMAGES);
  expect((await compare(a!, other!)).problems).toEqual([
    expect.stringContaining("the same server or cluster"),
  ]);
});

it("compares function libraries and index definitions, unless --keys-only is given", async () => {
  const [a, b] = [await startStandalone(), await startStandalone()];
  for (const [at, server] of [a, b].entries()) {
    await server.client.call("FUNCTION", "LOAD", libraryOf("same", 1));
    await server.client.call("FUNCTION", "LOAD", libraryOf("other", at));
    await runLines(server, "FT.CREATE same SCHEMA t TEXT", `FT.CREATE docs SCHEMA t${at} TEXT`);
    await runLines(server, at === 0 ? "FT.DICTADD words x y" : "FT.DICTADD words y x");
  }
  await runLines(a, "FT.ALIASADD name same");
  expect((await compare(a, b)).listed).toEqual(["missingInB name", "value docs", "value other"]);
  expect(await compare(a, b, "--keys-only")).toMatchObject(EQUAL);
});

it("allows for a running migration, but not for one that has stopped", async (context) => {
  const [a, b] = [await startSource(context, "valkey-9.1"), await startStandalone()];
  await runLines(a, `SET t x PXAT ${LATER_MS}`, `HSETEX h PXAT ${LATER_MS} FIELDS 1 f v`);
  const migration = startMigration(a, b);
  await migration.shows(FOLLOWING);
  expect(await compare(a, b)).toMatchObject({ ...EQUAL, counts: { equal: 2 } });
  await askMigration("cutover", b);
  expect(await compare(a, b)).toMatchObject({ ...EQUAL, notes: [] });
  await runLines(b, "HSET ringlet:migration state following heartbeat 1");
  await runLines(b, `PEXPIREAT t ${LATER_MS + 2 ** 43}`);
  expect((await compare(a, b)).listed).toEqual(["expiry t", "missingInA ringlet:migration"]);
});

it("compares each key once if a database needs several passes", async () => {
  const [a, b] = [await startStandalone(), await startStandalone()];
  await Promise.all([fill(a), fill(b).then(() => damage(b))]);
  const progress = new Progress({ firstMs: 0, everyMs: 0, show() {}, note() {} });
  const parts = { codec: loadCodec(), progress, opened: [] as Server[] };
  onTestFinished(() => {
    for (const server of parts.opened) server.close("");
  });
  const open = ({ port }: typeof a) => openSide("A", { node: { host: HOST, port } }, parts);
  const findings = new Findings(100);
  const options = { progress, toleranceMs: 0, isKeysOnly: true, keysPerPass: 4 };
  await compareSides(await open(a), await open(b), findings, options);
  expect([findings.equalKeys, findings.differences.total]).toEqual([3, DAMAGES.length]);
});
