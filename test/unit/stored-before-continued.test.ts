// Tests that a split, a conversion and a recovery wait for the disk before a step that depends on it.
import { setImmediate } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { SILENT } from "../../src/base/logger.ts";
import { OwnRecovery } from "../../src/cluster/membership/recovery/survivor.ts";
import { nodeRuntime } from "../../src/runtime/node/node-runtime.ts";
import { Conversions } from "../../src/server/conversion/conversions.ts";
import { check } from "../../src/server/conversion/member-checks.ts";
import { OwnCopy } from "../../src/strict/split/own-copy.ts";

const ignore = () => {};

/** Records steps, and marks those that start while a slow step is unfinished. */
class Steps {
  readonly #names: string[] = [];
  #unfinished = 0;

  instant(name: string): () => void {
    return () => void this.#names.push(this.#unfinished > 0 ? `${name} (too early)` : name);
  }

  slow(name: string): () => Promise<void> {
    return async () => {
      this.instant(name)();
      this.#unfinished++;
      await setImmediate();
      this.#unfinished--;
    };
  }

  /** Resolves to the steps when no more follow. */
  async all(): Promise<string[]> {
    do await setImmediate();
    while (this.#unfinished > 0);
    return this.#names;
  }
}

describe("a member in a split", () => {
  const ID = 7;

  /** Starts a member, and resolves to its steps after `map` has replaced that of a copying member. */
  async function stepsFor(map: object, copyOf?: number): Promise<string[]> {
    const steps = new Steps();
    const log = {
      start: { index: 0 },
      last: { index: 5 },
      holds: () => true,
      commit: ignore,
      configurationAt: ignore,
    };
    const parts = {
      log: SILENT,
      map: { followed: { number: 0 } } as object,
      channel: { switchTo: ignore },
      machine: { index: 5 },
      keeper: { document: { split: { id: ID } }, persist: steps.slow("store the topology") },
      store: {
        copyOf,
        append: steps.instant("append"),
        sync: steps.slow("sync"),
        discard: steps.slow("discard"),
        markCopy: (id?: number) => steps.slow(id === undefined ? "unmark" : "mark")(),
      },
      member: {
        own: { raft: { id: "a", log } },
        hurry: ignore,
        rejoin: (replaceLog: () => Promise<unknown>) => replaceLog().then(steps.instant("rejoin")),
      },
    };
    const copy = new OwnCopy(parts as never);
    await copy.prepare();
    parts.map = map;
    copy.started();
    return steps.all();
  }

  it("marks its files before it copies a shard", async () => {
    expect(await stepsFor({ followed: { number: 0 } })).toEqual([
      "store the topology",
      "mark",
      "rejoin",
    ]);
  });

  it("syncs the first entries of the new shard before it joins that shard", async () => {
    const origin = { id: ID, index: 5, term: 1, voters: ["a"], learners: [], slots: [[0, 99]] };
    const own = { number: 1, origin };
    expect(await stepsFor({ own, followed: own }, ID)).toEqual([
      "store the topology",
      "append",
      "sync",
      "rejoin",
      "unmark",
    ]);
  });

  it("deletes a cancelled copy before it removes the mark", async () => {
    expect(await stepsFor({}, ID)).toEqual(["store the topology", "discard", "unmark", "rejoin"]);
  });
});

describe("a member in a conversion", () => {
  it.each(["fenced", "confirmed"] as const)(
    "passes the check %j only if its disk syncs",
    async (is) => {
      const objection = (isWorking: boolean) => {
        const persist = () => (isWorking ? Promise.resolve() : Promise.reject(new Error("EIO")));
        const node = {
          runtime: nodeRuntime,
          ring: { keeper: { document: { conversion: { id: "id" } }, persist } },
          persisted: { sync: async () => isWorking },
          store: { databases: [{ size: 0 }] },
        };
        return check({ node, dispatcher: { ring: {} } } as never, { is, id: "id", database: 0 });
      };
      expect(await objection(true)).toBe("");
      expect(await objection(false)).toContain("cannot write to its disk");
    },
  );

  it("stores the topology before it creates a Raft log", async () => {
    const steps = new Steps();
    const keeper = {
      document: { strict: { databases: "1" } },
      persist: steps.slow("store the topology"),
      onChange: ignore,
    };
    new Conversions({
      node: { runtime: nodeRuntime, log: SILENT, ring: { keeper, onRequest: ignore } },
      dispatcher: { clients: { onAdd: ignore }, fence: { databases: [1] } },
      openStrict: () => new Promise(steps.instant("create the log")),
    } as never).tick();
    expect(await steps.all()).toEqual(["store the topology", "create the log"]);
  });
});

it("a survivor stores the topology of a forced recovery before it becomes the only voter", async () => {
  const steps = new Steps();
  const recovery = { id: "id", forced: { groups: [{ name: "strict", term: 1 }] } };
  const keeper = { document: { recovery }, persist: steps.slow("store the topology") };
  const survivor = new OwnRecovery(keeper as never, { repairRanges: ignore } as never);
  const member = { raft: { log: { last: { term: 1 } } }, recover: steps.instant("recover") };
  survivor.addGroups(() => [["strict", member as never]]);
  await survivor.advance("id", ["strict"]);
  expect(await steps.all()).toEqual(["store the topology", "recover"]);
});
