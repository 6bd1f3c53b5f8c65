/** Tests the commands that skip the dispatcher in strict databases, on a leader and its followers. */
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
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
  "WATCH n, SELECT 1, INCR n, SELECT 0, INCR n, MULTI, SELECT 1, INCR n, EXEC, GET n",
  "INCR n, SELECT 1, RPUSH l a, SELECT 0, BLPOP none 0.001, SELECT 1, BLPOP l 0, GET n",
  "INCR n, SELECT 16, INCR n, SELECT 01, INCR n, SELECT 1 2, INCR n, SELECT 999, INCR n",
  "INCR n, MULTI, SELECT 1, INCR n, INCR, EXEC, INCR n, MULTI, SELECT 16, INCR n, EXEC, GET n",
  "MULTI, SELECT 1, GET n, SELECT 0, GET n, EXEC, MULTI, SELECT 1, EXEC, INCR n",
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
  ["PING", "SELECT 1, INCR n, PUBLISH news n, SELECT 0, INCR n"],
])("after %s, 100 times %s needs few Raft entries", async (setup, text) => {
  const client = await connect(members[0]!);
  await client.send(lines(setup));
  expect(await entriesOf(client, () => client.send(times(100, text)))).toBeLessThan(50);
});

const TRANSACTION = "MULTI, INCR a, INCR b, EXEC";
const inline = (requests: readonly string[][]) =>
  requests.map((words) => `${words.join(" ")}\r\n`).join("");

it.each([
  "SELECT 1, INCR a, SELECT 0, INCR b",
  `SELECT 1, ${TRANSACTION}, SELECT 0, ${TRANSACTION}`,
  "MULTI, SELECT 1, INCR a, SELECT 0, GET a, EXEC",
  `SELECT 1, ${Array(8).fill("INCR a, GET a, DEL b").join(", ")}, SELECT 0, INCR a`,
])("50 times %s needs few Raft entries, as arrays and inline", async (text) => {
  const requests = times(50, text);
  for (const input of [requests.map(encodeRequest).join(""), inline(requests)]) {
    const client = await connect(members[0]!);
    const entries = await entriesOf(client, () => {
      client.write(input);
      return client.receive(requests.length);
    });
    expect(entries).toBeLessThan(25);
  }
});

it("random pipelines with transactions and SELECT have the replies of a standalone node", async () => {
  const pick = <Item>(items: readonly Item[]) => items[Math.floor(Math.random() * items.length)]!;
  const usual = lines(
    `INCR n, GET n, INCR l, RPUSH l a, LRANGE l 0 -1, LPOP l, DBSIZE, MOVE n 2, EVAL ${INCREMENT}, SELECT 0, SELECT 1, select 2`,
  );
  const rare = lines(
    "WATCH n, UNWATCH, SELECT 16, SELECT x, INCR, PING, PUBLISH c m, BLPOP l 0.001, MULTI, EXEC, DISCARD, FLUSHDB",
  );
  const command = () => pick(Math.random() < 0.04 ? rare : usual);
  const step = () => {
    const commands = Array.from({ length: pick([1, 1, 2, 3, 20]) }, command);
    return Math.random() < 0.5 ? commands : [["MULTI"], ...commands, ["exec"]];
  };
  const contents = [0, 1, 2].flatMap((at) => lines(`SELECT ${at}, GET n, LRANGE l 0 -1`));
  const alone = await connect(standalone);
  const clients = await Promise.all(members.map(connect));
  for (let round = 0; round < breadth(12, 300); round++) {
    const requests = [...lines("RESET, FLUSHALL"), ...Array.from({ length: 25 }, step).flat()];
    requests.push(["DISCARD"], ...contents);
    const inlineShare = pick([0, 0, 0.2, 1]);
    const input = requests
      .map((words) =>
        Math.random() < inlineShare && words[0] !== "EVAL" ? inline([words]) : encodeRequest(words),
      )
      .join("");
    const [replies, expected] = await Promise.all(
      [pick(clients), alone].map((client) => {
        client.write(input);
        return client.receive(requests.length);
      }),
    );
    expect(replies, input).toEqual(expected);
  }
});

it("a blocked client ends a pipeline's entry only at a write of its key", async () => {
  const [client, blocked] = [await connect(members[0]!), await connect(members[0]!)];
  const block = async () => {
    blocked.begin(lines("SELECT 1, BLPOP q 0"));
    const info = async () => (await client.send(lines("INFO clients")))[0];
    await expect.poll(info).toContain("blocked_clients:1");
  };
  await block();
  const unrelated = times(100, "MULTI, RPUSH q a, EXEC");
  expect(await entriesOf(client, () => client.send(unrelated))).toBeLessThan(50);
  for (const push of [
    "MOVE q 1, SELECT 1",
    "SELECT 1, MULTI, RPUSH q a, EXEC",
    "MULTI, SELECT 1, EVAL return(redis.call('RPUSH','q','a')) 0, EXEC",
    "SELECT 1, RPUSH q a, SELECT 0, INCR n, SELECT 1",
  ]) {
    const replies = await client.send(
      lines(`SELECT 0, DEL q, RPUSH q a, ${push}, MULTI, LPOP q, EXEC`),
    );
    expect(replies.at(-1), push).toBe("*1\r\n$-1\r\n");
    expect((await blocked.receive(2))[1]).toBe(encodeRequest(["q", "a"]));
    await block();
  }
});

it("a pipelined SELECT obeys the user's permissions", async () => {
  const [admin, client] = [await connect(members[0]!), await connect(members[0]!)];
  await admin.send(lines("ACL SETUSER selector on nopass ~* +@all -select +select|1"));
  await client.send(lines("AUTH selector any"));
  const replies = await client.send(lines("INCR n, SELECT 2, INCR n, SELECT 1, INCR n"));
  expect(replies.map((reply) => reply.split(/\s/)[0]).join(" ")).toBe(":2 -NOPERM :3 +OK :1");
  await admin.send(lines("ACL DELUSER selector"));
});

it("a pipeline may alternate between strict and other databases", async () => {
  const [mixed] = await startNodes(1, { strict: "0,1" });
  onTestFinished(() => mixed!.close());
  const client = await RawClient.connect(mixed!.address);
  onTestFinished(() => client.close());
  await client.send(times(3, "SELECT 0, INCR k, SELECT 2, INCR k, INCR k, SELECT 1, DECR k"));
  const replies = await client.send(lines("MULTI, INCR k, SELECT 2, INCR k, EXEC"));
  expect(replies.at(-1)).toMatch(/^-ERR a transaction cannot use both/);
  for (const [database, value] of ["3", "-3", "6"].entries()) {
    await client.send([["SELECT", String(database)]]);
    expect((await client.send(lines("GET k")))[0]!.split("\r\n")[1]).toBe(value);
  }
});

it("MONITOR, CLIENT INFO and the statistics show a pipelined SELECT", async () => {
  const [client, monitor] = [await connect(members[0]!), await connect(members[0]!)];
  await client.send(lines("CONFIG RESETSTAT"));
  await monitor.send(lines("MONITOR"));
  await client.send(lines("INCR n, SELECT 1, INCR n, MULTI, SELECT 2, INCR n, EXEC, INCR n"));
  const shown = (await monitor.receive(8)).filter((line) => line.includes("INCR"));
  expect(shown.map((line) => /\[(\d+)/.exec(line)![1])).toEqual(["0", "1", "2", "2"]);
  const [own, statistics] = await client.send(lines("CLIENT INFO, INFO commandstats"));
  expect(own).toContain(" db=2 ");
  expect(statistics).toContain("cmdstat_select:calls=2,");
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
