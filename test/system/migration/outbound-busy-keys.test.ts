/** `ringlet migrate` from Ringlet sends only the changes of a large key. */

import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, type TestContext } from "vitest";
import { ChangedKeys } from "../../../src/migration/outbound/changed-keys.ts";
import { KeyCopier } from "../../../src/migration/outbound/key-copier.ts";
import { MembersPause } from "../../../src/migration/outbound/members-pause.ts";
import { breadth } from "../../breadth.ts";
import { startInProcess } from "../cluster/in-process.ts";
import { places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { replace } from "../moves/faults.ts";
import { fill, writerOf } from "./busy-keys.ts";
import { askMigration, startSource, tamper } from "./migration.ts";
import { COMPLETE, expectEqual, follow, isPaused, VERIFIED } from "./outbound.ts";
import { relayTo } from "./relay.ts";
import { connect, type Endpoint, runLines, startStandalone } from "./servers.ts";

type Start = (context: TestContext) => Promise<Endpoint>;

const standalone: Start = () => startStandalone();
const cluster =
  (...flags: string[]): Start =>
  async () => {
    const started = await startInProcess({ places: places(3), flags });
    await started.ready();
    return connect(started.members[0]!.port);
  };
const strict = cluster("--strict", "all");

const PAIRS: [name: string, source: Start, target: Start, flags: string[]][] = [
  ["Valkey", standalone, (context) => startSource(context, "valkey-9.1"), ["--target", "valkey"]],
  ["a standalone node", standalone, standalone, []],
  ["Redis", strict, (context) => startSource(context, "redis-8.8"), ["--target", "redis"]],
  ["strict databases", standalone, strict, []],
  ["a ring", standalone, cluster(), []],
];

/** Runs `write` just before the pause. */
function beforePause(write: () => Promise<unknown>): void {
  let isDone = false;
  replace(MembersPause, "hold", async (hold, ms) => {
    if (!isDone) await write();
    isDone = true;
    return hold(ms);
  });
}

/** Returns a relay, and the keys whose reading in parts has begun through it. */
async function watchingReads(source: Endpoint) {
  const reads: string[] = [];
  const requests = (text: string) => {
    for (const [, key] of text.matchAll(/DUMPPART\r\n\$\d+\r\n(\w+)\r\n\$1\r\n0\r/g))
      reads.push(key!);
    return text;
  };
  return { relay: await relayTo(source, { requests }), reads };
}

it.for(PAIRS.slice(0, breadth(1, PAIRS.length)))(
  "%s gets each large key once, and only its changes in the pause",
  async ([name, startSource, startTarget, flags], context) => {
    const [source, target] = [await startSource(context), await startTarget(context)];
    await fill(source);
    const isPatched = (key: string) => key !== "string" || name !== "a ring";
    const write = writerOf(source, name === "a standalone node");
    const { relay, reads } = await watchingReads(source);
    let sentBytes = 0;
    const requests = (text: string) => {
      sentBytes += text.length;
      return text;
    };
    // Every copy and every patch has writes just before it, and writes that race with it.
    let rounds = breadth(4, 25);
    replace(KeyCopier, "copy", async (copy, keys, includesLarge) => {
      if (keys.database !== 0 || rounds === 0) return copy(keys, includesLarge);
      await write(150);
      await Promise.all([copy(keys, includesLarge), write(30).then(() => write(30))]);
      rounds--;
    });
    await follow(relay, await relayTo(target, { requests }), ...flags);
    await until(() => rounds === 0);
    beforePause(async () => {
      await runLines(source, "HSET hash a b", "SADD set a", "ZADD zset 1 a", "LPOP list");
      await runLines(source, "XADD stream * a b", "XREADGROUP GROUP g0 c COUNT 1 STREAMS stream >");
      if (isPatched("string")) await runLines(source, "SETBIT string 9 1");
      sentBytes = 0;
    });
    expect(await askMigration("cutover", target)).toMatch(VERIFIED);
    expect(reads.filter(isPatched).sort()).toEqual(
      ["hash", "list", "set", "stream", "string", "zset"].filter(isPatched),
    );
    expect(sentBytes).toBeLessThan(25_000);
    await expectEqual(source, target, 1);
  },
);

it("a key is copied whole after it was replaced, or has expired on the target", async () => {
  const [source, target] = [await startStandalone(), await startStandalone()];
  await fill(source);
  await runLines(source, "EXPIRE set 9999");
  const { relay, reads } = await watchingReads(source);
  await follow(relay, target);
  reads.length = 0;
  beforePause(async () => {
    await tamper(target, "DEL set");
    await runLines(source, "SADD set a", "HSET hash a b", "RENAME zset hash", "ZADD hash 1 a");
    await runLines(source, `SET string ${"shorter".repeat(150_000)}`);
    // XTRIM cannot stand for this XDEL.
    await runLines(source, "XDEL stream 9-0", "XSETID stream 9999-0 MAXDELETEDID 1-0");
  });
  expect(await askMigration("cutover", target)).toMatch(VERIFIED);
  expect(reads.toSorted()).toEqual(["hash", "set", "stream", "string"]);
  await expectEqual(source, target, 1);
});

it("a key that makes the pause long is named before the pause", async () => {
  const [source, target] = [await startStandalone(), await startStandalone()];
  const text = JSON.stringify(Array.from({ length: 9000 }, Math.random));
  const rewrite = () => source.client.call("JSON.SET", "doc", "$", text);
  await rewrite();
  replace(ChangedKeys, "noteCopy", (note, name, costMs) => note(name, costMs && 3000));
  // The document is written again during each slow copy.
  replace(KeyCopier, "copy", async (copy, keys, includesLarge) => {
    await copy(keys, includesLarge);
    if (keys.database !== 0 || !includesLarge || (await isPaused(source))) return;
    await rewrite();
    await Promise.all([until(() => keys.size > 0), sleep(300)]);
  });
  const run = await follow(source, target);
  expect(await askMigration("cutover", target)).toMatch(VERIFIED);
  expect(run.output()).toMatch(/warning: 1 key .* in about 3.0 s: "doc".*source are paused/s);
});

it.runIf(breadth(false, true))("a large stream whose groups differ is copied again", async () => {
  const [source, target] = [await startStandalone(), await startStandalone()];
  await source.client.eval("for i = 1, 10100 do redis.call('XADD', 's', i, 'f', i) end", 0);
  await runLines(source, "XGROUP CREATE s g 0", "XREADGROUP GROUP g c COUNT 5 STREAMS s >");
  await follow(source, target);
  beforePause(async () => {
    await tamper(target, "XACK s g 1-0");
    await runLines(source, "XADD s * f v");
  });
  expect(await askMigration("cutover", target)).toContain('1 key differs: "s"');
  expect(await askMigration("cutover", target)).toContain(COMPLETE);
  await expectEqual(source, target, 1);
});
