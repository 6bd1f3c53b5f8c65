/** Tests that a ring member's merge states survive the table file and a restart. */
import { expect, test } from "vitest";
import { RandomSource } from "../random-source.ts";
import { Replica } from "../replica.ts";
import { START_MS } from "../store-under-test.ts";
import { commandsOf, groupCommandsOf, KEYS } from "../typed-commands.ts";
import { PersistedStore } from "./persisted.ts";

async function started() {
  const node = new PersistedStore({ tombstones: true, minChangedBytes: 20_000 });
  await node.begin();
  return { node, replica: new Replica(0, node.harness) };
}

async function restarted(node: PersistedStore): Promise<Replica> {
  node.table.flush();
  await node.close();
  return new Replica(0, new PersistedStore({ disk: node.disk, tombstones: true }).harness);
}

test("counters, groups and field expiries of several members survive a restart", async () => {
  const random = new RandomSource(1);
  const sources = [commandsOf(random, 8, true), groupCommandsOf(random)];
  const { node, replica } = await started();
  const other = new Replica(1);
  for (let step = 0; step < 600; step++) {
    for (const { store } of [replica, other]) store.setNow(START_MS + step);
    const [writer, reader] = random.chance(0.5) ? [replica, other] : [other, replica];
    for (const frame of writer.run(random.pick(sources)())) {
      if (random.chance(0.8)) reader.apply(frame);
    }
    node.table.flush();
    await node.runtime.advance(1);
  }
  const after = await restarted(node);
  for (const { store } of [replica, after]) store.setNow(START_MS + 600);
  expect(KEYS.map((key) => after.state(key))).toEqual(KEYS.map((key) => replica.state(key)));
});

test("collections that are written during a rewrite of the table survive a restart", async () => {
  const { node, replica } = await started();
  for (let batch = 0; batch < 20; batch++) {
    const names = Array.from({ length: 1000 }, (_, i) => `element:${1000 * batch + i}`);
    replica.run(
      ["hset", "h", ...names.flatMap((name) => [name, 1])],
      ["zadd", "z", ...names.flatMap((name) => [batch, name])],
      ["rpush", "l", ...names],
    );
  }
  node.table.flush();
  void node.table.writeTable();
  for (let step = 0; step < 100; step++) {
    const name = `element:${199 * step}`;
    replica.run(
      ["hincrby", "h", name, 1],
      ["zincrby", "z", -100, name],
      ["lmove", "l", "l", "right", "left"],
    );
    node.table.flush();
    await node.runtime.advance(10);
  }
  expect(node.table.counters.tableWrittenAt).not.toBe(0);
  const after = await restarted(node);
  for (const key of ["h", "z", "l"]) expect(after.state(key) === replica.state(key)).toBe(true);
});
