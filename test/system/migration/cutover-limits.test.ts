/** The cut-over does not read or copy large keys in its pause, and does not repair an eviction. */
import { expect, it, type TestContext } from "vitest";
import { SourcePause } from "../../../src/migration/replication/source-pause.ts";
import { TargetWriter } from "../../../src/migration/replication/target-writer.ts";
import { replace, textOf } from "../moves/faults.ts";
import { askMigration, FOLLOWING, runMigrate, startMigration, startSource } from "./migration.ts";
import { type Endpoint, runLines, startStandalone } from "./servers.ts";

/** Just above the limit. */
const ENTRIES = 20_100;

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

it("a large busy key is compared only by its outline, and named", async (context) => {
  const { source, cutOver } = await followingLargeStream(context);
  beforePauses(source).push("CONFIG RESETSTAT", "XADD events * f v");
  expect(await cutOver()).toMatch(
    /1 key was large and busy, and not fully verified .*: "events"\. The other/,
  );
  expect(await source.client.info("commandstats")).not.toMatch(/cmdstat_(dump|xrange)/);
});

it("a large key that differs cancels the cut-over, unless --full-check is given", async (context) => {
  const { source, target, cutOver } = await followingLargeStream(context);
  const refusal = /^failed: .*1 key differs: "events" \(different\)\. .* only with --full-check/;
  // The outline does not show this, but the comparison before the pause does.
  await runLines(target, "XGROUP SETID events g 5-0");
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

it("a key that the target may have evicted is not repaired", async (context) => {
  const [source, target] = [await startSource(context, "redis-server"), await startStandalone()];
  const value = "v".repeat(1_000_000);
  await target.client.config("SET", "maxmemory-policy", "allkeys-random", "maxmemory", "8mb");
  for (let at = 0; at < 12; at++) await target.client.set(`earlier${at}`, value);
  await runLines(source, "SET key 1");
  await startMigration(source, target, "--replace").shows(FOLLOWING);
  await runLines(target, "DEL key");
  expect(await askMigration("cutover", target)).toMatch(
    /^failed: .*"key" \(missing\)\. .* evicted/,
  );
});
