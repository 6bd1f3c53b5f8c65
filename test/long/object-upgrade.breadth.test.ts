// Durable Objects of releases before 0.2.0, which this build migrates to its storage format.
import { describe, expect, it, onTestFinished, type TestContext } from "vitest";
import { type ProbedObject, ProbedWorker } from "./package/probed.ts";
import {
  EXPECTED,
  OPTIONS,
  READS,
  TYPE_READS,
  TYPES_EXPECTED,
  useCell,
} from "./package/released-data.ts";
import { restoreFixture } from "./package/stored-fixtures.ts";

async function hasLog(object: ProbedObject): Promise<boolean> {
  const query = "SELECT 1 FROM sqlite_master WHERE name = 'ringlet_log'";
  return (await object.run({ query })).found.length !== 0;
}

const RELEASES = ["1eb10f76", "4dfb69c"] as const;

describe.each(RELEASES)("objects of %s", (release) => {
  async function open(context: TestContext): Promise<ProbedWorker> {
    const worker = new ProbedWorker();
    onTestFinished(() => worker.close());
    restoreFixture(release, "objects", worker.storage);
    await worker.start(context);
    return worker;
  }

  it("migrate completely despite interruptions", async (context) => {
    const worker = await open(context);
    const standalone = worker.object("standalone", OPTIONS);
    const member = worker.object("member", OPTIONS);
    const hasTypes = release === "1eb10f76";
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

    expect(await member.send([["SADD", "set", "member"]])).toEqual(["1"]);
    expect(await hasLog(member)).toBe(true);
    for (let start = 0; start < 2; start++) {
      const { replies } = await member.run({ crash: true, commands: [...READS, ["SCARD", "set"]] });
      expect(replies).toEqual([...EXPECTED, "1"]);
    }
    expect(await useCell(worker, "member")).toBe(7);
  });
});
