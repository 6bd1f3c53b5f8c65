import { expect, it } from "vitest";
import { SharedStage } from "./shared-stage.ts";

it("a local database raises its version with the first Bloom filter, so that older releases refuse it", async () => {
  const stage = new SharedStage();
  const tab = await stage.open();
  const manifest = () =>
    new TextDecoder().decode(stage.browser.records.get("file:manifest") as Uint8Array);
  await tab.run("JSON.SET", "json", "$", "1");
  expect(manifest()).toContain('"version":6');
  await tab.run("BF.ADD", "filter", "a");
  expect(manifest()).toContain('"version":7');
  expect(await (await stage.reload(tab)).run("BF.CARD", "filter")).toBe(1);
});
