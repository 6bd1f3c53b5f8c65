// The life cycle of regions in workerd: sleep, delivery, health and membership. The tests share a ring.
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeEach, expect, it, vi } from "vitest";
import { WebSocket } from "ws";
import { until } from "../../system/helpers/until.ts";
import { status } from "../object-backup/worker.ts";
import {
  asleep,
  findsWithToken,
  readAlone,
  replacesRegion,
  rowsOfColdWrite,
  sleepsAndReadsAlone,
  survivesKills,
} from "./life.ts";
import { PASSWORD, REGIONS, type Rig, startRegions, stopRegions } from "./rig.ts";

afterAll(stopRegions);

vi.setConfig({ testTimeout: 600_000 });

const options = { writes: "nearest", idleMs: 500 };
let rig: Rig;

beforeEach(async (context) => {
  context.onTestFailed(async () => console.log((await rig.counters()).log.slice(-40).join("\n")));
  if (rig !== undefined) return void (await rig.set({ cut: [], hangs: false }));
  rig = await startRegions(context, { options, hasSearch: true });
  await rig.formed();
});

const statusText = async () =>
  (await status([rig.url("enam")], { RINGLET_PASSWORD: PASSWORD })).replace(/\s+/g, " ");

it("sleeps without any activity, and answers cold reads alone", () => sleepsAndReadsAlone(rig));

it("delivers a function and a cluster-wide setting on a sleeping ring", async () => {
  const code = `#!lua name=lib
    redis.register_function{function_name='one', callback=function() return 1 end, flags={'no-writes'}}`;
  await rig.at("weur", "FUNCTION", "LOAD", code);
  await rig.at("weur", "CONFIG", "SET", "notify-keyspace-events", "Ex");
  await asleep(rig);
  expect(await readAlone(rig, ["FCALL_RO", "one", 0])).toEqual([1, 1, 1]);
  expect(await rig.at("apac", "CONFIG", "GET", "notify-keyspace-events")).toContain("xE");
});

it("finds a new index in another region with the sync token", () => findsWithToken(rig));

it("delivers a flush, with few rows", async () => {
  expect(await rowsOfColdWrite(rig, "FLUSHALL")).toBeLessThanOrEqual(60);
  expect(await readAlone(rig, ["DBSIZE"])).toEqual([0, 0, 0]);
});

it("keeps the regions awake until WAIT has counted them", async () => {
  await asleep(rig);
  const response = await rig.post("enam/pipeline", [
    ["SET", "awaited", 1],
    ["WAIT", 2, 120_000],
  ]);
  expect(await response.json()).toEqual([{ result: "OK" }, { result: 2 }]);
});

it("frees tombstones although the regions soon sleep again", async () => {
  const settling = { maxStampAheadMs: 3000, repairSettleMs: 12_000 };
  await rig.restart({ options: { ...options, ...settling } });
  const tombstones = async () =>
    (await readAlone(rig, ["INFO", "ring"])).map(
      (text) => /key_tombstones:(\d+)/.exec(`${text}`)![1],
    );
  await rig.at("weur", "SET", "gone", 1);
  await rig.at("weur", "DEL", "gone");
  expect(await tombstones()).toContain("1");
  await rig.set({ cut: [] });
  await sleep(settling.repairSettleMs);
  const afterWrite = async () => {
    await rig.set({ cut: [] });
    await rig.at("weur", "INCR", "wakes");
    await asleep(rig);
    return tombstones();
  };
  await expect.poll(afterWrite, { timeout: 240_000 }).toEqual(["0", "0", "0"]);
  await rig.restart({ options });
});

it("reports an unreachable region, and sleeping regions as healthy", async () => {
  await rig.set({ cut: ["apac"] });
  expect(await statusText()).toMatch(/^Degraded: .*apac (is|are) unreachable.*REMOVE apac:1/);
  await asleep(rig);
  await rig.set({ cut: [] });
  await expect
    .poll(statusText)
    .toMatch(/^Healthy: enam, weur, apac are up, and the primary is enam/);
});

it("opens links for a subscriber, which receives the messages of remote scripts", async () => {
  await asleep(rig);
  const socket = new WebSocket(rig.url("apac/client").replace("http", "ws"));
  let text = "";
  socket.on("open", () => socket.send(Buffer.from(`AUTH ${PASSWORD}\r\nSUBSCRIBE news\r\n`)));
  socket.on("message", (data) => {
    text += data;
  });
  const publish = () => rig.at("weur", "EVAL", "return redis.call('PUBLISH', 'news', 'hello')", 0);
  await until(async () => (await publish()) === 1);
  await until(() => text.includes("hello"));
  socket.close();
});

it("refuses ACL users, and the removal of the primary", async () => {
  await expect(rig.at("enam", "ACL", "SETUSER", "reader", "on")).rejects.toThrow("ticketKeys");
  const leave = ["RINGLET", "MEMBER", "LEAVE", "enam:1", "LOSE-COPY", "enam"];
  await expect.poll(() => rig.at("enam", ...leave).catch(String)).toMatch("primary cannot leave");
});

it("refuses another primary, even an empty one whose list omits all members", async () => {
  await rig.set({ optionsOf: { wnam: { regions: ["wnam"], primary: "wnam" } } });
  await rig.reset("wnam");
  await expect(rig.at("wnam", "SET", "k", "v")).rejects.toThrow(/PRIMARY_CHANGED.*"enam"/);
  await rig.set({ optionsOf: { weur: { primary: "weur" } } });
  await rig.reset("weur");
  await expect(rig.at("weur", "SET", "k", "v")).rejects.toThrow(/PRIMARY_CHANGED.*"enam"/);
  await rig.set({ optionsOf: {} });
  await rig.reset("weur");
  await rig.formed();
});

it("reports a full region, and serves its clients elsewhere until it has caught up", async () => {
  await rig.set({ optionsOf: { apac: { maxMemoryBytes: 300_000 } } });
  await rig.reset("apac");
  await rig.at("enam", "SETRANGE", "large", 599_999, "x");
  await expect.poll(statusText).toMatch(/^Degraded: apac is full/);
  await expect.poll(() => rig.servedBy("apac")).toBe("enam");
  await rig.set({ cut: ["apac"] });
  await rig.reset("apac");
  await expect(rig.at("apac", "STRLEN", "large")).rejects.toThrow("REGION_");
  expect(await rig.alarmOf("enam")).not.toBeNull();

  await rig.set({ cut: [], optionsOf: {} });
  await rig.reset("apac");
  await asleep(rig);
  expect(await readAlone(rig, ["STRLEN", "large"])).toEqual(REGIONS.map(() => 600_000));
  await rig.at("enam", "DEL", "large");
});

it("runs the first write of a restored replica in the primary", async () => {
  await rig.control("copy", ["weur", "earlier"]);
  await rig.at("weur", "INCR", "restored");
  await asleep(rig);
  await rig.control("restore", ["weur", "earlier"]);
  expect(await rig.at("weur", "INCR", "restored")).toBe(2);
  await rig.formed();
  expect(await rig.at("weur", "INCR", "restored")).toBe(3);
  await asleep(rig);
  expect(await readAlone(rig, ["GET", "restored"])).toEqual(["3", "3", "3"]);
  await rig.zero();
});

it("loses no acknowledged write in kills and cuts", async () => {
  await survivesKills(rig, 3);
});

it("adds and retires a region under load, with two lists at once", async () => {
  await replacesRegion(rig, options);
});

it("sleeps early if another region needs the memory of the isolate", async () => {
  const regions = ["enam", "weur", "oc"];
  await rig.restart({ options: { regions, idleMs: 600_000, isolateMemoryBytes: "16mb" } });
  await rig.formed(regions);
  await expect.poll(async () => (await rig.counters()).log.join()).toContain("This region is idle");
});

it("explains the storage of a region to a class that has changed to nodeObject()", async () => {
  await rig.restart({ isStandalone: true });
  const { message } = await rig.control<Error>("ping", "weur");
  expect(message).toMatch(
    /Object belongs to .*weur.*a standalone node.*regionalObject.*new class$/,
  );
  expect(message).not.toContain("director");
});
