// Tests pipelines that mix commands on keys with PUBLISH, in simulated clusters of each kind.
import { describe, expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import { DeferredMessages } from "../../../../src/doors/resp/deferred-messages.ts";
import { breadth } from "../../../breadth.ts";
import { type RingOptions, TWO_PER_RACK } from "../../ring/commands/simulated-ring.ts";
import { TestNode } from "../../server/node-under-test.ts";
import { RandomSource } from "../../store/random-source.ts";
import {
  LATENCY_MS,
  MODES,
  type Mode,
  messagesOf,
  range,
  requests,
  start,
  times,
} from "./cluster-clients.ts";

const PAIRS = times(20, "INCR key#, PUBLISH news #");
const AT_DC_ONE: RingOptions = {
  places: TWO_PER_RACK,
  settings: { readConsistency: "dc_one", writeConsistency: "dc_one" },
};

const BY_KEY: Mode = [
  "a ring of six",
  { places: TWO_PER_RACK, settings: { pipelineOrder: "key" } },
];

describe.each(breadth(MODES, [...MODES, BY_KEY]))("PUBLISH in %s", (_, options) => {
  it("adds no round trips, follows the earlier writes, and outlasts its connection", async () => {
    const { world, nodes, until, roundTrips, connect, ask, subscribe } = await start(options);
    for (const [at, node] of nodes.slice(0, 3).entries()) {
      const heard = await subscribe(node);
      const [client, reader] = [connect(node), connect(nodes.at(at - 1)!)];
      // The search for messages stops during these writes, and must resume.
      await ask(client, times(40, "SET key# 0"));
      const startMs = world.nowMs;
      await ask(client, times(20, "INCR key#, PUBLISH news #, HSET hash# f v, SPUBLISH news #"));
      expect((world.nowMs - startMs) / (2 * LATENCY_MS)).toBeLessThan(12);
      await roundTrips(1);
      expect(heard()).toEqual(range(20).flatMap((i) => [i, i]));
      client.sendBytes(requests(times(20, "SET plain# v, PUBLISH news #")));
      await roundTrips(8);
      expect(heard()).toEqual(range(20));

      client.sendBytes(requests(PAIRS));
      await roundTrips(0.9);
      expect(heard()).toEqual([]);
      await until(() => heard().includes("19"));
      expect(await ask(reader, times(20, "GET key#"))).toBe("$1\r\n2\r\n".repeat(20));

      client.sendBytes(requests(PAIRS));
      client.hangUp();
      await roundTrips(0.9);
      expect(heard()).toEqual([]);
      await roundTrips(8);
      const written = (await ask(reader, times(20, "GET key#"))).split("3").length - 1;
      expect(written).toBeGreaterThan(0);
      expect(heard()).toEqual(range(written));
    }
  });
});

it.each<Mode>([["a ring of six at DC_ONE", AT_DC_ONE], ...breadth([], [...MODES, BY_KEY])])(
  "random pipelines in %s have the replies and messages of a standalone node",
  async (_, options) => {
    const { nodes, roundTrips, connect, ask, subscribe } = await start(options);
    const heard = await subscribe(nodes[0]);
    const standalone = new TestNode();
    const listener = standalone.connect();
    listener.sendBytes(requests("HELLO 3, PSUBSCRIBE news other __key*, SSUBSCRIBE news"));
    listener.take();
    const random = new RandomSource(1);
    const common = [
      "PUBLISH news #",
      "spublish news #",
      "INCR n@",
      "SET s@ #",
      "GET s@",
      "LPUSH l@ #",
      "LRANGE l@ 0 2",
    ];
    const rare = [
      "PING",
      "GET",
      "NOSUCH",
      "PUBLISH news",
      "EXEC",
      "MULTI, INCR n@, EXEC",
      "MULTI, GET, EXEC",
      "MULTI, INCR n@, PUBLISH news #, EXEC",
      "MULTI, PUBLISH news #, DISCARD",
      "LPUSH l@ #, BLPOP l@ 0",
      "CLIENT REPLY SKIP, PUBLISH news #",
      "CLIENT REPLY OFF, PUBLISH news #, INCR n@, CLIENT REPLY ON",
      "JSON.SET j@ $ #",
    ];
    for (let run = 0; run < breadth(9, 90); run++) {
      const input = range(40)
        .map((i) => random.pick(random.below(6) === 0 ? rare : common).replaceAll("#", i))
        .map((text) => requests(text.replaceAll("@", `${run}:${random.below(3)}`)))
        .join("");
      const [client, model] = [connect(nodes[run % 3]!), standalone.connect()];
      model.sendBytes(input);
      await standalone.runtime.advance(1);
      for (let at = 0; at < input.length;) {
        const length = 1 + random.below(random.pick([100, 3000]));
        client.sendBytes(input.slice(at, at + length));
        at += length;
        await roundTrips(random.below(3));
      }
      expect(await ask(client), input).toBe(model.take());
      await roundTrips(1);
      expect(heard(), input).toEqual(messagesOf(listener));
    }
  },
);

it.each(MODES.slice(0, breadth(1, 2)))(
  "messages in %s precede later blocking commands, scripts, notifications and monitored commands",
  async (_, options) => {
    const { nodes, replicasOf, roundTrips, connect, ask, subscribe } = await start(options);
    const node = replicasOf("n")[0]!;
    const [heard, client] = [await subscribe(node), connect(node)];
    const script = "EVAL redis.call('PUBLISH','news','script') 1 n";
    client.sendBytes(
      requests(
        `INCR n, PUBLISH news a, INCR n, ${script}, PUBLISH news b, INCR n, BLPOP l 0, PUBLISH news c, INCR n`,
      ),
    );
    await roundTrips(20);
    expect(heard()).toEqual(["a", "script", "b"]);
    await ask(connect(nodes[0]), "LPUSH l v");
    await ask(client, "CONFIG SET notify-keyspace-events K$");
    await roundTrips(5);
    expect(heard()).toEqual(["c"]);
    const pairs = times(2, "INCR n, PUBLISH news #");
    await ask(client, `${pairs}, CONFIG SET notify-keyspace-events `);
    await roundTrips(5);
    expect(heard()).toEqual(["incrby", "0", "incrby", "1"]);
    const monitor = connect(node);
    monitor.send(["MONITOR"]);
    await ask(client, pairs);
    await roundTrips(1);
    expect(monitor.take().match(/INCR|PUBLISH/g)).toEqual(["INCR", "PUBLISH", "INCR", "PUBLISH"]);
  },
);

it("checks and counts each message, and keeps pushes apart from replies", async () => {
  const { nodes, roundTrips, connect, ask, subscribe } = await start({
    settings: { disabledCommands: "spublish" },
  });
  const [heard, client] = [await subscribe(nodes[1]), connect(nodes[0])];
  await ask(client, "ACL SETUSER app on >secret ~* &news +@all, AUTH app secret");
  expect(
    await ask(
      client,
      "INCR n, PUBLISH other a, INCR n, PUBLISH news b, INCR n, SPUBLISH news c, INCR n",
    ),
  ).toMatch(/^:1\r\n-NOPERM .*\r\n:2\r\n:1\r\n:3\r\n-ERR unknown command.*\r\n:4\r\n$/);
  expect(heard()).toEqual(["b"]);
  const info = await ask(client, "INFO all, ACL LOG");
  expect(info).toMatch(/cmdstat_publish:calls=1,.*rejected_calls=1,failed_calls=0/);
  expect(info).toMatch(/errorstat_NOPERM:count=1\r.*\nother\r/s);

  await ask(client, "HELLO 3, CLIENT TRACKING ON, GET n");
  const invalidation = ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nn\r\n";
  const tracked = await ask(client, "INCR n, INCR n, PUBLISH news d, INCR n");
  expect(tracked).toContain(invalidation);
  expect(tracked.replace(invalidation, "")).toBe(":5\r\n:6\r\n:1\r\n:7\r\n");
  await ask(client, "CLIENT TRACKING OFF, SUBSCRIBE news");
  await roundTrips(1);
  expect(await ask(client, "INCR n, PUBLISH news e, INCR n")).toMatch(
    /^:8\r\n:2\r\n>3.*\ne\r\n:9\r\n$/s,
  );
});

it("answers long pipelines, half-closed connections, invalid input and failed writes", async () => {
  const { nodes, network, until, roundTrips, connect, ask, subscribe } = await start();
  const heard = await subscribe(nodes[0]);
  const large = "x".repeat(300_000);
  let client = connect(nodes[0]);
  client.sendBytes(
    requests(
      `SET large ${large}, ${times(1200, "SET s v, PUBLISH news #")}, GET large, PUBLISH news a, SET s v, PUBLISH news ${large}, SET s v`,
    ),
  );
  client.endInput();
  await until(() => client.closed);
  expect(client.take()).toBe(
    `+OK\r\n${"+OK\r\n:1\r\n".repeat(1200)}$300000\r\n${large}\r\n${":1\r\n+OK\r\n".repeat(2)}`,
  );
  expect(heard()).toEqual([...range(1200), "a", large]);

  client = connect(nodes[0]);
  const valid = requests("PUBLISH news a, SET s v");
  client.sendBytes(`${valid}*2\r\n$3\r\nGET\r\n$01\r\ns\r\n${valid}`);
  await until(() => client.closed);
  expect(client.take()).toMatch(/^:1\r\n\+OK\r\n-ERR Protocol error.*\r\n$/);
  expect(heard()).toEqual(["a"]);

  for (const { host } of nodes.slice(1)) network.block(host, nodes[0].host);
  expect(await ask(connect(nodes[0]), PAIRS)).toMatch(/^(-.*\r\n:1\r\n){20}$/);
  await roundTrips(1);
  expect(heard()).toEqual(range(20));
});

it("at DC_ONE, a message waits for a write to another owner, and outlasts its connection", async () => {
  const { nodes, replicasOf, roundTrips, connect, subscribe } = await start(AT_DC_ONE);
  const node = nodes.find((one) => !replicasOf("s").includes(one))!;
  const [heard, client] = [await subscribe(node), connect(node)];
  client.sendBytes(requests("SET s v, PUBLISH news last"));
  await roundTrips(0.9);
  expect(heard()).toEqual([]);
  await roundTrips(1);
  expect(heard()).toEqual(["last"]);
  client.sendBytes(requests("RINGLET PIPELINE-ORDER KEY"));
  client.sendBytes(requests(times(3, "SET s v, PUBLISH news #")));
  await roundTrips(0.9);
  expect(heard()).toEqual([]);
  client.hangUp();
  await roundTrips(1);
  expect(heard()).toEqual(range(3));
});

it.each<Mode>([
  ["DC_ONE", AT_DC_ONE],
  ["DC_QUORUM", { places: TWO_PER_RACK }],
])("at %s, a message orders writes to different owners", async (_, options) => {
  const { network, replicasOf, roundTrips, connect, ask } = await start(options);
  const owners = replicasOf("first");
  const key = range(50).find((one) => !replicasOf(one).some((node) => owners.includes(node)))!;
  const node = replicasOf(key)[0]!;
  for (const { host } of owners) network.block(node.host, host);
  const earlier = ["SET # v", "SETEX # 100 v", "MSET # v", "DEL #", "GET #", "INCR #"];
  for (const command of earlier) {
    const first = command.replace("#", "first");
    for (const second of [`SET ${key} early`, `APPEND ${key} early`])
      connect(node).sendBytes(requests(`${first}, PUBLISH news a, ${second}`));
  }
  await roundTrips(3);
  expect(await ask(connect(node), `GET ${key}`)).toBe("$-1\r\n");

  const byKey = connect(node);
  await ask(byKey, "RINGLET PIPELINE-ORDER KEY");
  byKey.sendBytes(requests(`SET first v, PUBLISH news a, SET ${key} v`));
  await roundTrips(3);
  expect(await ask(connect(node), `GET ${key}`)).toBe("$1\r\nv\r\n");
});

it("returns the unpublished messages to the input of a connection that moves", () => {
  const [write, message] = [requests("INCR n"), requests("PUBLISH news a")];
  const pair = write + message;
  const positions = [1, 2, 3].map((after) => ({
    start: after * pair.length - message.length,
    end: after * pair.length,
    after,
  }));
  const deferred = new DeferredMessages(fromLatin1(pair.repeat(3)), positions, 0, () =>
    fromLatin1(":0\r\n"),
  );
  expect(latin1(deferred.pass(fromLatin1(":1\r\n")))).toBe(":1\r\n:0\r\n");
  expect(latin1(deferred.restore(fromLatin1(`${write}${write}*1`)))).toBe(`${pair}${pair}*1`);
});
