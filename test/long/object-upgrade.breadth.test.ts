// Durable Objects of releases before 0.2.0, which this build migrates to its storage format.
import { describe, expect, it, onTestFinished } from "vitest";
import { type ProbedObject, ProbedWorker } from "./package/probed.ts";
import {
  EXPECTED,
  OPTIONS,
  READS,
  TYPE_READS,
  TYPE_WRITES,
  TYPES_EXPECTED,
  useCell,
  WRITES,
} from "./package/released-data.ts";

async function hasLog(object: ProbedObject): Promise<boolean> {
  const query = "SELECT 1 FROM sqlite_master WHERE name = 'ringlet_log'";
  return (await object.run({ query })).found.length !== 0;
}

const RELEASES = ["1eb10f76", "4dfb69c"] as const;

describe.each(RELEASES)("objects of %s", (release) => {
  it("migrate completely despite interruptions, and are then refused by that release", async (context) => {
    const worker = new ProbedWorker();
    onTestFinished(() => worker.close());
    const standalone = worker.object("standalone", OPTIONS);
    const member = worker.object("member", OPTIONS);
    const postponed = worker.object("postponed", OPTIONS);
    const hasTypes = release === "1eb10f76";
    await worker.start(context, release);
    for (const object of [standalone, member, postponed]) {
      await object.run({ commands: WRITES });
      expect(await object.send(READS)).toEqual(EXPECTED);
    }
    if (hasTypes) await standalone.send(TYPE_WRITES);
    await useCell(worker, "standalone", 7);
    await useCell(worker, "member", 8);

    await worker.start(context);
    // Reads work even while the storage has no space for the migration.
    const full = await standalone.run({ fault: { kind: "full", after: 0 }, commands: READS });
    expect(full).toMatchObject({ hasFailed: true, replies: EXPECTED });
    let after = 0;
    while (!(await hasLog(standalone))) {
      const fault = { kind: "crash", after: after++ } as const;
      await standalone.run({ crash: true, fault, commands: [["PING"]] });
    }
    expect(after).toBeGreaterThan(8);
    expect((await standalone.run({ crash: true, commands: READS })).replies).toEqual(EXPECTED);
    if (hasTypes) expect(await standalone.send(TYPE_READS)).toEqual(TYPES_EXPECTED);
    expect((await standalone.run({ commands: [["SET", "new", "value"]] })).rows).toBe(1);
    expect(await useCell(worker, "standalone")).toBe(7);

    // A member migrates at its first start after the cluster has switched its ring format.
    expect(await member.send([["SADD", "set", "member"]])).toEqual(["1"]);
    expect(await hasLog(member)).toBe(false);
    for (let start = 0; start < 2; start++) {
      const { replies } = await member.run({ crash: true, commands: [...READS, ["SCARD", "set"]] });
      expect(replies).toEqual([...EXPECTED, "1"]);
      expect(await hasLog(member)).toBe(true);
    }
    expect(await useCell(worker, "member")).toBe(8);

    const postponing = worker.object("postponed", { ...OPTIONS, formatUpgrade: "postpone" });
    expect(await postponing.send([["SET", "new", "value"]])).toEqual(["OK"]);

    await worker.start(context, release);
    const refusal = hasTypes ? /later release.*nothing was changed/ : /nothing was changed/;
    expect((await standalone.send([["GET", "new"]]))[0]).toMatch(refusal);
    if (hasTypes) {
      expect((await member.send([["GET", "string"]]))[0]).toMatch(refusal);
      expect(await postponed.send([...READS, ["GET", "new"]])).toEqual([...EXPECTED, "value"]);
    }
  });
});
