/** The cut-over repairs keys of every type, but neither large keys in its pause, nor an eviction. */
import { expect, it, onTestFinished, type TestContext, vi } from "vitest";
import { Progress } from "../../../src/backup/progress.ts";
import { openSide } from "../../../src/cli/compare/open-side.ts";
import { Side } from "../../../src/migration/compare/side.ts";
import { LargeKeyChecks } from "../../../src/migration/replication/cutover/large-key-checks.ts";
import { CutoverCheck, type OpenSides } from "../../../src/migration/replication/cutover-check.ts";
import { SourcePause } from "../../../src/migration/replication/source-pause.ts";
import { TargetWriter } from "../../../src/migration/replication/target-writer.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { allCommands, LATER } from "../../unit/digest/values.ts";
import { compare } from "../compare/data.ts";
import { until } from "../helpers/until.ts";
import { replace, textOf } from "../moves/faults.ts";
import {
  askMigration,
  FOLLOWING,
  runMigrate,
  startMigration,
  startSource,
  tamper,
} from "./migration.ts";
import { VERIFIED } from "./outbound.ts";
import { type Endpoint, HOST, runLines, startStandalone } from "./servers.ts";

/** These values are just above the limits. */
const ENTRIES = 10_100;
const LARGE_HASH = Array.from({ length: 20_100 }, (_, at) => [at, "value"]).flat();

async function evictKeys({ client }: Endpoint): Promise<void> {
  await client.config("SET", "maxmemory-policy", "allkeys-random", "maxmemory", "8mb");
  for (let at = 0; at < 12; at++) await client.set(`filler${at}`, "v".repeat(1_000_000));
}

async function followingLargeStream(context: TestContext) {
  const [source, target] = [await startSource(context, "valkey-9.1"), await startStandalone()];
  const script = `for i = 1, ${ENTRIES} do redis.call('XADD', KEYS[1], i .. '-0', 'f', i) end`;
  await source.client.eval(script, 1, "events");
  await runLines(source, "XGROUP CREATE events g 0");
  await startMigration(source, target).shows(FOLLOWING);
  return {
    source,
    target,
    cutOver: (...flags: string[]) => askMigration("cutover", target, ...flags),
  };
}

/** Returns a list of commands, which are run on the source just before the next pause. */
function beforePauses(source: Endpoint): string[] {
  const lines: string[] = [];
  replace(SourcePause, "hold", async (hold, ms) => {
    await runLines(source, ...lines.splice(0));
    return hold(ms);
  });
  return lines;
}

it("a repair copies every type", async () => {
  const [source, target] = [await startStandalone(), await startStandalone()];
  await source.client.pipeline(allCommands().map((command) => ["call", ...command])).exec();
  await startMigration(source, target).shows(FOLLOWING);
  const keys = await source.client.keys("*");
  await until(async () => Number(await target.client.exists(...keys)) === keys.length);
  await tamper(target);
  await target.client.del(...keys);
  const summary = await askMigration("cutover", target, "--full-check");
  expect(summary).toContain(`${keys.length} keys were copied again`);
  expect(await compare(source, target)).toMatchObject({ code: 0, counts: { equal: keys.length } });
});

it("--short-check compares a large busy key only by its outline, and names it", async (context) => {
  const { source, cutOver } = await followingLargeStream(context);
  beforePauses(source).push("CONFIG RESETSTAT", "XADD events * f v");
  expect(await cutOver("--short-check")).toMatch(
    /1 key was large and busy, and not fully verified .*: "events"\. The other/,
  );
  expect(await source.client.info("commandstats")).not.toMatch(/cmdstat_(dump|xrange)/);
});

/** Makes keys busy during the comparison that precedes the pause. */
function duringComparison(work: () => Promise<unknown>): void {
  let done: Promise<unknown> | undefined;
  replace(Side, "countKeys", async (count) => {
    await (done ??= work());
    return count();
  });
}

it("the pause reads only the last changes of large busy keys, and verifies them", async (context) => {
  const { source, target, cutOver } = await followingLargeStream(context);
  await source.client.hset("hash", LARGE_HASH);
  await runLines(source, "WAIT 1 0");
  duringComparison(() => runLines(source, "XADD events * f v", "HSET hash a 1", "WAIT 1 0"));
  const writes = [
    "XADD events MAXLEN 10050 * f v",
    "XDEL events 99-0",
    "HDEL hash 7",
    "HSET hash b 1",
  ];
  beforePauses(source).push("CONFIG RESETSTAT", ...writes);
  expect(await cutOver()).toMatch(VERIFIED);
  const calls = await source.client.info("commandstats");
  expect(calls).not.toMatch(/cmdstat_(dump|hscan)/);
  expect(Number(/cmdstat_xrange:calls=(\d+)/.exec(calls)![1])).toBeLessThan(6);
  expect(await compare(source, target)).toMatchObject({ code: 0 });
});

it("an element that differs in a large busy key cancels the cut-over", async (context) => {
  const { source, target, cutOver } = await followingLargeStream(context);
  await source.client.hset("hash", LARGE_HASH);
  await runLines(source, "WAIT 1 0");
  // Neither change shows in the length or the last ID.
  await tamper(target, "HSET hash 7 wrong", "XDEL events 7-0");
  replace(
    TargetWriter,
    "send",
    (send, command, original) => /^xdel$/i.test(textOf(command[0])) || send(command, original),
  );
  duringComparison(() => runLines(source, "XDEL events 8-0", "HSET hash a 1", "WAIT 1 0"));
  expect(await cutOver()).toMatch(/^failed: .*2 keys differ: .*only with --full-check/);
});

it("a verification that would take too long cancels the cut-over before the pause", async (context) => {
  const { source, cutOver } = await followingLargeStream(context);
  duringComparison(() => runLines(source, "XADD events * f v", "WAIT 1 0", "CONFIG RESETSTAT"));
  const costs = [{ database: 0, key: Buffer.from("events"), costMs: 5001 }];
  vi.spyOn(LargeKeyChecks.prototype, "costs", "get").mockReturnValue(costs);
  expect(await cutOver()).toMatch(/^failed: .*about 6 s.*"events".*--full-check.*--short-check/);
  expect(await source.client.info("commandstats")).not.toContain("client|pause");
  expect(await cutOver("--full-check")).toMatch(VERIFIED);
});

it("a large key that differs cancels the cut-over, unless --full-check is given", async (context) => {
  const { source, target, cutOver } = await followingLargeStream(context);
  const refusal = /^failed: .*1 key differs: "events" \(different\)\. .* only with --full-check/;
  // The outline does not show this, but the comparison before the pause does.
  await tamper(target, "XGROUP SETID events g 5-0");
  expect(await cutOver()).toMatch(refusal);
  replace(
    TargetWriter,
    "send",
    (send, command, original) => /^xdel$/i.test(textOf(command[0])) || send(command, original),
  );
  const writes = beforePauses(source);
  writes.push("XDEL events 7-0");
  expect(await cutOver()).toMatch(refusal);
  writes.push("XADD events * f v");
  expect(await cutOver("--full-check")).toMatch(
    /The keys were verified .* copied again .*"events"/,
  );
  expect(await target.client.xlen("events")).toBe(await source.client.xlen("events"));
  expect(() => runMigrate(["cutover", "--force", "--full-check"])).toThrow("excludes --full-check");
});

it("a large stream may differ in what the source does not replicate", async (context) => {
  const { source, cutOver } = await followingLargeStream(context);
  const read = "XREADGROUP GROUP g ann COUNT 1 STREAMS events";
  await runLines(source, `${read} >`, `${read} 0`, "WAIT 1 0");
  expect(await cutOver()).toMatch(
    /complete .* without idle consumers and delivery counts.*"events"/,
  );
});

it("a source without DUMP allows no repair, and needs none for an idle consumer", async (context) => {
  const source = await startSource(context, "valkey-9.1", "--rename-command", "DUMP", "");
  const target = await startStandalone();
  await runLines(source, "SET key 1", "XGROUP CREATE events g 0 MKSTREAM");
  await startMigration(source, target).shows(FOLLOWING);
  await tamper(target, "XGROUP CREATECONSUMER events g idle", "SET key 2");
  expect(await askMigration("cutover", target)).toMatch(/^failed: .*"key" .* refused DUMP/);
  await runLines(target, "SET key 1");
  expect(await askMigration("cutover", target)).toMatch(/complete .* without idle consumers/);
});

it("a key that the target may have evicted is not repaired", async (context) => {
  const [source, target] = [await startSource(context, "redis-server"), await startStandalone()];
  await evictKeys(target);
  await runLines(source, "SET key 1");
  await startMigration(source, target, "--replace").shows(FOLLOWING);
  await tamper(target, "DEL key");
  expect(await askMigration("cutover", target)).toMatch(
    /^failed: .*"key" \(missing\)\. .* evicted/,
  );
});

/** Resolves to a check of two servers that has compared all keys. */
async function preparedCheck(source: Endpoint, target: Endpoint): Promise<CutoverCheck> {
  const progress = new Progress({ firstMs: 0, everyMs: 0, show() {}, note() {} });
  const openSides: OpenSides = async (opened) => {
    const open = ({ port }: Endpoint) =>
      openSide("A", { node: { host: HOST, port } }, { codec: loadCodec(), progress, opened });
    return [await open(source), await open(target)];
  };
  const check = new CutoverCheck({ openSides, progress });
  onTestFinished(() => check.close());
  await until(() => check.isReady);
  return check;
}

it("an eviction after the comparison fails the check", async () => {
  const [source, target] = [await startStandalone(), await startStandalone()];
  const check = await preparedCheck(source, target);
  await evictKeys(target);
  await expect(check.finish()).rejects.toThrow(/evicted \d+ keys/);
});

it("the length of a large hash may differ only if its fields expire", async () => {
  const [source, target] = [await startStandalone(), await startStandalone()];
  for (const { client } of [source, target]) await client.hset("hash", LARGE_HASH);
  const check = await preparedCheck(source, target);
  check.noteKey(0, Buffer.from("hash"));
  await runLines(target, "HDEL hash 1");
  await expect(check.finish("short")).rejects.toThrow('1 key differs: "hash"');
  await runLines(source, "HEXPIRE hash 9999 FIELDS 1 1");
  await check.finish("short");
  expect(check.outcome).toContain("not fully verified");
});

it("the cut-over restores the expiry of a field in a large hash", async (context) => {
  const [source, target] = [await startSource(context, "valkey-9.1"), await startStandalone()];
  await source.client.hset("hash", LARGE_HASH.slice(0, 6000));
  await runLines(source, `HPEXPIREAT hash ${LATER} FIELDS 1 7`);
  await startMigration(source, target).shows(FOLLOWING);
  await askMigration("cutover", target);
  expect(await target.client.call("HPEXPIRETIME", "hash", "FIELDS", 1, 7)).toEqual([`${LATER}`]);
});
