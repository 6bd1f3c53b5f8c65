/** The digests by which strict members compare their data, slice by slice. */

import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { LATEST_LOG_VERSION } from "../../../src/base/log-version.ts";
import { tableDigest } from "../../../src/store/replication/table-digest.ts";
import {
  digestOf,
  lastPositionOf,
  planSlice,
  type Slice,
} from "../../../src/strict/checks/slice.ts";
import { breadth } from "../../breadth.ts";
import { Member } from "./machine-under-test.ts";

const storeOf = ({ machine }: Member) => machine.store!;

function slicesOf(member: Member, work: number, since = 0n): Slice[] {
  const slices = [planSlice(storeOf(member), 0n, since, work)];
  while (slices.at(-1)!.last !== lastPositionOf(storeOf(member))) {
    slices.push(planSlice(storeOf(member), slices.at(-1)!.last + 1n, since, work));
  }
  return slices;
}

const differing = (one: Member, other: Member, work: number, since = 0n): Slice[] =>
  slicesOf(one, work, since).filter(
    (slice) => digestOf(storeOf(one), slice) !== digestOf(storeOf(other), slice),
  );

/** A copy has the same contents in another layout. */
function copyOf(member: Member): Member {
  const copy = new Member();
  copy.machine.resume(
    [...Array.from(member.machine.parts(), (part) => part.slice())],
    member.machine.index,
  );
  return copy;
}

/** Changes one bit of a text wherever it is in memory, so that no stamp changes. */
function damage(member: Member, text: string): void {
  const { bytes } = storeOf(member).memory;
  const memory = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  expect(memory.includes(text)).toBe(true);
  for (let at = memory.indexOf(text); at !== -1; at = memory.indexOf(text, at)) memory[at]! ^= 1;
}

const range = (count: number) => Array.from({ length: count }, (_, at) => at);

describe("members with equal data", () => {
  const key = fc.constantFrom("a", "b", "c");
  const many = fc
    .tuple(fc.nat(300), fc.constantFrom(1, 3, 40, 400))
    .map(([from, count]) => range(count).map((at) => from + at));
  const ms = fc.integer({ min: 1, max: 40 });
  const command = fc.oneof(
    fc.tuple(key, many).map(([k, all]) => `HSET h${k} ${all.map((n) => `f${n} v${n}`).join(" ")}`),
    fc.tuple(key, many).map(([k, all]) => `HDEL h${k} ${all.map((n) => `f${n}`).join(" ")}`),
    fc
      .tuple(key, ms, many)
      .map(
        ([k, after, all]) =>
          `HPEXPIRE h${k} ${after} FIELDS ${all.length} ${all.map((n) => `f${n}`).join(" ")}`,
      ),
    fc
      .tuple(fc.constantFrom("SADD s", "SREM s", "RPUSH l", "LPUSH l", "ZREM z"), key, many)
      .map(([head, k, all]) => `${head}${k} ${all.join(" ")}`),
    fc
      .tuple(key, many)
      .map(([k, all]) => `ZADD z${k} ${all.map((n) => `${(n % 7) / 2} ${n}`).join(" ")}`),
    fc.tuple(key, fc.nat(600)).map(([k, count]) => `LPOP l${k} ${count}`),
    fc.tuple(key, fc.nat(600)).map(([k, count]) => `ZREMRANGEBYRANK z${k} 0 ${count}`),
    key.map((k) => `XADD x${k} * field value`),
    key.map((k) => `XGROUP CREATE x${k} group 0 MKSTREAM`),
    key.map((k) => `XREADGROUP GROUP group reader COUNT 2 STREAMS x${k} >`),
    fc.tuple(key, fc.nat(9000)).map(([k, at]) => `SETRANGE t${k} ${at} text`),
    many.map((all) => `MSET ${all.map((n) => `k${n} v${n}`).join(" ")}`),
    fc
      .tuple(fc.constantFrom("h", "s", "l", "z", "t"), key, ms)
      .map(([type, k, after]) => `PEXPIRE ${type}${k} ${after}`),
    fc
      .tuple(fc.constantFrom("h", "s", "l"), key, key)
      .map(([type, from, to]) => `COPY ${type}${from} ${type}${to} REPLACE`),
    fc.tuple(fc.constantFrom("h", "z", "t"), key).map(([type, k]) => `MOVE ${type}${k} 15`),
    fc.constant("SWAPDB 0 3"),
  );
  const commands = fc.array(command, { maxLength: 40, size: "max" });

  it("agree on every slice, whatever their layouts and whatever has been expired so far", () => {
    fc.assert(
      fc.property(
        commands,
        commands,
        fc.constantFrom(1000, 20_000, 2 ** 21),
        (before, after, work) => {
          const first = new Member().begin();
          for (const line of before) first.run(line);
          const second = copyOf(first);
          for (const line of after) {
            for (const member of [first, second]) member.run(line);
            second.machine.runMaintenance();
          }
          expect(differing(first, second, work)).toEqual([]);
          expect(differing(second, first, work)).toEqual([]);
        },
      ),
      { numRuns: breadth(8, 60) },
    );
  });
});

describe("one changed bit", () => {
  const fill: Record<string, (name: string) => string> = {
    "a string": (name) => `APPEND key ${name}`,
    "the name of a key": (name) => `SET ${name} 1`,
    "a field of a hash": (name) => `HSET key ${name} 1`,
    "a value of a hash": (name) => `HSET key f${name.slice(7)} ${name}`,
    "a set": (name) => `SADD key ${name}`,
    "a list": (name) => `RPUSH key ${name}`,
    "a sorted set": (name) => `ZADD key 1 ${name}`,
    "a stream": (name) => `XADD key * field ${name}`,
  };
  const sizes = [3, breadth(1000, 3000)];
  const cases = Object.keys(fill).flatMap((where) => sizes.map((size) => ({ where, size })));

  it.each(cases)("in $where of $size elements is found in one slice", ({ where, size }) => {
    const right = new Member().begin();
    right.run(...range(size).map((at) => fill[where]!(`element${at};`)));
    expect(differing(right, copyOf(right), 4000)).toEqual([]);
    const damaged = [0, size >> 1, size - 1].map((victim) => {
      const wrong = copyOf(right);
      damage(wrong, `element${victim};`);
      expect(differing(right, wrong, 4000)).toHaveLength(1);
      return wrong;
    });
    for (const member of [right, ...damaged]) storeOf(member).logVersion = LATEST_LOG_VERSION;
    for (const wrong of damaged) {
      expect(tableDigest(storeOf(wrong), 0)).not.toBe(tableDigest(storeOf(right), 0));
    }
  });
});

it.each([
  ["a score", "ZADD key 1 a", "ZADD key 2 a"],
  ["the order of a list", "RPUSH key a b", "RPUSH key b a"],
  ["the type", "RPUSH key a", "SADD key a"],
  ["an expiry", "SET key a PX 5000", "SET key a PX 5001"],
  ["the expiry of a field", "HSETEX key PX 5000 FIELDS 1 a b", "HSETEX key PX 5001 FIELDS 1 a b"],
  ["where a field ends", "HSET key ab c", "HSET key a bc"],
])("a difference in %s is found", (_, ...lines) => {
  const [one, other] = lines.map((line) => {
    const member = new Member().begin();
    expect(member.run(line)).not.toMatch(/^-/);
    return member;
  });
  expect(differing(one!, other!, 2 ** 21)).toHaveLength(1);
});

it("spreads a large value over slices, and leaves it out of a scan of newer writes", () => {
  const right = new Member().begin();
  right.run(...range(5000).map((at) => `SADD old element${at};`));
  const since = BigInt.asUintN(64, storeOf(right).kernel.lastStampSeen()) + 1n;
  right.run("SET new fresh-value");
  const wrong = copyOf(right);
  expect(slicesOf(right, 100_000).length).toBeGreaterThan(
    slicesOf(right, 100_000, since).length + 1,
  );
  damage(wrong, "element7;");
  expect(differing(right, wrong, 100_000, since)).toEqual([]);
  damage(wrong, "fresh-value");
  expect(differing(right, wrong, 100_000, since)).toHaveLength(1);
});
