// Tests a ring in which one redis-server backend has a lower value size limit than the others.
import { expect, it } from "vitest";
import { clientOf, startRing } from "./redis-ring.ts";

it("a value that is too long for one backend does not fail other clients", async (context) => {
  const { members, servers } = await startRing(context, "DC_QUORUM");
  await clientOf(servers[1]!).config("SET", "proto-max-bulk-len", "1048576");
  let isOver = false;
  const counting = members.map(async (member) => {
    const client = clientOf(member);
    let counted = 0;
    for (; !isOver; counted++) await client.incr("n");
    return counted;
  });
  const all = Promise.all(counting);
  all.catch(() => {});
  const client = clientOf(members[0]!);
  const long = "x".repeat(3_000_000);
  for (let round = 0; round < 5; round++) {
    expect(await client.set(`long:${round}`, long)).toBe("OK");
    expect(await client.strlen(`long:${round}`)).toBe(long.length);
  }
  isOver = true;
  const counted = (await all).reduce((sum, count) => sum + count, 0);
  expect(await client.get("n")).toBe(String(counted));
});

it("a command runs on another backend if its value is too long for the executor's backend", async (context) => {
  const { members, servers } = await startRing(context, "DC_ONE");
  const client = clientOf(members[0]!);
  const long = "x".repeat(3_000_000);
  const names = Array.from({ length: 6 }, (_, i) => `key:${i}`);
  const lower = (server: (typeof servers)[0]) =>
    clientOf(server).config("SET", "proto-max-bulk-len", "1048576");
  await lower(servers[0]!);
  await lower(servers[1]!);
  for (const name of names) {
    expect(await client.append(name, long)).toBe(long.length);
    const replies = await client.multi().set(name, long).strlen(name).exec();
    expect(replies).toEqual([
      [null, "OK"],
      [null, long.length],
    ]);
  }
  await lower(servers[2]!);
  for (const name of names) {
    const refusal = /^ERR an argument has 3000000 bytes, .*at most 1048576 \(proto-max-bulk-len\)/;
    await expect(client.append(name, long)).rejects.toThrow(refusal);
    await expect(client.set(name, long)).rejects.toThrow(refusal);
  }
  // Nobody else has lost a connection by it.
  expect(await client.incr("n")).toBe(1);
});
