// A writer whose objects are deleted or changed.
import { describe, expect, it } from "vitest";
import { loadConfirmed } from "../../../src/bucket/restore.ts";
import { bucketStatus } from "../../../src/bucket/status.ts";
import { SimTable } from "../../sim/bucket/table.ts";
import { failure, Site } from "./site.ts";

const remove = (prefix: string, at?: number) => (site: Site) => {
  const names = site.names(prefix);
  for (const name of at === undefined ? names : [names.at(at)!]) {
    expect(site.objects.delete(name)).toBe(true);
  }
};
const change = (prefix: string, at: number) => (site: Site) => {
  const name = site.names(prefix).at(at)!;
  site.objects.set(name, site.objects.get(name)!.toReversed());
};

const DAMAGES = Object.entries({
  "a deleted record": remove("log/", -2),
  "a deleted last record": remove("log/", -1),
  "a deleted log": remove("log/"),
  "a deleted part": remove("snapshots/", -1),
  "a deleted manifest": remove("manifests/"),
  "a deleted ask": remove("ask"),
  "a changed record": change("log/", -2),
  "a changed last record": change("log/", -1),
  "a changed part": change("snapshots/", -1),
  "a changed manifest": change("manifests/", -1),
  "a changed ask": change("ask", 0),
});
const WITH_ALL = [...DAMAGES, ["an emptied prefix", remove("")] as const];

/** Returns the second writer of a home, with a snapshot and two records after it. */
async function usedHome(isSynchronous = false) {
  const site = new Site();
  await site.result((await site.home()).home.release());
  const writer = await site.home({ isSynchronous });
  writer.table.write([1], 7);
  writer.table.loseChanges();
  await site.world.advance(3000);
  await writer.store(1);
  await writer.store(2);
  return { site, ...writer };
}

it.each(WITH_ALL)("a stopping home repairs %s", async (_, damage) => {
  const { site, home } = await usedHome();
  damage(site);
  expect(await site.result(home.release())).toBe("released");
  expect(home.loss).toBeUndefined();
  expect((await site.home()).table.values.slice(0, 2)).toEqual([2, 7]);
});

it.each(WITH_ALL)("a stopping backup repairs %s", async (_, damage) => {
  const site = new Site();
  const { table, backup, reach } = site.backup();
  await reach("current");
  for (const value of [1, 2]) {
    table.write([0], value);
    await site.world.advance(2000);
  }
  damage(site);
  expect(await site.result(backup.release())).toBe(true);
  expect(await site.restore()).toBe(2);
});

it.each(DAMAGES)("a successor gets all data despite %s", async (_, damage) => {
  const { site, home } = await usedHome();
  damage(site);
  expect((await site.home({ wantsHandover: true })).table.values.slice(0, 2)).toEqual([2, 7]);
  expect(home.state).toBe("handed over");
});

it("an intact home stops without a snapshot", async () => {
  const { site, home } = await usedHome();
  await site.result(home.release());
  expect(site.names("manifests/")).toHaveLength(1);
});

it.each(DAMAGES)("a restore beside the writer gets all data despite %s", async (_, damage) => {
  const { site } = await usedHome(true);
  damage(site);
  const reader = site.machine();
  const table = new SimTable(reader);
  const { isConfirmed } = await site.result(loadConfirmed(reader.bucket, table), 20_000);
  expect([isConfirmed, ...table.values.slice(0, 2)]).toEqual([true, 2, 7]);
});

it("a restore to a time notices the deleted last record of a synchronous home", async () => {
  const { site, machine } = await usedHome(true);
  remove("log/", -1)(site);
  await expect(site.restore(machine.now())).rejects.toMatchObject(failure("BUCKET_DAMAGED"));
});

it.each([
  { idleMs: 0, withinMs: 65_000 },
  { idleMs: 70_000, withinMs: 600_000 },
])(
  "a writer that was idle for $idleMs ms repairs a deletion within $withinMs ms",
  async (given) => {
    const { site, machine } = await usedHome(true);
    await site.world.advance(given.idleMs);
    remove("log/", -1)(site);
    await site.world.advance(given.withinMs);
    machine.process.kill();
    expect(await site.restore()).toBe(2);
  },
);

describe("an emptied prefix", () => {
  it("is repaired within the lease by conditional writes, and synchronous replies wait", async () => {
    const { site, machine, home } = await usedHome(true);
    const methods = new Set<string>();
    machine.store.intercept = (method) => methods.add(method) && 0;
    site.objects.clear();
    await site.until(() => home.loss === "damaged", 3000);
    expect(home.isSettled).toBe(false);
    const writer = { ...home.statistics, state: "current" } as const;
    const verdictIf = (isSynchronous: boolean) =>
      bucketStatus(machine.bucket, { role: "home", isSynchronous }, writer).verdict;
    expect([verdictIf(false), verdictIf(true)]).toEqual(["Degraded", "Unavailable"]);
    await site.until(() => home.isSettled, 5000);
    expect(await site.restore()).toBe(2);
    expect([...methods].sort()).toEqual(["create", "get", "list"]);
  });

  /** Another process starts in the emptied prefix, while the writer is cut off in an upload. */
  async function replacedHome(records: number) {
    const { site, machine, table, home } = await usedHome();
    machine.store.downUntil = Number.POSITIVE_INFINITY;
    table.write([0], 3);
    await site.world.advance(11_000);
    site.objects.clear();
    const other = await site.home();
    for (let count = 0; count < records; count++) await other.store(9);
    const before = new Map(site.objects);
    machine.store.downUntil = 0;
    return { site, home, other, before };
  }

  it.each([0, 1, 10])("is left to another writer with %i records", async (records) => {
    const { site, home, before } = await replacedHome(records);
    expect(await site.world.until(() => home.isSettled, 20_000)).toBe(false);
    expect(await site.result(home.release())).toBe("fenced");
    expect(home.loss).toBe("replaced");
    expect(site.objects).toEqual(before);
  });

  it("gets no record from a writer that was paused for less than its lease", async () => {
    const { site, machine, table, home } = await usedHome(true);
    machine.process.pause();
    site.objects.clear();
    await site.home();
    const before = new Map(site.objects);
    await site.world.advance(3000);
    table.write([0], 3);
    machine.process.resume();
    await site.until(() => home.loss === "replaced");
    await site.world.advance(1000);
    expect(site.objects).toEqual(before);
  });

  it("gets the data back once the other writer's objects are removed", async () => {
    const { site, home, other } = await replacedHome(1);
    await site.until(() => home.loss === "replaced");
    other.machine.process.kill();
    site.objects.clear();
    await site.until(() => home.loss === undefined && home.isSettled);
    expect(await site.restore()).toBe(3);
  });
});

it("a former writer stays fenced if its successor's start record is deleted", async () => {
  const { site, machine, home } = await usedHome();
  machine.store.downUntil = Number.POSITIVE_INFINITY;
  await (await site.home()).store(9);
  await site.world.advance(2000);
  remove("log/", -2)(site);
  const before = new Map(site.objects);
  machine.store.downUntil = 0;
  expect(await site.result(home.ended)).toBe("fenced");
  expect(site.objects).toEqual(before);
});

it("a writer notices that another process has taken the slot of its deleted start", async () => {
  const site = new Site();
  await site.result((await site.home()).home.release());
  const { machine, home } = await site.home();
  await site.world.advance(2000);
  machine.store.downUntil = site.world.nowMs + 3000;
  remove("log/", -1)(site);
  await site.home();
  expect(await site.result(home.ended, 10_000)).toBe("fenced");
});

it.each(["starting", "gap"] as const)(
  "a backup that is stopped in the state %s does not read its new snapshot back",
  async (state) => {
    const site = new Site();
    const { machine, table, backup, reach } = site.backup();
    table.write([0], 5);
    const read: string[] = [];
    machine.store.intercept = (method, name) => {
      if (method === "get" && name.startsWith("snapshots/")) read.push(name);
      return 0;
    };
    await reach(state);
    expect(await site.result(backup.release())).toBe(true);
    expect(read).toEqual([]);
    expect(await site.restore()).toBe(5);
  },
);

it("a home that has checked its objects lists nothing while its successor waits", async () => {
  const { site, machine, home } = await usedHome();
  expect(await site.result(home.check(0))).toBe(true);
  const methods: string[] = [];
  machine.store.intercept = (method) => {
    methods.push(method);
    return 0;
  };
  expect(await site.result(home.release(true))).toBe("handed over");
  expect(methods).not.toContain("list");
});
