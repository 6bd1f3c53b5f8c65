// Tests that every path of a command marks its refusal, and that no value counts as a refusal.
import { expect, it } from "vitest";
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import { markRefusal } from "../../../../src/engine/refusals.ts";
import { leadersFirst, RawClient, startCluster } from "./watched-cluster.ts";

const PIPELINES = [
  ["GET key"],
  ["SET key 1"],
  ["INCR counter"],
  ["PING", "HSET hash a 1", "HGETALL hash"],
  ["SORT list STORE list", "SORT list STORE list"],
  ["MULTI", "INCR counter", "EXEC"],
  ["WATCH key"],
  ["BLPOP jobs 1"],
  ["EVAL return(1) 1 key"],
  ["FLUSHDB"],
];

it.each([
  ["strict", "READONLY"],
  ["ring", "RINGLET CONSISTENCY DC_ONE DC_ONE"],
] as const)(
  "a %s member closes refused clients, whatever its values contain",
  async (mode, stale) => {
    const ring = await startCluster(mode);
    const node = leadersFirst(ring).at(-1)!;
    const connect = () => RawClient.connect(ring, node);
    // Output is written in parts of a multiple of 16 bytes, which may begin at any line of these values.
    const lines = "-CLUSTERDOWN a\r\n".repeat(80_000);
    const reader = await connect();
    reader.send(["SET", "value", `${"x".repeat(6)}${lines}`], ["SET", "plain", lines], stale);
    await ring.until(() => reader.text === "+OK\r\n".repeat(3));
    const clients = [];
    for (const _ of [...PIPELINES, ...PIPELINES]) clients.push(await connect());

    // The first half is refused after a wait, and the second half at once.
    ring.partition("block", node);
    for (const [index, client] of clients.entries()) {
      if (index === PIPELINES.length) await ring.settle(8000);
      client.send(...PIPELINES[index % PIPELINES.length]!);
    }
    reader.send("GET value", "GET plain");
    await ring.settle(3000);
    expect(clients.filter(({ isClosed }) => !isClosed).map(({ text }) => text)).toEqual([]);
    expect(reader.text.length).toBeGreaterThan(2 * lines.length);
    expect(reader.isClosed).toBe(false);
  },
);

it("a member closes the clients whose commands no shard has run", async () => {
  const ring = await startCluster("shards");
  const node = leadersFirst(ring).at(-1)!;
  // These keys are in different shards.
  const clients = new Map<string, RawClient>();
  for (const key of ["a", "b"]) clients.set(key, await RawClient.connect(ring, node));
  await ring.cutOff(node);
  for (const [key, client] of clients) client.send(`SET ${key} 1`, `GET ${key}`);
  await ring.settle(12_000);
  expect([...clients.values()].map(({ isClosed }) => isClosed)).toEqual([true, true]);
});

it.each([
  ["+OK\r\n-CLUSTERDOWN no majority\r\n", true],
  ["-UNKNOWN CLUSTERDOWN no majority\r\n", true],
  ["-EXECABORT Transaction discarded because of: CLUSTERDOWN no majority\r\n", true],
  ["-ERR Peer: Peer Node is not connected (1 of 1)\r\n", true],
  ["-WRONGTYPE Operation against a key\r\n", false],
  ["$18\r\n\r\n-CLUSTERDOWN abc\r\n", false],
  ["$1000\r\n\r\n-CLUSTERDOWN abc\r\n", false],
])("%j has a refusal: %s", (replies, isRefusal) => {
  const origin = { mayBeRefused: true, isRefused: false, isGone: false, untilChecked() {} };
  markRefusal(origin as never, fromLatin1(replies));
  expect(origin.isRefused).toBe(isRefusal);
});
