// Helpers for tests of sleep, delivery and membership: waits, a write load, and its checker.
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { until } from "../../system/helpers/until.ts";
import { REGIONS, type Rig } from "./rig.ts";

/** Waits, without a client's request, until no region is awake or has an alarm. */
export async function asleep(rig: Rig, regions: readonly string[] = REGIONS): Promise<void> {
  const isAsleep = async () => {
    if ((await awake(rig)).length > 0) return false;
    const alarms = await Promise.all(regions.map(rig.alarmOf));
    return alarms.every((time) => time === null) && (await awake(rig)).length === 0;
  };
  // After repeated kills, the alarm can be later than the limit of until().
  await expect.poll(isAsleep, { timeout: 240_000, interval: 250 }).toBe(true);
}

/** Returns the regions whose node is running, according to their logs. */
export async function awake(rig: Rig): Promise<string[]> {
  const regions = new Set<string>();
  for (const line of (await rig.counters()).log) {
    const [, region, event] =
      /^(\S+) info This region (is awake|is idle|has left|has stopped)/.exec(line) ?? [];
    if (event === "is awake") regions.add(region!);
    else regions.delete(region!);
  }
  return [...regions];
}

/** Cuts all regions off, and runs a read in each. The cut remains. */
export async function readAlone(
  rig: Rig,
  command: unknown[],
  regions: readonly string[] = REGIONS,
): Promise<unknown[]> {
  await rig.set({ cut: regions });
  return Promise.all(regions.map((region) => rig.at(region, ...command)));
}

/** Waits until the ring consists of the given regions, and no change is in progress. */
export async function membersAre(rig: Rig, regions: readonly string[]): Promise<void> {
  const members = async () => {
    const { members, change } = JSON.parse(`${await rig.at("enam", "RINGLET", "DESCRIBE")}`);
    return change ?? members.map(({ datacenter }: { datacenter: string }) => datacenter).sort();
  };
  await expect.poll(members, { timeout: 240_000, interval: 1000 }).toEqual([...regions].sort());
}

/** Clients in several places, which add numbered elements to a set and count them. */
export class Load {
  readonly acknowledged: string[] = [];
  readonly failures: string[] = [];
  readonly #rig: Rig;
  readonly #set: string;
  readonly #counter: string;
  #sent = 0;

  constructor(rig: Rig, name: string) {
    this.#rig = rig;
    this.#set = `${name}:set`;
    this.#counter = `${name}:count`;
  }

  /** Writes from all places while `work` runs. */
  async during(places: readonly string[], work: () => Promise<unknown>): Promise<void> {
    let isOver = false;
    const clients = places.map(async (place) => {
      while (!isOver) {
        const began = Date.now();
        await this.#write(place);
        // A busy machine gets fewer writes, so that it has time to replicate them.
        await sleep(Math.min(300 + 4 * (Date.now() - began), 3000));
      }
    });
    await work().finally(() => {
      isOver = true;
    });
    await Promise.all(clients);
  }

  /** Waits for further acknowledgements. */
  more(count: number): Promise<void> {
    const wanted = this.acknowledged.length + count;
    return until(
      () => this.acknowledged.length >= wanted,
      () => `${this.failures.at(-1)}`,
    );
  }

  /** Checks that the regions are equal, and that each has every acknowledged write exactly once. */
  async check(regions: readonly string[] = REGIONS): Promise<void> {
    const sets = (await readAlone(this.#rig, ["SMEMBERS", this.#set], regions)) as string[][];
    const counts = await readAlone(this.#rig, ["GET", this.#counter], regions);
    for (const [i, set] of sets.entries()) {
      const lost = this.acknowledged.filter((element) => !set.includes(element));
      expect(lost, `lost in ${regions[i]}`).toEqual([]);
      expect(set.sort()).toEqual(sets[0]);
      expect(Number(counts[i])).toBe(set.length);
    }
  }

  async #write(place: string): Promise<void> {
    const element = `${place}-${this.#sent++}`;
    const commands = [
      ["SADD", this.#set, element],
      ["INCR", this.#counter],
    ];
    const reply = await this.#rig
      .post(`${place}/multi-exec`, commands)
      .then((response) => response.text())
      .catch(String);
    if (/^\[\{"result":1\},\{"result":\d+\}\]/.test(reply)) this.acknowledged.push(element);
    else this.failures.push(reply);
  }
}

/** Kills workerd or one object under load, with random cuts. Only alarms deliver the last writes. */
export async function survivesKills(rig: Rig, kills: number): Promise<Load> {
  const load = new Load(rig, "kills");
  const pick = (count: number) => Math.floor(Math.random() * count);
  await load.during(REGIONS, async () => {
    for (let kill = 1; kill < kills; kill++) {
      await rig.set({ cut: REGIONS.filter(() => pick(4) === 0) });
      await load.more(1 + pick(8));
      expect((await rig.counters()).log.join()).not.toContain("was restored");
      await (kill % 3 === 0 ? rig.restart() : rig.reset(REGIONS[pick(3)]!));
    }
    await rig.set({ cut: REGIONS });
    await load.more(4);
  });
  // The negative control: the last writes cannot have left their regions.
  await expect(load.check()).rejects.toThrow("lost in");
  await rig.restart({ cut: [] });
  await asleep(rig);
  await load.check();
  return load;
}

/** Replaces apac with oc under load. weur and apac keep running the old lists meanwhile. */
export async function replacesRegion(rig: Rig, options: object): Promise<Load> {
  const regions = ["enam", "weur", "oc"];
  const lists = { regions, retired: ["apac"] };
  const load = new Load(rig, "replace");
  await rig.set({ optionsOf: { enam: lists, oc: lists } });
  await rig.reset("enam");
  await load.during([...REGIONS, "oc"], async () => {
    await membersAre(rig, regions);
    await load.more(4);
  });
  expect(load.failures).toEqual([]);
  await asleep(rig, [...REGIONS, "oc"]);
  expect(await rig.servedBy("apac")).toBe("enam");
  await rig.set({ options: { ...options, ...lists }, optionsOf: {} });
  await load.check(regions);
  return load;
}

/** Checks that a sleeping ring does nothing, and that a read involves only its own region. */
export async function sleepsAndReadsAlone(rig: Rig): Promise<void> {
  const written = await rig.post("weur", ["SET", "cold", "value"]);
  const token = { "upstash-sync-token": written.headers.get("upstash-sync-token")! };
  await asleep(rig);
  await until(async () => (await rig.counters()).links === 0);
  await rig.zero();
  await sleep(2500);
  expect(await rig.counters()).toMatchObject({ rows: 0, messages: 0, calls: 0, alarms: 0 });

  await rig.reset("apac");
  await rig.set({ cut: REGIONS, hangs: true });
  for (const region of REGIONS) {
    const response = await rig.post(region, ["GET", "cold"], token);
    expect(await response.json()).toEqual({ result: "value" });
  }
  await asleep(rig);
  const { log, ...counters } = await rig.counters();
  // The object that was reset asks the primary whether its storage was restored.
  expect(counters).toMatchObject({ messages: 0, calls: 1, alarms: 0 });
  expect(log.filter((line) => !/^\w+ info/.test(line))).toEqual([]);
}

/** Returns the rows that all regions write for one write on a sleeping ring. */
export async function rowsOfColdWrite(rig: Rig, ...command: string[]): Promise<number> {
  await asleep(rig);
  await rig.zero();
  await rig.at("weur", ...command);
  await asleep(rig);
  return (await rig.counters()).rows;
}

/** Creates an index on a sleeping ring, and queries it in another region with the sync token. */
export async function findsWithToken(rig: Rig): Promise<void> {
  await rig.at("enam", "HSET", "book:1", "title", "Dune");
  await asleep(rig);
  const create = "FT.CREATE books PREFIX 1 book: SCHEMA title TEXT";
  const created = await rig.post("enam", create.split(" "));
  expect(await created.json()).toEqual({ result: "OK" });
  const token = { "upstash-sync-token": created.headers.get("upstash-sync-token")! };
  const found = await rig.post("weur", ["FT.SEARCH", "books", "dune", "NOCONTENT"], token);
  expect(await found.json()).toEqual({ result: [1, "book:1"] });
}
