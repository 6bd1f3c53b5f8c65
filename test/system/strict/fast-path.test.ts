/** Tests the commands that skip the dispatcher in strict databases, on a leader and its followers. */
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { encodeRequest } from "../../unit/store/harness.ts";
import { expectSilentPipelines } from "../clients/client-reply.ts";
import { RawClient } from "../differential/raw-client.ts";
import { startNodes } from "./targets.ts";

const lines = (text: string): string[][] => text.split(/, |\n/).map((line) => line.split(" "));
const times = (count: number, text: string): string[][] => Array(count).fill(lines(text)).flat();

const INCREMENT = "return(redis.call('INCR',KEYS[1])) 1 n";
const READ = "return(redis.call('GET',KEYS[1])) 1 n";
const FILL = lines(`FLUSHALL, SET n 1, RPUSH l 3 1 2, GEOADD p 1 1 a, XADD x 1-1 f v`);

let members: Node[];
let standalone: Node;
beforeAll(async () => {
  members = await startNodes(3, { strict: "all" });
  standalone = (await startNodes(1, {}))[0]!;
});
afterAll(() => Promise.all([standalone, ...members].map((node) => node.close())));

async function connect({ address }: Node): Promise<RawClient> {
  const client = await RawClient.connect({ ...address, noDelay: true });
  onTestFinished(() => client.close());
  await client.send(FILL);
  return client;
}

/** Returns the number of Raft entries that are committed while `work` runs. */
async function entriesOf(client: RawClient, work: () => Promise<unknown>): Promise<number> {
  const committed = async () => {
    const [status] = await client.send(lines("RINGLET GROUP STATUS strict"));
    return Number(/committed: (\d+)/.exec(status!)![1]);
  };
  const before = await committed();
  await work();
  return (await committed()) - before;
}

it.each([
  "XGROUP CREATE x g 0, xinfo Groups x, XGROUP CREATECONSUMER x g c, XGROUP DESTROY x g",
  "MULTI, XGROUP CREATE x g 0, OBJECT ENCODING n, XINFO GROUPS n, MEMORY USAGE none, EXEC",
  "OBJECT, OBJECT NO n, OBJECT ENCODING, ENCODING n, MULTI, INCR n, XINFO GROUPS x y, EXEC",
  `MULTI, INCR n, EVAL ${INCREMENT}, EVAL return({err='NO'}) 0, GET n, EXEC, EVAL ${INCREMENT}`,
  `MULTI, EVAL_RO ${READ}, GET n, EXEC, MULTI, EVAL_RO ${READ}, EVALSHA none 0, EXEC`,
  "MULTI, BLPOP none 0, BLMOVE none l LEFT LEFT 0, BLMPOP 0 2 none l LEFT, INCR n, EXEC",
  "MULTI, XREAD BLOCK 0 STREAMS x $, XREAD BLOCK 0 STREAMS x 0, EXEC",
  "BLMPOP 0 2 none l LEFT, BLMPOP 0 9 l LEFT, BZMPOP 0.001 1 none MIN",
  "SORT l DESC, GEORADIUS p 1 1 9 km",
  "SORT l, SORT l store l",
  "MULTI, GEORADIUS p 1 1 9 km STOREDIST z, EXEC",
  `WATCH n l, GET n, MULTI, INCR n, LPOP n, BLPOP none 0, EVAL ${INCREMENT}, EXEC, INCR n`,
  "WATCH n, INCR n, MULTI, INCR n, LPOP l, EXEC, MULTI, INCR n, EXEC",
  "WATCH n, MULTI, GET n, EXEC, INCR n, MULTI, GET n, EXEC",
  "WATCH z, ZADD z 1 a, DEL z, MULTI, INCR n, EXEC, WATCH z, MULTI, INCR n, EXEC",
  "SELECT 1, WATCH n, SET n 1, SELECT 0, MULTI, INCR n, EXEC",
])("%s has the replies and effects of a standalone node", async (text) => {
  const contents = lines("GET n, LRANGE l 0 -1, ZCARD z, XINFO GROUPS x");
  const run = async (node: Node, other: Node) => {
    const [client, reader] = [await connect(node), await connect(other)];
    return [await client.send(lines(text)), await reader.send(contents)];
  };
  const expected = await run(standalone, standalone);
  for (const [at, member] of members.entries()) {
    expect(await run(member, members.at(at - 1)!)).toEqual(expected);
  }
});

it.each([
  ["PING", "XGROUP CREATE x g 0, XGROUP DESTROY x g"],
  ["PING", `MULTI, EVAL ${INCREMENT}, EXEC`],
  ["PING", "MULTI, BLPOP l 0, EXEC"],
  ["HELLO 3, CLIENT TRACKING ON", "INCR n"],
  ["PING", "INCR n, PUBLISH news n"],
  ["PING", "MULTI, INCR n, EXEC, SPUBLISH news n"],
])("after %s, 100 times %s needs few Raft entries", async (setup, text) => {
  const client = await connect(members[0]!);
  await client.send(lines(setup));
  expect(await entriesOf(client, () => client.send(times(100, text)))).toBeLessThan(50);
});

it("embedded calls that publish after each write need few Raft entries", async () => {
  const member = members[0]!;
  const calls = () =>
    Promise.all(times(100, "INCR n, PUBLISH news n").map((words) => member.execute(words)));
  expect(await entriesOf(await connect(member), calls)).toBeLessThan(50);
});

it("CLIENT REPLY discards the right replies, and its pipelines need few Raft entries", async () => {
  for (const member of members) {
    const client = await connect(member);
    const entries = await entriesOf(client, () => expectSilentPipelines(client, ["a", "b"]));
    expect(entries).toBeLessThan(100);
  }
});

it("EXEC notices a write on another member, and counts only the commands that ran", async () => {
  for (const [at, member] of members.entries()) {
    const [client, other] = [await connect(member), await connect(members.at(at - 1)!)];
    const transaction = lines("MULTI, INCR n, EXEC");
    await client.send(lines("CONFIG RESETSTAT, WATCH n"));
    await other.send(lines("SET n 5"));
    expect((await client.send(transaction))[2]).toBe("*-1\r\n");
    await client.send(lines("WATCH n"));
    expect((await client.send(transaction))[2]).toBe("*1\r\n:6\r\n");
    const [info] = await client.send(lines("INFO commandstats"));
    expect(info).toContain("cmdstat_incr:calls=1,");
    expect(info).toContain("cmdstat_exec:calls=2,");
  }
});

it("the replies between WATCH and a blocking command are sent while it blocks", async () => {
  for (const member of members) {
    const client = await connect(member);
    client.begin(lines("WATCH n, GET n, BLPOP none 0"));
    expect(await client.receive(2)).toEqual(["+OK\r\n", "$1\r\n1\r\n"]);
  }
});

it.each(["XREAD STREAMS x 0", "SORT l"])(
  "%s enters the log only if reads may be stale",
  async (text) => {
    const client = await connect(members[0]!);
    const oneByOne = async () => {
      for (const words of times(10, text)) await client.send([words]);
    };
    expect(await entriesOf(client, oneByOne)).toBeLessThan(10);
    // This selects the reads of READONLY without its redirects.
    await client.send(lines("RINGLET CONSISTENCY DC_ONE"));
    expect(await entriesOf(client, oneByOne)).toBeGreaterThanOrEqual(10);
  },
);

it("a slow read-only script in a transaction runs through the log", async () => {
  const slow = "local n = 0 for i = 1, 2e7 do n = n + 1 end return n";
  for (const member of members) {
    const client = await connect(member);
    const replies = await client.send([["MULTI"], ["EVAL_RO", slow, "0"], ["EXEC"], ["GET", "n"]]);
    expect(replies.slice(2)).toEqual(["*1\r\n:20000000\r\n", "$1\r\n1\r\n"]);
  }
});

it("the statistics name the subcommand", async () => {
  const client = await connect(members[0]!);
  // Slow commands are never sampled.
  await client.send(lines("CONFIG RESETSTAT, CONFIG SET slowlog-log-slower-than 1"));
  await client.send(lines("XINFO GROUPS x, XINFO GROUPS n"));
  const [info] = await client.send(lines("INFO commandstats latencystats"));
  expect(info).toMatch(/cmdstat_xinfo\|groups:calls=2,.*failed_calls=1/);
  expect(info).toContain("latency_percentiles_usec_xinfo|groups:");
  expect(info).not.toContain("_xinfo:");
});

it.each(["ON", "ON BCAST PREFIX n"])(
  "with CLIENT TRACKING %s, an invalidation directly follows the reply to a pipelined write",
  async (options) => {
    const invalidation = `>2\r\n$10\r\ninvalidate\r\n${encodeRequest(["n"])}`;
    for (const member of members) {
      const client = await connect(member);
      await client.send(lines(`HELLO 3, CLIENT TRACKING ${options}, GET n`));
      client.begin(lines("INCR a, INCR n, INCR a, EXISTS n, INCR a, SORT l STORE n, INCR a"));
      const replies = await client.receive(9);
      const shown = replies.map((reply) => (reply === invalidation ? "push" : reply.trim()));
      expect(shown.join(" ")).toBe(":1 :2 push :2 :1 :3 :3 push :4");
    }
  },
);
