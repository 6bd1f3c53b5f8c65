/**
 * Tests the choice of voters while nodes join and leave. The steps must always end with voters that
 * stay and are spread out, and each step must keep a live majority.
 */
import { describe, expect, it } from "vitest";
import { Settings } from "../../../../src/base/settings/settings.ts";
import { GroupDefinition } from "../../../../src/group/definition.ts";
import { membershipFor } from "../../../../src/group/membership/keeper.ts";
import { nodeOf } from "../../../../src/group/membership/member-id.ts";
import {
  haveMajority,
  isGoing,
  type Present,
  racksOf,
  successorOf,
} from "../../../../src/group/membership/voters.ts";
import { whoIsIn } from "../../../../src/group/membership/who.ts";
import type { Configuration } from "../../../../src/raft/configuration.ts";
import { RandomSource } from "../../store/random-source.ts";

const SETTINGS = new Settings({});
const idOf = (node: string) => `1@${node}`;

function whoIn(order: readonly string[], going: readonly string[] = []) {
  const places = { self: order[0]!, order, going, haveChanged: true };
  return whoIsIn(new GroupDefinition(), places, SETTINGS);
}

describe("a leader", () => {
  it("replaces leaving voters from the available members, in random clusters", () => {
    for (let seed = 1; seed <= 400; seed++) {
      const random = new RandomSource(seed);
      const order = Array.from({ length: 3 + random.below(6) }, (_, i) => `dc/rack${i % 3}/${i}`);
      const gone = order.filter(() => random.below(6) === 0).slice(0, order.length - 1);
      const members = order.filter((node) => !gone.includes(node));
      const going = members.filter(() => random.below(6) === 0).slice(0, members.length - 1);
      const who = whoIn(members, going);
      const voters = order.slice(random.below(order.length)).slice(0, 3);
      const present = order.filter((node) => !gone.includes(node) && random.below(8) !== 0);
      const [leader] = voters.filter((node) => present.includes(node));
      const ids = voters.map(idOf);
      if (leader === undefined || !haveMajority(ids, present.map(idOf))) continue;
      let configuration: Configuration = { voters: ids, outgoing: [], learners: [] };
      let led = idOf(leader);
      const view = () =>
        [led, ...present.map(idOf).filter((id) => id !== led)].map(
          (id): Present => ({ id, matches: 5 }),
        );
      let steps = 0;
      for (; steps < 30; steps++) {
        const transferTarget = successorOf(configuration, view(), 5, who);
        const next = membershipFor(configuration, view(), 5, who);
        if (transferTarget !== undefined) led = transferTarget;
        else if (next === undefined) break;
        else {
          expect(haveMajority(next.voters, present.map(idOf)), `seed ${seed}`).toBe(true);
          configuration = { ...next, outgoing: [] };
        }
      }
      expect(steps, `seed ${seed} never ends`).toBeLessThan(30);
      const free = who.candidates.filter((node) => present.includes(node));
      const left = configuration.voters.filter((id) => isGoing(id, who));
      // A voter keeps its vote if replacing it would stall the group.
      if (free.length >= 3) {
        expect(left, `seed ${seed}`).toEqual([]);
        const racks = racksOf(free.map(idOf));
        expect(racksOf(configuration.voters), `seed ${seed}`).toBeGreaterThanOrEqual(racks);
      }
    }
  });

  it("does not change the voters if membership is as originally configured", () => {
    const order = ["dc/a/0", "dc/b/0", "dc/c/0", "dc/a/1"];
    const places = { self: order[0]!, order };
    const who = whoIsIn(new GroupDefinition(), places, SETTINGS);
    const present = order.map((node) => ({ id: idOf(node), matches: 5 }));
    const [one, two, ...rest] = order.map(idOf) as [string, string, ...string[]];
    const configuration = { voters: [one, two], outgoing: [], learners: rest };
    expect(membershipFor(configuration, present, 5, who)).toBeUndefined();
  });

  it("adds voters in pairs, because two voters tolerate no more failures than one", () => {
    const order = ["dc/a/0", "dc/b/0", "dc/c/0"];
    const ids = order.map(idOf);
    const configuration = { voters: ids.slice(0, 1), outgoing: [], learners: ids.slice(1) };
    const present = ids.map((id) => ({ id, matches: 5 }));
    expect(membershipFor(configuration, present.slice(0, 2), 5, whoIn(order))).toBeUndefined();
    expect(membershipFor(configuration, present, 5, whoIn(order))?.voters).toEqual(ids);
  });

  it("transfers a vote only after the new voter has caught up with the log", () => {
    const order = ["dc/a/0", "dc/b/0", "dc/c/0", "dc/a/1"];
    const who = whoIn(order, ["dc/a/0"]);
    const ids = order.map(idOf);
    const configuration = { voters: ids.slice(0, 3), outgoing: [], learners: ids.slice(3) };
    const present = (matches: number) =>
      [1, 2, 0, 3].map((i) => ({ id: ids[i]!, matches: i === 3 ? matches : 5000 }));
    expect(membershipFor(configuration, present(100), 5000, who)).toBeUndefined();
    const next = membershipFor(configuration, present(4900), 5000, who)!;
    expect(next.voters.map(nodeOf).sort()).toEqual(["dc/a/1", "dc/b/0", "dc/c/0"]);
    expect(next.learners.map(nodeOf)).toEqual(["dc/a/0"]);
  });

  it("that leaves with all other voters replaces them first, and transfers to the most current", () => {
    const order = ["dc/a/0", "dc/b/0", "dc/c/0", "dc/a/1", "dc/b/1", "dc/c/1"];
    const who = whoIn(order, order.slice(0, 3));
    const ids = order.map(idOf);
    const present = ids.map((id, i) => ({ id, matches: i === 4 ? 4500 : 5000 }));
    const successorWith = (...indexes: number[]) => {
      const voters = indexes.map((i) => ids[i]!);
      const learners = ids.filter((id) => !voters.includes(id));
      return successorOf({ voters, outgoing: [], learners }, present, 5000, who);
    };
    expect(successorWith(0, 2, 4)).toBeUndefined();
    expect(successorWith(0, 4, 5)).toBe(ids[5]);
  });
});

describe("a group", () => {
  it("treats its founders as unsettled while one of them leaves, but not while a non-founder joins", () => {
    const order = ["dc/a/0", "dc/b/0", "dc/c/0", "dc/a/1"];
    const find = (changes: { coming?: string[]; going?: string[] }) =>
      whoIsIn(new GroupDefinition(), { self: order[1]!, order, ...changes }, SETTINGS);
    expect(find({ coming: ["dc/a/1"] }).isChanging).toBe(false);
    expect(find({ going: ["dc/a/0"] })).toMatchObject({
      isChanging: true,
      founders: ["dc/b/0", "dc/c/0", "dc/a/1"],
    });
  });

  it("does not count a node that has left as a founder", () => {
    const places = { self: "dc/a/0", order: ["dc/a/1"], haveChanged: true };
    expect(whoIsIn(new GroupDefinition(), places, SETTINGS).founders).toEqual(["dc/a/1"]);
  });
});
