// useRead() on a replica in a browser.
import { fileURLToPath } from "node:url";
import { build } from "rolldown";
import { expect, it } from "vitest";
import { run, sharedBrowser, startWebNode } from "./package/offline-tabs.ts";

const newProfile = sharedBrowser();

it("a component renders the local reads of a replica, and follows another client", async (context) => {
  const { output } = await build({
    input: fileURLToPath(new URL("../smoke/replica/page.mjs", import.meta.url)),
    platform: "browser",
    write: false,
    checks: { moduleLevelDirective: false },
    transform: { define: { "process.env.NODE_ENV": '"development"' } },
    output: { codeSplitting: false },
  });
  const url = await startWebNode();
  const tab = await (await newProfile(context)).blankTab(output[0].code);
  await run(tab, `globalThis.db = await ringlet.show("${url}")`);
  await expect.poll(() => tab.textContent("output")).toBe("ready null");
  await run(tab, `await ringlet.createClient({ url: "${url}" }).set("r:price", "3.20")`);
  await expect.poll(() => tab.textContent("output")).toBe("ready 3.20");
  expect(await run(tab, "return db.replica.localReads")).toBeGreaterThan(1);
});
