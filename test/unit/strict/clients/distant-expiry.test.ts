/** Tests which reads need an entry of the Raft log to get the current time. */
import { describe, expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import { LATEST_LOG_VERSION } from "../../../../src/base/log-version.ts";
import { concat } from "../../../../src/codec/concat.ts";
import { DistantExpiry } from "../../../../src/strict/clients/distant-expiry.ts";
import { Cluster, type Seat } from "../cluster-under-test.ts";
import { Member, proposalOf } from "../machine-under-test.ts";

const pipelineOf = (lines: string) => ({
  ...proposalOf(""),
  bytes: concat(lines.split("; ").map((line) => proposalOf(line).bytes)),
});

describe("a read at an earlier time", () => {
  const member = new Member().begin().switchTo(LATEST_LOG_VERSION);
  member.run("SET plain v", "SET late v EX 100", "SET soon v PX 500", "SET near v PX 3000");
  member.run("HSET hash f v", "HPEXPIRE hash 500 FIELDS 1 f", "HSET lasting f v");

  it.each([
    ["GET plain; get late; ZSCORE missing soon", 100, true],
    ["MGET plain late missing", 100, true],
    ["GET near", 100, true],
    ["GET near", 1500, false],
    ["GET late", Number.POSITIVE_INFINITY, false],
    ["GET plain; GET soon", 100, false],
    ["MGET plain soon late", 100, false],
    ["EXISTS hash", 100, false],
    ["HGET lasting f", 100, true],
    ["GET plain; GET late; MGET plain soon", 100, false],
    ["HGET lasting soon; MGET plain soon", 100, false],
    ["GET plain; TTL plain", 100, false],
    ["GET plain; GETEX plain", 100, false],
    [`MGET ${"plain ".repeat(300)}soon`, 100, false],
    ["PTTL late", 100, false],
    ["DBSIZE", 100, false],
    ["GET", 100, false],
  ])("%s after %d ms is certain to be right: %s", (lines, ageMs, expected) => {
    expect(new DistantExpiry(member.machine).covers(pipelineOf(lines), ageMs)).toBe(expected);
  });

  it("is not allowed for an inline command", () => {
    const read = { ...proposalOf(""), bytes: fromLatin1("GET soon\n") };
    expect(new DistantExpiry(member.machine).covers(read, 100)).toBe(false);
  });

  it("is checked for a limited amount of input per entry", () => {
    const expiry = new DistantExpiry(member.machine);
    const covers = () => expiry.covers(proposalOf(`GET ${"k".repeat(40_000)}`), 100);
    expect([covers(), covers()]).toEqual([true, false]);
    member.run("SET plain w");
    expect(covers()).toBe(true);
  });
});

describe("in a cluster", () => {
  const read = (seat: Seat, line: string) =>
    new Promise<string>((resolve, fail) => {
      const answer = (replies: Uint8Array) => resolve(latin1(replies));
      seat.proposals.serveOnce(proposalOf(line), 1, undefined, { answer, fail });
    });

  it.each(["leader", "follower"])("the %s logs only reads of expiring keys", async (role) => {
    const cluster = await Cluster.start();
    const { leader, followers } = cluster;
    const seat = role === "leader" ? leader : followers[0]!;
    await cluster.run(leader, "SET", "late", "v", "EX", "100");
    await cluster.run(leader, "SET", "soon", "v", "PX", "100");
    await cluster.advance(150);
    const { changes } = leader.machine;
    expect(await cluster.settle(read(seat, "EXISTS late"))).toBe(":1\r\n");
    expect(leader.machine.changes).toBe(changes);
    expect(await cluster.settle(read(seat, "EXISTS soon"))).toBe(":0\r\n");
    expect(leader.machine.changes).toBe(changes + 1);
  });

  it("a follower that receives an entry late does not return a key that has expired since", async () => {
    const cluster = await Cluster.start();
    const follower = cluster.followers[0]!;
    follower.node.process!.pause();
    await cluster.run(cluster.leader, "SET", "key", "v", "PX", "4000");
    await cluster.advance(4000);
    follower.node.process!.resume();
    await cluster.ready();
    expect(await cluster.settle(read(follower, "EXISTS key"))).toBe(":0\r\n");
  });

  it("a follower notices an expiry that it receives while its read waits", async () => {
    const cluster = await Cluster.start();
    const follower = cluster.followers[0]!;
    await cluster.run(cluster.leader, "SET", "key", "v", "EX", "100");
    await cluster.advance(150);
    let release = () => {};
    const held = new Promise<void>((resolve) => {
      release = resolve;
    });
    const catchUp = follower.member.catchUp.bind(follower.member);
    follower.member.catchUp = (timeoutMs) => held.then(() => catchUp(timeoutMs));
    const reply = read(follower, "EXISTS key");
    await cluster.run(cluster.leader, "PEXPIRE", "key", "100");
    await cluster.advance(150);
    release();
    expect(await cluster.settle(reply)).toBe(":0\r\n");
  });
});
