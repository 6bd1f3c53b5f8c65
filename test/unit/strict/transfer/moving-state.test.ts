/** Tests writing the state to disk while entries are being applied. */
import { expect, it } from "vitest";
import { Random } from "../../../../src/sim/random.ts";
import type { StatePart } from "../../../../src/strict/transfer/moving-state.ts";
import { Member } from "../machine-under-test.ts";

/** One command on few keys, so that many are changed, removed and made again. */
function command(random: Random): string {
  const at = random.between(0, 40);
  const value = random.between(0, 400);
  return random.pick([
    ...[`SET s${at} ${value}`, `SET s${at} ${value} PX ${value * 10 + 1}`, `INCR n${at}`],
    ...[`HSET h${at} f${value} ${at}`, `HDEL h${at} f${value}`, `HINCRBY h${at} n ${value}`],
    ...[`LPUSH l${at} ${value}`, `RPUSH l${at} ${value}`, `LPOP l${at}`, `LREM l${at} 1 ${value}`],
    ...[`SADD t${at} m${value}`, `SPOP t${at}`, `SREM t${at} m${value}`, `LTRIM l${at} 1 -2`],
    ...[`ZADD z${at} ${value} m${value}`, `ZINCRBY z${at} 3 m${value}`, `ZPOPMIN z${at}`],
    ...[`XADD x${at} * f ${value}`, `XTRIM x${at} MAXLEN 3`, `APPEND s${at} ${value}`],
    ...[
      `DEL s${at} h${at}`,
      `DEL l${at} t${at}`,
      `DEL z${at} x${at}`,
      `RENAME l${at} l${value % 40}`,
    ],
  ]);
}

const BIG = Array.from({ length: 10_000 }, (_, index) => index);

it.each([1, 2, 3, 4])(
  "a snapshot that is copied during writes has the state at the end of the copy (seed %i)",
  (seed) => {
    const random = new Random(`moving ${seed}`);
    const one = new Member().begin();
    one.run(`RPUSH l1 ${BIG.join(" ")}`, `SADD t1 ${BIG.map((index) => `m${index}`).join(" ")}`);
    one.run(`HSET h1 ${BIG.map((index) => `f${index} ${index}`).join(" ")}`);
    one.run(
      `ZADD z1 ${BIG.map((index) => `${index} m${index}`).join(" ")}`,
      `SET long ${"x".repeat(100_000)}`,
    );
    const some = () => Array.from({ length: random.between(1, 30) }, () => command(random));
    for (let entry = 0; entry < 100; entry++) one.run(...some());
    const state = one.machine.moving()!;
    const found: Record<StatePart["kind"], Uint8Array[]> = { head: [], page: [], change: [] };
    const keep = ({ kind, bytes }: StatePart) => void found[kind].push(bytes.slice());
    for (const part of state.parts()) {
      keep(part);
      one.run(...some(), `APPEND long ${seed}`);
    }
    for (const part of state.end()!) keep(part);
    state.close();
    expect(found.change.length).toBeGreaterThan(3);
    const other = new Member();
    const taker = other.machine.restore();
    for (const part of [...found.head, ...found.page, ...found.change]) taker.take(part);
    taker.finish(one.machine.index);
    expect(other.state).toEqual(one.state);
    for (let entry = 0; entry < 50; entry++) {
      const next = [
        ...some(),
        "LRANGE l1 0 9",
        "ZRANGE z1 0 9",
        "HGET h1 f7",
        "SCARD t1",
        "XLEN x1",
      ];
      expect(other.run(...next)).toBe(one.run(...next));
    }
    expect(other.state).toEqual(one.state);
  },
);

it("a snapshot is copied completely if it has more keys than a small index holds", () => {
  const one = new Member().begin();
  const keys = Array.from({ length: 200 }, (_, index) => index);
  for (let entry = 0; entry < 200; entry++)
    one.run(`MSET ${keys.map((key) => `${entry}:${key} x`).join(" ")}`);
  const all = [...one.machine.parts()].map((part) => part.slice());
  const standing = new Member();
  standing.machine.resume(all, one.machine.index);
  const state = one.machine.moving()!;
  const moved = new Member();
  const mover = moved.machine.restore();
  mover.begin(one.machine.beginning);
  for (const part of state.parts()) mover.takeMoving(part);
  for (const part of state.end()!) mover.takeMoving(part);
  state.close();
  while (mover.takeChange());
  mover.finish(one.machine.index);
  for (const other of [standing, moved]) {
    expect(other.state).toEqual(one.state);
    expect(other.read("DBSIZE")).toBe(":40000\r\n");
  }
});

it("a restored member stamps later writes as its source does, however many collections it has", () => {
  const [one, other] = [new Member().begin(), new Member()];
  for (const member of [one, other]) member.timeOf = () => 2000;
  one.run("SET key 1", "HSET hash a 1", "SADD set a", "ZADD scores 1 a", "RPUSH list a");
  const taker = other.machine.restore();
  for (const part of one.machine.parts()) taker.take(part.slice());
  taker.finish(one.machine.index);
  for (const member of [one, other]) member.run("DEL missing", "SET key 2");
  expect(other.state).toEqual(one.state);
});
