// Tests the storage and sharing of a local database with a browser's IndexedDB and Web Locks.
import { expect, it } from "vitest";
import { call, notesTab, openNotes, serveLocal } from "./package/local-tabs.ts";
import { devtoolsOf, run, SMALL_QUOTA_BYTES, sharedBrowser } from "./package/offline-tabs.ts";

const newProfile = sharedBrowser();

it("shares a local database between tabs, and keeps it until it is deleted", async (context) => {
  const [profile, address] = [await newProfile(context), await serveLocal()];
  const first = await notesTab(profile, address);
  const second = await notesTab(profile, address);
  const library = "#!lua name=lib\nredis.register_function('hello', function() return 'hi' end)";
  expect(await call(second, "FUNCTION", "LOAD", library)).toBe("lib");
  expect(await call(first, "INCR", "n")).toBe(1);
  expect(await call(second, "INCR", "n")).toBe(2);
  await run(second, 'globalThis.blocked = call("BLPOP", "list", 0); blocked.catch(() => {})');
  await expect.poll(() => call(first, "INFO", "clients")).toContain("blocked_clients:1");

  await first.close();
  expect(await run(second, "return blocked")).toBe("OUTCOME_UNKNOWN");
  expect(await run(second, 'return [await call("INCR", "n"), db.isOwner]')).toEqual([3, true]);

  await second.reload();
  await openNotes(second);
  expect(await call(second, "GET", "n")).toBe("3");
  expect(await call(second, "FCALL", "hello", 0)).toBe("hi");

  expect(await run(second, 'await ringlet.deleteLocal("notes")')).toBeUndefined();
  expect(await call(second, "GET", "n")).toBe("STORE_DELETED");
  expect(await openNotes(second)).toBeUndefined();
  expect(await call(second, "DBSIZE")).toBe(0);
});

it("takes a local database over from a worker that is killed while it writes", async (context) => {
  const tab = await (await newProfile(context)).visit(await serveLocal());
  const worker = `const { openLocal } = await import(location.origin + "/local.js");
    const db = await openLocal({ name: "notes" });
    for (;;) postMessage(await db.execute(["INCR", "n"]));`;
  const [acknowledged, stored] = (await run(
    tab,
    `const script = new Blob([${JSON.stringify(worker)}], { type: "text/javascript" });
     const worker = new Worker(URL.createObjectURL(script), { type: "module" });
     const nextReply = () => new Promise((resolve) => { worker.onmessage = ({ data }) => resolve(data); });
     await nextReply();
     globalThis.db = await ringlet.openLocal({ name: "notes" });
     const acknowledged = await nextReply();
     worker.terminate();
     while (!db.isOwner) await new Promise((resolve) => setTimeout(resolve, 10));
     return [acknowledged, Number(await call("GET", "n"))];`,
  )) as number[];
  expect(stored).toBeGreaterThanOrEqual(acknowledged!);
});

it("undoes a write to a local database that exceeds the quota", async (context) => {
  const [profile, origin] = [await newProfile(context, "small"), await serveLocal()];
  const owner = await profile.visit(origin);
  const devtools = await devtoolsOf(owner);
  await devtools?.send("Storage.overrideQuotaForOrigin", { origin, quotaSize: SMALL_QUOTA_BYTES });
  await openNotes(owner);
  expect(await call(owner, "RPUSH", "list", "kept")).toBe(1);
  const large = `const random = () => crypto.getRandomValues(new Uint8Array(60_000));
    return call("RPUSH", "list", ...Array.from({ length: 12 }, random))`;
  expect(await run(owner, large)).toBe("STORE_FULL");
  expect(await call(owner, "LRANGE", "list", 0, -1)).toEqual(["kept"]);
  // Chromium can count the space of an aborted transaction as used, so the quota must be lifted.
  await devtools?.send("Storage.overrideQuotaForOrigin", { origin });
  expect(await call(owner, "RPUSH", "list", "small")).toBe(2);

  // Only Chromium lets a test clear the site data of an open page.
  if (devtools === undefined) return;
  await devtools.send("Storage.clearDataForOrigin", { origin, storageTypes: "all" });
  await expect.poll(() => call(owner, "LLEN", "list")).toBe("STORE_DELETED");
});

it("asks IndexedDB to sync a write, and replies after the commit", async (context) => {
  const tab = await notesTab(await newProfile(context), await serveLocal());
  const traceWrite = `const { transaction } = IDBDatabase.prototype;
    const committed = new Set();
    IDBDatabase.prototype.transaction = function (...args) {
      const begun = transaction.apply(this, args);
      if (begun.mode === "readwrite") begun.addEventListener("complete", () => committed.add(begun.durability));
      return begun;
    };
    await call("INCR", "n");
    return [...committed];`;
  expect(await run(tab, traceWrite)).toEqual(["strict"]);
});

it("reconnects without an error after IndexedDB was closed in the background", async (context) => {
  const tab = await notesTab(await newProfile(context), await serveLocal());
  const closeBeforeNextUse = `const { transaction } = IDBDatabase.prototype;
    IDBDatabase.prototype.transaction = function (...args) {
      IDBDatabase.prototype.transaction = transaction;
      this.close();
      return this.transaction(...args);
    }`;
  for (const count of [1, 2]) {
    await run(tab, closeBeforeNextUse);
    expect(await call(tab, "INCR", "n")).toBe(count);
  }
});
