// Fails a sample of the file calls of real nodes. The breadth tests beside this file have all kinds.
import { cpSync, rmSync } from "node:fs";
import { expect, it } from "vitest";
import { Machines, NO_DESCRIPTORS } from "./machines.ts";

it("a strict member serves without descriptors, and rejoins after failed syncs", async () => {
  const machines = await Machines.plan("sole strict");
  const member = machines.all[0]!;
  await machines.start();
  await machines.failWhileRunning(NO_DESCRIPTORS, async () => {
    await member.logs(/no free file descriptor.*Could not write a snapshot/);
    expect(await machines.write()).toBe(true);
    expect((await member.send(["INFO", "persistence"]))[0]).toContain("aof_last_write_status:ok");
  });
  await machines.failWhileRunning({ kinds: ["sync"], code: "EIO" }, async () => {
    await member.logs("has left the strict databases");
    expect(await machines.write()).toBe(false);
    expect(await member.status("/readyz")).toBe(503);
  });
  await machines.verify();
});

it("a strict member whose disk fails during its stop exits with an error, and loses nothing", async () => {
  const machines = await Machines.plan("sole strict");
  const member = machines.all[0]!;
  await machines.start();
  member.inject({ kinds: ["write"], code: "EIO" });
  const ending = await member.stop();
  expect(ending).toMatchObject({ code: 1 });
  expect(ending.stdout + ending.stderr).toMatch(/"level":"error".*strict-log.*EIO/);
  member.inject(undefined);
  await machines.start();
  await machines.verify();
});

it("a standalone node survives failed calls, and the checker notices lost writes", async () => {
  const machines = await Machines.plan("standalone");
  const { data } = machines.all[0]!;
  await machines.start();
  await machines.kill();
  cpSync(data, `${data}.old`, { recursive: true, filter: (path) => !/\.lock-|\.sock$/.test(path) });
  expect(await machines.failAtStart({ ...NO_DESCRIPTORS, skip: 8 })).toBe(true);
  await machines.failWhileRunning({ kinds: ["sync"], code: "EIO", isOnce: true });
  await machines.verify();

  await machines.kill();
  rmSync(data, { recursive: true });
  cpSync(`${data}.old`, data, { recursive: true });
  const later = machines.acknowledged.slice(1);
  await machines.start();
  expect(later).not.toEqual([]);
  expect(await machines.lost()).toEqual(later);
});
