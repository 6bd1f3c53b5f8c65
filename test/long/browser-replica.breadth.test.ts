// useRead() on a replica in a browser.
import { fileURLToPath } from "node:url";
import { build } from "rolldown";
import { expect, it } from "vitest";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { startNode } from "../system/helpers/harness.ts";
import { run, sharedBrowser } from "./package/offline-tabs.ts";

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
  const [port] = await freePorts(1);
  await startNode({ flags: ["--web-listen", `127.0.0.1:${port}`, "--web-origins", "*"] });
  const url = `ws://127.0.0.1:${port}`;
  const tab = await (await newProfile(context)).blankTab(output[0].code);
  expect(await run(tab, `globalThis.db = await ringlet.show("${url}")`)).toBeUndefined();
  await expect.poll(() => tab.textContent("output")).toBe("ready null");
  await run(tab, `await ringlet.createClient({ url: "${url}" }).set("r:price", "3.20")`);
  await expect.poll(() => tab.textContent("output")).toBe("ready 3.20");
  expect(await run(tab, "return db.replica.localReads")).toBeGreaterThan(1);
});
