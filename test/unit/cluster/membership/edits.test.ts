// Tests how a join, a leave and a cancelled change edit the topology, and which edits are refused.
import { describe, expect, it } from "vitest";
import { movedShare, shareOf } from "../../../../src/cluster/membership/balance.ts";
import type { TopologyDocument } from "../../../../src/cluster/membership/document.ts";
import {
  firstDocument,
  nextStep,
  withoutChange,
} from "../../../../src/cluster/membership/edits.ts";
import { topologyFrom } from "../../../../src/cluster/membership/from-document.ts";
import { planned, withMember, withoutMember } from "../../../../src/cluster/membership/plans.ts";
import { buildTopology } from "../../../../src/cluster/placement/topology.ts";

const BEGINNING = { id: "a", since: 1 };
const WISH = { address: { host: "10.0.0.9", port: 8101 } };

/** Two racks with two members each. */
function cluster(): TopologyDocument {
  const seeds = ["1:r1:0", "2:r1:2147483648", "3:r2:0", "4:r2:2147483648"].map((text) => {
    const [host, rack, token] = text.split(":");
    return `10.0.0.${host}:8101:${rack}:localdc:${token}`;
  });
  const listen = { host: "10.0.0.1", port: 8101 };
  return firstDocument(buildTopology({ listen, rack: "r1", tokens: "0", seeds }));
}

/** All versions from the first step of a change to its end. */
function toTheEnd(document: TopologyDocument): TopologyDocument {
  let last = document;
  while (last.change !== undefined) last = nextStep(last);
  return last;
}

const ownersIn = ({ members }: TopologyDocument) =>
  Object.fromEntries(members.map(({ address, tokens }) => [address.host, tokens.length > 0]));

describe("a membership change", () => {
  it("gives a new member a share of its rack, and gives a leaving member's share to the others", () => {
    const joined = toTheEnd(withMember(cluster(), WISH, BEGINNING));
    expect(joined.members.map(({ rack }) => rack)).toEqual(["r1", "r1", "r2", "r2", "r1"]);
    expect(Object.values(ownersIn(joined))).toEqual([true, true, true, true, true]);
    const left = toTheEnd(withoutMember(joined, joined.members[0]!, BEGINNING));
    expect(left.members.map(({ index }) => index)).toEqual([1, 2, 3, 4]);
    expect(left.gone.map(({ id }) => id)).toEqual([joined.members[0]!.id]);
    expect(left.next).toBe(5);
  });

  it.each([
    ["nothing", [{}, {}]],
    ["racks", [{ rack: "r1" }, { rack: "r2" }]],
    ["the datacenter", [{ datacenter: "localdc" }, { datacenter: "localdc" }]],
  ])("replaces all members with new members that specify %s", (_, wishes) => {
    const comes = wishes.map((wish, at) => ({ ...wish, address: { host: "new", port: at + 1 } }));
    const { members } = toTheEnd(planned(cluster(), { comes, goes: [0, 1, 2, 3] }, BEGINNING));
    expect(members.map(({ datacenter, rack }) => `${datacenter}/${rack}`)).toEqual([
      "localdc/r1",
      "localdc/r2",
    ]);
  });

  it("refills a rack that becomes empty, unless its loss is accepted", () => {
    const rackOfNew = (copies: string[]) =>
      planned(cluster(), { comes: [WISH], goes: [2, 3], copies }, BEGINNING).members.at(-1)!.rack;
    expect([rackOfNew([]), rackOfNew(["localdc/r2"])]).toEqual(["r2", "r1"]);
  });

  it("keeps the old owners serving reads until the reading step", () => {
    const steps = [withMember(cluster(), WISH, BEGINNING)];
    while (steps.at(-1)!.change !== undefined) steps.push(nextStep(steps.at(-1)!));
    expect(steps.map(({ change }) => change?.step)).toEqual([
      ...["waiting", "writing", "copying", "reading", "settling", undefined],
    ]);
    expect(steps.map((step) => ownersIn(step)["10.0.0.9"])).toEqual([
      ...[false, false, false, true, true, true],
    ]);
    expect(steps.map(({ version }) => version)).toEqual([1, 2, 3, 4, 5, 6]);
  });

  it("can be cancelled without effect until the new owners serve reads", () => {
    const before = cluster();
    const begun = withMember(before, WISH, BEGINNING);
    const copying = nextStep(nextStep(begun));
    expect(withoutChange(copying).members).toEqual(before.members);
    expect(() => withoutChange(nextStep(copying))).toThrow("already serve reads");
  });

  it("is refused while another change is in progress, or if a copy of the data would be lost", () => {
    const begun = withMember(cluster(), WISH, BEGINNING);
    const member = begun.members[1]!;
    expect(() => withoutMember(begun, member, BEGINNING)).toThrow("10.0.0.9:8101 joins rack r1");
    const alone = toTheEnd(withoutMember(cluster(), cluster().members[0]!, BEGINNING));
    expect(() => withoutMember(alone, alone.members[0]!, BEGINNING)).toThrow(
      "localdc would keep 1 copy of all keys in place of 2, and no member could fail without an error. Replace it by another member, or accept it with --lose-copy localdc/r1",
    );
  });

  it("preserves the identity of existing member objects, and gives the new member its address", () => {
    const document = cluster();
    const before = topologyFrom(document, 0);
    const [first] = before.members;
    const after = topologyFrom(nextStep(withMember(document, WISH, BEGINNING)), 0, before);
    expect(after.members[0]).toBe(first);
    expect(after.memberAt(4)?.address).toEqual(WISH.address);
    expect(after.moving?.tokens.get(after.memberAt(4)!)).not.toEqual([]);
  });

  it("can add and remove several members at once", () => {
    const comes = [WISH, { address: { host: "10.0.0.10", port: 8101 }, rack: "r1" }];
    const next = planned(cluster(), { comes, goes: [0] }, BEGINNING);
    expect(next.change).toMatchObject({
      what: "10.0.0.9:8101 joins rack r1 of localdc, 10.0.0.10:8101 joins rack r1 of localdc, 10.0.0.1:8101 leaves rack r1 of localdc",
      comes: [4, 5],
      goes: [0],
    });
    const { members } = toTheEnd(next);
    expect(members.map(({ index, tokens }) => [index, tokens.length > 0])).toEqual([
      ...[1, 2, 3, 4, 5].map((index) => [index, true]),
    ]);
  });

  it("gives a replacement member exactly the tokens of the member that it replaces", () => {
    const before = cluster();
    const next = planned(before, { comes: [{ ...WISH, instead: 2 }], goes: [2] }, BEGINNING);
    expect(next.change!.beside).toEqual({ 2: [], 4: before.members[2]!.tokens });
    expect(next.change!.what).toBe(
      "10.0.0.9:8101 takes the place of 10.0.0.3:8101 in rack r2 of localdc",
    );
  });

  it("can add or remove a rack, but only one at a time", () => {
    const joining = { ...WISH, rack: "r3" };
    const third = toTheEnd(planned(cluster(), { comes: [joining], goes: [] }, BEGINNING));
    expect(third.members[4]!.tokens).toEqual(["4294967295"]);
    const topology = topologyFrom(
      nextStep(planned(cluster(), { comes: [joining], goes: [] }, BEGINNING)),
      4,
    );
    expect(topology.datacenters[0]!.racks.map(({ name }) => name)).toEqual(["r1", "r2", "r3"]);
    const ending = { comes: [], goes: [4], copies: ["localdc/r3"] };
    expect(toTheEnd(planned(third, ending, BEGINNING)).members).toHaveLength(4);
    const two = [joining, { address: { host: "10.0.0.10", port: 8101 }, rack: "r4" }];
    expect(() => planned(cluster(), { comes: two, goes: [] }, BEGINNING)).toThrow("one at a time");
  });

  it("grows a cluster from 4 to 128 members with equal shares and near-minimal data movement", () => {
    let document = cluster();
    const last = 2 ** 32;
    for (let host = 10; document.members.length < 128; host++) {
      const before = document;
      document = toTheEnd(
        withMember(document, { address: { host: `10.0.1.${host}`, port: 8101 } }, BEGINNING),
      );
      const { rack } = document.members.at(-1)!;
      const sharesOf = ({ members }: TopologyDocument) => {
        const ends = members
          .filter((member) => member.rack === rack)
          .flatMap(({ index, tokens }) => tokens.map((token) => ({ index, end: Number(token) })))
          .sort((one, other) => one.end - other.end);
        const shares = new Map<number, number>();
        for (const [i, { index, end }] of ends.entries()) {
          const from = ends[i - 1]?.end ?? ends.at(-1)!.end - last;
          shares.set(index, (shares.get(index) ?? 0) + end - from);
        }
        return shares;
      };
      const [then, now] = [sharesOf(before), sharesOf(document)];
      const all = [...now.values()];
      expect(Math.max(...all) / Math.min(...all)).toBeLessThan(1.05);
      const gained = [...now].map(([index, share]) => Math.max(0, share - (then.get(index) ?? 0)));
      const moved = gained.reduce((sum, share) => sum + share, 0);
      expect(moved / (last / now.size)).toBeLessThan(1.1);
    }
  });

  it("keeps the shares of 999 members within 5 % as members join and leave", () => {
    const seeds = Array.from({ length: 999 }, (_, i) => {
      const token = Math.floor((2 ** 32 / 333) * (Math.floor(i / 3) + 1)) - 1;
      return `10.${i >> 8}.${i & 255}.1:8101:r${i % 3}:dc:${token}`;
    });
    const listen = { host: "10.0.0.1", port: 8101 };
    const tokens = "12897798";
    const options = { listen, datacenter: "dc", rack: "r0", tokens, seeds };
    let document = firstDocument(buildTopology(options));
    const last = 2n ** 32n - 1n;
    const inRack = ({ members }: TopologyDocument) =>
      new Map(
        members.flatMap(({ rack, index, tokens: own }) =>
          rack === "r0" ? [[index, own.map(BigInt)] as const] : [],
        ),
      );
    for (let i = 0; i < 6; i++) {
      const before = inRack(document);
      const joining = { address: { host: `10.9.0.${i}`, port: 8101 }, rack: "r0" };
      const leaver = document.members.find(({ rack }) => rack === "r0")!;
      document = toTheEnd(
        i % 2 === 0
          ? withMember(document, joining, BEGINNING)
          : withoutMember(document, leaver, BEGINNING),
      );
      const after = inRack(document);
      const shares = [...after.keys()].map((index) => shareOf(after, index, last));
      expect(Math.max(...shares) / Math.min(...shares)).toBeLessThan(1.05);
      expect(movedShare(before, after, last) * 333).toBeLessThan(1.1);
    }
  });
});
