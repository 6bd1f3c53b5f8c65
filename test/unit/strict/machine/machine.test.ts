// Tests that the effect of an entry depends only on the log and the state.
import { expect, it } from "vitest";
import { LATEST_LOG_VERSION } from "../../../../src/base/log-version.ts";
import { joined } from "../../../../src/codec/concat.ts";
import { redisValues } from "../../../../src/rdb/redis-values.ts";
import { MOST_ENDS } from "../../../../src/strict/machine/reply-marks.ts";
import { Member, proposalOf } from "../machine-under-test.ts";

it("applies an argument above this member's limit, because the receiving member may have another limit", () => {
  const member = new Member().begin();
  const length = 2 ** 20 + 1;
  expect(member.run(`SET long ${"x".repeat(length)}`, "STRLEN long")).toBe(`+OK\r\n:${length}\r\n`);
});

/** Of one client that writes. */
const pipeline = (...lines: string[]) => ({
  ...proposalOf(lines[0]!, false),
  bytes: joined(lines.map((line) => proposalOf(line).bytes)),
});

it("gives each client of a batch its own replies, from the kernel or the host and of any length", () => {
  const [middle, large] = ["m".repeat(100_000), "l".repeat(600_000)];
  const proposals = [
    pipeline(`SET middle ${middle}`, `SET large ${large}`),
    pipeline("INCR n"),
    // The output of the kernel is full within a client, and in front of the next one.
    pipeline("INCR n", "GET middle", "GET middle", "GET middle", "GET middle"),
    pipeline("GET middle", "INCR n"),
    // Values that are longer than it.
    pipeline("INCR n", "GET large"),
    pipeline("GET large", "INCR n"),
    // Commands of the host, first and last.
    pipeline("PFADD h a b", "INCR n", "SETBIT b 7 1"),
    pipeline("GETRANGE large 0 -1", "SETBIT b 7 0"),
    pipeline("INCR large", "LPUSH n x"),
    proposalOf("GET n"),
    { ...pipeline("INCR n", "GET none"), database: 3 },
    { ...pipeline("INCR n", "GET none"), protocol: 3 as const },
    pipeline("INCR n"),
    pipeline("INCR n", "GET large"),
  ];
  const alone = new Member().begin();
  const expected = proposals.map((proposal) => alone.runTogether([proposal])[0]!);
  expect(expected.slice(9, 13)).toEqual(["$1\r\n6\r\n", ":1\r\n$-1\r\n", ":7\r\n_\r\n", ":8\r\n"]);
  const replies = new Member().begin().runTogether(proposals);
  expect(replies.map(({ length }) => length)).toEqual(expected.map(({ length }) => length));
  expect(replies.every((reply, at) => reply === expected[at])).toBe(true);
});

it.each([2, MOST_ENDS, MOST_ENDS + 1, 3 * MOST_ENDS + 2])(
  "answers %i clients of one batch",
  (count) => {
    const proposals = Array.from({ length: count }, () => pipeline("INCR n"));
    const member = new Member().begin();
    expect(member.runTogether(proposals)).toEqual(proposals.map((_, at) => `:${at + 1}\r\n`));
    expect(member.runTogether([pipeline("DEL n", "INCR n")])).toEqual([":1\r\n:1\r\n"]);
  },
);

it("only the client's member runs an MDIGEST among writes, and the states stay equal", () => {
  const [own, other] = [0, 1].map(() => new Member().begin().switchTo(LATEST_LOG_VERSION));
  for (const member of [own!, other!]) member.machine.store!.valueFormat = redisValues;
  const proposals = [
    pipeline("SET a 1", "SET expired 1 PX 1"),
    pipeline("SET b 1", "MDIGEST a expired b", "SET c 1"),
  ];
  let replies: string[] = [];
  for (const proposal of proposals) {
    for (const member of [own!, other!]) member.timeOf = (index) => 1000 + 10 * index;
    replies = own!.runTogether([proposal]);
    other!.follow([proposal]);
  }
  expect(replies[0]).toMatch(/^\+OK\r\n\*3\r\n\$26\r\n.*\$-1\r\n\$26\r\n.*\+OK\r\n$/s);
  expect([own, other].map((member) => member!.machine.store!.counter("hits"))).toEqual([2, 0]);
  expect(other!.state).toEqual(own!.state);
});
