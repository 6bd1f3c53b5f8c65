// Tests long-running commands. Other clients are served while they run, and their own connection
// gets its replies in order.

import { once } from "node:events";
import { createConnection } from "node:net";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { encodeRequest } from "../../unit/store/harness.ts";
import { RawClient } from "../differential/raw-client.ts";
import { type RunningNode, startNode } from "../helpers/harness.ts";

const KEYS = 200_000;
const FIELDS = 100_000;

let node: RunningNode;
beforeAll(async () => {
  node = await startNode({ keep: true });
  const client = await connect();
  await client.send([["DEBUG", "POPULATE", KEYS]]);
  await client.send(hash("long", FIELDS));
  for (let i = 0; i < FIELDS; i += 1000) {
    const words = Array.from({ length: 1000 }, (_, j) => `element:${i + j}`);
    const scored = words.flatMap((word, j) => [String(i + j), word]);
    await client.send([
      ["SADD", "set", ...words],
      ["RPUSH", "list", ...words],
      ["ZADD", "sorted", ...scored],
    ]);
  }
  client.close();
});
afterAll(() => node.stop());

function connect({ host, port }: { host: string; port: number } = node): Promise<RawClient> {
  return RawClient.connect({ host, port, noDelay: true });
}

/** Commands that make a hash. */
function hash(key: string, fields: number): string[][] {
  return Array.from({ length: fields / 1000 }, (_, i) => {
    const pairs = Array.from({ length: 1000 }, (_, j) => [`field:${i * 1000 + j}`, `value:${j}`]);
    return ["HSET", key, ...pairs.flat()];
  });
}

/**
 * Sends commands as a pipeline. Resolves to everything received up to "the end", one character per
 * byte.
 */
function sendAll(commands: readonly string[][]): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = createConnection({ host: node.host, port: node.port });
    const parts: Buffer[] = [];
    socket.on("error", reject);
    socket.on("data", (part) => {
      parts.push(part);
      if (!Buffer.concat(parts.slice(-2)).subarray(-20).includes("the end")) return;
      socket.destroy();
      resolve(Buffer.concat(parts).toString("latin1"));
    });
    const requests = [...commands, ["ECHO", "the end"]].map(encodeRequest);
    socket.write(requests.join(""), "latin1");
  });
}

/**
 * Sends commands as a pipeline, and returns how many commands of other clients ran between the
 * first and the last.
 */
async function ranBetween(commands: readonly string[][]): Promise<number> {
  const other = createConnection({ host: node.host, port: node.port });
  onTestFinished(() => void other.destroy());
  // The other client sends its next command as soon as it has a reply.
  const increment = () => other.write(encodeRequest(["INCR", "others"]));
  other.on("data", increment);
  increment();
  await once(other, "data");
  const replies = await sendAll([["INCR", "others"], ...commands, ["INCR", "others"]]);
  other.destroy();
  const [first, last] = [/^:(\d+)\r/m.exec(replies)!, /:(\d+)\r\n\$7\r\nthe end/.exec(replies)!];
  return Number(last[1]) - Number(first[1]) - 1;
}

const LONG: [string, string[]][] = [
  ["KEYS", ["KEYS", "*"]],
  ["KEYS with a pattern", ["KEYS", "*99"]],
  ["HGETALL", ["HGETALL", "long"]],
  ["HKEYS", ["HKEYS", "long"]],
  ["HVALS", ["HVALS", "long"]],
  ["SCAN with a large COUNT", ["SCAN", "0", "COUNT", "1000000"]],
  ["HRANDFIELD", ["HRANDFIELD", "long", "60000"]],
  ["SMEMBERS", ["SMEMBERS", "set"]],
  ["LRANGE", ["LRANGE", "list", "0", "-1"]],
  ["ZRANGE", ["ZRANGE", "sorted", "0", "-1", "WITHSCORES"]],
  ["ZREVRANGEBYSCORE", ["ZREVRANGEBYSCORE", "sorted", "+inf", "-inf"]],
  ["HSCAN with a large COUNT", ["HSCAN", "long", "0", "COUNT", "1000000"]],
  ["SORT", ["SORT", "list", "ALPHA", "DESC"]],
  ["SORT with STORE", ["SORT", "set", "ALPHA", "STORE", "stored"]],
  ["SUNIONSTORE", ["SUNIONSTORE", "stored", "set"]],
  ["ZUNIONSTORE", ["ZUNIONSTORE", "stored", "1", "sorted"]],
  ["ZRANGESTORE", ["ZRANGESTORE", "stored", "sorted", "0", "-1"]],
  [
    "GEOSEARCH",
    ["GEOSEARCH", "sorted", "FROMLONLAT", "0", "0", "BYRADIUS", "30000", "KM", "WITHDIST"],
  ],
];

/** Those that take out what they tell. */
const POPPING: [string, string, string[]][] = [
  ["LPOP", "list", ["LPOP", "popped", "90000"]],
  ["RPOP", "list", ["RPOP", "popped", "100000"]],
  ["SPOP", "set", ["SPOP", "popped", "90000"]],
  ["ZPOPMIN", "sorted", ["ZPOPMIN", "popped", "90000"]],
  ["LMPOP", "list", ["LMPOP", "1", "popped", "LEFT", "COUNT", "90000"]],
];

it.each(LONG)(
  "%s lets other clients run meanwhile, and keeps the order of its own connection",
  async (_, command) => {
    // On a busy machine, the others may have had nothing to run just then.
    while ((await ranBetween([command])) === 0);
  },
);

it.each(POPPING)(
  "%s of very many elements lets other clients run meanwhile",
  async (_, from, command) => {
    const client = await connect();
    onTestFinished(() => client.close());
    do await client.send([["COPY", from, "popped", "REPLACE"]]);
    while ((await ranBetween([command])) === 0);
  },
);

it("long commands return complete replies over TCP, HTTP and the in-process API", async () => {
  const free = { host: "127.0.0.1", port: 0 };
  const embedded: Node = await createNode({ listen: free, webListen: free });
  onTestFinished(() => embedded.close());
  const client = await connect(embedded.address!);
  onTestFinished(() => client.close());
  await client.send(hash("long", 50_000));
  await client.send([["DEBUG", "POPULATE", 50_000]]);
  const ask = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${embedded.webAddress!.port}/${path}`);
    return ((await response.json()) as { result: string[] }).result;
  };
  const fields = Array.from({ length: 50_000 }, (_, i) => `field:${i}`).sort();
  const keys = ["long", ...Array.from({ length: 50_000 }, (_, i) => `key:${i}`)].sort();
  const [overTcp] = await client.send([["HKEYS", "long"]]);
  expect(overTcp!.match(/field:\d+/g)!.sort()).toEqual(fields);
  expect((await ask("hkeys/long")).sort()).toEqual(fields);
  expect((await ask("keys/*")).sort()).toEqual(keys);
  const text = new TextDecoder();
  const told = (await embedded.execute(["KEYS", "*"])) as Uint8Array[];
  expect(told.map((key) => (typeof key === "string" ? key : text.decode(key))).sort()).toEqual(
    keys,
  );
});

it("long commands in MULTI run without interleaving other clients", async () => {
  for (const [, command] of LONG) {
    const within = [["MULTI"], ["INCR", "others"], command, ["INCR", "others"], ["EXEC"]];
    const replies = await sendAll(within);
    const counts = [...replies.matchAll(/^:(\d{1,15})\r$/gm)].map(([, count]) => Number(count));
    expect(counts.at(-1)! - counts[0]!).toBe(1);
  }
});
