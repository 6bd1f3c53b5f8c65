// The packet channel on the ring's links, while the connection between two members is congested.
import { expect, it } from "vitest";
import type { Runtime } from "../../../../src/base/runtime.ts";
import { RingGroupLinks } from "../../../../src/cluster/peers/group-links.ts";
import type { RingLinks } from "../../../../src/cluster/peers/ring-links.ts";
import type { LinkCrypto } from "../../../../src/link/crypto.ts";
import type { LinkSession } from "../../../../src/link/link.ts";
import { LinkRequests } from "../../../../src/link/requests.ts";
import { PacketChannel } from "../../../../src/server/shards/packet-channel.ts";

const MIB = 1024 * 1024;
const MEMBERS = [{ place: "one" }, { place: "other" }];

/** One of two members. Its frames stay in its send queue until sendTo() is called. */
function memberAt(index: number) {
  const requests = new LinkRequests({ monotonic: () => 0 } as Runtime);
  const frames: Uint8Array[] = [];
  const whenDrained: (() => void)[] = [];
  const session = {
    isOpen: true,
    capability: () => 1,
    get bufferedBytes() {
      return frames.reduce((sum, { length }) => sum + length, 0);
    },
    send: (frame: Uint8Array) => void frames.push(frame.slice()),
    whenDrained: (task: () => void) => void whenDrained.push(task),
  } as unknown as LinkSession;
  const ring = {
    topology: { self: MEMBERS[index], members: MEMBERS, memberAt: () => MEMBERS[1 - index] },
    onRequest: requests.onRequest.bind(requests),
    onMembers: () => {},
    linkTo: () => session,
    longCommands: { progress: () => {} },
    tell: (_: unknown, frame: Uint8Array) => requests.tellFrame(session, frame),
  } as unknown as RingLinks;
  const tasks: (() => void)[] = [];
  const runtime = { nextTurn: (task: () => void) => void tasks.push(task) } as Runtime;
  const links = new RingGroupLinks(ring, {} as LinkCrypto, runtime);
  const received: Uint8Array[] = [];
  const channel = new PacketChannel(
    links,
    { endOfTurn: (task) => void tasks.push(task) },
    { received: (_, packet) => void received.push(packet), linkChanged: () => {} },
  );
  const take = (frame: Uint8Array) => requests.handle(session, frame);
  const endTurn = () => {
    for (const task of tasks.splice(0)) task();
  };
  const sendTo = (other: { take: typeof take }) => {
    endTurn();
    for (const frame of frames.splice(0)) other.take(frame);
    for (const task of whenDrained.splice(0)) task();
  };
  return { links, channel, received, take, endTurn, sendTo };
}

it.each([
  ["large packets", [1.25 * MIB, 1.25 * MIB, 10], 0],
  ["packets that exceed the window", [1.25 * MIB, 2.5 * MIB, 6 * MIB, 10], 0],
  ["packets beside a Raft log", [10, 20, 30], 1.25 * MIB],
])("%s arrive whole and in order on a congested link", (_, sizes, raftBytes) => {
  const [sender, receiver] = [memberAt(0), memberAt(1)];
  const to = receiver.links.self;
  const packets = sizes.map((size, number) => Buffer.alloc(size, `${number}`.padEnd(13, "-")));
  for (const packet of packets) {
    const isLast = packet === packets.at(-1);
    sender.channel.send(to, packet.subarray(0, 1), packet.subarray(1));
    if (raftBytes !== 0 && !isLast) sender.links.send(to, "raft", new Uint8Array(raftBytes));
    sender.endTurn();
  }
  for (let round = 0; round < 10; round++) {
    sender.sendTo(receiver);
    receiver.sendTo(sender);
  }
  const indexes = receiver.received.map((one) => packets.findIndex((sent) => sent.equals(one)));
  expect(indexes).toEqual([...packets.keys()]);
  expect(sender.channel.isIdle).toBe(true);
});

it("a short packet waits for only one of the long packets that may be passed", () => {
  const [one, other] = [memberAt(0), memberAt(1)];
  const send = (name: number, bytes: number, mayBePassed: boolean) =>
    one.channel.send("other", Uint8Array.of(name), new Uint8Array(bytes), mayBePassed);
  for (const name of [1, 2, 3]) send(name, 5 * MIB, true);
  send(4, 10, true);
  send(5, MIB, false);
  for (let round = 0; round < 20; round++) {
    one.sendTo(other);
    other.sendTo(one);
  }
  expect(other.received.map((packet) => [packet[0], packet.length - 1])).toEqual([
    [1, 5 * MIB],
    [4, 10],
    [5, MIB],
    [2, 5 * MIB],
    [3, 5 * MIB],
  ]);
  expect(one.channel.isIdle).toBe(true);
});
