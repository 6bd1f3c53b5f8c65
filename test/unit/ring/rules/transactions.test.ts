// Tests transactions and scripts that meet a membership change, a full executor or a paused executor.
import { describe, expect, it, vi } from "vitest";
import type { NodeSabotage } from "../../../../src/sim/cluster-facts.ts";
import { newMemberAt } from "../../../../src/sim/faults/changes.ts";
import { UNORDERED_WRITES } from "../../../sim/unordered-writes.ts";
import { type RuleClient, RuleRing, type Told } from "./ring-under-rule.ts";

describe("a transaction during a join", () => {
  const KEYS = Array.from({ length: 12 }, (_, i) => `key${i}`);

  /** Starts a ring with one client for each key. askAll() sends one command on each key. */
  async function start() {
    const ring = await RuleRing.whole({ areChanging: true });
    const clients: RuleClient[] = [];
    for (const i of KEYS.keys()) clients.push(await ring.client(i % 3));
    const askAll = async (command: (key: string) => string[]) => {
      const numbers = clients.map((client, i) => client.send(...command(KEYS[i]!)));
      const replies: Told[] = [];
      for (const [i, client] of clients.entries()) replies.push(await client.reply(numbers[i]!));
      return replies;
    };
    const join = async () => {
      ring.cluster.join(newMemberAt(ring.node(0).place, 2));
      await ring.until(() => ring.cluster.isWhole);
      await ring.world.advance(5000);
    };
    return { ring, askAll, join };
  }

  const STEPS: readonly (readonly [(key: string) => string[], Told])[] = [
    [(key) => ["WATCH", key], "OK"],
    [(key) => ["WATCH", key], "OK"],
    [() => ["MULTI"], "OK"],
    [(key) => ["INCR", key], "QUEUED"],
    [(key) => ["INCR", key], "QUEUED"],
    [() => ["EXEC"], [1, 2]],
  ];

  it.each([
    ["the second WATCH", 1],
    ["the first queued command", 3],
    ["the second queued command", 4],
    ["EXEC", 5],
  ])("runs at the new owners if the key moves before %s", async (_, position) => {
    const { ring, askAll, join } = await start();
    for (const [i, [command, reply]] of STEPS.entries()) {
      if (i === position) await join();
      expect(await askAll(command)).toEqual(KEYS.map(() => reply));
    }
    await ring.world.advance(100);
    const holders = KEYS.map((key) => ring.held(key).map((held) => held !== undefined));
    expect(holders.some(([, , , isAtNewMember]) => isAtNewMember)).toBe(true);
    for (const [first, second, third, added] of holders) {
      expect([first !== added, second, third]).toEqual([true, true, true]);
    }
  });

  it("is refused and changes nothing if its keys no longer have the same owners", async () => {
    const { ring, join } = await start();
    const client = await ring.client(0);
    await client.ask("WATCH", KEYS[0]!);
    await client.ask("MULTI");
    for (const key of KEYS) await client.ask("SET", key, "1");
    await join();
    expect(await client.ask("EXEC")).toMatch(/same owners/);
    expect(await client.ask("EXISTS", ...KEYS)).toBe(0);
  });
});

describe("WATCH of a missing key", () => {
  it.each([0, 1])(
    "aborts EXEC on member %i if the key was created and deleted while the executor was full",
    async (member) => {
      const ring = await RuleRing.whole({ settings: { hintBytes: 0, repairIntervalMs: 0 } });
      const [watcher, writer] = [await ring.client(member), await ring.client(2)];
      await watcher.ask("INCR", "claimed");
      await watcher.ask("WATCH", "key");
      const { settings, ring: executor } = ring.node(0).served!.node;
      // The copy of the refused writes has not run yet.
      vi.spyOn(executor!.missedWrites.refusals, "mayLack").mockReturnValue(true);
      settings.set("maxMemoryBytes", 1);
      expect(await writer.ask("SADD", "key", "x")).toBe(1);
      expect(await writer.ask("SREM", "key", "x")).toBe(1);
      settings.set("maxMemoryBytes", 0);
      // The executor takes its claim back, but has no tombstone of the key.
      await ring.world.advance(6000);
      expect(ring.held("key")[0]).toBeUndefined();
      await watcher.ask("MULTI");
      await watcher.ask("SET", "other", "1");
      expect(await watcher.ask("EXEC")).toBeNull();
    },
  );
});

describe("a script whose executor pauses between the look and the run", () => {
  const EXTEND = `local old = redis.call('GET', KEYS[1])
redis.call('SET', KEYS[1], old .. '+script') return old`;

  /** Returns the final values of the key after a SET during the pause, for several seeds. */
  async function finalValues(pauseMs: number, sabotage?: NodeSabotage): Promise<Told[]> {
    const values: Told[] = [];
    // The seed decides whether the executor reads the look's answer or the SET first when it resumes.
    for (const seed of "abcdef") {
      const ring = await RuleRing.whole({ sabotage }, seed);
      const [scripter, writer] = [await ring.client(1), await ring.client(2)];
      await scripter.ask("EVAL", "return redis.call('SET', KEYS[1], 'old')", "1", "key");
      const script = scripter.send("EVAL", EXTEND, "1", "key");
      await ring.world.advance(3.6);
      ring.node(0).pause();
      ring.world.schedule(pauseMs, "resume", () => ring.node(0).resume());
      await ring.world.advance(20);
      expect(await writer.ask("SET", "key", "new")).toBe("OK");
      await scripter.reply(script);
      await ring.world.advance(1500);
      values.push(await writer.ask("GET", "key"));
    }
    return values;
  }

  // The shorter pause stays within the stamp limit of the look.
  it.each([150, 900])("does not undo an acknowledged SET after %i ms", async (pauseMs) => {
    for (const value of await finalValues(pauseMs)) expect(["new", "new+script"]).toContain(value);
  });

  it("undoes the SET in a ring without ordered writes", async () => {
    expect(await finalValues(150, UNORDERED_WRITES)).toContain("old+script");
  });
});
