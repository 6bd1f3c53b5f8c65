/** Tests that function libraries and loaded scripts are the same on every member of a ring. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { ELECTION, places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { InProcessRing } from "./in-process-ring.ts";

const OK = "+OK\r\n";
const NOT_FOUND = "-ERR Function not found\r\n";
const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;
const library = (name: string, functionName: string, body: string) =>
  `#!lua name=${name}\nredis.register_function('${functionName}', function(keys, args) ${body} end)`;
const PUSH = library("queue", "push", "return redis.call('RPUSH', keys[1], args[1])");

async function startRing(...args: Parameters<typeof InProcessRing.start>) {
  const ring = await InProcessRing.start(...args);
  onTestFinished(() => ring.close());
  return ring;
}

async function startPersistentRing() {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-ring-functions-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return await startRing(places(3), (i) => ({ data: join(folder, String(i)) }));
}

/** Waits until every member lists exactly these libraries. */
async function expectLibraries(ring: InProcessRing, codes: readonly string[]): Promise<void> {
  for (const index of ring.indexes) {
    let listed: string[] = [];
    await until(
      async () => {
        const [reply] = await ring.send(index, ["FUNCTION", "LIST", "WITHCODE"]);
        listed = reply!.match(/#!lua[^\r]*/g) ?? [];
        return listed.toSorted().join() === codes.toSorted().join();
      },
      () => `member ${index} has ${listed.join()}`,
    );
  }
}

it("a change on one member is visible on all members when it is acknowledged", async () => {
  const ring = await startRing(places(2, 2));
  expect(await ring.send(0, ["FUNCTION", "LOAD", PUSH])).toEqual([bulk("queue")]);
  for (const index of ring.indexes) {
    const calls = ["a", "b", "c", "d"].map((key) => ["FCALL", "push", 1, key, "x"]);
    expect(await ring.send(index, ...calls)).toEqual(calls.map(() => `:${index + 1}\r\n`));
  }
  await ring.converged();
  expect(await ring.send(1, ["FUNCTION", "LOAD", PUSH], ["FCALL_RO", "push", 1, "a"])).toEqual([
    "-ERR Library 'queue' already exists\r\n",
    "-ERR Can not execute a script with write flag using *_ro command.\r\n",
  ]);

  const [dump] = await ring.send(2, ["FUNCTION", "DUMP"]);
  expect(await ring.send(2, ["FUNCTION", "DELETE", "queue"])).toEqual([OK]);
  expect(await ring.send(3, ["FCALL", "push", 1, "a", "x"])).toEqual([NOT_FOUND]);
  const payload = dump!.slice(dump!.indexOf("\n") + 1, -2);
  expect(await ring.send(3, ["FUNCTION", "RESTORE", payload, "FLUSH"])).toEqual([OK]);
  expect(await ring.send(0, ["MULTI"], ["FCALL", "push", 1, "a", "x"], ["EXEC"])).toContain(
    "*1\r\n:5\r\n",
  );
  expect(await ring.send(1, ["FUNCTION", "FLUSH"])).toEqual([OK]);
  expect(await ring.send(2, ["FUNCTION", "LIST"])).toEqual(["*0\r\n"]);

  const [loaded] = await ring.send(0, ["SCRIPT", "LOAD", "return redis.call('LLEN', KEYS[1])"]);
  const digest = loaded!.slice(5, -2);
  for (const index of ring.indexes) {
    expect(
      await ring.send(index, ["SCRIPT", "EXISTS", digest], ["EVALSHA", digest, 1, "b"]),
    ).toEqual(["*1\r\n:1\r\n", ":4\r\n"]);
  }
});

it("libraries survive restarts, and changes made at separated members are merged", async () => {
  const ring = await startPersistentRing();
  const [kept, deleted, replaced] = ["kept", "deleted", "replaced"].map((name) =>
    library(name, name, "return 1"),
  );
  await ring.send(0, ...[kept!, deleted!, replaced!].map((code) => ["FUNCTION", "LOAD", code]));

  // Members 0 and 1 never run at the same time, as on two sides of a partition.
  await Promise.all([1, 2].map((index) => ring.stopMember(index)));
  const older = library("older", "shared", "return 'older'");
  await ring.send(0, ["FUNCTION", "DELETE", "deleted"], ["FUNCTION", "LOAD", older]);
  await ring.stopMember(0);
  await ring.startMember(1);
  const newer = library("newer", "shared", "return 'newer'");
  const replacement = library("replaced", "replaced", "return 2");
  expect(
    await ring.send(1, ["FUNCTION", "LOAD", newer], ["FUNCTION", "LOAD", "REPLACE", replacement]),
  ).toEqual([bulk("newer"), bulk("replaced")]);
  await Promise.all([0, 2].map((index) => ring.startMember(index)));
  await expectLibraries(ring, [kept!, replacement, newer]);

  // The library that lost the conflict does not return.
  await ring.ready();
  await ring.send(2, ["FUNCTION", "DELETE", "newer"]);
  await expectLibraries(ring, [kept!, replacement]);

  await ring.stopMember(2);
  await ring.send(0, ["FUNCTION", "FLUSH"], ["FUNCTION", "LOAD", PUSH]);
  await ring.startMember(2);
  await expectLibraries(ring, [PUSH]);
});

it("a member that has lost its data gets the libraries from the others", async () => {
  const ring = await startRing(places(3));
  await ring.send(1, ["FUNCTION", "LOAD", PUSH]);
  await ring.stopMember(0);
  await ring.startMember(0);
  await expectLibraries(ring, [PUSH]);
});

it("ring databases run the libraries of the strict databases", async () => {
  const ring = await startRing(places(3), () => ({ ...ELECTION, strict: "1" }));
  await until(async () => (await ring.send(0, ["SELECT", 1], ["DEL", "k"]))[1] === ":0\r\n");
  expect(await ring.send(2, ["FUNCTION", "LOAD", PUSH])).toEqual([bulk("queue")]);
  for (const index of ring.indexes) {
    const call = ["FCALL", "push", 1, "k", "x"];
    const length = `:${index + 1}\r\n`;
    expect(await ring.send(index, call, ["SELECT", 1], call)).toEqual([length, OK, length]);
  }
  await ring.send(0, ["SELECT", 1], ["FUNCTION", "FLUSH"]);
  expect(await ring.send(1, ["FCALL", "push", 1, "k", "x"])).toEqual([NOT_FOUND]);
});
