// Tests subscribers and publishers that are connected to different members, in simulated clusters.
import { describe, expect, it, vi } from "vitest";
import { EXCHANGE_WAIT_MS } from "../../../../src/cluster/messages/exchanges.ts";
import { REQUEST_KIND } from "../../../../src/cluster/ring-api.ts";
import { breadth } from "../../../breadth.ts";
import type { TestClient } from "../../server/node-under-test.ts";
import { LATENCY_MS, MODES, range, requests, start, strict, times } from "./cluster-clients.ts";

/** Returns the words of replies and pushes. */
const wordsOf = (output: string): string =>
  output
    .split("\r\n")
    .filter((line) => !/^([$*>]|$)/.test(line))
    .join(" ");

async function startClients(...options: Parameters<typeof start>) {
  const cluster = await start(...options);
  /** Sends commands, and returns the words of the output as soon as they end with `last`. */
  async function call(client: TestClient, commands: string, last: string): Promise<string> {
    if (commands !== "") client.sendBytes(requests(commands));
    let output = "";
    const hasEnded = () => {
      output += client.take();
      return wordsOf(output).endsWith(last);
    };
    if (!hasEnded())
      expect(await cluster.world.until(hasEnded, 2000), `${commands}: ${output}`).toBe(true);
    return wordsOf(output);
  }
  return { ...cluster, call };
}

const LEAVING = [
  ["SUBSCRIBE", "PUBLISH", "UNSUBSCRIBE", "message news a unsubscribe news :0"],
  ["PSUBSCRIBE", "PUBLISH", "PUNSUBSCRIBE news", "pmessage news news a punsubscribe news :0"],
  ["SSUBSCRIBE", "SPUBLISH", "SUNSUBSCRIBE", "smessage news a sunsubscribe news :0"],
  ["SUBSCRIBE", "PUBLISH", "PING, RESET", "message news a +RESET"],
  ["SUBSCRIBE", "PUBLISH", "QUIT", "message news a +OK"],
] as const;

describe.each(breadth(MODES.slice(0, 2), MODES))("in %s", (_, options) => {
  it("PUBLISH counts and reaches exactly the confirmed subscribers of other members", async () => {
    const { nodes, connect, ask, call, roundTrips } = await startClients(options);
    const publisher = connect(nodes[0]);
    for (const protocol of [2, 3]) {
      for (const [subscribe, publish, leave, expected] of LEAVING) {
        const subscriber = connect(nodes.at(-1)!);
        await ask(subscriber, `HELLO ${protocol}`);
        await call(subscriber, `${subscribe} news`, ":1");
        // The reply needs no round trip.
        expect(publisher.raw(publish, "news", "a")).toBe(":1\r\n");
        const output = await call(subscriber, leave, expected.split(" ").at(-1)!);
        expect(output.replace(/^\+?pong /i, "")).toBe(expected);
        expect(publisher.raw(publish, "news", "b")).toBe(":0\r\n");
        await roundTrips(1);
        expect([subscriber.take(), subscriber.closed]).toEqual(["", leave === "QUIT"]);
      }
    }
  });
});

it("pipelines keep their order, and share their round trips with other clients", async () => {
  const { world, nodes, connect, ask, call } = await startClients();
  const [publisher, first] = [connect(nodes[0]), connect(nodes[1])];
  const others = range(20).map(() => connect(nodes[1]));
  const request = vi.spyOn(nodes[1].served!.node.ring!, "request");
  const startMs = world.nowMs;
  for (const client of others) client.send(["SUBSCRIBE", "news"]);
  await call(first, times(50, "SUBSCRIBE c#"), ":50");
  expect(publisher.raw("PUBLISH", "c49", "a")).toBe(":1\r\n");
  for (const client of others) client.send(["UNSUBSCRIBE"]);
  expect(await call(first, `${times(50, "UNSUBSCRIBE c#")}, ECHO end`, "end")).toBe(
    `message c49 a ${range(50)
      .map((i) => `unsubscribe c${i} :${49 - Number(i)}`)
      .join(" ")} end`,
  );
  expect((world.nowMs - startMs) / (2 * LATENCY_MS)).toBeLessThan(4);
  expect(request.mock.calls.filter(([, kind]) => kind === REQUEST_KIND.messages)).toHaveLength(6);

  // An UNSUBSCRIBE that arrives during a wait is not covered by that wait.
  await call(first, "SUBSCRIBE a b", ":2");
  first.send(["UNSUBSCRIBE", "a"]);
  await world.advance(1.5 * LATENCY_MS);
  publisher.raw("PUBLISH", "b", "late");
  expect(await call(first, "UNSUBSCRIBE b", ":0")).toContain("message b late");

  await ask(first, "HELLO 3, SUBSCRIBE news");
  publisher.raw("PUBLISH", "news", "queued");
  expect(await ask(first, "MULTI, UNSUBSCRIBE, EXEC")).toContain("queued");
});

it("a new subscription receives messages before it is confirmed", async () => {
  const { nodes, connect, call } = await startClients();
  const subscriber = connect(nodes[0]);
  subscriber.send(["SUBSCRIBE", "news"]);
  connect(nodes[0]).raw("PUBLISH", "news", "a");
  expect(await call(subscriber, "", "news a")).toBe("subscribe news :1 message news a");
  // A client that closes its side still gets the confirmation.
  subscriber.send(["SUBSCRIBE", "more"]);
  subscriber.endInput();
  expect(wordsOf(subscriber.take())).toBe("subscribe more :2");
});

it("a frozen member delays one change, and is waited for again after it has thawed", async () => {
  const { world, nodes, connect, call, roundTrips } = await startClients();
  const subscriber = connect(nodes[1]);
  const msFor = async (commands: string, last: string) => {
    const startMs = world.nowMs;
    await call(subscriber, commands, last);
    return world.nowMs - startMs;
  };
  await call(subscriber, "SUBSCRIBE a b c d", ":4");
  nodes[0].pause();
  expect(await msFor("UNSUBSCRIBE a", ":3")).toBeLessThan(EXCHANGE_WAIT_MS + 5 * LATENCY_MS);
  connect(nodes[2]).raw("PUBLISH", "b", "from the third");
  expect(await call(subscriber, "UNSUBSCRIBE b", ":2")).toContain("from the third");
  expect(await msFor("UNSUBSCRIBE c", ":1")).toBeLessThan(5 * LATENCY_MS);
  nodes[0].resume();
  await roundTrips(2);
  nodes[2].crash("process");
  connect(nodes[0]).raw("PUBLISH", "d", "thawed");
  expect(await call(subscriber, "UNSUBSCRIBE d", ":0")).toContain("thawed");
});

it("UNSUBSCRIBE and PUBLISH follow the messages of scripts and the notifications of writes", async () => {
  // The leader announces a commit later than a round trip takes here.
  const { nodes, connect, ask, call } = await startClients({
    ...strict(false),
    latencyMs: () => 0.1,
  });
  const memberThat = (leads: boolean) =>
    connect(nodes.find(({ served }) => served!.dispatcher.strict!.group.leads === leads)!);
  const [writer, subscriber] = [memberThat(true), memberThat(false)];
  await call(subscriber, "SUBSCRIBE news", ":1");
  await ask(writer, "EVAL redis.call('PUBLISH','news','script') 0");
  expect(await call(subscriber, "UNSUBSCRIBE", ":0")).toContain("script");
  await ask(writer, "CONFIG SET notify-keyspace-events K$");
  await call(subscriber, "SUBSCRIBE news __keyspace@0__:k", ":2");
  await ask(writer, "SET k v, PUBLISH news after");
  expect(await call(subscriber, "", "after")).toBe(
    "message __keyspace@0__:k set message news after",
  );
  await ask(writer, "SET k v");
  expect(await call(subscriber, "UNSUBSCRIBE", ":0")).toContain("__keyspace@0__:k set");
});
