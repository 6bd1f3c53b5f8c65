// Tests the counts behind `expires` and `keys_with_volatile_items` in INFO keyspace.
import { expect, it } from "vitest";
import { type Argument, Harness } from "./harness.ts";

const KEYS = ["a", "b", "c", "d"];

/** Commands that give a key or its fields an expiry, or take it away. */
const changesOf = (key: string, other: string): Argument[][] => [
  ["HSET", key, "f", 1, "g", 2],
  ["HSETEX", key, "EX", 50, "FIELDS", 1, "f", 1],
  ["HSETEX", key, "EX", 5000, "FIELDS", 1, "g", 1],
  ["HEXPIRE", key, 50, "FIELDS", 2, "f", "g"],
  ["HINCRBY", key, "f", 1],
  ["HPERSIST", key, "FIELDS", 2, "f", "g"],
  ["HDEL", key, "f"],
  ["EXPIRE", key, 100],
  ["PERSIST", key],
  ["DEL", key],
  ["SET", key, "value", "EX", 100],
  ["RENAME", key, other],
  ["COPY", key, other, "REPLACE"],
  ["SUNIONSTORE", key, "set"],
  ["MOVE", key, 1],
];

it.each([
  ["a standalone node", true],
  ["a ring member", false],
])("%s counts keys with an expiry and hashes with expiring fields separately", (_, types) => {
  const db = new Harness({ types });
  db.store.useRingFormat();
  let seed = 1;
  const pick = <T>(choices: readonly T[]): T => {
    seed = (seed * 48271) % 2147483647;
    return choices[seed % choices.length]!;
  };
  const hasExpiringField = (key: string) =>
    db.run("TYPE", key) === "hash" &&
    (db.run("HTTL", key, "FIELDS", 2, "f", "g") as number[]).some((ttl) => ttl >= 0);
  for (let step = 1; step <= 2000; step++) {
    db.run("SADD", "set", "member");
    const command = step % 100 === 0 ? ["FLUSHALL"] : pick(changesOf(pick(KEYS), pick(KEYS)));
    db.run(...command);
    db.store.setNow(db.store.now + 7000);
    const expires = KEYS.filter((key) => (db.run("TTL", key) as number) >= 0).length;
    const withFields = KEYS.filter(hasExpiringField).length;
    const { volatileSize, withFieldsSize } = db.database;
    expect([volatileSize, withFieldsSize], `${step}: ${command}`).toEqual([expires, withFields]);
  }
});
