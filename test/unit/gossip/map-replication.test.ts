/** Tests that members' maps converge despite lost messages and absent members. */
import { describe, expect, it } from "vitest";
import { ClusterMap } from "../../../src/gossip/cluster-map.ts";
import { MapReplication } from "../../../src/gossip/map-replication.ts";
import { breadth } from "../../breadth.ts";
import { Random } from "../../fuzz/random.ts";

interface Member {
  readonly map: ClusterMap;
  readonly replication: MapReplication;
}

/**
 * Members whose links are up or down, and whose requests are delivered, or lost before or after
 * they have run.
 */
class Members {
  readonly all: Member[];
  requests = 0;
  bytes = 0;
  readonly #maxEntries: number[];
  readonly #up = new Set<string>();

  constructor(count: number) {
    this.#maxEntries = Array.from({ length: count }, () => 10_000);
    this.all = Array.from({ length: count }, (_, i) => this.#newMember(i));
  }

  #newMember(i: number): Member {
    const map = new ClusterMap({ self: `n${i}`, maxEntries: () => this.#maxEntries[i]! });
    const replication = new MapReplication(map);
    map.onChange((entry, from) => replication.changed(entry, from));
    return { map, replication };
  }

  of(i: number): Member {
    return this.all[i]!;
  }

  limit(i: number, maxEntries: number): void {
    this.#maxEntries[i] = maxEntries;
  }

  /** A member loses its memory. */
  restart(i: number): void {
    for (let other = 0; other < this.all.length; other++) this.link(i, other, false);
    this.all[i] = this.#newMember(i);
  }

  link(a: number, b: number, up: boolean): void {
    if (a === b) return;
    const name = [a, b].sort().join();
    if (this.#up.has(name) === up) return;
    if (up) this.#up.add(name);
    else this.#up.delete(name);
    for (const [one, other] of [
      [a, b],
      [b, a],
    ] as const) {
      if (up) this.of(one).replication.up(other);
      else this.of(one).replication.down(other);
    }
  }

  linkAll(): void {
    for (let a = 0; a < this.all.length; a++) for (let b = 0; b < a; b++) this.link(a, b, true);
  }

  /** Sends what a member has for another, once; false: it has nothing. */
  send(from: number, to: number, loss: "none" | "request" | "answer" = "none"): boolean {
    const { replication } = this.of(from);
    const body = replication.next(to);
    if (body === undefined) return false;
    this.requests++;
    this.bytes += body.length;
    if (loss === "request") {
      replication.failed(to);
      return true;
    }
    const answer = this.of(to).replication.received(from, body);
    if (loss === "answer") replication.failed(to);
    else replication.answered(to, answer);
    return true;
  }

  /** Lets everything be sent that is to be sent now. */
  settle(): void {
    for (let moved = true; moved;) {
      moved = false;
      for (let a = 0; a < this.all.length; a++) {
        for (let b = 0; b < this.all.length; b++) if (a !== b && this.send(a, b)) moved = true;
      }
    }
  }

  tick(): void {
    for (const { replication } of this.all) replication.tick();
  }

  get areEqual(): boolean {
    const contents = this.all.map(({ map }) =>
      [...map.entries()]
        .map(({ key, value, version, writer }) => `${key}=${value}@${version}/${writer}`)
        .sort()
        .join(),
    );
    return contents.every((content) => content === contents[0]);
  }
}

describe("replicated cluster maps", () => {
  it("converge after random writes, message loss, partitions and restarts", () => {
    for (let seed = 1; seed <= breadth(40, 200); seed++) {
      const random = new Random(seed);
      const count = 2 + random.below(4);
      const members = new Members(count);
      for (let step = 0; step < 300; step++) {
        const [a, b] = [random.below(count), random.below(count)];
        const { map } = members.of(a);
        switch (random.below(8)) {
          case 0:
            map.set(`k${random.below(12)}`, step);
            break;
          case 1:
            map.setWithVersion(`k${random.below(12)}`, step, 1 + random.below(60));
            break;
          case 2:
            map.delete(`k${random.below(12)}`);
            break;
          case 3:
            members.link(a, b, random.below(3) > 0);
            break;
          case 4:
            if (random.below(10) === 0) members.restart(a);
            break;
          case 5:
            members.tick();
            break;
          default: {
            const loss = (["none", "none", "request", "answer"] as const)[random.below(4)]!;
            if (a !== b) members.send(a, b, loss);
          }
        }
      }
      members.linkAll();
      // One member is compared with in each tick, and what differs twice is sent in the next.
      for (let tick = 0; tick < 3 * count + 3; tick++) {
        members.tick();
        members.settle();
      }
      expect([seed, members.areEqual]).toEqual([seed, true]);
    }
  });

  it("send a write to each other member once, and nothing while nothing changes", () => {
    const members = new Members(3);
    members.linkAll();
    members.settle();
    expect(members.requests).toBe(0);
    members.of(0).map.set("k", 1);
    members.settle();
    expect(members.requests).toBe(2);
    expect(members.areEqual).toBe(true);
    members.bytes = 0;
    members.requests = 0;
    members.tick();
    members.settle();
    // Each compares with one other.
    expect([members.requests, members.bytes]).toEqual([3, 3 * 9]);
  });

  it("spread a partly replicated write after its writer has lost it", () => {
    const members = new Members(3);
    members.linkAll();
    members.settle();
    members.of(0).map.set("k", 1);
    members.send(0, 1);
    members.restart(0);
    for (let tick = 0; tick < 6; tick++) {
      members.tick();
      members.settle();
    }
    expect(members.of(2).map.get("k")).toBe(1n);
  });

  it("send a returning member everything that it missed, in pages", () => {
    const members = new Members(2);
    const { map } = members.of(0);
    for (let i = 0; i < 5000; i++) map.set(`key ${i}`, i);
    map.delete("key 17");
    members.of(1).map.set("own", 4711);
    members.linkAll();
    members.settle();
    expect(members.areEqual).toBe(true);
    expect(members.of(1).map.get("key 17")).toBeUndefined();
    expect(members.bytes / members.requests).toBeLessThan(64 * 1024);
    expect(members.requests).toBeGreaterThan(3);
  });

  it("count a member as holding a write if it acknowledged or sent the write", () => {
    const members = new Members(3);
    members.linkAll();
    members.settle();
    const [a, b] = [members.of(0), members.of(1)];
    a.map.set("k", 1);
    const holders = () => [1, 2].filter((link) => a.replication.isHeldBy(link, "k"));
    expect([holders(), a.replication.pendingOf(1)]).toEqual([[], 1]);
    members.send(0, 1, "answer");
    expect(holders()).toEqual([]);
    members.tick();
    members.send(0, 1);
    expect([holders(), a.replication.pendingOf(1)]).toEqual([[1], 0]);
    expect(b.replication.isHeldBy(0, "k")).toBe(true);
    expect(b.replication.isHeldBy(2, "k")).toBe(false);
    members.link(0, 1, false);
    expect(holders()).toEqual([]);
  });

  it("do not count a member whose map is full as holding a write, and retry later", () => {
    const members = new Members(2);
    members.linkAll();
    members.limit(1, 1);
    members.of(0).map.set("a", 1);
    members.of(0).map.set("b", 1);
    members.settle();
    const { replication } = members.of(0);
    expect([replication.isHeldBy(1, "a"), replication.isHeldBy(1, "b")]).toEqual([true, false]);
    const before = members.requests;
    for (let tick = 0; tick < 30; tick++) {
      members.tick();
      members.settle();
    }
    // Only the other one compares.
    expect(members.requests - before).toBeLessThanOrEqual(40);
    members.limit(1, 10);
    for (let tick = 0; tick < 60; tick++) {
      members.tick();
      members.settle();
    }
    expect([members.areEqual, replication.isHeldBy(1, "b")]).toEqual([true, true]);
  });

  it("reject malformed messages and malformed replies", () => {
    const members = new Members(2);
    members.linkAll();
    const { map, replication } = members.of(0);
    const bad = expect.objectContaining({ code: "BAD_REQUEST" });
    expect(() => replication.received(1, new Uint8Array())).toThrow(bad);
    expect(() => replication.received(1, Uint8Array.of(9, 1, 2))).toThrow(bad);
    expect(() => replication.received(1, Uint8Array.of(1, 1, 2))).toThrow(bad);
    map.set("k", 1);
    expect(replication.next(1)).toBeDefined();
    expect(() => replication.answered(1, new Uint8Array(7))).toThrow(bad);
    replication.failed(1);
    expect(replication.pendingOf(1)).toBe(1);
  });
});
