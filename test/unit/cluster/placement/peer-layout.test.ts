// The list of --peers: its syntax, and the racks and tokens that are derived from it.
import { describe, expect, it } from "vitest";
import { foundingTopology } from "../../../../src/cluster/membership/founding.ts";
import type { ClusterOptions } from "../../../../src/cluster/placement/cluster-options.ts";
import { splitPeers } from "../../../../src/cluster/placement/cluster-readers.ts";
import {
  layOut,
  layoutWarnings,
  placeToJoin,
  rackToJoin,
} from "../../../../src/cluster/placement/peer-layout.ts";
import { readPeerList } from "../../../../src/cluster/placement/peer-list.ts";

const optionsOf = (text: string, more: Partial<ClusterOptions> = {}): ClusterOptions => ({
  tokens: [],
  listen: { host: "127.0.0.1", port: 8101 },
  peers: splitPeers(text),
  ...more,
});
const listOf = (text: string, more?: Partial<ClusterOptions>) =>
  readPeerList(optionsOf(text, more));
const documentOf = (text: string, more?: Partial<ClusterOptions>) => {
  const list = listOf(text, more);
  return foundingTopology(optionsOf(text, more), list, list.peers[0]!.address).document;
};
const racksOf = (text: string, replicas?: number) => {
  const racks: Record<string, string> = {};
  for (const { rack, address } of layOut(listOf(text, replicas ? { replicas } : {}), "murmur")) {
    racks[rack] = (racks[rack] ?? "") + address.host;
  }
  return racks;
};

describe("the --peers list", () => {
  it.each([
    "[fd00::1]:8101@c,db1:7000@b,DB2:8101@A",
    '\ufeff"db2@a", "Db1:7000 @ B" ,\r\n FD00:0::1@c,',
    "db1:7000@b [fd00::1]@c\tdb2@a",
  ])("gives the same cluster for %j", (text) => {
    expect(documentOf(text)).toEqual(documentOf("db1:7000@b,db2@a,fd00::1@c"));
  });

  it("identifies a cluster by its addresses", () => {
    expect(documentOf("a,b,c").origin).not.toBe(documentOf("a,b,d").origin);
  });

  it("keeps the layout that stored clusters and other releases rely on", () => {
    const { origin, hashTag, members } = documentOf("e,d,c,b,a");
    expect(members.map(({ address, place }) => `${address.host} ${place}`)).toEqual([
      "a localdc/rack1/0",
      "d localdc/rack1/2147483648",
      "b localdc/rack2/0",
      "e localdc/rack2/2147483648",
      "c localdc/rack3/0",
    ]);
    expect([origin, hashTag]).toEqual(["233dc037835cdd13", "{}"]);
  });

  it.each<[string, Partial<ClusterOptions>, string, RegExp]>([
    [" , ", {}, "BAD_PEERS", /is empty/],
    ["a,A:8101", {}, "DUPLICATE_PEER", /duplicate entry for a:8101/],
    ["a@x,a@y", {}, "DUPLICATE_PEER", /a:8101/],
    ["::1,[0:0::1]", {}, "DUPLICATE_PEER", /\[::1\]:8101/],
    ["a@x,b", {}, "BAD_PEERS", /no zone for b:8101/],
    ["a@", {}, "BAD_PEERS", /invalid zone/],
    ["a@x@y", {}, "BAD_PEERS", /not a valid entry/],
    ["a:0", {}, "BAD_PEERS", /not a valid entry/],
    ["a:70000", {}, "BAD_PEERS", /not a valid entry/],
    ["10.0.0.256", {}, "BAD_PEERS", /not a valid entry/],
    ["10.0.0", {}, "BAD_PEERS", /not a valid entry/],
    ["redis://a", {}, "BAD_PEERS", /takes no URLs/],
    ["a:8101:rack1:dc1:0", {}, "BAD_PEERS", /not a valid entry/],
    ["0.0.0.0", {}, "BAD_PEERS", /use --bind 0.0.0.0/],
    ["a,b", { replicas: 3 }, "BAD_PEERS", /needs at least 3 members/],
    ["a", { tokens: "0" }, "BAD_PEERS", /remove --tokens/],
    ["a", { rack: "r" }, "BAD_PEERS", /host@zone/],
    ["a", { join: ["b"] }, "BAD_PEERS", /remove --join/],
    [Array.from({ length: 201 }, (_, i) => `h${i}`).join(), {}, "BAD_PEERS", /at most 200/],
  ])("refuses bad input %#", (text, more, code, message) => {
    expect(() => listOf(text, more)).toThrow(
      expect.objectContaining({ code, message: expect.stringMatching(message) }),
    );
  });
});

describe("the layout derived from --peers", () => {
  it("has racks that differ by at most one member, with equal shares in each", () => {
    for (let count = 1; count <= 20; count++) {
      for (let replicas = 1; replicas <= Math.min(count, 5); replicas++) {
        const text = Array.from({ length: count }, (_, i) => `h${i}`).join();
        const { members } = documentOf(text, { replicas });
        const racks = [...new Set(members.map(({ rack }) => rack))].map((name) =>
          members.filter(({ rack }) => rack === name).map(({ tokens }) => Number(tokens[0])),
        );
        expect([members.length, racks.length]).toEqual([count, replicas]);
        for (const tokens of racks) {
          expect(Math.abs(tokens.length - count / replicas)).toBeLessThan(1);
          for (const [i, token] of tokens.entries()) {
            const share = (tokens[i + 1] ?? 2 ** 32) - token;
            expect(Math.abs(share - 2 ** 32 / tokens.length)).toBeLessThan(1);
          }
        }
      }
    }
  });

  it("spreads the tokens over the range of a 128-bit hash", () => {
    const { members } = documentOf("a,b", { replicas: 1, hash: "murmur3" });
    expect(members.map(({ tokens }) => BigInt(tokens[0]!))).toEqual([0n, 2n ** 127n]);
  });

  it("never puts two zones into a rack while a zone has several racks", () => {
    expect(racksOf("a@x,b@x,c@y,d@y,e@z")).toEqual({ x: "ab", y: "cd", z: "e" });
    expect(racksOf("a@w,b@x,c@y,d@z,e@z")).toEqual({ rack1: "de", rack2: "ac", rack3: "b" });
    expect(racksOf("a@x,b@x,c@y,d@y,e@y,f@y")).toEqual({ rack1: "ab", rack2: "ce", rack3: "df" });
    expect(racksOf("a@x,b@x,c@x,d@x")).toEqual({ rack1: "ad", rack2: "b", rack3: "c" });
  });

  it("warns of too few zones and of unequal zones", () => {
    const warningsOf = (text: string) => [...layoutWarnings(listOf(text))].join();
    expect(warningsOf("a@x,b@y,c@z,d@z")).toBe("");
    expect(warningsOf("a@x,b@x,c@y")).toMatch(/2 zones for 3 replicas/);
    expect(warningsOf("a@x,b@x,c@x,d@y,e@z")).toMatch(/x: 3, y: 1, z: 1/);
  });

  it.each([
    ["a,b,c", "a,b,c,d", "d", undefined],
    ["a", "a,b,c", "b", "rack2"],
    ["a", "a,b,c", "c", "rack3"],
    ["a@x,b@y,c@z", "a@x,b@y,c@z,d@y", "d", "y"],
    ["a@x,b@y,c@z", "a@x,b@y,c@z,d@w", "d", undefined],
    ["a@x,b@y", "a@x,b@y,c@z", "c", "z"],
    ["a@w,b@x,c@y,d@z", "a@w,b@x,c@y,d@z,e@y", "e", "rack3"],
  ])("extends %s to %s by putting %s into the rack %s", (before, after, host, rack) => {
    const list = listOf(after);
    const self = list.peers.find(({ address }) => address.host === host)!;
    expect(rackToJoin(list, self, documentOf(before).members)).toBe(rack);
  });
});

describe("a --peers list with datacenters", () => {
  const placesOf = (text: string, more?: Partial<ClusterOptions>) =>
    documentOf(text, more)
      .members.map(({ address, place }) => `${address.host} ${place}`)
      .join();

  it("gives each datacenter its own racks", () => {
    expect(placesOf("e@West/ d@west/, a@east/x,b@east/y,c@east/z")).toBe(
      "a east/x/0,b east/y/0,c east/z/0,d west/rack1/0,e west/rack2/0",
    );
  });

  it("numbers the members of each machine from 0", () => {
    expect(placesOf("a@east/,b@west/", { machine: { members: 2, isAlone: false } })).toBe(
      "a east/rack1/0,a east/rack1/1,b west/rack1/0,b west/rack1/1",
    );
  });

  it.each([
    ["a@east/,b@west", {}, "no datacenter for b:8101"],
    ["a@east/x,b@east/,c@west/", {}, "write host@east/zone for all members in datacenter east"],
    ["a@/x", {}, "invalid datacenter"],
    ["a@east/x/y", {}, "invalid zone"],
    ["a@east/,b@east/,c@west/", { replicas: 2 }, "lists 1 in datacenter west"],
    ["a@east/,b@west/", { datacenter: "west" }, "into datacenter east, and --datacenter into west"],
  ])("is refused: %s %j", (text, more, message) => {
    expect(() => documentOf(text, more)).toThrow(message);
  });

  it("warns of a datacenter with fewer replicas, which may be a misspelling", () => {
    expect([...layoutWarnings(listOf("a@east/,b@east/,c@eats/"))].join()).toContain(
      "eats has fewer",
    );
  });

  it("balances the racks of a new datacenter, whichever member joins first", () => {
    const list = listOf(`a@east/,${[..."bcdefg"].map((host) => `${host}@west/`)}`);
    const members: Parameters<typeof placeToJoin>[2][number][] = [...documentOf("a@east/").members];
    for (const peer of list.peers.slice(1).reverse()) {
      const { datacenter, rack } = placeToJoin(list, peer, members);
      members.push({ address: peer.address, datacenter: datacenter!, rack: rack! });
    }
    expect(
      members
        .slice(1)
        .map(({ rack }) => rack.at(-1))
        .join(""),
    ).toBe("321321");
  });

  it("does not add a datacenter for a new name of an existing one", () => {
    const list = listOf("a@east/,b@east/");
    const join = (datacenter: string) =>
      placeToJoin(list, list.peers[1]!, documentOf("a", { datacenter }).members);
    expect(() => join("localdc")).toThrow("into datacenter east, but it is a member of localdc");
    expect(join("EAST")).toEqual({ datacenter: "EAST", rack: "rack2" });
  });
});
