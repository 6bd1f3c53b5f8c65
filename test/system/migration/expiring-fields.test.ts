/** A migration from Redis restores the expiry times of a large hash before its pause. */

import { expect, it, type TestContext } from "vitest";
import { UnsafeCutover } from "../../../src/backup/migration-errors.ts";
import { CutoverCheck } from "../../../src/migration/replication/cutover-check.ts";
import { SourcePause } from "../../../src/migration/replication/source-pause.ts";
import { breadth } from "../../breadth.ts";
import { until } from "../helpers/until.ts";
import { replace } from "../moves/faults.ts";
import { askMigration, FOLLOWING, startMigration, startSource, tamper } from "./migration.ts";
import { expectEqual } from "./outbound.ts";
import { relayTo } from "./relay.ts";
import { type Endpoint, runLines, startStandalone } from "./servers.ts";

/** Just above the limit. */
const FIELDS = 5100;
const LATER = 4_000_000_000_000;
/** The summary would name a hash that had to be copied whole again. */
const UNREPAIRED = /verified against the source\. Point/;
const FILL = `for i = 1, ${FIELDS} do
  redis.call('HSETEX', 'hash', 'PXAT', string.format('%d', ${LATER} + i), 'FIELDS', 1, i, 10)
end`;

const timeOf = async ({ client }: Endpoint, field: number) =>
  Number(await client.call("HPEXPIRETIME", "hash", "FIELDS", 1, field));

async function following(context: TestContext) {
  const [source, target] = [await startSource(context, "redis-8.8"), await startStandalone()];
  await source.client.eval(FILL, 0);
  const sent = { renewals: 0 };
  const requests = (text: string) => {
    sent.renewals += text.split("HPEXPIREAT").length - 1;
    return text;
  };
  const run = startMigration(source, await relayTo(target, { requests }));
  await run.shows(FOLLOWING);
  return { source, target, sent };
}

/** Runs `work` before the first pause. */
function beforePause(work: () => Promise<void>): void {
  let isDone = false;
  replace(SourcePause, "hold", async (hold, ms) => {
    const isFirst = !isDone;
    isDone = true;
    if (isFirst) await work();
    return hold(ms);
  });
}

/** Writes two fields that the target has expired just before the writes arrive. */
async function writeTooLate(source: Endpoint, target: Endpoint): Promise<void> {
  await tamper(target, "HDEL hash 1 2");
  await runLines(
    source,
    // This time shows the migration that fields are expiring on the target.
    "HPEXPIRE hash 1500 FIELDS 1 3",
    "HPERSIST hash FIELDS 1 3",
    "HINCRBY hash 1 5",
    `HPEXPIREAT hash ${LATER} FIELDS 1 2`,
  );
}

it("the pause sends commands only for the fields that were written last", async (context) => {
  const { source, target, sent } = await following(context);
  beforePause(async () => {
    sent.renewals = 0;
    await writeTooLate(source, target);
    await runLines(source, `HSETEX hash PXAT ${LATER} FIELDS 1 new 1`, "HSET hash 4 plain");
  });
  expect(await askMigration("cutover", target)).toMatch(UNREPAIRED);
  expect(sent.renewals).toBeLessThan(10);
  await expectEqual(source, target, 1);
});

/** Cancels a cut-over in its pause, and waits until the times have been deferred again. */
async function afterCancelling(context: TestContext) {
  const { source, target } = await following(context);
  beforePause(() => writeTooLate(source, target));
  let isCancelled = false;
  replace(CutoverCheck, "finish", async (finish, isFull) => {
    if (isCancelled) return finish(isFull);
    isCancelled = true;
    expect(await timeOf(target, 9)).toBe(LATER + 9);
    throw new UnsafeCutover("a test");
  });
  expect(await askMigration("cutover", target)).toContain("cancelled");
  await until(async () => (await timeOf(target, 9)) > LATER + 9);
  return { source, target };
}

it("a cancelled cut-over defers the times again, and the next one is exact", async (context) => {
  const { source, target } = await afterCancelling(context);
  expect(await askMigration("cutover", target)).toMatch(UNREPAIRED);
  await expectEqual(source, target, 1);
});

it.runIf(breadth(false, true))(
  "--force names a hash that may have lost fields",
  async (context) => {
    const { target } = await afterCancelling(context);
    expect(await askMigration("cutover", target, "--force")).toMatch(/too early .*: "hash"/);
    expect(await timeOf(target, 9)).toBe(LATER + 9);
  },
);

it.runIf(breadth(false, true))(
  "a hash that is renamed in the cut-over is exact",
  async (context) => {
    const { source, target } = await following(context);
    beforePause(async () => {
      await writeTooLate(source, target);
      await runLines(source, "RENAME hash renamed");
    });
    expect(await askMigration("cutover", target)).toMatch(UNREPAIRED);
    await expectEqual(source, target, 1);
  },
);
