// Stores that lack a feature which only a recovery needs, and the listings of a start.
import { expect, it } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import { readHead } from "../../../src/bucket/head.ts";
import { loadAt, writeRestored } from "../../../src/bucket/restore.ts";
import { SimTable } from "../../sim/bucket/table.ts";
import { failure, Site } from "./site.ts";

const FLAWS = {
  "lists in another order": (list) => ({
    list: async (...given) => (await list(...given)).reverse(),
  }),
  "ignores start-after": (list) => ({ list: (prefix) => list(prefix) }),
  "omits new objects": (list) => ({ list: async (...given) => (await list(...given)).slice(0, 3) }),
  "refuses overwrites": () => ({
    put: () => Promise.reject(new RingletError("BUCKET_DENIED", "By policy.")),
  }),
};

function machineWith(site: Site, flaw: string) {
  const machine = site.machine();
  Object.assign(machine.store, FLAWS[flaw](machine.store.list.bind(machine.store)));
  return machine;
}

it.for(Object.keys(FLAWS))("a store that %s is refused unless it has data", async (flaw) => {
  const site = new Site();
  const start = () => site.result(site.candidate({}, machineWith(site, flaw)).opened);
  const restore = (machine) =>
    site.result(
      writeRestored(machine.bucket, new SimTable(machine).pages(), {
        writer: { description: "cli" },
      }),
    );
  const problem = flaw === "refuses overwrites" ? /be replaced.*By policy/ : /order of their names/;
  const refusal = failure("BUCKET_UNSUPPORTED", problem);
  await expect(start()).rejects.toMatchObject(refusal);
  await expect(restore(machineWith(site, flaw))).rejects.toMatchObject(refusal);
  expect(site.names("")).toEqual([]);
  await restore(site.machine());
  const home = await start();
  expect(site.logged.join()).toMatch(problem);
  await site.world.advance(15_000);
  expect(await site.result(home.release())).toBe("released");
  await start();
});

it.for(Object.keys(FLAWS))("a restore has all writes although the store %s", async (flaw) => {
  const site = new Site();
  const { home, store } = await site.home();
  for (let value = 1; value <= 12; value++) await store(value);
  const machine = machineWith(site, flaw);
  const table = new SimTable(machine);
  await site.result(loadAt(machine.bucket, table));
  expect(table.values[0]).toBe(12);
  expect((await site.result(readHead(machine.bucket)))?.slot).toBe(home.head.slot);
});

it("a start lists the log once to load it, and once to guard its takeover", async () => {
  const site = new Site();
  const { home, store } = await site.home();
  await store(1);
  await site.result(home.release());
  const machine = site.machine();
  const requests: string[] = [];
  machine.store.intercept = (method, name) => {
    if (name.startsWith("log/") && method !== "get") requests.push(method);
    return 0;
  };
  await site.result(site.candidate({}, machine).opened);
  expect(requests).toEqual(["list", "create", "list"]);
});
