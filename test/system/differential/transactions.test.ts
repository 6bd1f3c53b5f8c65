/**
 * Runs random pipelines of transactions on redis-server, a standalone node, strict databases and a ring.
 * Whole transactions take the fast paths, and commands that are sent one by one are dispatched.
 * Both must have the same replies, data and keyspace notifications, however the input is split.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { encodeRequest } from "../../unit/store/harness.ts";
import { startNodes } from "../strict/targets.ts";
import { RawClient } from "./raw-client.ts";
import { REDIS_IS_MISSING, RedisServer, redisServerPath } from "./redis-server.ts";

type Words = string[];
type Send = (client: RawClient, commands: Words[]) => Promise<string[]>;

const lines = (text: string): Words[] => text.split(/, |\n/).map((line) => line.split(" "));
const below = (bound: number): number => Math.floor(Math.random() * bound);
const oneOf = <T>(items: readonly T[]): T => items[below(items.length)]!;

const READS = lines(
  `GET s, get n, MGET s n l, LRANGE l 0 -1, HGET h f, ZSCORE z m, GET l, EXISTS s z`,
);
const WRITES = lines(`SET s #, SET s # EX 900, INCR n, INCR l, EXPIRE n 900, APPEND s #, DEL s n
LPUSH l #, RPOP l, HSET h f #, HDEL h f, ZADD z # m, ZREM z m, MSET s # n #, SET s # NO, GETDEL s`);
/** Commands that the kernel does not run, or that end or abort a transaction. */
const RARE = lines(`PING, INCRBYFLOAT n 1, EXPIRE s 900 NX, ZADD z 0x10 m, GET secret, GET, SET s
NOSUCH, MULTI, EXEC, DISCARD, MULTI now, WATCH s, SELECT 0, STRLEN s, BRPOP l 0.001, BLPOP s 0.001`);
const CONTENTS = lines("GET s, GET n, LRANGE l 0 -1, HGETALL h, ZSCORE z m");

function randomPipeline(): Words[] {
  const some = (count: number, from: readonly Words[]): Words[] =>
    Array.from({ length: count }, () =>
      oneOf(below(20 + 2 * count) === 0 ? RARE : from).map((word) =>
        word.replace("#", `${below(1000)}`),
      ),
    );
  const parts = Array.from({ length: 1 + below(6) }, () => {
    const from = below(3) === 0 ? READS : [...READS, ...WRITES];
    const before = [...some(below(2), RARE), ...some(below(3), from)];
    // The kernel parses 32 commands at a time.
    const body = some(below(8) === 0 ? 30 + below(10) : below(5), from);
    return [...before, [oneOf(["MULTI", "multi"])], ...body, ["EXEC"]];
  });
  return [...parts.flat(), ["UNWATCH"], ...CONTENTS];
}

/**
 * Creates a key before WATCH if a DEL follows. In a cluster, DEL of a missing watched key aborts
 * the transaction, which is a documented difference from Redis.
 */
const withWatchedKeys = (commands: Words[]): Words[] =>
  commands.flatMap((words, at) => {
    const isDeleted = words[0] === "WATCH" && commands.slice(at).some(([name]) => name === "DEL");
    return isDeleted ? [["SETNX", words[1]!, "0"], words] : [words];
  });

const whole: Send = (client, commands) => client.send(commands);

const oneByOne: Send = async (client, commands) => {
  const replies: string[] = [];
  for (const words of commands) replies.push(...(await client.send([words])));
  return replies;
};

async function splitAt(client: RawClient, commands: Words[], at: number): Promise<string[]> {
  const bytes = commands.map(encodeRequest).join("");
  client.write(bytes.slice(0, at % bytes.length));
  await nextTurn();
  await nextTurn();
  client.write(bytes.slice(at % bytes.length));
  return client.receive(commands.length);
}

const split: Send = (client, commands) => splitAt(client, commands, below(1e6));

/** Redis versions word these errors differently. */
const comparable = (replies: string[]): string[] =>
  replies.map((reply) => reply.replace(/(?:EXECABORT.*)?NOPERM.*/g, "NOPERM"));

const USERS = lines(`ACL SETUSER some on nopass ~s ~n ~l ~h ~z +@all -strlen
ACL SETUSER nomulti on nopass ~* +@all -multi, ACL SETUSER noexec on nopass ~* +@all -exec`);

const RING = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;

describe.each([
  { name: "a standalone node", members: 1, options: {} },
  { name: "a strict cluster", members: 3, options: { strict: "all" } },
  { name: "a ring", members: 3, options: RING },
])("transactions on $name", ({ members, options }) => {
  let nodes: Node[];
  beforeAll(async () => {
    nodes = await startNodes(members, options);
  });
  afterAll(() => Promise.all(nodes.map((node) => node.close())));

  /** Connects to each member, so that both the leader and its followers are tested. */
  async function connect(): Promise<RawClient[]> {
    const clients = await Promise.all(
      nodes.map(({ address }) => RawClient.connect({ ...address, noDelay: true })),
    );
    for (const client of clients) onTestFinished(() => client.close());
    await clients[0]!.send([["FLUSHALL"]]);
    return clients;
  }

  async function configure(name: string, value: string): Promise<void> {
    const [client] = await connect();
    const before = (await client!.send([["CONFIG", "GET", name]]))[0]!.split("\r\n")[4]!;
    const set = async (to: string) => {
      for (const node of nodes) await node.execute(["CONFIG", "SET", name, to]);
    };
    await set(value);
    onTestFinished(() => set(before));
  }

  const run = (send: Send, client: RawClient, commands: Words[]) =>
    client.send(lines("DEL s n l h z")).then(() => send(client, commands));

  it.for([
    { user: "default", protocol: "2", rounds: breadth(3, 40) },
    { user: "some", protocol: "3", rounds: breadth(3, 40) },
    { user: "nomulti", protocol: "2", rounds: 2 },
    { user: "noexec", protocol: "2", rounds: 2 },
  ])("reply like Redis for the user $user", async ({ user, protocol, rounds }, { skip }) => {
    skip(redisServerPath === undefined, REDIS_IS_MISSING);
    const redis = await RedisServer.start();
    onTestFinished(() => redis.stop());
    const clients = await connect();
    for (const client of [redis.client, ...clients]) {
      await client.send(USERS);
      const [hello] = await client.send([["HELLO", protocol, "AUTH", user, "any"]]);
      expect(hello).toContain("proto");
    }
    for (let round = 0; round < rounds; round++) {
      const commands = members === 1 ? randomPipeline() : withWatchedKeys(randomPipeline());
      const expected = comparable(await run(whole, redis.client, commands));
      for (const send of [whole, split, oneByOne]) {
        const replies = await run(send, clients[round % members]!, commands);
        expect(comparable(replies), `${send.name}: ${commands.join(" ")}`).toEqual(expected);
      }
    }
  });

  it("have the same replies if they are split at any byte", async () => {
    const [client] = await connect();
    const commands = lines("MULTI, SET n 1, INCR n, EXEC, MULTI, GET n, EXEC");
    const expected = await oneByOne(client!, commands);
    for (let at = commands.map(encodeRequest).join("").length - 1; at > 0; at--) {
      expect(await splitAt(client!, commands, at)).toEqual(expected);
    }
  });

  it("are refused in the same way on a full node", async () => {
    const clients = await connect();
    await configure("maxmemory", "1");
    const [, queued, exec] = await clients[0]!.send(lines("MULTI, SET s 1, EXEC"));
    // In a ring, only the executor knows whether it has memory.
    if (options === RING) expect(exec).toMatch(/^-EXECABORT.*OOM/);
    else expect(queued).toMatch(/^-OOM/);
    for (let round = 0; round < breadth(3, 20); round++) {
      const client = clients[round % members]!;
      const body = Array.from({ length: 3 }, () => oneOf([...READS, ...WRITES]));
      const commands = [["MULTI"], ...body, ["EXEC"], ...CONTENTS];
      expect(await whole(client, commands)).toEqual(await oneByOne(client, commands));
    }
  });

  it.each([100_000, 300_000])("replace replies of %i bytes at the reply limit", async (size) => {
    await configure("client-output-buffer-limit", "normal 2050000 0 0");
    const reads = Array.from({ length: 2_400_000 / size }, () => ["GET", "s"]);
    for (const client of await connect()) {
      await client.send([["SET", "s", "x".repeat(size)]]);
      for (const last of lines("SETNX s 1, EXISTS n")) {
        const exec = (await client.send([["MULTI"], ...reads, last, ["EXEC"]])).at(-1)!;
        const fitting = Math.floor(2_050_000 / size);
        expect(
          exec
            .split("\r\n")
            .map((line) => line[0])
            .join(""),
        ).toBe(`*${"$x".repeat(fitting)}${"-".repeat(reads.length - fitting)}:`);
      }
    }
  });

  it("see no write between their reads, in a pipeline that is answered in slices", async () => {
    const [writer] = await connect();
    const clients = await connect();
    await writer!.send([["MSET", "s", "x".repeat(200_000), "n", "0"]]);
    let isReading = true;
    const writing = (async () => {
      while (isReading) await writer!.send([["INCR", "n"]]);
    })();
    const commands = Array(8).fill(lines("MULTI, GET n, GET s, GET s, GET n, EXEC")).flat();
    const replies = await Promise.all(clients.map((client) => client.send(commands)));
    isReading = false;
    await writing;
    const results = replies.flat().filter((reply) => reply.startsWith("*4"));
    expect(results).toHaveLength(8 * members);
    for (const parts of results.map((reply) => reply.split("\r\n")))
      expect(parts[8]).toBe(parts[2]);
  });

  it("count the calls and failures of commands that are sent one by one", async () => {
    for (const client of await connect()) {
      await client.send(lines("CONFIG RESETSTAT"));
      await oneByOne(client, lines("MULTI, SET s 1, BLPOP s 1, GET s, GET s, EXEC"));
      const [info] = await client.send(lines("INFO commandstats"));
      const rows = info!.matchAll(/cmdstat_(set|get|blpop):calls=(\d+).*failed_calls=(\d+)/g);
      const counts = Array.from(rows, (row) => row.slice(1).join(" "));
      expect(counts.sort()).toEqual(["blpop 1 1", "get 2 0", "set 1 0"]);
    }
  });

  // In a ring, pops may overtake a woken client.
  if (options === RING) return;

  it("invalidate the keys of a pipeline of tracked reads", async () => {
    const [writer] = await connect();
    const invalidation = (key: string) => `>2\r\n$10\r\ninvalidate\r\n${encodeRequest([key])}`;
    const long = "x".repeat(400_000);
    await writer!.send([["SET", "long", long]]);
    for (const [at, { address }] of nodes.entries()) {
      const client = await RawClient.connect(address);
      onTestFinished(() => client.close());
      // The read makes this member apply the earlier writes before it tracks.
      await client.send(lines("HELLO 3, GET s, CLIENT TRACKING ON"));
      const replies = await client.send(
        lines(`GET a${at}, ${"GET long, ".repeat(4)}MGET s b${at}`),
      );
      expect(replies.map(({ length }) => length)).toEqual([3, ...Array(4).fill(400_011), 10]);
      await writer!.send(lines(`MULTI, INCR n, INCR a${at}, INCR b${at}, EXEC`));
      expect(await client.receive(2)).toEqual([`a${at}`, `b${at}`].map(invalidation));
    }
  });

  it("send the same notifications and count the same calls on both paths", async () => {
    await configure("notify-keyspace-events", "KEAn");
    const [[client], [subscriber]] = [await connect(), await connect()];
    await subscriber!.send([["PSUBSCRIBE", "*"]]);
    const observe = async (send: Send, commands: Words[]) => {
      await client!.send(lines("FLUSHALL, CONFIG RESETSTAT"));
      await send(client!, commands);
      const [info] = await client!.send(lines("INFO commandstats, PUBLISH end end"));
      const events: string[] = [];
      while (!events.at(-1)?.endsWith("\nend\r\n")) events.push(...(await subscriber!.receive(1)));
      return { events, calls: info!.match(/cmdstat_(?:multi|exec|brpop|blpop):calls=\d+/g) };
    };
    for (let round = 0; round < breadth(6, 30); round++) {
      const commands = [["SET", "s", "1"], ...randomPipeline()];
      const expected = await observe(oneByOne, commands);
      expect(expected.events.length).toBeGreaterThan(1);
      expect(await observe(whole, commands), commands.join(" ")).toEqual(expected);
    }
  });

  it("serve a blocked client after EXEC, and before the writer's next pop", async () => {
    const [[writer], [waiter]] = [await connect(), await connect()];
    const isBlocked = async () => (await writer!.send([["INFO", "clients"]]))[0];
    waiter!.begin(lines("SET s 1, BLPOP l 0, SET s 2"));
    await expect.poll(isBlocked).toContain("blocked_clients:1");
    const replies = await writer!.send(lines("MULTI, RPUSH l a b, LLEN l, GET s, EXEC, BLPOP l 0"));
    expect(replies.slice(4)).toEqual(["*3\r\n:2\r\n:2\r\n$1\r\n1\r\n", encodeRequest(["l", "b"])]);
    expect(await waiter!.receive(3)).toEqual(["+OK\r\n", encodeRequest(["l", "a"]), "+OK\r\n"]);
  });
});

it.each([
  { commands: "MULTI, INCR n, EXPIRE n 90, EXEC", most: 10 },
  { commands: "XADD x * f v, XREADGROUP GROUP g c STREAMS x >", most: 40 },
  { commands: "LPUSH l a, BRPOP l 0", most: 150 },
])("shares Raft entries among 100 times $commands", async ({ commands, most }) => {
  const [node] = await startNodes(1, { strict: "all", notifyKeyspaceEvents: "KEA" });
  const connect = () => RawClient.connect(node!.address);
  const [client, subscriber] = [await connect(), await connect()];
  onTestFinished(() => {
    for (const one of [client, subscriber]) one.close();
    return node!.close();
  });
  await subscriber.send([["PSUBSCRIBE", "__key*"]]);
  await client.send(lines("XGROUP CREATE x g $ MKSTREAM"));
  const committed = async () => {
    const [status] = await client.send(lines("RINGLET GROUP STATUS strict"));
    return Number(/committed: (\d+)/.exec(status!)![1]);
  };
  const before = await committed();
  const replies = await client.send(Array(100).fill(lines(commands)).flat());
  expect(replies.at(-1)).toMatch(/^\*[12]/);
  expect((await committed()) - before).toBeLessThan(most);
});
