// Tests which members are compared for the warning about settings.
import { expect, it } from "vitest";
import { differingSettings } from "../../../src/cluster/report/differing-settings.ts";
import { type MemberCondition, shardName } from "../../../src/gossip/member-condition.ts";

interface Seen {
  readonly settings?: Record<string, string>;
  readonly impliedSettings?: Record<string, string>;
  readonly state?: string;
  /** The member's shard in a cluster of two shards, or null for a spare member. */
  readonly shard?: number | null;
}

const differing = (...members: Seen[]) =>
  differingSettings(
    members.map(({ settings, impliedSettings, state = "up", shard }, index) => {
      const groups = typeof shard === "number" ? [{ name: shardName(shard) }] : [];
      const condition = { settings, impliedSettings, groups, shards: shard === undefined ? 0 : 2 };
      return { member: { index }, state, condition: condition as unknown as MemberCondition };
    }),
  ).map(({ name, values }) => `${name}: ${values.map(({ members }) => members).join(" / ")}`);

const limit = (maxmemory: string) => ({ settings: { maxmemory } });

it("ignores a member that is down", () => {
  expect(differing(limit("1"), limit("2"), limit("1"))).toEqual(["maxmemory: 0,2 / 1"]);
  expect(differing(limit("1"), { ...limit("2"), state: "down" })).toEqual([]);
});

it("compares maxmemory only within a shard", () => {
  const inShard = (shard: number | null, value: string) => ({ ...limit(value), shard });
  const apart = [inShard(0, "1"), inShard(1, "2"), inShard(null, "3"), inShard(null, "4")];
  expect(differing(...apart)).toEqual([]);
  expect(differing(...apart, inShard(1, "1"))).toEqual(["maxmemory: 1 / 4"]);
});

it("compares the changed defaults only when no member of release 0.9.0 runs", () => {
  const older = { settings: { "answer-as": "any", "one-server": "no" } };
  const newer = { settings: {}, impliedSettings: { "answer-as": "plain", "one-server": "yes" } };
  const chosen = { settings: { "answer-as": "any" }, impliedSettings: { "one-server": "no" } };
  expect(differing(older, newer, newer)).toEqual([]);
  expect(differing(older, { ...newer, settings: { "answer-as": "cluster" } })).toHaveLength(1);
  expect(differing(chosen, newer)).toEqual(["answer-as: 0 / 1", "one-server: 0 / 1"]);
});
