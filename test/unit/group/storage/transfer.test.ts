/** Tests the transfer of a group's state to a member from the members that have it. */
import { expect, it } from "vitest";
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { Settings } from "../../../../src/base/settings/settings.ts";
import type { Packet } from "../../../../src/group/links/packets.ts";
import type { SnapshotMessage } from "../../../../src/group/storage/state-receiver.ts";
import { StateTransfer } from "../../../../src/group/storage/transfer.ts";
import { hashBytes } from "../../../../src/sim/random.ts";

const AT = { index: 100, term: 2 };
const PARTS = Array.from({ length: 40 }, (_, part) => Uint8Array.of(part, 7, part));

const offerOf = (from: string, term = 2, at = AT): SnapshotMessage => ({
  type: "snapshot",
  from,
  to: "late",
  term,
  snapshot: { at, configuration: { voters: ["a", "b", "c"], outgoing: [], learners: [] } },
});

interface Sent {
  readonly from: string;
  readonly to: string;
  readonly packet: Packet;
}

/** "late" lacks a state that a, b and c have; packets are carried one by one. */
class Nodes {
  now = 0;
  readonly names = new Set(["a", "b", "c"]);
  readonly damaged: string[] = [];
  readonly arrived: SnapshotMessage[] = [];
  readonly sent: Sent[] = [];
  readonly #waiting: Sent[] = [];
  readonly #transfers = new Map<string, StateTransfer>();

  constructor(holders: readonly string[] = ["a", "b", "c"], settings: Partial<SettingValues> = {}) {
    for (const name of ["late", ...this.names]) {
      const transfer = new StateTransfer({
        settings: new Settings(settings),
        now: () => this.now,
        peers: () => [...this.names],
        hash: (bytes) => Uint8Array.from(String(hashBytes(bytes, 0)), Number),
        send: (to, packet) => this.#waiting.push({ from: name, to, packet }),
        arrived: (message) => this.arrived.push(message),
        damaged: (from) => this.damaged.push(from),
      });
      if (holders.includes(name)) transfer.offer(AT, () => PARTS);
      this.#transfers.set(name, transfer);
    }
  }

  get late(): StateTransfer {
    return this.#transfers.get("late")!;
  }

  /** Carries packets until there are none; `change` may make others of them, or lose them. */
  run(change = (sent: Sent): Packet | undefined => sent.packet): void {
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) {
      const packet = change(next);
      if (packet === undefined || !this.#isUp(next.from) || !this.#isUp(next.to)) continue;
      this.sent.push({ ...next, packet });
      if (packet.type === "missed") continue;
      const transfer = this.#transfers.get(next.to)!;
      transfer.received(next.from, packet as Parameters<StateTransfer["received"]>[1]);
    }
  }

  kill(name: string): void {
    this.names.delete(name);
    this.late.lost(name);
  }

  /** How many parts came from each node. */
  get partsFrom(): Readonly<Record<string, number>> {
    const counts: Record<string, number> = {};
    for (const { from, packet } of this.sent) {
      if (packet.type === "part") counts[from] = (counts[from] ?? 0) + 1;
    }
    return counts;
  }

  expectWhole(): void {
    expect(this.arrived).toHaveLength(1);
    expect(this.late.partsOf(this.arrived[0]!.snapshot)).toEqual(PARTS);
  }

  #isUp = (name: string): boolean => name === "late" || this.names.has(name);
}

it("a snapshot is fetched from all members that have it, each part once", () => {
  const nodes = new Nodes();
  nodes.late.offered("a", offerOf("a"));
  nodes.run();
  nodes.expectWhole();
  const counts = Object.values(nodes.partsFrom);
  expect(counts).toHaveLength(3);
  expect(Math.min(...counts)).toBeGreaterThan(5);
  expect(counts.reduce((sum, count) => sum + count)).toBe(PARTS.length);
});

it("a damaged snapshot part is fetched again from another member", () => {
  const nodes = new Nodes();
  nodes.late.offered("a", offerOf("a"));
  nodes.run(({ from, packet }) =>
    from === "b" && packet.type === "part" ? { ...packet, bytes: Uint8Array.of(1) } : packet,
  );
  nodes.expectWhole();
  expect(new Set(nodes.damaged)).toEqual(new Set(["b"]));
});

it("a snapshot transfer completes if a source dies, even the one that offered the snapshot", () => {
  for (const dying of ["a", "b"]) {
    const nodes = new Nodes();
    nodes.late.offered("a", offerOf("a"));
    nodes.run((sent) => {
      if (nodes.partsFrom[dying] === 3 && nodes.names.has(dying)) nodes.kill(dying);
      return sent.packet;
    });
    nodes.expectWhole();
    expect(nodes.partsFrom[dying]).toBe(3);
  }
});

it("a snapshot transfer completes from the other members if a source stops responding", () => {
  const nodes = new Nodes();
  nodes.late.offered("a", offerOf("a"));
  const lose = ({ from, packet }: Sent) => (from === "c" ? undefined : packet);
  nodes.run(lose);
  expect(nodes.arrived).toEqual([]);
  nodes.now += 1500;
  nodes.late.tick();
  nodes.run(lose);
  nodes.expectWhole();
});

it("a snapshot comes from the offering member if no other has it, and the newest leader's offer wins", () => {
  const nodes = new Nodes(["a"]);
  nodes.late.offered("a", offerOf("a"));
  nodes.late.offered("b", offerOf("b", 3, { index: 90, term: 2 }));
  nodes.late.offered("a", offerOf("a", 4));
  nodes.run();
  nodes.expectWhole();
  expect(nodes.arrived[0]).toEqual(offerOf("a", 4));
});

it("the receiver reports a miss to the leader if no member has the snapshot any more", () => {
  const nodes = new Nodes([]);
  nodes.late.offered("a", offerOf("a"));
  nodes.run();
  expect(nodes.sent.at(-1)).toMatchObject({ to: "a", packet: { type: "missed", at: AT } });
  expect(nodes.arrived).toEqual([]);
});

it.each([
  [{}, 4],
  [{ groupSyncBatchBytes: 512 * 1024 }, 2],
])("with %j, a member is asked for %i parts at a time", (settings, count) => {
  const nodes = new Nodes(undefined, settings);
  nodes.late.offered("a", offerOf("a"));
  nodes.run(({ packet }) => (packet.type === "part" ? undefined : packet));
  expect(nodes.sent.filter(({ to }) => to === "b")).toHaveLength(count);
});

it.each([
  [{}, []],
  [{ groupSyncRetryMs: 100 }, ["list"]],
  [{ groupSyncTimeoutMs: 100 }, ["missed"]],
])("with %j, a receiver sends %j after 101 ms without a reply", (settings, types) => {
  const nodes = new Nodes(undefined, settings);
  nodes.late.offered("a", offerOf("a"));
  nodes.run(() => undefined);
  nodes.now += 101;
  nodes.late.tick();
  nodes.run(({ from, packet }) => (from === "late" ? packet : undefined));
  expect(nodes.sent.map(({ packet }) => packet.type)).toEqual(types);
});

it.each([
  [{}, "part"],
  [{ groupSyncKeepMs: 100 }, "gone"],
])("with %j, a request for a replaced snapshot gets %j after 101 ms", (settings, type) => {
  const nodes = new Nodes(["late"], settings);
  nodes.now += 101;
  nodes.late.offer({ index: 200, term: 2 }, () => PARTS);
  nodes.late.received("a", { type: "fetch", at: AT, part: 0 });
  nodes.run();
  expect(nodes.sent).toMatchObject([{ packet: { type } }]);
});
