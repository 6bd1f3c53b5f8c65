// Tests the effects of members' heartbeats, with a manual clock.
import { beforeEach, expect, it } from "vitest";
import type { Logger } from "../../../../src/base/logger.ts";
import { Peers } from "../../../../src/cluster/peers/peers.ts";
import type { Member } from "../../../../src/cluster/placement/member.ts";
import { buildTopology } from "../../../../src/cluster/placement/topology.ts";
import { DNODE_TYPE } from "../../../../src/codec/dnode.ts";
import type { DnodeSession } from "../../../../src/link/dnode/dialled-connection.ts";
import type { LinkSession } from "../../../../src/link/link.ts";
import { Heartbeats } from "../../../../src/ring/dynomite/heartbeats.ts";

const topology = buildTopology({
  tokens: "0",
  rack: "r1",
  listen: { host: "10.0.0.1", port: 8101 },
  seeds: ["10.0.0.2:8101:r2:localdc:0", "Other.Example:8101:r3:localdc:0"],
});
const [, second, third] = topology.members as [Member, Member, Member];
const { gossipSyn, gossipAck, gossipShutdown } = DNODE_TYPE;

let now: number;
let peers: Peers;
let heartbeats: Heartbeats;
let heard: string[];
let warnings: string[];

beforeEach(() => {
  now = 1_000_000;
  [heard, warnings] = [[], []];
  peers = new Peers(topology, 0);
  peers.onChange(({ kind, member }) => heard.push(`${member.rack} ${kind}`));
  const log: Logger = {
    debug() {},
    info() {},
    warn: (text) => void warnings.push(text),
    error() {},
  };
  heartbeats = new Heartbeats({
    topology,
    peers,
    log,
    runtime: { now: () => now, monotonic: () => now },
    rest: ({ rack }, ms) => heard.push(`${rack} rests ${ms}`),
    dial: ({ rack }) => heard.push(`${rack} is dialled`),
  });
});

const send = (text: string, type: number = gossipSyn) =>
  heartbeats.received(new TextEncoder().encode(text), type);

function pass(ms: number): void {
  now += ms;
  heartbeats.tick();
}

it("a member is marked dead after 18 missed heartbeat intervals, and alive at its next heartbeat", () => {
  for (let i = 0; i < 5; i++) {
    send("10.0.0.2:8101");
    pass(5000);
  }
  pass(80_000);
  expect(heartbeats.find(second)?.health).toBe("alive");
  pass(10_000);
  expect(heartbeats.find(second)).toMatchObject({
    health: "dead",
    reason: "it sends no heartbeats",
  });
  expect([heartbeats.isDoubted(second), heartbeats.isDoubted(third)]).toEqual([true, false]);
  send("10.0.0.2:8101");
  expect(heartbeats.isDoubted(second)).toBe(false);
  expect(heard).toEqual(["r2 alive", "r2 is dialled", "r2 dead", "r2 alive", "r2 is dialled"]);
});

it("a member that announces its shutdown is marked as left, even if it never sent a heartbeat", () => {
  send(" other.example:8101\n", gossipShutdown);
  expect(heartbeats.find(third)?.health).toBe("left");
  pass(1_000_000);
  expect(heard).toEqual(["r3 left", "r3 rests 30000"]);
});

it("GOSSIP_SYN is answered with GOSSIP_ACK, and GOSSIP_ACK is not answered", () => {
  const told: [number, string][] = [];
  const session = {
    tell: (type: number, text: Uint8Array) => told.push([type, new TextDecoder().decode(text)]),
    sendRouted() {},
  };
  peers.dnode(peers.of(1)!, session as unknown as DnodeSession, now);
  send("10.0.0.2:8101");
  send("10.0.0.2:8101", gossipAck);
  expect(told).toEqual([[gossipAck, "10.0.0.1:8101"]]);
  heartbeats.close();
  expect(told.slice(1)).toEqual([[gossipShutdown, "10.0.0.1:8101"]]);
});

it("a shutdown message is ignored for a member that has an open session", () => {
  peers.opened(peers.of(1)!, {} as LinkSession, now);
  expect(send("10.0.0.2:8101", gossipShutdown)).toBe(true);
  expect([heartbeats.find(second), heard]).toEqual([undefined, []]);
});

it("a heartbeat with an invalid address is rejected, and an unknown address is logged once", () => {
  for (const text of [
    "",
    "host",
    "10.0.0.2",
    "dc$r2$0,1,4,10.0.0.2",
    "10.0.0.2:99999",
    "x".repeat(999),
  ]) {
    expect(send(text), text).toBe(false);
  }
  expect([send("10.0.0.9:8101"), send("10.0.0.9:8101")]).toEqual([true, true]);
  expect(warnings).toEqual([expect.stringContaining("10.0.0.9:8101")]);
  expect(heard).toEqual([]);
});
