// Tests a node's answers to dnode requests from a peer written only from the driver's description.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { startInProcess } from "../cluster/in-process.ts";
import { type Cluster, type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { serveBefore } from "../helpers/in-process.ts";
import { RestartableServer } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { Asker, command, frame, REQ, REQ_FORWARD } from "./driver-peer.ts";

async function asker(port: number): Promise<Asker> {
  const peer = await Asker.connect(port);
  onTestFinished(() => peer.close());
  return peer;
}

describe("a node with embedded storage", () => {
  let node: Node;
  let port: number;
  beforeAll(async () => {
    node = await createNode({
      data: false,
      listen: "127.0.0.1:0",
      memcachedListen: "127.0.0.1:0",
      tokens: "0",
      dynListen: "127.0.0.1:0",
    });
    await node.ready();
    port = node.peerAddress!.port;
  });
  afterAll(() => node.close());

  it("answers each request with its id, in a frame of the same kind", async () => {
    const peer = await asker(port);
    peer.send(frame(7, REQ, command("SET", "a", "1")), frame(8, REQ, command("GET", "a")));
    expect(await peer.answers(2)).toEqual([
      { id: 7, type: 5, flags: 0, sameDc: 1, payload: "+OK\r\n" },
      { id: 8, type: 5, flags: 0, sameDc: 1, payload: "$1\r\n1\r\n" },
    ]);
  });

  it("accepts the memcached text protocol and RESP, also on one connection", async () => {
    const peer = await asker(port);
    const sent = [
      "set k 5 0 3\r\nabc\r\n",
      "get k missing\r\n",
      command("GET", "k"),
      "append k 0 0 1\r\nd\r\n",
      "add k 0 0 1\r\nx\r\n",
      "set n 0 0 1\r\n9\r\n",
      "incr n 2\r\n",
      "PING\r\n",
      "touch k 100\r\n",
      "mg k v f\r\n",
      "delete k\r\n",
      "get k\r\n",
      "version\r\n",
      "flush_all\r\n",
      command("GET", "n"),
    ];
    peer.send(...sent.map((payload, i) => frame(i, REQ, payload)));
    const answers = await peer.answers(sent.length);
    expect(answers.map(({ id }) => id)).toEqual(sent.map((_, i) => i));
    expect(answers.map(({ payload }) => payload)).toEqual([
      "STORED\r\n",
      "VALUE k 5 3\r\nabc\r\nEND\r\n",
      "$3\r\nabc\r\n",
      "STORED\r\n",
      "NOT_STORED\r\n",
      "STORED\r\n",
      "11\r\n",
      "+PONG\r\n",
      "TOUCHED\r\n",
      "VA 4 f5\r\nabcd\r\n",
      "DELETED\r\n",
      "END\r\n",
      expect.stringMatching(/^VERSION /),
      expect.stringMatching(/^SERVER_ERROR flush_all is not accepted from other nodes/),
      "$2\r\n11\r\n",
    ]);
  });

  it("runs cas, and sends no reply to a noreply request", async () => {
    const peer = await asker(port);
    await peer.ask("set c 0 0 1\r\n1\r\n");
    const [, cas] = /VALUE c 0 1 (\d+)/.exec(await peer.ask("gets c\r\n"))!;
    expect(await peer.ask(`cas c 0 0 1 ${cas}\r\n2\r\n`)).toBe("STORED\r\n");
    expect(await peer.ask(`cas c 0 0 1 ${cas}\r\n3\r\n`)).toBe("EXISTS\r\n");
    peer.send(frame(4, REQ, "set c 0 0 1 noreply\r\n4\r\n"), frame(5, REQ, "get c\r\n"));
    const [answer] = await peer.answers(1);
    expect(answer).toMatchObject({ id: 5, payload: "VALUE c 0 1\r\n4\r\nEND\r\n" });
  });

  it("reads frames and payloads that are split at every byte", async () => {
    const peer = await asker(port);
    for (const byte of frame(1, REQ, "set cut 0 0 2\r\nxy\r\n") + frame(2, REQ, "get cut\r\n")) {
      peer.send(byte);
      await new Promise(setImmediate);
    }
    const answers = await peer.answers(2);
    expect(answers.map(({ payload }) => payload)).toEqual([
      "STORED\r\n",
      "VALUE cut 0 2\r\nxy\r\nEND\r\n",
    ]);
  });

  it.each([
    ["is not a valid request", frame(2, REQ, "*1\r\n:1\r\n")],
    [
      "is encrypted and the node has no key",
      frame(2, REQ, "x".repeat(16)).replace(" 3 0 ", " 3 1 "),
    ],
    ["is too long", frame(2, REQ, "*2\r\n$3\r\nGET\r\n$900000000\r\n")],
  ])("closes the connection if a payload %s, and keeps serving", async (_, bad) => {
    const peer = await asker(port);
    peer.send(
      frame(1, REQ, command("SET", "b", "1")),
      bad,
      frame(3, REQ, command("SET", "b", "2")),
    );
    expect((await peer.answers(1))[0]).toMatchObject({ id: 1, payload: "+OK\r\n" });
    await peer.closed();
    expect(await (await asker(port)).ask(command("GET", "b"))).toBe("$1\r\n1\r\n");
  });
});

describe("a ring of two racks", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    const flags = ["--memcached-listen", "127.0.0.1:0"];
    cluster = await startInProcess({ places: places(2), flags, keep: true });
    await cluster.ready();
  });
  afterAll(() => cluster.stop());

  it("replicates writes from another datacenter to the other rack, but not writes that were already routed", async () => {
    const [one, two] = cluster.members as [ClusterMember, ClusterMember];
    const peer = await asker(one.peerPort);
    expect(await peer.ask(command("INCR", "routed"), REQ_FORWARD)).toBe(":1\r\n");
    expect(await peer.ask("set item 3 0 1\r\n1\r\n", REQ_FORWARD)).toBe("STORED\r\n");
    expect(await peer.ask(command("INCR", "far"), REQ_FORWARD, 0)).toBe(":1\r\n");
    expect(await peer.ask("set far-item 3 0 1\r\n1\r\n", REQ_FORWARD, 0)).toBe("STORED\r\n");
    const gets = ["far", "far-item", "routed", "item"].map((key) => ["GET", key]);
    await until(async () => {
      const replies = await two.sendAtOne(...gets);
      return replies.join() === ["$1\r\n1\r\n", "$1\r\n1\r\n", "$-1\r\n", "$-1\r\n"].join();
    });
    expect(await one.sendAtOne(...gets)).toEqual(gets.map(() => "$1\r\n1\r\n"));
  });
});

const peersOf = (stdout: string) => Number(/peers on 127\.0\.0\.1:(\d+)/.exec(stdout)![1]);

it("a standalone node forwards its peers' requests to its Redis backend, and replies in order", async (context) => {
  const server = await RestartableServer.redis(context);
  const node = await serveBefore(server, 0);
  const peer = await asker(peersOf(node.stdout));
  const sent = [
    ...[
      command("SET", "a", "1"),
      command("RPUSH", "l", "x", "y"),
      command("LRANGE", "l", "0", "-1"),
    ],
    ...[
      command("INCR", "a"),
      "PING\r\n",
      command("QUIT"),
      command("SELECT", "3"),
      command("BLPOP", "no", "0"),
    ],
    ...[command("EVAL", "return redis.call('GET', KEYS[1])", "1", "a"), command("GET", "a")],
  ];
  peer.send(...sent.map((payload, i) => frame(i, i % 2 === 0 ? REQ : REQ_FORWARD, payload)));
  const answers = await peer.answers(sent.length);
  expect(answers.map(({ payload }) => payload)).toEqual([
    ...["+OK\r\n", ":2\r\n", "*2\r\n$1\r\nx\r\n$1\r\ny\r\n", ":2\r\n", "+PONG\r\n", "+OK\r\n"],
    "-ERR unknown command 'SELECT'\r\n",
    "-ERR unknown command 'BLPOP'\r\n",
    ...["$1\r\n2\r\n", "$1\r\n2\r\n"],
  ]);
  await server.kill();
  await until(async () =>
    /^-ERR Storage: Datastore refused connection \(.*\)\r\n$/.test(
      await peer.ask(command("GET", "a")),
    ),
  );
});

it("a standalone node forwards its peers' requests to its memcached backend, and replies in order", async (context) => {
  const server = await RestartableServer.memcached(context);
  const node = await serveBefore(server, 1);
  const peer = await asker(peersOf(node.stdout));
  const sent = [
    ...["set k 5 0 3\r\nabc\r\n", "get k\r\n", "set k 0 0 1 noreply\r\n1\r\n", "incr k 41\r\n"],
    ...["mg k v\r\n", "mg none v q\r\n", "delete k\r\n", "get k\r\n"],
  ];
  peer.send(...sent.map((payload, i) => frame(i, REQ, payload)));
  const answers = await peer.answers(6);
  expect(answers.map(({ id, payload }) => [id, payload])).toEqual([
    [0, "STORED\r\n"],
    [1, "VALUE k 5 3\r\nabc\r\nEND\r\n"],
    [3, "42\r\n"],
    [4, "VA 2\r\n42\r\n"],
    [6, "DELETED\r\n"],
    [7, "END\r\n"],
  ]);
  await server.kill();
  await until(async () =>
    /^SERVER_ERROR Storage: Datastore refused connection \(.*\)\r\n$/.test(
      await peer.ask("get k\r\n"),
    ),
  );
});
