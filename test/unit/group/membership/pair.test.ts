// Tests groups of two voters, one of which restarts without its log.
import { expect, it } from "vitest";
import { Settings } from "../../../../src/base/settings/settings.ts";
import { firstVoters, whoIsIn } from "../../../../src/group/membership/who.ts";
import { Random } from "../../../../src/sim/random.ts";
import { breadth } from "../../../breadth.ts";
import { add, begin, done } from "../counting-group.ts";

const votersOf = (order: string[], places = {}, settings = {}) =>
  firstVoters(whoIsIn({ options: {} }, { self: "a", order, ...places }, new Settings(settings)));

it("gives both members of a new pair a vote, and keeps an odd number otherwise", () => {
  expect(votersOf(["a", "b"])).toEqual(["a", "b"]);
  expect(votersOf(["a", "b"], {}, { groupVoters: 1 })).toEqual(["a"]);
  expect(votersOf(["a", "b"], { haveChanged: true })).toEqual(["a"]);
  expect(votersOf(["a", "b", "c", "d"], {}, { groupVoters: 4 })).toEqual(["a", "b", "c"]);
});

it.each(Array.from({ length: breadth(2, 30) }, (_, seed) => seed))(
  "keeps every acknowledged write while the members restart in turn without disks (seed %i)",
  async (seed) => {
    const group = await begin({ seed: `pair/${seed}`, nodes: 2, durable: false });
    const random = new Random(`pair/${seed}`);
    for (let sum = 1; sum <= 6; sum++) {
      expect(await done(group, add(random.pick(group.nodes), 1))).toBe(sum);
      const node = random.pick(group.nodes);
      node.crash();
      await group.world.advance(random.pick([1, 100, 5000]));
      node.start();
      const isOnline = () => group.nodes.every(({ group }) => group!.isOnline);
      expect(await group.world.until(isOnline, 10_000)).toBe(true);
    }
  },
);

it("does not continue alone while the other voter is down", async () => {
  const group = await begin({ nodes: 2, durable: false });
  group.node(1).crash();
  await group.world.advance(30_000);
  expect(group.node(0).group!.status!.leader).toBeUndefined();
});

it("does not replace the other voter while a third member, which may have a newer log, is down", async () => {
  const group = await begin({ nodes: 3, voters: 2, durable: false });
  await done(group, add(group.node(0), 5));
  for (const index of [1, 2]) group.node(index).crash();
  await group.world.advance(1000);
  group.node(1).start();
  await group.world.advance(30_000);
  expect(group.node(0).group!.status!.leader).toBeUndefined();
  group.node(2).start();
  await group.world.advance(10_000);
  expect(await done(group, add(group.node(1), 1))).toBe(6);
});
