// Regions with writes at the primary: what wakes them, and restored storage. The tests share a ring.
import { once } from "node:events";
import { afterAll, beforeEach, expect, it, vi } from "vitest";
import { WebSocket } from "ws";
import { status } from "../object-backup/worker.ts";
import { asleep, awake, readAlone } from "./life.ts";
import { PASSWORD, REGIONS, type Rig, startRegions, stopRegions } from "./rig.ts";

afterAll(stopRegions);

vi.setConfig({ testTimeout: 600_000 });

const PAGE = "https://app.example";
const options = { idleMs: 500, webOrigins: PAGE, ticketKeys: "0123456789abcdef".repeat(4) };
let rig: Rig;

beforeEach(async (context) => {
  context.onTestFailed(async () => console.log((await rig.counters()).log.slice(-40).join("\n")));
  if (rig !== undefined) return void (await rig.set({ cut: [], hangs: false, alarmDelayMs: 0 }));
  rig = await startRegions(context, { options });
  await rig.formed();
});

const logText = async () => (await rig.counters()).log.join("\n");
const statusText = () => status([rig.url("enam")], { RINGLET_PASSWORD: PASSWORD }).catch(String);
const lock = (holder: string) => rig.at("enam", "SET", "lock", holder, "NX");
const DATA = ["MGET", "price", "session", "lock"];

it("refuses requests without the password as a running node does, and stays asleep", async () => {
  const answers = () => {
    const requests = [
      {},
      { headers: { authorization: "Bearer wrong", origin: PAGE } },
      { headers: { authorization: "Bearer eyJ9.e30.AAAA" } },
      { headers: { origin: "https://other.example" } },
      { method: "OPTIONS", headers: { origin: PAGE } },
    ];
    return Promise.all(
      requests.map(async (init) => {
        const response = await fetch(rig.url("enam/get/a"), init);
        return [response.status, [...response.headers], await response.text()];
      }),
    );
  };
  const subscription = new WebSocket(rig.url("enam/client").replace("http", "ws"));
  await once(subscription, "open");
  subscription.send(Buffer.from(`AUTH ${PASSWORD}\r\n`));
  const expected = await answers();
  expect(expected.map(([status]) => status)).toEqual([401, 401, 401, 403, 204]);
  subscription.close();
  await expect.poll(() => answers().then(() => awake(rig)), { interval: 100 }).toEqual([]);
  await asleep(rig);
  await rig.zero();
  expect(await answers()).toEqual(expected);
  expect(await rig.counters()).toMatchObject({ log: [], rows: 0, calls: 0 });
});

it("publishes without contacting a replica", async () => {
  expect(await rig.at("enam", "PUBLISH", "news", "hello")).toBe(0);
  expect(await rig.at("enam", "SPUBLISH", "news", "hello")).toBe(0);
  expect(await rig.at("enam", "PUBSUB", "CHANNELS")).toEqual([]);
  await asleep(rig);
  expect((await rig.counters()).calls).toBe(0);
});

it("calls other regions from an alarm after a deeply nested call, even if the alarm is late", async () => {
  await rig.at("enam", "MSET", "price", "good", "session", "open");
  await asleep(rig);
  await rig.zero();
  await rig.set({ alarmDelayMs: 2500 });
  await rig.control("deepCall", "enam");
  await expect.poll(async () => (await rig.counters()).reached).toHaveProperty("weur");
  await rig.set({ alarmDelayMs: 0 });
  await asleep(rig);
  expect((await rig.counters()).depth).toBeLessThanOrEqual(16);
});

it("replaces the data of a restored replica after a read, and reports that", async () => {
  await rig.control("copy", ["enam", "earlier"]);
  await rig.control("copy", ["apac", "replica"]);
  await rig.at("enam", "SET", "price", "wrong");
  await rig.at("enam", "DEL", "session");
  await lock("first");
  await asleep(rig);
  await rig.control("restore", ["apac", "replica"]);
  await rig.servedBy("apac");
  await expect.poll(logText).toMatch(/apac error The storage of the region apac was restored/);
  await rig.formed();
  expect(await rig.at("apac", ...DATA)).toEqual(["wrong", null, "first"]);
});

it("lets a rejoined replica serve only after a delivery from the primary", async () => {
  await asleep(rig);
  await rig.set({ cut: ["weur"] });
  await rig.at("enam", "SET", "latest", "yes");
  await expect.poll(() => rig.at("apac", "GET", "latest")).toBe("yes");
  await rig.zero();
  await rig.control("restore", ["apac", "replica"]);
  await expect
    .poll(logText, { interval: 10 })
    .toMatch(/apac info This region has stopped.*apac info This region is awake/s);
  // The replica can now copy only from weur, which has missed the write.
  await rig.set({ cut: ["enam"] });
  await expect.poll(logText).toMatch(/apac info This node has its ranges/);
  const response = await rig.post("apac", ["GET", "latest"]);
  // After a stall of this test, the delivery can have preceded the cut.
  expect(`${response.headers.get("ringlet-region")} ${await response.text()}`).toMatch(
    /^weur |^apac .*"yes"/,
  );
  await rig.set({ cut: [] });
  await rig.formed();
  expect(await rig.at("apac", "GET", "latest")).toBe("yes");
});

it("grants no held lock after a restore of the primary, until the restore is undone", async () => {
  await asleep(rig);
  await rig.control("copy", ["enam", "latest"]);
  await rig.control("restore", ["enam", "earlier"]);
  await expect(lock("second")).rejects.toThrow(/^PRIMARY_RESTORED .* undo the restore/);
  expect(await logText()).toMatch(/enam error The storage of the primary, enam, was restored/);
  expect(await statusText()).toContain("was restored");
  await rig.set({ cut: ["enam"] });
  await rig.reset("enam");
  await expect(rig.at("enam", "GET", "price")).rejects.toThrow("PRIMARY_RESTORED");

  await rig.set({ cut: [] });
  await rig.control("restore", ["enam", "latest"]);
  expect(await lock("second")).toBeNull();
});

it("finds the restore of a primary that was cut off before its writes spread", async () => {
  await asleep(rig);
  await rig.set({ cut: ["enam"] });
  await rig.control("restore", ["enam", "earlier"]);
  await rig.at("enam", "SET", "meanwhile", 1);
  await rig.restart({ cut: [] });
  await expect.poll(logText).toContain("enam, was restored");
  await expect(lock("second")).rejects.toThrow("PRIMARY_RESTORED");
  expect(await rig.at("weur", "MGET", "price", "meanwhile")).toEqual(["wrong", null]);
});

it("adopts the restored primary once the storage of all other regions is deleted", async () => {
  await rig.control("erase", "weur");
  await rig.reset("enam");
  await expect(lock("second")).rejects.toThrow("apac has later writes");
  await rig.control("erase", "apac");
  await expect.poll(() => rig.at("enam", "GET", "price").catch(String)).toBe("good");
  await rig.formed();
  expect(await readAlone(rig, DATA)).toEqual(REGIONS.map(() => ["good", "open", null]));
  await rig.set({ cut: [] });
  await expect.poll(statusText).toMatch(/^Healthy/);
  await asleep(rig);
});

it("does not stay awake for idleMs after a WebSocket that never logs in", async () => {
  await rig.restart({ options: { ...options, idleMs: 600_000 } });
  const socket = new WebSocket(rig.url("enam/client").replace("http", "ws"));
  await once(socket, "open");
  await expect.poll(() => awake(rig)).toEqual([]);
  await expect.poll(() => socket.readyState).toBe(WebSocket.CLOSED);
});

it("delivers a logout across a deployment, with an alarm within 5 s", async () => {
  await rig.set({ cut: ["enam"] });
  await rig.at("enam", "DEL", "session");
  expect(await rig.alarmOf("enam")).toBeLessThanOrEqual(Date.now() + 5000);
  await rig.restart({ cut: [] });
  await expect.poll(() => rig.at("apac", "GET", "session")).toBeNull();
});
