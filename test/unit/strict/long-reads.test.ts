/**
 * Tests long-running reads on the leader. Other clients are served in between, and the reads change
 * no member's state.
 */
import { expect, it } from "vitest";
import { LOG_VERSION } from "../../../src/base/log-version.ts";
import { nextTurn } from "../../../src/base/next-turn.ts";
import { Settings } from "../../../src/base/settings/settings.ts";
import { RespWriter } from "../../../src/codec/resp-writer.ts";
import type { SessionClient } from "../../../src/engine/client.ts";
import { writeWhole } from "../../../src/engine/kernel-driver.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import type { ClientState } from "../../../src/server/client-state.ts";
import { Proposals } from "../../../src/strict/clients/proposals.ts";
import type { LongRead } from "../../../src/strict/clients/strict-driver.ts";
import type { StrictMember } from "../../../src/strict/member.ts";
import { Member, proposalOf } from "./machine-under-test.ts";

const MANY = Array.from({ length: 5000 }, (_, index) => index);
const FILL = [
  ...[0, 1].map((at) => `SADD t${at} ${MANY.map((index) => `m${index + at * 9}`).join(" ")}`),
  ...[0, 1].map((at) => `ZADD z${at} ${MANY.map((index) => `${index} m${index + at}`).join(" ")}`),
  `RPUSH l ${MANY.join(" ")}`,
  `HSET h ${MANY.map((index) => `f${index} ${index}`).join(" ")}`,
  ...MANY.map((index) => `SET s${index} ${index}`),
];
const READS = [
  ...["KEYS *", "HGETALL h", "HKEYS h", "SMEMBERS t0", "LRANGE l 0 -1", "SORT l", "LPOS l none"],
  ...[
    "ZRANGE z0 0 -1 WITHSCORES",
    "SUNION t0 t1",
    "SINTER t0 t1",
    "SDIFF t0 t1",
    "SINTERCARD 2 t0 t1",
  ],
  ...["ZUNION 2 z0 z1", "ZINTER 2 z0 z1", "ZDIFF 2 z0 z1", "SORT t0 ALPHA", "SRANDMEMBER t0 -6000"],
];
const WRITES = [
  "DEL s1 s2",
  "SET new 1",
  "HSET h f1 x",
  "HDEL h f2",
  "LSET l 5 x",
  "LPOP l",
  "SPOP t0",
];
const MORE = [
  "SADD t0 new",
  "ZADD z0 7 m9",
  "ZREM z0 m3",
  "ZADD z1 7 m9",
  "SREM t1 m20",
  "RENAME h h2",
];

const sorted = (reply: string): string => reply.split("\r\n").sort().join(" ");

function proposalsAt({ machine }: Member): Proposals {
  // Each step seems to take a whole slice, so the speed of the machine does not decide what is
  // long.
  let now = 0;
  return new Proposals({
    machine,
    settings: new Settings({}),
    runtime: { ...nodeRuntime, monotonic: () => (now += 10) },
    member: { isLinearizable: true, age: 0 } as StrictMember,
  });
}

it("a long read waits while an entry is partly applied", async () => {
  const member = new Member().begin().switchTo(LOG_VERSION.jsonAndSearch);
  member.run(...FILL);
  const client = { send: () => {}, session: {} as ClientState } as unknown as SessionClient;
  const { later } = proposalsAt(member).serve(client, proposalOf("SUNION t0 t1"), 1) as LongRead;
  member.isSliceOver = () => true;
  const steps = member.steps(["JSON.SET d $ 1", "DEL d"].map((line) => proposalOf(line, false)));
  steps.next();
  const writer = new RespWriter();
  const written = writeWhole(later, writer);
  for (let turn = 0; turn < 1000; turn++) await nextTurn(nodeRuntime);
  expect(writer.length).toBe(0);
  while (steps.next().done !== true);
  member.machine.wake();
  await written;
  expect(new TextDecoder().decode(writer.view())).toMatch(/^\*5009\r\n/);
});

it("long reads return the data as of their start, and change nothing", async () => {
  const [one, other] = [new Member().begin(), new Member().begin()];
  for (const member of [one, other]) member.run(...FILL);
  const proposals = proposalsAt(one);
  let long = 0;
  for (const read of READS) {
    const before = one.read(read);
    const sent: string[] = [];
    const client = {
      send: (bytes: Uint8Array) => void sent.push(new TextDecoder().decode(bytes)),
      session: {} as ClientState,
    } as SessionClient;
    const served = proposals.serve(client, proposalOf(read), 1);
    for (const member of [one, other]) member.run(...WRITES, ...MORE, "RENAME h2 h");
    if (typeof served === "object") {
      long++;
      const writer = new RespWriter();
      await writeWhole(served.later, writer);
      sent.push(new TextDecoder().decode(writer.view()));
    }
    // Random members differ between calls.
    if (read.startsWith("SRANDMEMBER")) expect(sent.join("").length).toBeGreaterThan(6000);
    else expect(sorted(sent.join("")) === sorted(before), read).toBe(true);
    expect(one.machine.of, read).toEqual(other.machine.of);
  }
  expect(one.state).toEqual(other.state);
  expect(long).toBeGreaterThan(5);
});
