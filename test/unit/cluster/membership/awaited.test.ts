// Tests how long a member keeps using its topology after learning of a newer one.
import { expect, it } from "vitest";
import { AwaitedDocument } from "../../../../src/cluster/membership/awaited.ts";
import type { TopologyDocument } from "../../../../src/cluster/membership/document.ts";
import type { Peer } from "../../../../src/cluster/peers/peers.ts";
import type { Member } from "../../../../src/cluster/placement/topology.ts";

function member(told: readonly number[]) {
  const clock = { now: 0 };
  const versions = [...told];
  const open = told.map((_, index) => ({ member: { index } as Member }) as Peer);
  const awaited = new AwaitedDocument({
    runtime: { monotonic: () => clock.now },
    peers: { open },
    hasVersion: ({ index }, version) => versions[index]! >= version,
  });
  return { awaited, versions, clock };
}

const version = (number: number) => ({ version: number }) as TopologyDocument;

it("a member delays a new topology until all linked members report the current version", () => {
  const { awaited, versions } = member([7, 6]);
  expect(awaited.holds(version(8), 7)).toBe(true);
  expect(awaited.document?.version).toBe(8);
  versions[1] = 7;
  expect(awaited.holds(version(8), 7)).toBe(false);
});

it("a member stops delaying a new topology after a timeout", () => {
  const { awaited, clock } = member([6]);
  expect(awaited.holds(version(8), 7)).toBe(true);
  clock.now = 4000;
  expect(awaited.holds(version(8), 7)).toBe(true);
  clock.now = 6000;
  expect(awaited.holds(version(8), 7)).toBe(false);
  expect(awaited.isWaiting).toBe(false);
});

it("a member does not delay a new topology if it has missed a version", () => {
  const { awaited } = member([6]);
  expect(awaited.holds(version(9), 7)).toBe(false);
});
