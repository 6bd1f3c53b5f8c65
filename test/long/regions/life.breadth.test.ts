// The scenarios of life.test.ts in both write modes and with more kills, and the rows of a write.
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeEach, describe, expect, it } from "vitest";
import {
  asleep,
  Load,
  membersAre,
  readAlone,
  replacesRegion,
  rowsOfColdWrite,
  sleepsAndReadsAlone,
  survivesKills,
} from "./life.ts";
import { REGIONS, type Rig, startRegions, stopRegions } from "./rig.ts";

afterAll(stopRegions);

const WRITES = [
  ...["SET s v", "APPEND s w", "EXPIRE s 999", "PERSIST s", "RENAME s t", "DEL t", "INCR n"],
  ...["EXPIRE n 999", "DEL n", "HSET h a 1 b 2", "HINCRBY h a 1", "HEXPIRE h 999 FIELDS 1 a"],
  ...["HDEL h b", "EXPIRE h 999", "DEL h", "RPUSH l a b", "LPOP l", "ZADD z 1 a", "SADD e a"],
  ...["SPOP e", "XADD x * a 1", "XGROUP CREATE x g 0", "XREADGROUP GROUP g c STREAMS x >"],
  ...["PFADD p a", "JSON.SET j $ 1", "SETRANGE big 200000 x", "FLUSHALL"],
];

describe.each(["primary", "nearest"])("with writes: %s", { timeout: 600_000 }, (writes) => {
  const options = { writes, idleMs: 2000 };
  let rig: Rig;

  beforeEach(async (context) => {
    context.onTestFailed(async () => console.log((await rig.counters()).log.slice(-40).join("\n")));
    if (rig !== undefined) return void (await rig.set({ cut: [], hangs: false }));
    rig = await startRegions(context, { options });
    await rig.formed();
  });
  afterAll(() => rig?.stop());

  it("sleeps without any activity, and answers cold reads alone", () => sleepsAndReadsAlone(rig));

  it("writes few rows", async () => {
    const cold = await rowsOfColdWrite(rig, "INCR", "rows");
    const { log } = await rig.counters();
    expect(log.filter((line) => !/^\w+ info/.test(line))).toEqual([]);
    // Some rows are written per second, so the rate must not depend on the latency of the writes.
    const write = async (count: number) => {
      const sent = Array.from({ length: count }, (_, n) =>
        sleep(60 * n).then(() => rig.at("enam", "INCR", "rows")),
      );
      await Promise.all(sent);
      return (await rig.counters()).rows;
    };
    const before = await write(60);
    const warm = ((await write(100)) - before) / 100;
    console.log(`${writes}: ${cold} rows for a write on a sleeping ring, and ${warm} awake`);
    expect(cold).toBeLessThanOrEqual(60);
    expect(warm).toBeLessThanOrEqual(3.5);
  });

  it("advances the mark for every kind of write, also on the keys of other regions", async () => {
    const tokens = new Set<string>();
    let token = "";
    for (const [i, command] of WRITES.entries()) {
      const headers = { "upstash-sync-token": token };
      const response = await rig.post(REGIONS[i % 3]!, command.split(" "), headers);
      expect(await response.json(), command).toHaveProperty("result");
      // The serial number changes even if the mark does not.
      token = response.headers.get("upstash-sync-token")!.replace(/_\d+$/, "");
      expect(tokens.add(token).size, command).toBe(i + 1);
    }
    await asleep(rig);
    expect(await readAlone(rig, ["DBSIZE"])).toEqual([0, 0, 0]);
  });

  it("loses no acknowledged write in 30 kills with cuts", async () => {
    const { acknowledged } = await survivesKills(rig, 30);
    console.log(`${writes}: ${acknowledged.length} writes were acknowledged between the kills`);
  });

  it("adds and retires a region under load, with two lists at once", async () => {
    await replacesRegion(rig, options);
  });

  it("takes a retired region back, and retires another one, despite kills", async () => {
    const places = [...REGIONS, "oc"];
    const load = new Load(rig, "return");
    await rig.restart({ options: { ...options, retired: ["oc"] } });
    await load.during(places, async () => {
      for (let kill = 0; kill < 5; kill++) {
        await load.more(8 + Math.floor(Math.random() * 20));
        await rig.restart();
      }
      await membersAre(rig, REGIONS);
    });
    await asleep(rig, places);
    await load.check();
  });

  it("removes an unreachable region only on an operator's command", async () => {
    const regions = ["enam", "weur"];
    await rig.restart({ cut: ["apac"], options: { ...options, regions, retired: ["apac"] } });
    await rig.at("enam", "SET", "missed", "yes");
    await sleep(5000);
    await membersAre(rig, REGIONS);
    await rig.at(
      "enam",
      ..."RINGLET MEMBER REMOVE apac:1 LOSE-COPY apac LOSE-WRITES apac:1".split(" "),
    );
    await membersAre(rig, regions);
    await asleep(rig, regions);

    await rig.restart({ cut: [], options });
    await membersAre(rig, REGIONS);
    await asleep(rig);
    expect(await readAlone(rig, ["GET", "missed"])).toEqual(["yes", "yes", "yes"]);
  });
});
