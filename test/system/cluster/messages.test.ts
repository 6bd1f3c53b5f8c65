// Tests PUBLISH in a ring. Subscribers at any member receive each message once, in the
// publisher's order.

import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { unfriendlyText } from "../../unfriendly-data.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { RawClient } from "../differential/raw-client.ts";
import { type Cluster, type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { restartHere, startInProcess } from "./in-process.ts";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startInProcess({ places: places(3), processes: [2], keep: true });
  await cluster.ready();
});
afterAll(() => cluster?.stop());

async function subscribed(member: ClusterMember, ...command: string[]): Promise<RawClient> {
  const client = await RawClient.connect({ host: "127.0.0.1", port: member.port });
  onTestFinished(() => client.close());
  await client.send([command]);
  return client;
}

const heard = async (client: RawClient, count: number): Promise<unknown[]> =>
  (await client.receive(count)).map((text) => (decodeReply(text) as unknown[]).at(-1));

it("delivers each message once to every member, in the sender's order", async () => {
  const subscribeAll = (...command: string[]) =>
    Promise.all(cluster.members.map((member) => subscribed(member, ...command)));
  const listeners = [
    ...(await subscribeAll("PSUBSCRIBE", "ne*")),
    ...(await subscribeAll("SUBSCRIBE", "news")),
  ];
  // Members hear of subscriptions in their order: one that knows the second kind knows the first.
  for (const member of cluster.members) {
    const known = async () =>
      Number((await member.send(["PUBSUB", "NUMSUB", "news"]))[0]!.at(-3)) === 3;
    await until(known);
  }
  const senders = cluster.members.map((member, i) =>
    member.send(...Array.from({ length: 500 }, (_, n) => ["PUBLISH", "news", `${i}:${n}`])),
  );
  const counts = await Promise.all(senders);
  expect(new Set(counts.flat())).toEqual(new Set([":6\r\n"]));
  for (const listener of listeners) {
    const messages = (await heard(listener, 1500)) as string[];
    for (let i = 0; i < 3; i++) {
      const own = messages.filter((text) => text.startsWith(`${i}:`));
      expect(own).toEqual(Array.from({ length: 500 }, (_, n) => `${i}:${n}`));
    }
  }
  const names = await Promise.all(
    cluster.members.map((member) => member.send(["PUBSUB", "CHANNELS"])),
  );
  expect(names.flat().map((reply) => decodeReply(reply!))).toEqual([["news"], ["news"], ["news"]]);
});

it("replicates the writes of a pipeline together, although a message follows each", async () => {
  const member = cluster.members[0]!;
  const listener = await subscribed(member, "SUBSCRIBE", "changed");
  const replicatedBytes = async () => {
    const [info] = await member.send(["INFO", "stats"]);
    const totals = [...info!.matchAll(/total_net_repl_(?:in|out)put_bytes:(\d+)/g)];
    return Number(totals[0]![1]) + Number(totals[1]![1]);
  };
  const numbers = Array.from({ length: 500 }, (_, n) => `${n}`);
  const before = await replicatedBytes();
  await member.send(
    ...numbers.flatMap((n) => [
      ["INCR", "n"],
      ["PUBLISH", "changed", n],
    ]),
  );
  expect(await heard(listener, numbers.length)).toEqual(numbers);
  // A round of replication for each write takes more than 300 bytes.
  expect(((await replicatedBytes()) - before) / numbers.length).toBeLessThan(100);
});

it("keeps the sender's order if some messages are large", async () => {
  const [one, two] = cluster.members as [ClusterMember, ClusterMember];
  const listener = await subscribed(two, "SUBSCRIBE", "long");
  // The reply to SUBSCRIBE does not wait until other members know the subscription.
  await until(async () => (await one.send(["PUBSUB", "NUMSUB", "long"]))[0]!.endsWith(":1\r\n"));
  const texts = [100, 5_000_000, 100, 2_000_000].map((size, at) => unfriendlyText(at, size));
  await one.send(...texts.map((text) => ["PUBLISH", "long", text]));
  expect(await heard(listener, 4)).toEqual(texts);
});

it("forgets the subscribers of a killed member, and learns of new ones after its restart", async () => {
  const [one, , three] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await subscribed(three, "SUBSCRIBE", "room");
  const count = async () => decodeReply((await one.send(["PUBLISH", "room", "x"]))[0]!);
  await until(async () => (await count()) === 1);
  await three.kill();
  await until(async () => (await count()) === 0);
  await restartHere(three);
  await three.ready();
  const listener = await subscribed(three, "SUBSCRIBE", "room");
  await until(async () => (await count()) === 1);
  expect((await heard(listener, 1))[0]).toBe("x");
});
