/**
 * Tests the member table. A member's own latest record wins, and invalid records are rejected and
 * counted.
 */
import { describe, expect, it } from "vitest";
import {
  encodeRecord,
  MAX_RECORD_BYTES,
  MAX_VERSION_NUMBER,
  type MemberRecord,
} from "../../../src/gossip/member-record.ts";
import { MemberTable, type OwnFacts } from "../../../src/gossip/member-table.ts";

const NOW = 1_700_000_000_000;

function factsOf(id: string): OwnFacts {
  return {
    cluster: "c",
    id,
    name: id,
    datacenter: "dc1",
    rack: "r1",
    tokens: ["0"],
    addresses: [{ host: "127.0.0.1", port: 8101 }],
    capabilities: [],
    state: "active",
    epoch: "e1",
  };
}

function tableOf(id: string, options: { incarnation?: number; maxMembers?: number } = {}) {
  const self = factsOf(id);
  return new MemberTable({
    self,
    incarnation: 1,
    now: NOW,
    maxAheadMs: 10_000,
    maxMembers: 100,
    ...options,
  });
}

function recordOf(id: string, changes: Partial<MemberRecord> = {}): Uint8Array {
  const times = { since: NOW, writtenAt: NOW, incarnation: 1, sequence: 0 };
  return encodeRecord({ ...factsOf(id), ...times, ...changes });
}

describe("a table of members", () => {
  it("keeps the newer record of a member, regardless of arrival order", () => {
    const table = tableOf("a");
    expect(table.merge(recordOf("b", { sequence: 2, rack: "new" }), NOW)).toBe("taken");
    expect(table.merge(recordOf("b", { sequence: 1 }), NOW)).toBe("backwards");
    expect(table.merge(recordOf("b", { sequence: 2, rack: "new" }), NOW)).toBe("known");
    expect(table.get("b")).toMatchObject({ sequence: 2, rack: "new" });
    expect(table.merge(recordOf("b", { incarnation: 2 }), NOW)).toBe("taken");
    expect(table.refused.backwards).toBe(1);
  });

  it("has the same hash as any table with the same records", () => {
    const [a, b] = [tableOf("a"), tableOf("b")];
    expect(a.hash).not.toBe(b.hash);
    a.merge(b.held("b")!.bytes, NOW);
    b.merge(a.held("a")!.bytes, NOW);
    expect(a.hash).toBe(b.hash);
    a.say({ state: "leaving" }, NOW + 5);
    expect(a.hash).not.toBe(b.hash);
    expect(b.merge(a.held("a")!.bytes, NOW)).toBe("taken");
    expect(a.hash).toBe(b.hash);
    expect(b.get("a")).toMatchObject({ state: "leaving", since: NOW + 5, sequence: 1 });
  });

  it.each([
    ["cluster", recordOf("b", { cluster: "another" })],
    ["future", recordOf("b", { writtenAt: NOW + 10_001 })],
    ["future", recordOf("b", { incarnation: MAX_VERSION_NUMBER })],
    ["oversized", recordOf("b", { name: "x".repeat(MAX_RECORD_BYTES) })],
    ["malformed", recordOf("b", { state: "asleep" as "active" })],
    ["malformed", recordOf("b").subarray(1)],
    ["malformed", recordOf("no id")],
    ["malformed", recordOf("b", { incarnation: -1 })],
    ["malformed", new TextEncoder().encode("null")],
  ] as const)("refuses a record as %s, and counts it", (reason, bytes) => {
    const table = tableOf("a");
    expect(table.merge(bytes, NOW)).toBe(reason);
    expect(table.refused[reason]).toBe(1);
    expect([...table.records()]).toHaveLength(1);
  });

  it("refuses new members beyond its limit, but still updates existing members", () => {
    const table = tableOf("a", { maxMembers: 2 });
    expect(table.merge(recordOf("b"), NOW)).toBe("taken");
    expect(table.merge(recordOf("c"), NOW)).toBe("full");
    expect(table.merge(recordOf("b", { sequence: 1 }), NOW)).toBe("taken");
  });

  it("raises its own incarnation above a record from the node's previous run", () => {
    const table = tableOf("a");
    expect(table.merge(recordOf("a", { incarnation: 7, sequence: 3 }), NOW)).toBe("own");
    expect(table.self).toMatchObject({ incarnation: 8, sequence: 0, state: "active" });
    expect(table.merge(recordOf("a", { incarnation: 7, sequence: 3 }), NOW)).toBe("backwards");
  });

  it("raises its own incarnation if a record from another run has the same version", () => {
    const table = tableOf("a");
    expect(table.merge(recordOf("a", { rack: "old" }), NOW)).toBe("own");
    expect(table.self).toMatchObject({ incarnation: 2, rack: "r1" });
  });

  it("resolves two different records with the same version in the same way on every node", () => {
    const twice = [recordOf("c", { epoch: "e1" }), recordOf("c", { epoch: "e2" })];
    const [a, b] = [tableOf("a"), tableOf("b")];
    for (const bytes of twice) a.merge(bytes, NOW);
    for (const bytes of twice.toReversed()) b.merge(bytes, NOW);
    expect(a.get("c")).toEqual(b.get("c"));
  });

  it("preserves unknown fields that a later release has added to a record", () => {
    const json = JSON.parse(new TextDecoder().decode(recordOf("b"))) as object;
    const bytes = new TextEncoder().encode(JSON.stringify({ ...json, moon: "full" }));
    const table = tableOf("a");
    expect(table.merge(bytes, NOW)).toBe("taken");
    expect(table.held("b")!.bytes).toEqual(bytes);
  });

  it("ignores records of a member that it has been told to forget", () => {
    const table = tableOf("a");
    const { hash } = table;
    table.merge(recordOf("b"), NOW);
    table.retain(new Set());
    expect(table.hash).toBe(hash);
    expect(table.merge(recordOf("b", { incarnation: 9 }), NOW)).toBe("gone");
    expect(table.get("b")).toBeUndefined();
  });

  it("notifies listeners of changes, including changes to its own record", () => {
    const table = tableOf("a");
    const heard: string[] = [];
    const stop = table.onChange(({ id, sequence }, before) =>
      heard.push(`${id} ${before?.sequence}-${sequence}`),
    );
    table.say({ epoch: "e2" }, NOW);
    table.merge(recordOf("b"), NOW);
    table.merge(recordOf("b"), NOW);
    stop();
    table.say({ epoch: "e3" }, NOW);
    expect(heard).toEqual(["a 0-1", "b undefined-0"]);
  });
});
