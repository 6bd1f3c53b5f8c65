// Which digests of a log a restore compares its table with.
import { expect, it } from "vitest";
import { loadAt } from "../../../src/bucket/restore.ts";
import { SimTable } from "../../sim/bucket/table.ts";
import { Site } from "./site.ts";

/** Starts a backup whose first snapshot takes eight seconds. */
function slowBackup(site: Site) {
  const { table } = site.backup();
  table.pagePauseMs = 2000;
  const cut = table.cut.bind(table);
  let digest: string | undefined;
  table.cut = () => {
    const result = { ...cut(), digest };
    digest = undefined;
    return result;
  };
  async function write(key: number, value: number, digestOf?: () => string) {
    table.write([key], value);
    digest = digestOf?.();
    await site.world.advance(1500);
  }
  return { write, correct: () => table.values.join() };
}

async function checkOf(site: Site) {
  const machine = site.machine();
  const table = new SimTable(machine);
  const matches = async (digest: string) => digest === table.values.join();
  return (await site.result(loadAt(machine.bucket, Object.assign(table, { matches })))).check;
}

it("ignores a digest from before the snapshot was whole", async () => {
  const site = new Site();
  const { write, correct } = slowBackup(site);
  await site.world.advance(500);
  await write(0, 1, correct);
  await write(47, 2);
  await site.world.advance(10_000);
  expect(await checkOf(site)).toBeUndefined();
});

it("reports the last digest, also if later changes have none", async () => {
  const site = new Site();
  const { write, correct } = slowBackup(site);
  await site.world.advance(12_000);
  await write(0, 1, () => "wrong");
  await write(0, 2);
  expect(await checkOf(site)).toMatchObject({ matches: false, isCurrent: false });
  await write(0, 3, correct);
  expect(await checkOf(site)).toMatchObject({ matches: true, isCurrent: true });
});
