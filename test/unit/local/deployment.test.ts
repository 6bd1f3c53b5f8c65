// Tests the tabs of a local database after a site has removed the files of an earlier build.
import { expect, it } from "vitest";
import { outcomeOf, SharedStage } from "./shared-stage.ts";

const SCRIPT = ["EVAL", "return redis.call('INCR', 'n')", 0];

it("a new tab takes over from old tabs before its first command, also after a reload", async () => {
  const stage = new SharedStage();
  const old = [await stage.open(), await stage.open()];
  await old[0]!.run("SET", "n", 10);
  stage.deploy("new");
  const tab = await stage.open();
  expect(await tab.run(...SCRIPT)).toBe(11);
  expect(await (await stage.reload(tab)).run(...SCRIPT)).toBe(12);
  await stage.world.advance(100);
  expect([await old[0]!.run(...SCRIPT), await old[1]!.run(...SCRIPT)]).toEqual([13, 14]);
});

it("an owner hands over after a failed download if the builds look the same", async () => {
  const stage = new SharedStage();
  await stage.open();
  stage.deploy(stage.site.build);
  const tab = await stage.open();
  expect(await tab.run(...SCRIPT)).toBe("LOAD_FAILED");
  await stage.world.advance(1000);
  expect(await tab.run(...SCRIPT)).toBe(1);
});

it.each([true, false])("the owner stays if both builds are available: %s", async (isAvailable) => {
  const stage = new SharedStage();
  const owner = await stage.open();
  const blocked = outcomeOf(owner.db.execute(["BLPOP", "list", 0], { as: "text" }));
  stage.site.isAvailable = isAvailable;
  stage.site = { build: "new", isAvailable };
  const tab = await stage.open();
  expect(await tab.run(...SCRIPT)).toBe(isAvailable ? 1 : "LOAD_FAILED");
  await stage.world.advance(20_000);
  await tab.run("RPUSH", "list", "x");
  expect(await stage.run(blocked)).toEqual(["list", "x"]);
});
