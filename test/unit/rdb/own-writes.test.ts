import { expect, it } from "vitest";
import { watchOtherClients } from "../../../src/backup/rdb/other-clients.ts";
import { StampRules } from "../../../src/backup/rdb/own-writes.ts";
import type { StoredDigest } from "../../../src/digest/key-digest.ts";

const at = (stamp: number, more: Partial<StoredDigest> = {}): StoredDigest => ({
  ...{ digest: 1n, expiry: 0n, fieldExpiry: 0, node: 0 },
  stamp: BigInt(stamp),
  ...more,
});
const RING = 1;
const SHARDS = { a: ["first"], b: ["second"] };
const rules = new StampRules(
  (database) => database === RING,
  (key) => SHARDS[String(key)[0] as "a" | "b"],
);
const expected = at(0, { digest: 2n });

it.each([
  ["the next stamp", 0, at(11), at(12), true],
  ["a later stamp", 0, at(12), at(13), false],
  ["the stamp of the previous key", RING, at(10), at(12), false],
  ["the next stamp of another member", RING, at(11, { node: 1 }), at(12), false],
  ["a later stamp than that of the next key", 0, at(11), at(5), false],
  ["another expiry", 0, at(11, { digest: 2n, expiry: 5n }), at(12), true],
  ["another expiry in a ring", RING, at(11, { digest: 2n, expiry: 5n }), at(12), false],
  ["a field expiry in a ring", RING, at(11, { fieldExpiry: 5 }), at(12), false],
  ["no key, and no write between its neighbours", 0, null, at(11), true],
  ["the same in a ring", RING, null, at(11), false],
  ["no key, and a write between its neighbours", 0, null, at(12), false],
])("attributes a string with %s", (_, database, found, after, isOwn) => {
  const key = { database, kind: "string", expected };
  expect(rules.isOwnResult(key, { before: at(10), after }, found)).toBe(isOwn);
});

it("takes the neighbours of a key from its own strict shard", () => {
  const keys = ["a1", "b1", "a2", "b2", "a3"].map((key) => Buffer.from(key));
  const verified = [at(1), at(2), undefined, at(4), at(5)];
  expect(rules.neighboursOf(0, keys, verified)[2]).toEqual({ before: at(1), after: at(5) });
  expect(rules.neighboursOf(RING, keys, verified)[2]).toEqual({ before: at(2), after: at(4) });
});

const idle = { writes: 0, blocked: 0 };

it.each([
  ["nothing has changed", { 0: idle, 1: idle }, "none"],
  ["a member does not report", { 0: idle, 1: null }, "writing"],
  ["a member has gone down", { 0: idle }, "writing"],
])("finds other clients if %s", async (_, later, result) => {
  const reports = [{ 0: idle, 1: idle }, later];
  const probe = async () => ({ type: "bulk", bytes: Buffer.from(JSON.stringify(reports.shift())) });
  const otherClients = await watchOtherClients({ probe, writes: 0 } as never);
  expect(await otherClients()).toBe(result);
});
