/**
 * Tests that a node's member records survive a restart, and that a disk failure does not stop the
 * node.
 */
import { expect, it } from "vitest";
import { latin1 } from "../../../../src/base/latin1.ts";
import { type LogFields, SILENT } from "../../../../src/base/logger.ts";
import { PersistedRecords } from "../../../../src/cluster/peers/persisted-records.ts";
import { encodeRecord } from "../../../../src/gossip/member-record.ts";
import { MemberTable, type OwnFacts } from "../../../../src/gossip/member-table.ts";
import { predatesMarks } from "../../../../src/ring/old-directories/records.ts";
import { MemoryPersistence } from "../../../../src/store/memory-persistence.ts";
import { AREA } from "../../../../src/store/persistence.ts";

const NOW = 1_700_000_000_000;

const factsOf = (id: string): OwnFacts => ({
  cluster: "c",
  id,
  name: id,
  addresses: [],
  datacenter: "dc",
  rack: "r",
  tokens: ["1"],
  capabilities: [],
  state: "active",
  epoch: "e",
});

/** A process of the member "one" that begins at `now`. */
async function run(persistence: MemoryPersistence, now = NOW) {
  const warnings: (LogFields | undefined)[] = [];
  const log = { ...SILENT, warn: (_: string, fields?: LogFields) => void warnings.push(fields) };
  const table = new MemberTable({
    self: factsOf("one"),
    incarnation: 1,
    now,
    maxAheadMs: 1000,
    maxMembers: 10,
  });
  const kept = new PersistedRecords({ table, persistence, log });
  // A tick can come while the node is still starting.
  kept.save();
  await kept.load(() => now);
  return { table, kept, warnings };
}

const other = (host: string, sequence: number) =>
  encodeRecord({
    ...factsOf("two"),
    addresses: [{ host, port: 1 }],
    incarnation: 3,
    sequence,
    since: NOW,
    writtenAt: NOW,
  });

it("an empty directory stays empty until its records are loaded, so that it does not count as old", async () => {
  const persistence = new MemoryPersistence();
  await run(persistence);
  expect(await predatesMarks(persistence)).toBe(false);
});

it("the last record of each member survives a restart, and the node's own incarnation increases", async () => {
  const persistence = new MemoryPersistence();
  const first = await run(persistence);
  expect(first.table.merge(other("10.0.0.1", 1), NOW)).toBe("taken");
  first.kept.save();
  expect(first.table.merge(other("10.0.0.2", 2), NOW)).toBe("taken");
  await first.kept.close();

  const second = await run(persistence, NOW + 1);
  expect(second.table.get("two")).toMatchObject({
    incarnation: 3,
    sequence: 2,
    addresses: [{ host: "10.0.0.2", port: 1 }],
  });
  expect(second.table.self.incarnation).toBe(2);
  await second.kept.close();
  expect((await run(persistence, NOW + 2)).table.self.incarnation).toBe(3);
});

it("a stored member record is ignored if any of its bytes is corrupted", async () => {
  const persistence = new MemoryPersistence();
  const first = await run(persistence);
  first.table.merge(other("10.0.0.1", 1), NOW);
  await first.kept.close();
  const records = await persistence.scan(
    Uint8Array.of(AREA.members),
    Uint8Array.of(AREA.members + 1),
  );
  const { value } = records.find(({ key }) => latin1(key, 1) === "two")!;
  for (let at = 0; at < value.length; at++) {
    value[at]! ^= 1;
    expect((await run(persistence)).table.get("two"), `byte ${at}`).toBeUndefined();
    value[at]! ^= 1;
  }
  expect((await run(persistence)).table.get("two")).toBeDefined();
});

it("the record of a removed member is deleted from disk", async () => {
  const persistence = new MemoryPersistence();
  const first = await run(persistence);
  first.table.merge(other("10.0.0.1", 1), NOW);
  await first.kept.close();
  const second = await run(persistence);
  second.kept.forget(second.table.retain(new Set()));
  await second.kept.close();
  expect((await run(persistence)).table.get("two")).toBeUndefined();
});

it("a full disk causes one warning, and member records are written once space is free", async () => {
  const persistence = new MemoryPersistence(10);
  const { table, kept, warnings } = await run(persistence);
  table.merge(other("10.0.0.1", 1), NOW);
  await kept.close();
  await kept.close();
  expect(warnings).toHaveLength(1);
  expect(table.get("two")).toBeDefined();
  persistence.maxBytes = 10_000;
  await kept.close();
  expect((await run(persistence)).table.get("two")).toBeDefined();
});
