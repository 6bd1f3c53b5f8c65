// `ringlet compare` says what differs in a value, and compares a part of the keys.
import { expect, it } from "vitest";
import { runInProcess } from "../helpers/run-in-process.ts";
import { startSource } from "../migration/migration.ts";
import { type Endpoint, runLines, startStandalone } from "../migration/servers.ts";
import { addressOf, compare, damage, fill, LATER_MS } from "./data.ts";

/** Returns the lines about different values, sorted and without their common start. */
async function detailsOf(a: Endpoint, b: Endpoint, ...flags: string[]): Promise<string[]> {
  const { stdout } = await runInProcess(["compare", addressOf(a), addressOf(b), ...flags]);
  return Array.from(
    stdout.matchAll(/^different value +db 0 key (.*)$/gm),
    ([, line]) => line!,
  ).sort();
}

it("describes each different value, and prints contents only with --show-values", async (context) => {
  const [a, b] = [await startSource(context, "redis-server"), await startStandalone()];
  await Promise.all([fill(a), fill(b).then(() => damage(b))]);
  await runLines(
    b,
    "PFADD visitors other",
    "HDEL hash e1 e2 e3",
    `HPEXPIREAT hash ${LATER_MS} FIELDS 1 e4`,
  );
  const [plain, shown] = await Promise.all([detailsOf(a, b), detailsOf(a, b, "--show-values")]);
  expect(plain).toMatchInlineSnapshot(`
    [
      ""consumers": stream of length 11: consumer "bob" of group "g" is missing in A",
      ""hash": hash of length 50 in A, 47 in B: field "e1" is missing in B, and 2 more likewise; field "e4" has a different expiry (none in A, 2100-01-01T00:00:00.000Z in B); field "e49" has a different value",
      ""list": list of length 50: the first difference is that element 0 has a different value",
      ""pending": stream of length 11: pending entry 2-0 of group "g" is missing in B",
      ""set": set of length 50: a member is missing in B; a member is missing in A",
      ""stream": stream of length 11: the stream has a different last ID (12-0 in A, 13-0 in B); entry 12-0 is missing in B; entry 13-0 is missing in A",
      ""string": string of length 5: the first difference is at offset 4",
      ""visitors": HyperLogLog: the registers differ",
      ""zset": zset of length 52: a member has a different score",
    ]
  `);
  expect(shown.filter((line) => !plain.includes(line))).toMatchInlineSnapshot(`
    [
      ""hash": hash of length 50 in A, 47 in B: field "e1" is missing in B, and 2 more likewise; field "e4" has a different expiry (none in A, 2100-01-01T00:00:00.000Z in B); field "e49" has a different value ("v" in A, "w" in B)",
      ""list": list of length 50: the first difference is that element 0 has a different value ("e0" in A, "e1" in B)",
      ""set": set of length 50: member "e49" is missing in B; member "other" is missing in A",
      ""string": string of length 5: the first difference is at offset 4 ("hello" in A, "hellO" in B)",
      ""zset": zset of length 52: member "e49" has a different score ("0.491" in A, "0.4910000000000001" in B)",
    ]
  `);
});

it("finds the difference in a document, and in values that are read in several parts", async () => {
  const [a, b] = [await startStandalone(), await startStandalone()];
  const numbers = Array.from({ length: 51_000 }, (_, at) => at);
  for (const [at, server] of [a, b].entries()) {
    await server.client.sadd("set", numbers.with(7, -at));
    await runLines(
      server,
      `SETRANGE string 2000000 \x1b${at}`,
      `JSON.SET json $ {"user":{"tags":["a","secret${at}"]}}`,
      `JSON.SET order $ ${at === 0 ? '{"a":1,"b":2}' : '{"b":2,"a":1}'}`,
    );
  }
  expect(await detailsOf(a, b)).toMatchInlineSnapshot(`
    [
      ""json": JSON: the value at "$.user.tags[1]" differs",
      ""order": JSON: the order of members, or the notation or last digits of a number differ",
      ""set": set of length 50999 in A, 51000 in B: a member is missing in A; there may be more",
      ""string": string of length 2000002: the first difference is at offset 2000001",
    ]
  `);
});

it("compares only the keys that match a pattern, or only those of A", async (context) => {
  const [a, b] = [await startSource(context, "redis-server"), await startStandalone()];
  await runLines(a, "SET user:1 x", "SET é:1 x", "SELECT 2", "SET user:2 x");
  await runLines(
    b,
    "SET user:1 x",
    "SET user:3 x",
    "FT.CREATE docs SCHEMA t TEXT",
    "SELECT 2",
    "SET user:2 x",
  );
  const [users, accented, oneWay, both, none] = await Promise.all([
    compare(a, b, "--match", "user:*"),
    compare(a, b, "--match", "é*"),
    compare(a, b, "--one-way"),
    compare(a, b, "--match", "user:*", "--one-way"),
    compare(a, b, "--match", "user"),
  ]);
  expect(users).toMatchObject({ code: 1, listed: ["missingInA user:3"] });
  expect([accented.listed, oneWay.listed]).toEqual([["missingInB é:1"], ["missingInB é:1"]]);
  expect(both).toMatchObject({ code: 0, counts: { equal: 2 } });
  expect(both.notes.join()).toMatch(/only B has were ignored.*match "user:\*"/);
  expect(none.notes).toEqual(['no key matches "user"']);
});
