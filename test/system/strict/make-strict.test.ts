// `ringlet make-strict` on running clusters.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { encodeRequest } from "../../unit/store/harness.ts";
import { loadPackage } from "../adapters/nodes.ts";
import { restartHere, serveInProcess, startInProcess } from "../cluster/in-process.ts";
import { peersCluster, settled, stop } from "../cluster/peers-cluster.ts";
import { RawClient } from "../differential/raw-client.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { type Cluster, type ClusterMember, freePorts, places } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";

const HOST = "127.0.0.1";
const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];
const LIBRARY = "#!lua name=lib\nredis.register_function('seven', function() return 7 end)";
const OK = "+OK\r\n";

/** `processes` are the members that the test kills. */
async function start(processes: number[], { hasDisk = false, flags = [] as string[] } = {}) {
  const folder = testDirectory();
  const cluster = await startInProcess({
    places: places(3),
    processes,
    flags: [...QUORUM, ...flags],
    flagsOf: (i) => (hasDisk ? ["--data", join(folder, String(i))] : []),
  });
  await cluster.ready();
  return cluster;
}

async function open({ port }: { port: number }, database = 0): Promise<RawClient> {
  const client = await RawClient.connect({ host: HOST, port, noDelay: true });
  onTestFinished(() => client.close());
  await client.send([["SELECT", String(database)]]);
  return client;
}

/** Runs a command, given as words with spaces between them, and returns its raw reply. */
const run = async (member: ClusterMember, database: number, command: string) =>
  (await member.send(["SELECT", String(database)], command.split(" ")))[1]!;

const makeStrict = (member: ClusterMember, database: number) =>
  run(member, 0, `RINGLET MAKE-STRICT ${database}`);

async function expectStrict({ members }: Cluster, list: string): Promise<void> {
  for (const member of members.filter(({ runs }) => runs)) {
    await expect
      .poll(async () => decodeReply(await run(member, 0, "CONFIG GET strict")))
      .toEqual(["strict", list]);
  }
}

/**
 * Starts a MIGRATE to a server that never replies, which keeps the member from draining its
 * clients. Returns a function that ends the command.
 */
async function stall(member: ClusterMember): Promise<() => void> {
  const server = createServer().listen(0, HOST);
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const client = await open(member, 9);
  await client.send([["SET", "stalled", "1"]]);
  client.begin([["MIGRATE", HOST, String(port), "stalled", "0", "60000"]]);
  const [socket] = (await once(server, "connection")) as [Socket];
  socket.on("error", () => {});
  return () => socket.destroy();
}

const untilFenced = (member: ClusterMember) =>
  until(async () => (await run(member, 0, "RINGLET MEMBER STATUS")).includes("fencing"));

describe("a ring of six", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    const flags = [...QUORUM, "--hash-tag", "{}"];
    cluster = await startInProcess({ places: places(3, 2), flags, keep: true });
    await cluster.ready();
  });
  afterAll(() => cluster?.stop());

  /**
   * Converts a database while the scripts of a pipeline wait for their client to read a long reply.
   * Checks that their writes exist afterwards, and returns the reply to the conversion.
   */
  async function convertDuringPipeline(database: number, setup: string[][]): Promise<string> {
    const [a, b] = cluster.members as [ClusterMember, ClusterMember];
    const keys = Array.from({ length: 20 }, (_, index) => `key${index}`);
    const write = "return redis.call('set', KEYS[1], '1')";
    const socket = connect(a.port, HOST).setEncoding("latin1");
    onTestFinished(() => void socket.destroy());
    let tail = "";
    socket.on("data", (text) => {
      tail = (tail + text).slice(-keys.length * OK.length);
    });
    const send = (commands: string[][]) => socket.write(commands.map(encodeRequest).join(""));
    // Scripts are loaded on first use, which ends a pipeline.
    send([["SELECT", String(database)], ...setup, ["EVAL", "return 'loaded'", "1", "large"]]);
    await until(() => tail.endsWith("loaded\r\n"));
    // The first pipeline compiles its code, which can use up its time slice.
    send([...keys, "large"].map((key) => ["EVAL", "return KEYS[1]", "1", key]));
    await until(() => tail.endsWith("large\r\n"));
    socket.pause();
    send([
      ["EVAL", "return string.rep('x', 12e6)", "1", "large"],
      ...keys.map((key) => ["EVAL", write, "1", key]),
    ]);
    await until(async () => / omem=\d{7}/.test(await run(a, 0, "CLIENT LIST")));

    const outcome = makeStrict(b, database);
    await Promise.race([outcome, untilFenced(a).then(() => sleep(500))]);
    socket.resume();
    await until(() => tail === OK.repeat(keys.length));
    await outcome;
    expect(await run(b, database, `EXISTS ${keys.join(" ")}`)).toBe(`:${keys.length}\r\n`);
    return outcome;
  }

  it("the writes of a pipeline that waits for its client to read prevent the change", async () => {
    // The host routes the scripts of a restricted user, and starts them all together.
    await run(cluster.members[0]!, 0, "ACL SETUSER limited on >secret ~key* ~large +@all");
    const outcome = await convertDuringPipeline(1, [["AUTH", "limited", "secret"]]);
    expect(outcome).toMatch(/^-RING_REFUSED .* keys? in it/);

    // The next test needs an empty database.
    await run(cluster.members[0]!, 1, "FLUSHDB");
    await cluster.equal([0, 2, 4].map((at) => cluster.members.slice(at, at + 2)));
  });

  it("BullMQ runs after the command that its error names", async (context) => {
    const { Queue, Worker, QueueEvents } = loadPackage(context, "bullmq");
    const { members } = cluster;
    const at = (index: number) => ({
      connection: { host: HOST, port: members[index]!.port, db: 1 },
    });
    const refused = new Queue("{jobs}", { connection: { ...at(0).connection, db: 0 } });
    const error = await refused.add("double", 1).catch(String);
    await refused.close();
    expect(error).not.toMatch(/dc_one/);
    const [, command] = /`ringlet (make-strict 1)`/.exec(error)!;

    let isDone = false;
    const counting = members.map(async (member) => {
      const client = await open(member);
      const key = `count${member.port}`;
      for (let count = 1; !isDone; count += 2) {
        const replies = await client.send([["INCR", key], ["MULTI"], ["INCR", key], ["EXEC"]]);
        expect(replies.join("")).toBe(`:${count}\r\n${OK}+QUEUED\r\n*1\r\n:${count + 1}\r\n`);
      }
    });
    const ending = await runRinglet([
      ...command!.split(" "),
      "--node",
      `${HOST}:${members[3]!.port}`,
    ]);
    isDone = true;
    await Promise.all(counting);
    expect(ending).toMatchObject({ code: 0, stdout: "Database 1 is now strict on all members.\n" });

    const queue = new Queue("jobs", at(0));
    const events = new QueueEvents("jobs", at(4));
    const worker = new Worker("jobs", async (job: { data: number }) => job.data * 2, at(5));
    await events.waitUntilReady();
    const job = await queue.add("double", 21, { delay: 20 });
    expect(await job.waitUntilFinished(events)).toBe(42);
    for (const each of [worker, events, queue]) await each.close();
    await expectStrict(cluster, "1");
    expect(await makeStrict(members[0]!, 1)).toContain("already strict");

    // At DC_ONE, a write is acknowledged before its replicas have it.
    for (let database = 2; database < breadth(5, 15); database++) {
      const clients = await Promise.all(members.map((member) => open(member, database)));
      const outcome = makeStrict(members[database % 6]!, database);
      await new Promise((resolve) => setTimeout(resolve, (database - 2) * 2));
      await Promise.all(
        clients.map(async (client, i) => {
          const level = ["RINGLET", "CONSISTENCY", "DC_ONE", "DC_ONE"];
          expect(await client.send([level, ["SET", `key${i}`, "1"]])).toEqual([OK, OK]);
        }),
      );
      expect(await outcome).toMatch(/now strict on all|^-RING_REFUSED .* keys? in it/);
      await expect.poll(() => run(members[1]!, database, "DBSIZE")).toBe(":6\r\n");
    }
  });

  it("scripts of a pipeline that have not started yet write to the strict database", async () => {
    expect(await convertDuringPipeline(15, [])).toContain("now strict on all members");
  });
});

it("a key, an index or a member that is down prevents the change", async () => {
  const cluster = await start([2]);
  const [a, b, c] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await run(a, 1, "SET key value");
  const ending = await runInProcess(["make-strict", "1", "--node", `${HOST}:${b.port}`]);
  expect(ending.code).toBe(1);
  expect(ending.stderr).toMatch(/nothing was changed: the member \S+ has 1 key in it/);
  expect(await run(c, 1, "GET key")).toBe("$5\r\nvalue\r\n");
  await run(a, 2, "FT.CREATE index SCHEMA title TEXT");
  expect(await makeStrict(b, 2)).toMatch(/^-RING_REFUSED .*FT.DROPINDEX/);
  for (const bad of ["16", "-1", "all", "1,2"]) {
    expect(await run(a, 0, `RINGLET MAKE-STRICT ${bad}`)).toMatch(/^-ERR .*from 0 to 15/);
    expect((await runInProcess(["make-strict", bad])).code).toBe(2);
  }

  // The member never drains, so the fence is lifted and the waiting write goes to the ring.
  await stall(c);
  const outcome = makeStrict(a, 3);
  await untilFenced(b);
  expect(await makeStrict(b, 4)).toMatch(/^-RING_BUSY database 3/);
  const waiting = run(b, 3, "SET key value");
  await c.kill();
  expect(await outcome).toMatch(/^-RING_REFUSED .*nothing was changed/);
  expect(await waiting).toBe(OK);
  expect(await makeStrict(a, 4)).toMatch(new RegExp(`^-RING_REFUSED .*:${c.peerPort} is down`));
  await expectStrict(cluster, "");
  expect(await run(a, 3, "GET key")).toBe("$5\r\nvalue\r\n");
});

it("clients and functions continue in a database that becomes strict", async () => {
  const [memcached] = await freePorts(1);
  const cluster = await startInProcess({
    places: places(3),
    processes: [2],
    flags: QUORUM,
    flagsOf: (i) => (i === 1 ? ["--memcached-listen", `${HOST}:${memcached}`] : []),
  });
  await cluster.ready();
  const [a, b, c] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await a.send(["FUNCTION", "LOAD", LIBRARY], ["SET", "old", "1"], ["FLUSHDB"]);
  await run(a, 5, "SET moved 1");
  await cluster.equal();
  const [blocked, watching, tracking] = [await open(b), await open(b), await open(b)];
  blocked.begin([["BLPOP", "list", "0"]]);
  await watching.send([["WATCH", "key"], ["MULTI"], ["SET", "key", "watched"]]);
  await tracking.send([
    ["HELLO", "3"],
    ["CLIENT", "TRACKING", "ON"],
  ]);
  const items = connect(memcached!, HOST).setEncoding("latin1");
  onTestFinished(() => void items.destroy());
  const setItem = async () => {
    items.write("set item 0 0 1\r\nx\r\n");
    return (await once(items, "data"))[0];
  };

  const resume = await stall(c);
  const outcome = makeStrict(a, 0);
  await untilFenced(b);
  const [writing, moving] = [run(b, 0, "SET key value"), run(b, 5, "MOVE moved 0")];
  expect(await setItem()).toMatch(/^SERVER_ERROR the database is being made strict/);
  expect(await run(b, 5, "INCR other")).toBe(":1\r\n");
  resume();
  expect(await outcome).toContain("now strict on all members");

  expect(await writing).toBe(OK);
  expect(await moving).toMatch(/^-ERR MOVE cannot move a key between a strict/);
  expect(await blocked.receive(1)).toEqual(["*-1\r\n"]);
  expect(await watching.send([["EXEC"]])).toEqual(["*-1\r\n"]);
  expect(await setItem()).toBe("STORED\r\n");
  expect(await run(c, 0, "MGET key item")).toBe("*2\r\n$5\r\nvalue\r\n$1\r\nx\r\n");
  for (const database of [0, 5]) expect(await run(c, database, "FCALL seven 1 key")).toBe(":7\r\n");
  const [, script] = await c.send(["PING"], ["EVAL", "return redis.call('select', 5)", "0"]);
  expect(script).toMatch(/cannot use other databases/);
  expect(await b.page("/metrics")).toContain("ringlet_strict_");

  tracking.begin([["GET", "key"]]);
  while (!(await tracking.receive(1))[0]!.includes("value"));
  await run(a, 0, "SET key newer");
  expect((await tracking.receive(1))[0]).toMatch(/invalidate.*key/s);

  // A member without a disk restarts with its old flags, and gets a write at once.
  await c.kill();
  await restartHere(c);
  expect(await run(c, 0, "SET early 1")).toBe(OK);
  expect(await run(a, 0, "GET early")).toBe("$1\r\n1\r\n");
  await expectStrict(cluster, "0");
});

it.for([
  ["no strict database", [], "", "1"],
  ...breadth([], [["--strict 2", ["--strict", "2"], "2", "1,2"]] as const),
] as const)(
  "a cluster with %s survives the loss of the coordinator, and stores the change",
  async ([, flags, before, after]) => {
    const cluster = await start([0, 1, 2], { hasDisk: true, flags: [...flags] });
    const [a, b, c] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
    const resume = await stall(c);
    (await open(a)).begin([["RINGLET", "MAKE-STRICT", "1"]]);
    await untilFenced(b);
    await a.kill();
    resume();
    expect(await run(b, 1, "SET key ring")).toBe(OK);
    await a.start();
    await cluster.ready();
    expect(await run(a, 1, "GETDEL key")).toBe("$4\r\nring\r\n");
    await expectStrict(cluster, before);
    await cluster.equal();

    expect(await makeStrict(b, 1)).toContain("now strict on all members");
    expect(await run(c, 1, "SET key strict")).toBe(OK);
    await cluster.stop();
    await restartHere(...cluster.members);
    await cluster.ready();
    await expectStrict(cluster, after);
    expect(await run(a, 1, "GET key")).toBe("$6\r\nstrict\r\n");
    expect(a.log.includes("--strict is ignored")).toBe(before !== "");

    const [peerPort] = await freePorts(1);
    const joined = await serveInProcess({
      flags: [...flags, "--join", `${HOST}:${a.peerPort}`, "--dyn-listen", `${HOST}:${peerPort}`],
    });
    const client = await open(joined, 1);
    await expect.poll(() => client.send([["GET", "key"]])).toEqual(["$6\r\nstrict\r\n"]);
    const [setting] = await client.send([["CONFIG", "GET", "strict"]]);
    expect(decodeReply(setting!)).toEqual(["strict", after]);
  },
);

it("a voter that fails while the Raft group forms can be replaced", async () => {
  const cluster = await start([2]);
  const [a, b, c] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  const outcome = makeStrict(a, 1);
  const status = await open(c);
  let isOver = false;
  void outcome.finally(() => {
    isOver = true;
  });
  while (
    !isOver &&
    !(await status.send([["RINGLET", "MEMBER", "STATUS"]]))[0]!.includes("opening")
  );
  await c.kill();
  // On a busy machine, the group may have formed before the signal arrives.
  expect(await outcome).toMatch(/^-RING_UNDECIDED database 1 becomes strict|is now strict/);
  expect(await run(b, 0, "SET key ring")).toBe(OK);

  const address = `${HOST}:${(await freePorts(1))[0]}`;
  const replace = `RINGLET MEMBER REPLACE ${HOST}:${c.peerPort} ${address}`;
  await until(async () => !(await run(a, 0, replace)).startsWith("-"));
  await serveInProcess({ flags: ["--join", `${HOST}:${a.peerPort}`, "--dyn-listen", address] });
  await until(async () => (await run(b, 1, "SET key strict")) === OK);
  await expectStrict(cluster, "1");
});

it("a cluster with --peers keeps its strict database when it grows and restarts", async () => {
  const { start, startAll } = await peersCluster(4, true);
  const nodes = await startAll([0, 1, 2]);
  await settled(nodes);
  await nodes[0]!.execute(["RINGLET", "MAKE-STRICT", "0"]);
  await nodes[1]!.execute(["SADD", "set", "a", "b"]);
  nodes.push(await start(3, [0, 1, 2, 3]));
  await settled(nodes);
  expect(await nodes[3]!.execute(["SCARD", "set"])).toBe(2);
  await stop(nodes);
  for (const node of await startAll([0, 1, 2, 3])) {
    expect(node.served.dispatcher.strict?.covers(0)).toBe(true);
    expect(await node.execute(["SCARD", "set"])).toBe(2);
  }
});
