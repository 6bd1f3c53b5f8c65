// Generates the histories of a key on two servers with different clocks. Damage to a key that no client
// wrote must always be reported, and a write or an expiry must never be called damage.
import { expect, it } from "vitest";
import {
  clockDifference,
  isDamage,
  judge,
  type KeyEvidence,
  type Writes,
} from "../../../src/digest/difference-rules.ts";
import { Random } from "../../../src/sim/random.ts";
import { breadth } from "../../breadth.ts";
import { SEED } from "../../seed.ts";

/** A hash. Each field has a value and an expiry time, or 0. */
interface Key {
  readonly expiry: number;
  readonly fields: readonly (readonly [value: number, expiry: number])[];
}

const NOW = 1_800_000_000_000;
const LEADS = [0, 300, 1500, 5000, 9900, 10_100, 60_000, 3_600_000];
/** The members of a ring are up to this far from the clock that the checker has read. */
const MEMBER_LEAD = 2000;

/** Returns what a server shows of a key at a time. */
function seenAt(key: Key | undefined, time: number): Key | undefined {
  const isLive = (expiry: number) => expiry === 0 || expiry > time;
  const fields = key?.fields.filter(([, expiry]) => isLive(expiry)) ?? [];
  return fields.length > 0 && isLive(key!.expiry) ? { ...key!, fields } : undefined;
}

function lifetimeOf(key: Key | undefined): KeyEvidence["copy"] {
  const times = key?.fields.map(([, expiry]) => expiry).filter(Boolean) ?? [];
  return key && { expiry: key.expiry, fieldExpiry: times.length > 0 ? Math.min(...times) : 0 };
}

/** Yields worlds, each with two clocks, a key, and a function that judges a copy of the key. */
function* worlds(timeOf: (random: Random, latest: number) => number) {
  const random = new Random(String(SEED));
  for (let round = 0; round < breadth(5000, 200_000); round++) {
    const clocks = { original: NOW, copy: NOW + random.pick(LEADS) * random.pick([-1, 1]) };
    const latest = Math.max(clocks.original, clocks.copy);
    const time = () => (random.chance(0.5) ? 0 : timeOf(random, latest));
    const fields = Array.from({ length: 1 + random.below(3) }, (_, at) => [at, time()] as const);
    const key: Key = { expiry: time(), fields };
    // A file and a replica still have what has expired.
    const read = (one: Key | undefined, clock: number) =>
      seenAt(one, random.chance(0.2) ? 0 : clock + random.below(2 * MEMBER_LEAD) - MEMBER_LEAD);
    const verdictOn = (copy: Key | undefined, writes: Writes, hasEvicted = false) => {
      const [a, b] = [read(key, clocks.original), read(copy, clocks.copy)];
      if (JSON.stringify(a) === JSON.stringify(b)) return "equal";
      return judge({ original: lifetimeOf(a), copy: lifetimeOf(b), clocks, writes, hasEvicted });
    };
    yield { random, clocks, key, verdictOn };
  }
}

const anyTime = (random: Random) =>
  NOW + random.pick(LEADS) * random.pick([-1, 1]) + random.below(4000) - 2000;
const futureTime = (random: Random, latest: number) =>
  latest + MEMBER_LEAD + 1 + random.pick(LEADS);

const CHANGES: readonly ((key: Key) => Key | undefined)[] = [
  () => undefined,
  (key) => ({ ...key, fields: key.fields.slice(1) }),
  (key) => ({ ...key, fields: [...key.fields, [9, 0]] }),
  (key) => ({ ...key, fields: key.fields.with(0, [9, key.fields[0]![1]]) }),
  (key) => ({ ...key, expiry: key.expiry === 0 ? 2 * NOW : 0 }),
  (key) => ({ ...key, expiry: NOW / 2 }),
];

it("reports all damage to a key that no client wrote, and that has not expired", () => {
  for (const { random, key, verdictOn } of worlds(futureTime)) {
    expect(verdictOn(random.pick(CHANGES)(key), "none")).toBe("damaged");
    expect(verdictOn(undefined, "possible", true)).toBe("evicted");
  }
});

it("never calls an expiry or a write damage", () => {
  const verdicts = new Set<string>();
  for (const { random, key, verdictOn } of worlds(anyTime)) {
    const writes = random.pick(["possible", "newer", "merged"] as const);
    for (const verdict of [verdictOn(key, "none"), verdictOn(random.pick(CHANGES)(key), writes)]) {
      expect(verdict !== "equal" && isDamage(verdict)).toBe(false);
      verdicts.add(verdict);
    }
  }
  expect([...verdicts].sort().join()).toBe(
    "clock,equal,expired,merged,partlyExpired,superseded,undecided",
  );
});

it.for([
  [9000, "expired"],
  [11_000, "clock"],
] as const)(
  "a key that has expired only by a clock %i ms ahead gets the verdict %s",
  ([lead, verdict]) => {
    const [key, writes] = [{ expiry: NOW + 5000 }, "none" as const];
    const ahead = { original: NOW, copy: NOW + lead };
    expect(judge({ original: key, copy: undefined, clocks: ahead, writes })).toBe(verdict);
    const behind = { original: NOW + lead, copy: NOW };
    expect(judge({ original: undefined, copy: key, clocks: behind, writes })).toBe(verdict);
  },
);

it("does not excuse a key that has outlived its expiry, and does not judge an unreadable key", () => {
  const clocks = { original: NOW, copy: NOW };
  const key = {
    original: { expiry: NOW - 1 },
    copy: { expiry: 0 },
    clocks,
    writes: "none",
  } as const;
  expect(judge(key)).toBe("damaged");
  expect(judge({ ...key, isUnreadable: true })).toBe("unreadable");
});

it("reports a difference of clocks only if slow replies cannot explain it", () => {
  const textOf = (lead: number, errorMs: number) =>
    clockDifference({ original: NOW, copy: NOW + lead }, ["A", "B"], errorMs);
  expect([textOf(900, 0), textOf(-4000, 3500), textOf(-4000, 10)]).toEqual([
    undefined,
    undefined,
    "the clock of B is 4 s behind that of A",
  ]);
});
