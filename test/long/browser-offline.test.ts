// Runs ringlet/offline and examples/offline-todo in a browser.
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { startInProcess } from "../system/cluster/in-process.ts";
import { testDirectory } from "../system/helpers/certificates.ts";
import { freePorts, places } from "../system/helpers/cluster-harness.ts";
import { startRinglet } from "../system/helpers/harness.ts";
import { until } from "../system/helpers/until.ts";
import { SECRET } from "../unit/server/tickets/issuer.ts";
import {
  BLANK_PAGE,
  devtoolsOf,
  OFFLINE_FILE,
  openIn,
  optionsFor,
  reload,
  run,
  SMALL_QUOTA_BYTES,
  setOffline,
  sharedBrowser,
  startWebNode,
  webFlags,
} from "./package/offline-tabs.ts";
import type { Page } from "./package/page.ts";
import { workerStarter } from "./package/workerd.ts";

const newProfile = sharedBrowser();
const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url));

it("can be imported on a server, where openPage() explains that it needs a browser", async () => {
  const { openPage } = await import(OFFLINE_FILE.href);
  await expect(
    openPage({ connect: "ws://127.0.0.1", prefixes: "a", name: "a" }),
  ).rejects.toMatchObject({
    name: "RingletError",
    code: "NO_BROWSER",
  });
});

it("in the example, two users go offline, write, reload and reconnect", async (context) => {
  const [port, nodePort] = await freePorts(2);
  const flags = ["--port", `${port}`, "--node-port", `${nodePort}`, "--data", testDirectory()];
  const startServer = async () => {
    const server = startRinglet(flags, { main: pathOf("../../examples/offline-todo/server.mjs") });
    onTestFinished(() => void server.process.kill("SIGKILL"));
    await until(
      () => server.stdout.includes("Open "),
      () => server.stderr,
    );
    return server;
  };
  const shows = (tab: Page, selector: string, ...texts: string[]) => {
    const all = `[...document.querySelectorAll("${selector}")].map((e) => e.value ?? e.textContent)`;
    return expect.poll(() => tab.evaluate(all)).toEqual(texts);
  };
  // In Firefox, only real key presses in the front tab change a control.
  const press = async (tab: Page, selector: string, key: string) => {
    await tab.bringToFront();
    await tab.press(selector, key);
  };
  const enter = async (tab: Page, selector: string, text: string) => {
    await tab.fill(selector, text.slice(0, -1));
    for (const key of ["End", text.at(-1)!, "Enter"]) await press(tab, selector, key);
  };

  const server = await startServer();
  const profile = await newProfile(context);
  const ada = await profile.visit(`http://127.0.0.1:${port}/?user=Ada`);
  const grace = await profile.visit(`http://127.0.0.1:${port}/?user=Grace`);
  for (const tab of [ada, grace]) await shows(tab, "#state", "Online");
  const markup = '<img src=x onerror="throw 1"> & "Zoë"';
  await enter(ada, "#text", markup);
  await shows(grace, ".text", markup);
  await ada.evaluate("navigator.serviceWorker.ready.then(() => {})");

  server.process.kill("SIGTERM");
  await server.ended;
  await enter(ada, "#text", "Buy milk");
  await press(ada, "#tasks li:nth-child(2) input", "Space");
  await press(grace, "#tasks input", "Space");
  await enter(grace, "#title", "Mine");
  for (const tab of [ada, grace]) {
    await shows(tab, "#pending", "2 changes waiting");
    await tab.reload();
    await shows(tab, "#state, #pending", "Offline", "2 changes waiting");
  }
  await shows(ada, ".by", "Added by Ada", "Done by Ada");
  await shows(grace, "#title, .by", "Mine", "Done by Grace");

  await startServer();
  for (const tab of [ada, grace]) {
    await shows(tab, "#state, #pending", "Online", "No changes waiting");
    await shows(tab, "#title, .text", "Our to-do list", markup, "Buy milk");
    await shows(tab, ".by, .score", "Done by Grace", "Done by Ada", "1", "1");
  }
  await shows(grace, ".notice strong", "Renaming the list to “Mine” was undone.");
  await shows(ada, ".notice");
  await press(grace, ".notice button", "Enter");
  await shows(grace, ".notice");
});

/** Two devices lose the network, write, reload and reconnect. One write is forbidden. */
async function writeOfflineAndReconnect(context: TestContext, addresses: [string, string]) {
  const users = await Promise.all(
    ["ada", "grace"].map(async (name, i) => {
      const options = await optionsFor(addresses[i]!, name);
      const tab = await (await newProfile(context)).pageTab(options);
      await expect.poll(() => run(tab, "return page.error?.message ?? page.state")).toBe("online");
      return { name, options, tab };
    }),
  );
  const summary = `return [page.state, page.pending, read("GET", "app:open:count"),
    read("LRANGE", "app:open:log", 0, -1).sort(), read("GET", "app:motd"),
    page.rejected.map(({ commands, error }) => [...commands[0], error.code].join(" "))]`;
  for (const { name, options, tab } of users) {
    await setOffline(tab, true);
    await expect.poll(() => run(tab, "return page.state")).toBe("offline");
    await run(
      tab,
      `await page.execute(["INCR", "app:open:count"]);
       await page.set("app:motd", "${name}");
       await page.transaction([["INCR", "app:open:count"], ["RPUSH", "app:open:log", "${name}"]]);`,
    );
    await reload(tab);
    await openIn(tab, options);
    expect(await run(tab, summary)).toEqual(["offline", 3, "2", [name], name, []]);
  }
  for (const { tab } of users) await setOffline(tab, false);
  for (const { name, tab } of users) {
    await expect
      .poll(() => run(tab, summary))
      .toEqual(["online", 0, "4", ["ada", "grace"], null, [`SET app:motd ${name} NOPERM`]]);
  }
}

it("syncs with a Durable Object", async (context) => {
  const [port] = (await freePorts(1)) as [number];
  const script = pathOf("../smoke/worker-offline/worker.mjs");
  const options = { script, port, folder: testDirectory() };
  const worker = (await workerStarter(context, options, { TICKET_SECRET: SECRET }))();
  onTestFinished(() => void worker.process.kill("SIGKILL"));
  const address = `ws://127.0.0.1:${port}/client`;
  await writeOfflineAndReconnect(context, [address, address]);
});

it("syncs with two members of a strict database", async (context) => {
  const ports = await freePorts(2);
  const flagsOf = (i: number) => webFlags(ports[i]);
  await startInProcess({ places: places(2), flags: ["--strict", "all"], flagsOf });
  const [one, two] = ports.map((port) => `ws://127.0.0.1:${port}`);
  await writeOfflineAndReconnect(context, [one!, two!]);
});

it("shares one connection between tabs, and hands it over when the owning tab closes", async (context) => {
  const options = await optionsFor(await startWebNode(), "ada");
  const profile = await newProfile(context);
  const first = await profile.pageTab(options);
  await run(first, "await page.synced()");
  const second = await profile.pageTab(options);
  const increment = `await Promise.all([1, 2, 3].map(() => page.execute(["INCR", "app:open:n"])));
    await page.synced()`;
  await Promise.all([run(first, increment), run(second, increment)]);
  const summary = 'return [page.state, page.pending, read("GET", "app:open:n"), sockets.length]';
  await expect.poll(() => run(first, summary)).toEqual(["online", 0, "6", 1]);
  await expect.poll(() => run(second, summary)).toEqual(["online", 0, "6", 0]);

  await first.close();
  await run(second, increment);
  expect(await run(second, summary)).toEqual(["online", 0, "9", 1]);
});

it("refuses a write when IndexedDB is full, and reports writes that are deleted", async (context) => {
  const options = await optionsFor(await startWebNode(), "ada");
  const profile = await newProfile(context, "small");
  const tab = await profile.blankTab();
  const devtools = await devtoolsOf(tab);
  const origin = await tab.evaluate("location.origin");
  await devtools?.send("Storage.overrideQuotaForOrigin", { origin, quotaSize: SMALL_QUOTA_BYTES });
  await openIn(tab, options);
  const large = `const random = () => crypto.getRandomValues(new Uint8Array(60_000));
    await page.execute(["RPUSH", "app:open:a", ...Array.from({ length: 12 }, random)])`;
  expect(await run(tab, large)).toBe("STORE_FULL");
  expect(await run(tab, 'return [page.pending, read("EXISTS", "app:open:a")]')).toEqual([0, 0]);
  await devtools?.send("Storage.overrideQuotaForOrigin", { origin });
  const small = 'await page.set("app:open:a", "sent"); await page.synced()';
  expect(await run(tab, small)).toBeUndefined();

  const summary = `return [page.state, read("GET", "app:open:a"),
    page.rejected.map(({ commands, error }) => [...commands[0], error.code].join(" "))]`;
  const deletions = [() => run(tab, 'indexedDB.deleteDatabase("ringlet-offline:ringlet")')];
  const everything = { origin, storageTypes: "all" };
  if (devtools) deletions.push(() => devtools.send("Storage.clearDataForOrigin", everything));
  for (const deleteStore of deletions) {
    await setOffline(tab, true);
    await expect.poll(() => run(tab, "return page.state")).toBe("offline");
    await run(tab, 'await page.set("app:open:a", "lost")');
    await deleteStore();
    await expect
      .poll(() => run(tab, summary))
      .toEqual(["failed", "sent", ["SET app:open:a lost STORE_DELETED"]]);
    expect(await run(tab, 'await page.set("app:open:a", "later")')).toBe("STORE_DELETED");

    await setOffline(tab, false);
    await run(tab, "await page.close()");
    await openIn(tab, options);
    expect(await run(tab, 'await page.synced(); return read("GET", "app:open:a")')).toBe("sent");
    await run(tab, "for (const write of page.rejected) await page.dismiss(write)");
  }
});

it("explains that an insecure origin is not supported", async (context) => {
  const profile = await newProfile(context);
  // The test answers all requests itself.
  await profile.context.route("**", (route) =>
    route.fulfill(
      route.request().url().endsWith(".js")
        ? { contentType: "text/javascript", body: readFileSync(OFFLINE_FILE, "utf8") }
        : { contentType: "text/html", body: BLANK_PAGE },
    ),
  );
  const tab = await profile.visit("http://insecure.test/");
  const open = 'await ringlet.openPage({ connect: "ws://127.0.0.1", prefixes: "a", name: "a" })';
  expect(await run(tab, open)).toBe("INSECURE_ORIGIN");
});
