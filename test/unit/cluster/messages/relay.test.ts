// Tests that Pub/Sub messages travel around a broken or slow link, at most once and in order.
import { expect, it, vi } from "vitest";
import { FrameQueue } from "../../../../src/cluster/messages/frame-queue.ts";
import { places, type SimNode } from "../../../../src/sim/cluster.ts";
import { SharedLink } from "../../../../src/sim/network/shared-link.ts";
import { breadth } from "../../../breadth.ts";
import { type Mode, startCluster } from "../../doors/watch/watched-cluster.ts";
import {
  type Connection,
  QUORUM,
  SIX,
  SimulatedRing,
  THREE,
  TWO_DATACENTERS,
} from "../../ring/simulated-ring.ts";

const textsAt = ({ replies }: Connection) => replies.map((message) => (message as string[]).at(-1));
const memberOf = (from: SimNode, to: SimNode) =>
  from.served!.node.ring!.topology.members.find(({ address }) => address.host === to.host)!;
const linkBetween = (from: SimNode, to: SimNode) =>
  from.served!.node.ring!.linkTo(memberOf(from, to));
const isRelayed = (from: SimNode, to: SimNode) =>
  from.served!.node.messages!.isRelayed(memberOf(from, to));

/** Starts a ring with a publisher at its first member and a subscriber at its last. */
async function start(shape = THREE, mode?: Mode) {
  const ring = await (mode ? startCluster(mode, {}, shape) : SimulatedRing.start(shape));
  const [from, third, to] = [ring.nodes[0]!, ring.nodes[1]!, ring.nodes.at(-1)!];
  const [publisher, subscriber] = [await ring.connect(from), await ring.connect(to)];
  await subscriber.run("SUBSCRIBE news");
  const sent: string[] = [];
  /** Publishes a numbered message every 100 ms. */
  const publishFor = async (ms: number, bytes = 0) => {
    for (let passed = 0; passed < ms; passed += 100) {
      sent.push(String(sent.length).padEnd(bytes, "."));
      publisher.send(`PUBLISH news ${sent.at(-1)}`);
      await ring.settle(100);
    }
  };
  const link = (how: "block" | "unblock") => {
    ring.network[how](from.host, to.host);
    ring.network[how](to.host, from.host);
  };
  const cut = async () => {
    link("block");
    await ring.until(() => !linkBetween(from, to) && !linkBetween(to, from));
  };
  return { ring, from, third, to, publisher, subscriber, sent, publishFor, link, cut };
}

it.each([
  ["in both directions", THREE, [true, true]],
  ["towards the subscriber", THREE, [true, false]],
  ["towards the publisher", THREE, [false, true]],
  ["between two datacenters", TWO_DATACENTERS, [true, true]],
  ...breadth([], [["in a ring of six", SIX, [true, true]] as const]),
])(
  "every message arrives once and in order around a link that is cut %s",
  async (_, shape, cuts) => {
    const { ring, from, to, publisher, subscriber, sent, publishFor } = await start(shape);
    const link = (how: "block" | "unblock") => {
      if (cuts[0]) ring.network[how](from.host, to.host);
      if (cuts[1]) ring.network[how](to.host, from.host);
    };
    await publishFor(500);
    link("block");
    await publishFor(3500);
    expect(textsAt(subscriber)).toEqual(sent);
    await publishFor(3000);
    link("unblock");
    while (isRelayed(from, to) && sent.length < 200) await publishFor(100);
    await publishFor(500);
    expect(isRelayed(from, to)).toBe(false);
    expect(textsAt(subscriber)).toEqual(sent);
    expect(publisher.replies).toEqual(sent.map(() => 1));
  },
);

it("a member that returns from an outage relays to one that it had found dead", async () => {
  const { ring, from, third, to, subscriber, sent, publishFor, link } = await start();
  const toThird = (how: "block" | "unblock") => {
    ring.network[how](from.host, third.host);
    ring.network[how](third.host, from.host);
  };
  link("block");
  toThird("block");
  await ring.settle(13_000);
  toThird("unblock");
  await ring.until(() => isRelayed(to, from));
  await ring.settle(2000);
  await publishFor(1000);
  expect(textsAt(subscriber)).toEqual(sent);
});

it("messages pass around a cut link between the members of two strict shards", async () => {
  const { subscriber, sent, publishFor, link } = await start(SIX, "shards");
  link("block");
  await publishFor(3500);
  expect(textsAt(subscriber)).toEqual(sent);
});

it("messages pass through a third datacenter if all links between two others are cut", async () => {
  const { ring, to, subscriber, sent, publishFor } = await start(places({ a: 4, b: 1, c: 1 }));
  for (const near of ring.nodes.slice(0, 4)) ring.network.block(near.host, to.host);
  await publishFor(3500);
  expect(textsAt(subscriber)).toEqual(sent);
});

it("the frames that are retained for a link that confirms nothing are bounded", () => {
  const queue = new FrameQueue();
  const frame = new Uint8Array(1024 * 1024);
  for (let i = 0; i < 100; i++) {
    queue.add(frame);
    queue.advance();
    queue.limitRetained(0);
  }
  expect(queue.end - queue.oldest).toBe(16);
});

it("messages that a slow link delivers late are not delivered again", async () => {
  const { ring, from, to, subscriber, sent, publishFor } = await start();
  const slow = new SharedLink();
  slow.bytesPerSecond = 10_000;
  ring.network.route(from.host, to.host, slow);
  const session = linkBetween(from, to);
  await publishFor(5000, 3000);
  expect(isRelayed(from, to)).toBe(true);
  expect(textsAt(subscriber)).toEqual(sent);
  slow.bytesPerSecond = Number.POSITIVE_INFINITY;
  while (isRelayed(from, to) && sent.length < 200) await publishFor(100);
  await publishFor(500);
  expect(linkBetween(from, to)).toBe(session);
  expect(textsAt(subscriber)).toEqual(sent);
});

it("messages that the third member delivers late are not delivered again", async () => {
  const { ring, from, third, to, subscriber, sent, publishFor, link } = await start();
  link("block");
  await publishFor(3000);
  ring.network.block(third.host, to.host);
  link("unblock");
  await publishFor(3000);
  expect(isRelayed(from, to)).toBe(false);
  expect(textsAt(subscriber)).toEqual(sent);
  ring.network.unblock(third.host, to.host);
  await publishFor(500);
  expect(textsAt(subscriber)).toEqual(sent);
});

it("pieces that the third member drops are sent again, also those of a long message", async () => {
  const { ring, third, to, publisher, subscriber, cut } = await start();
  await cut();
  const texts = ["first", "long".repeat(400_000), "last"];
  const isCongested = vi.spyOn(linkBetween(third, to)!, "queuedBytes", "get");
  for (const bytes of [1e9, 0, 0, 0, 1e9]) isCongested.mockReturnValueOnce(bytes);
  for (const text of texts) await publisher.run(`PUBLISH news ${text}`);
  await ring.settle(1000);
  expect(textsAt(subscriber).map((text) => texts.indexOf(text!))).toEqual([0, 1, 2]);
});

it("subscriptions that change during the break are counted at once, and get their messages", async () => {
  const { ring, to, publisher, subscriber, cut } = await start();
  await cut();
  const late = await ring.connect(to);
  ring.network.delay(to.host, ring.nodes[1]!.host, 50);
  ring.network.delay(ring.nodes[1]!.host, ring.nodes[0]!.host, 100);
  await late.run("PSUBSCRIBE n*", "SSUBSCRIBE shard");
  expect(await publisher.run("SPUBLISH shard a")).toBe(1);
  expect(await publisher.run("PUBLISH news b")).toBe(2);
  expect(await subscriber.run("UNSUBSCRIBE")).toEqual(["message", "news", "b"]);
  await subscriber.read();
  expect(await publisher.run("PUBLISH news c")).toBe(1);
  await ring.settle();
  expect(textsAt(late)).toEqual(["a", "b", "c"]);
  to.crash("process");
  await ring.settle(4000);
  expect(await publisher.run("PUBLISH news d")).toBe(0);
});

it("a reset connection and a restart during the break repeat no message", async () => {
  const { ring, from, to, publisher, subscriber, sent, publishFor, link } = await start();
  await publishFor(300);
  link("block");
  linkBetween(from, to)!.close("test");
  await publishFor(1500);
  expect(textsAt(subscriber)).toEqual(sent);

  // The old process gets these messages, but its acknowledgements do not return.
  ring.network.block(to.host, ring.nodes[1]!.host);
  await publishFor(300);
  expect(textsAt(subscriber)).toEqual(sent);
  to.crash("process");
  ring.network.unblock(to.host, ring.nodes[1]!.host);
  to.start();
  await ring.until(() => to.served?.node.ring?.refusal === undefined);
  const next = await ring.connect(to);
  await next.run("SUBSCRIBE news");
  await ring.settle(3000);
  expect(await publisher.run("PUBLISH news again")).toBe(1);
  await ring.settle();
  expect(textsAt(next)).toEqual(["again"]);
});

it("keyspace notifications follow the setting of the member behind the break, and arrive once", async () => {
  const ring = await SimulatedRing.start(THREE, QUORUM);
  const [executor] = ring.executorFirst("k");
  for (const apart of ring.nodes.filter((node) => node !== executor)) {
    const [writer, subscriber] = [await ring.connect(executor), await ring.connect(apart)];
    ring.network.block(executor.host, apart.host);
    await ring.until(() => !linkBetween(executor, apart) && !linkBetween(apart, executor));
    await subscriber.run("CONFIG SET notify-keyspace-events K$x", "SUBSCRIBE __keyspace@0__:k");
    await writer.run("SET k v PX 1500");
    // The member behind the break fetches the key, and then expires its own copy.
    expect(await (await ring.connect(apart)).run("GET k")).toBe("v");
    await ring.settle(2500);
    expect(textsAt(subscriber)).toEqual(["set", "expired"]);
    await (await ring.connect(apart)).run("CONFIG|SET|notify-keyspace-events|");
    ring.network.unblock(executor.host, apart.host);
    await ring.whole();
  }
});

it("nothing is relayed in a healthy cluster, after a pause or in a restart", async () => {
  const { ring, from, to, subscriber, sent, publishFor } = await start();
  for (const node of [to, from]) {
    node.pause();
    await publishFor(2500);
    node.resume();
    await publishFor(1000);
  }
  expect(textsAt(subscriber)).toEqual(sent);
  to.crash("process");
  await ring.settle(500);
  to.start();
  await ring.whole();
  expect(ring.cluster.log.filter((line) => JSON.stringify(line).includes("relayed"))).toEqual([]);
});
