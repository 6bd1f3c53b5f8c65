/**
 * Tests the commands that reach a member after an outage of its network, in virtual time. A member cannot see
 * when input was sent, so input that a test sends after an outage stands for a retransmission.
 */
import { describe, expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import { ABANDONED } from "../../../../src/base/outcome-texts.ts";
import { MEMCACHED_PORT } from "../../../../src/sim/places.ts";
import { groupOf, strictRing } from "../../cluster/membership/strict-ring.ts";
import { QUORUM, SimulatedRing, THREE } from "../../ring/simulated-ring.ts";
import { RawClient } from "./watched-cluster.ts";

const NOT_RUN = `-${ABANDONED}\r\n`;

const MODES = {
  strict: (facts = {}) => strictRing(THREE, { groupHeartbeatMs: 200, groupElectionMs: 600 }, facts),
  ring: (facts = {}) => SimulatedRing.start(THREE, QUORUM, facts),
};

async function start(ring: SimulatedRing, member = ring.nodes[0]!) {
  const other = await ring.connect(ring.nodes.find((node) => node !== member)!);
  await ring.settle(300);
  const outage = async (ms: number) => {
    ring.partition("block", member);
    await ring.settle(ms);
    ring.partition("unblock", member);
  };
  /** Sends a write on a connection, closes it, and resolves to the reply. */
  const sendAndClose = async (client?: RawClient, closeAfterMs = 0) => {
    const sender = client ?? (await RawClient.connect(ring, member));
    sender.text = "";
    sender.send("SET key old");
    await ring.settle(closeAfterMs);
    sender.end();
    await ring.until(() => sender.text !== "");
    return sender.text;
  };
  return { member, other, outage, sendAndClose, connect: () => RawClient.connect(ring, member) };
}

describe.each(["strict", "ring"] as const)("%s", (mode) => {
  it.each([2000, 5000])("drops late commands after an outage of %i ms", async (ms) => {
    const ring = await MODES[mode]();
    const { other, outage, sendAndClose, connect } = await start(ring);
    const [early, late, slow, patient] = [
      await connect(),
      await connect(),
      await connect(),
      await connect(),
    ];
    await outage(ms);
    expect(await sendAndClose(early)).toBe(NOT_RUN);
    // A load balancer has connected as soon as the network was back.
    expect(await sendAndClose()).toBe(NOT_RUN);
    await ring.settle(ms + 2000);
    expect(await sendAndClose(late)).toBe(NOT_RUN);
    expect(await sendAndClose(slow, 620)).toBe(NOT_RUN);
    expect(await other.run("EXISTS key")).toBe(0);

    patient.send("INCR count");
    await ring.until(() => patient.text === ":1\r\n");
    await ring.settle(1200);
    expect([await sendAndClose(patient), await sendAndClose()]).toEqual(["+OK\r\n", "+OK\r\n"]);
  });

  it("drops a command that has waited through an outage if the close follows", async () => {
    const ring = await MODES[mode]();
    const { member, other, connect } = await start(ring);
    const [leaving, worker, patient] = [await connect(), await connect(), await connect()];
    worker.send("BLPOP jobs 0");
    await ring.settle(300);
    ring.partition("block", member);
    for (const client of [leaving, patient]) client.send("INCR started");
    await ring.settle(100);
    leaving.send("SET key old");
    patient.send("ECHO last", "SET patient 1");
    await ring.settle(2000);
    ring.partition("unblock", member);
    other.send("RPUSH jobs job");
    await ring.settle(1000);
    leaving.end();
    worker.end();
    await ring.until(() => patient.text.endsWith("last\r\n+OK\r\n"));
    await ring.settle(1000);
    expect(await other.read()).toBe(1);
    expect([await other.run("EXISTS key"), await other.run("LLEN jobs")]).toEqual([0, 1]);
  });

  it("answers reads at once after an outage, and still drops a write that follows them", async () => {
    const ring = await MODES[mode]();
    const { other, outage, sendAndClose, connect } = await start(ring);
    const [reader, leaving, mixed] = [await connect(), await connect(), await connect()];
    await outage(2000);
    await ring.settle(4000);
    for (const client of [reader, leaving]) client.send("PING", "GET key");
    mixed.send("GET key", "SET key old");
    await ring.settle(100);
    expect([reader.text, leaving.text]).toEqual(Array(2).fill("+PONG\r\n$-1\r\n"));
    mixed.end();
    expect(await sendAndClose(leaving, 500)).toBe(NOT_RUN);
    expect(await other.run("EXISTS key")).toBe(0);
    await ring.settle(300);
    expect(await sendAndClose(reader)).toBe("+OK\r\n");
  });

  it("drops the messages behind a dropped write", async () => {
    const ring = await MODES[mode]();
    const { member, connect } = await start(ring);
    const [subscriber, publisher] = [await connect(), await connect()];
    subscriber.send("SUBSCRIBE orders");
    await ring.settle(300);
    ring.partition("block", member);
    await ring.settle(900);
    publisher.send("SET a 1", "PUBLISH orders stored", "SET b 1", "PUBLISH orders stored");
    await ring.settle(1100);
    publisher.end();
    await ring.settle(100);
    ring.partition("unblock", member);
    await ring.until(() => publisher.text.split("\r\n").length === 5);
    expect(publisher.text).toMatch(/^(-.*\r\n){4}$/);
    expect(subscriber.text).not.toContain("stored");
  });

  it("runs the commands of closed clients while a member is idle, paused or has lost one peer", async () => {
    const ring = await MODES[mode]();
    const { member, sendAndClose, connect } = await start(ring);
    const clients = [await connect(), await connect(), await connect()];
    await ring.settle(4000);
    expect(await sendAndClose(clients[0])).toBe("+OK\r\n");
    for (const node of ring.nodes) node.pause();
    await ring.settle(2000);
    for (const node of ring.nodes) node.resume();
    await ring.settle(2000);
    expect(await sendAndClose(clients[1])).toBe("+OK\r\n");
    ring.partition("block", ring.nodes.find((node) => node !== member)!);
    await ring.settle(4000);
    expect(await sendAndClose(clients[2])).toBe("+OK\r\n");
  });
});

it("a ring member that is cut off only from its peers keeps running the commands of closed clients", async () => {
  const ring = await SimulatedRing.start(THREE);
  const { member, sendAndClose } = await start(ring);
  ring.partition("block", member);
  for (let count = 0; count < 8; count++) {
    expect(await sendAndClose()).toBe("+OK\r\n");
    await ring.settle(500);
  }
});

it("idle clients of a member that is cut off only from its peers do not wait", async () => {
  const ring = await SimulatedRing.start(THREE);
  const { member, connect } = await start(ring);
  const [first, second] = [await connect(), await connect()];
  ring.partition("block", member);
  await ring.settle(3000);
  first.send("SET key 0");
  await ring.until(() => first.text !== "");
  second.send("SET key 1");
  await ring.settle(100);
  expect(second.text).toBe("+OK\r\n");
});

it("waits for the close after input that arrives just before the peers return", async () => {
  const ring = await MODES.ring();
  const { member, other, connect } = await start(ring);
  const [busy, leaving] = [await connect(), await connect()];
  ring.partition("block", member);
  for (let count = 0; count < 3; count++) {
    busy.send("PING");
    await ring.settle(550);
  }
  leaving.send("SET key old");
  await ring.settle(200);
  ring.partition("unblock", member);
  await ring.settle(400);
  leaving.end();
  await ring.until(() => leaving.text !== "");
  expect([leaving.text, await other.run("EXISTS key")]).toEqual([NOT_RUN, 0]);
});

it("fails a ring write by its deadline if the wait for a close would last longer", async () => {
  const ring = await SimulatedRing.start(THREE, { ...QUORUM, requestTimeoutMs: 2500 });
  const { member, other, connect } = await start(ring);
  const patient = await connect();
  ring.partition("block", member);
  await ring.settle(900);
  patient.send("SET key old");
  await ring.settle(1500);
  ring.partition("unblock", member);
  await ring.settle(1050);
  expect(patient.text).toMatch(/^-.*nothing was done/);
  await ring.settle(2000);
  expect(await other.run("EXISTS key")).toBe(0);
});

it("doubts new connections for as long again as the outage only if a handshake may be incomplete", async () => {
  const ring = await MODES.ring();
  const { member, outage, sendAndClose } = await start(ring);
  for (const [isHalfOpen, reply] of [
    [true, NOT_RUN],
    [false, "+OK\r\n"],
  ] as const) {
    Object.assign(member.served!.dispatcher.facts, {
      hasHalfOpenConnections: async () => isHalfOpen,
    });
    await outage(6000);
    await ring.whole();
    await ring.settle(3000);
    expect(await sendAndClose()).toBe(reply);
  }
});

it("a deposed leader passes on a batch without the write of a closed client", async () => {
  const ring = await MODES.strict();
  const leader = ring.nodes.find((node) => groupOf(node).leads)!;
  const { other, connect } = await start(ring, leader);
  const [leaving, patient] = [await connect(), await connect()];
  ring.partition("block", leader);
  // The proposals of one turn of the event loop form one batch.
  leader.pause();
  leaving.send("SET key old");
  patient.send("INCR count");
  await ring.settle(10);
  leader.resume();
  await ring.settle(1100);
  leaving.end();
  expect(await other.run("SET key new")).toBe("OK");
  ring.partition("unblock", leader);
  await ring.until(() => patient.text !== "");
  expect([patient.text, leaving.text]).toEqual([":1\r\n", expect.stringMatching(/^-UNKNOWN /)]);
  expect(await other.run("GET key")).toEqual("new");
});

it.each([
  ["strict", "set key 0 0 3\r\nold"],
  ["ring", "set key 0 0 3\r\nold"],
  ["strict", "gat 100 key"],
  ["ring", "gat 100 key"],
] as const)(
  "drops a memcached write that has waited for the other members: %s, %j",
  async (mode, request) => {
    const ring = await MODES[mode]({ memcached: true });
    const { member, other } = await start(ring);
    await other.run("SET key new");
    let text = "";
    const stream = await ring.dial(member, (opened) => opened, MEMCACHED_PORT);
    const received = (bytes: Uint8Array) => {
      text += latin1(bytes);
    };
    stream.start({ received, ended() {}, drained() {}, closed() {} });
    ring.partition("block", member);
    await ring.settle(900);
    stream.write(fromLatin1(`${request}\r\n`));
    await ring.settle(1100);
    stream.end(60_000);
    await ring.settle(100);
    ring.partition("unblock", member);
    await ring.until(() => text !== "");
    expect([text, await other.run("GET key"), await other.run("TTL key")]).toEqual([
      expect.stringMatching(/^SERVER_ERROR/),
      "new",
      -1,
    ]);
  },
);
