// The directory version in the manifest of a local database.
import { expect, it } from "vitest";
import { latin1 } from "../../../src/base/latin1.ts";
import { manifestLine } from "../../../src/store/disk/manifest.ts";
import { SharedStage } from "./shared-stage.ts";

const MANIFEST = "file:manifest";

it("an older version is raised once, by the first write and not by a read", async () => {
  const stage = new SharedStage();
  const stored = () => stage.browser.records.get(MANIFEST) as Uint8Array;
  const manifest = () => JSON.parse(latin1(stored()).slice(9));
  const first = await stage.open();
  await first.run("SET", "old", "1");
  expect(manifest().version).toBe(9);

  stage.browser.records.set(MANIFEST, manifestLine({ ...manifest(), version: 5 }));
  const tab = await stage.reload(first);
  expect(await tab.run("GET", "old")).toBe("1");
  expect(manifest().version).toBe(5);

  await tab.run("BF.ADD", "filter", "a");
  expect(manifest().version).toBe(9);
  const raised = stored();
  await tab.run("SET", "new", "1");
  expect(stored()).toBe(raised);
  expect(await (await stage.reload(tab)).run("EXISTS", "old", "filter", "new")).toBe(3);
});
