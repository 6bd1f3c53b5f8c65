// Tests a node in proxy mode with a real redis-server, a configuration file and popular clients.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { Random } from "../../fuzz/random.ts";
import { serveBefore } from "../helpers/in-process.ts";
import { requireProgram } from "../helpers/programs.ts";
import { RestartableServer, startBefore, temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { clientOf, infoOf } from "./backend-client.ts";

const run = promisify(execFile);

it("serves ioredis as the backend itself would", async (context) => {
  const server = await RestartableServer.redis(context);
  const node = await startBefore(server, 0);
  expect(node.stdout).toMatch(/redis at 127\.0\.0\.1:\d+ behind it/);
  const client = clientOf(node);
  await client.set("a", "1");
  expect(await client.incr("a")).toBe(2);
  expect(await client.multi().set("a", "5").incr("a").get("a").exec()).toEqual([
    [null, "OK"],
    [null, 6],
    [null, "6"],
  ]);
  await client.xadd("stream", "1-1", "field", "value");
  expect(await client.xread("STREAMS", "stream", "0")).toEqual([
    ["stream", [["1-1", ["field", "value"]]]],
  ]);
  expect(await client.eval("return redis.call('GET', KEYS[1])", 1, "a")).toBe("6");
  expect(await client.geoadd("places", 13.4, 52.5, "Berlin")).toBe(1);
  expect(await client.call("NO.SUCH", "x").catch((error: Error) => error.message)).toMatch(
    "unknown command 'NO.SUCH'",
  );
  // The backend has no modules, so its own error shows that it has received the command.
  for (const name of ["BF.ADD", "TS.ADD"]) {
    await expect(client.call(name, "k", "x")).rejects.toThrow(/^ERR unknown command .* 'x' $/);
  }
  const pipeline = client.pipeline();
  for (let i = 0; i < 5000; i++) pipeline.set(`k${i % 100}`, `${i}`).get(`k${i % 100}`);
  const results = (await pipeline.exec())!;
  expect(results.filter((_, i) => i % 2 === 1).map(([, value]) => value)).toEqual(
    Array.from({ length: 5000 }, (_, i) => `${i}`),
  );
});

it("isolates each client's transactions, WATCH, database, blocking commands and subscriptions", async (context) => {
  const server = await RestartableServer.redis(context);
  const node = await serveBefore(server, 0);
  const [one, other] = [clientOf(node), clientOf(node)];
  await one.watch("w");
  await other.set("w", "changed");
  expect(await one.multi().set("w", "mine").exec()).toBeNull();
  expect(await other.get("w")).toBe("changed");

  await one.select(3);
  await one.set("a", "three");
  expect(await other.get("a")).toBeNull();
  await one.select(0);
  expect(await one.get("a")).toBeNull();

  const popped = one.blpop("list", 0);
  await until(async () => (await infoOf(other, "out_queue")) === "1");
  await other.rpush("list", "x");
  expect(await popped).toEqual(["list", "x"]);
  // A disconnect and another client's write reach the backend on two connections, in any order.
  const direct = clientOf({ host: "127.0.0.1", port: server.port });
  const hasBlocked = async (count: number) =>
    (await direct.info("clients")).includes(`\nblocked_clients:${count}\r`);
  const released = one.brpop("list", 0);
  await until(() => hasBlocked(1));
  one.disconnect();
  await released.catch(() => {});
  await until(() => hasBlocked(0));
  await other.rpush("list", "kept");
  expect(await other.lrange("list", 0, -1)).toEqual(["kept"]);

  const waiting = clientOf(node);
  const id = await waiting.client("ID");
  const unblocked = waiting.blpop("nothing", 0);
  await until(() => hasBlocked(1));
  expect(await other.client("UNBLOCK", id, "ERROR")).toBe(1);
  await expect(unblocked).rejects.toThrow("UNBLOCKED");
  await waiting.set("a", "1");
  expect(await waiting.wait(0, 100)).toBe(0);

  const listener = clientOf(node);
  const heard: string[] = [];
  listener.on("message", (channel, message) => heard.push(`${channel}:${message}`));
  await listener.subscribe("news");
  expect(await other.publish("news", "first")).toBe(1);
  await until(() => heard.length === 1);
  expect(heard).toEqual(["news:first"]);
  await listener.unsubscribe("news");
  expect(await other.publish("news", "second")).toBe(0);
});

it("replies byte for byte as the backend would, however requests are split", async (context) => {
  const alone = await RestartableServer.redis(context);
  const behind = await RestartableServer.redis(context);
  const node = await serveBefore(behind, 0);
  const random = new Random(20_261_121);
  const key = () => `k${random.below(6)}`;
  const commands: (() => string[])[] = [
    () => ["SET", key(), "v".repeat(random.below(3) * random.below(5000))],
    () => ["GET", key()],
    () => ["INCR", "counter"],
    () => ["RPUSH", `l${random.below(2)}`, key(), key()],
    () => ["LRANGE", `l${random.below(2)}`, "0", "-1"],
    () => ["BLPOP", `l${random.below(2)}`, "0.01"],
    () => ["XREAD", "BLOCK", "10", "STREAMS", "s", "$"],
    () => ["MULTI"],
    () => ["EXEC"],
    () => ["DISCARD"],
    () => ["WATCH", key()],
    () => ["UNWATCH"],
    () => ["SELECT", String(random.below(3))],
    () => ["SELECT", "99"],
    () => ["GET"],
    () => ["NOT.THERE", key()],
    () => ["WAIT", "0", "1"],
    () => ["SCRIPT", "KILL"],
    () => ["EVAL", "return {1, 'a', {redis.call('GET', KEYS[1])}}", "1", key()],
    () => ["ECHO", "\r\n*1\r\n"],
    () => ["PING"],
    () => ["FLUSHALL"],
    () => ["RESET"],
  ];
  for (let round = 0; round < breadth(10, 30); round++) {
    const requests = Array.from({ length: 40 }, () =>
      requestOf(commands[random.below(commands.length)]!()),
    );
    const bytes = Buffer.concat([...requests, Buffer.from("QUIT\r\n")]);
    const cuts = Array.from({ length: 5 }, () => random.below(bytes.length)).sort((a, b) => a - b);
    const [expected, got] = await Promise.all([
      answersOf(alone.port, bytes, []),
      answersOf(node.port, bytes, cuts),
    ]);
    expect(got).toBe(expected);
  }
});

function requestOf(words: readonly string[]): Buffer {
  if (words.length < 3 && !words.some((word) => /\s/.test(word))) {
    return Buffer.from(`${words.join(" ")}\r\n`);
  }
  const bulks = words.map((word) => `$${word.length}\r\n${word}\r\n`);
  return Buffer.from(`*${words.length}\r\n${bulks.join("")}`);
}

/** All that is answered to `bytes`, which are sent in pieces, until the connection closes. */
async function answersOf(port: number, bytes: Buffer, cuts: readonly number[]): Promise<string> {
  const socket = connect({ port, host: "127.0.0.1", noDelay: true });
  let text = "";
  socket.on("data", (data) => {
    text += data.toString("latin1");
  });
  const closed = once(socket, "close");
  for (const [i, from] of [0, ...cuts].entries()) {
    socket.write(bytes.subarray(from, cuts[i] ?? bytes.length));
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
  await closed;
  return text;
}

it("passes RESP 3 through, including invalidation pushes for tracked keys", async (context) => {
  const server = await RestartableServer.redis(context);
  const node = await serveBefore(server, 0);
  const socket = connect(node.port, node.host);
  onTestFinished(() => void socket.destroy());
  let text = "";
  socket.on("data", (bytes) => {
    text += bytes.toString("latin1");
  });
  socket.write("HELLO 3\r\nHSET h f v\r\nHGETALL h\r\n");
  await until(() => text.endsWith(":1\r\n%1\r\n$1\r\nf\r\n$1\r\nv\r\n"));
  socket.write("CLIENT TRACKING ON\r\nGET t\r\n");
  await until(() => text.endsWith("+OK\r\n_\r\n"));
  await clientOf(node).set("t", "1");
  await until(() => text.endsWith(">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nt\r\n"));
});

it("passes values of 1 B to 64 MiB, byte for byte", async (context) => {
  const server = await RestartableServer.redis(context);
  const node = await serveBefore(server, 0, "timeout: 60000");
  const client = clientOf(node);
  for (const size of [0, 1, 16_383, 65_536, 192 * 1024 + 1, 3_000_000, 64 * 1024 * 1024]) {
    const value = Buffer.alloc(size);
    for (let i = 0; i < size; i += 997) value[i] = (i * 31) % 251;
    await client.set("value", value);
    const [got, length] = await Promise.all([client.getBuffer("value"), client.strlen("value")]);
    expect([size, length, got?.equals(value)]).toEqual([size, size, true]);
  }
});

it("serves redis-cli and redis-benchmark", async (context) => {
  const server = await RestartableServer.redis(context);
  const node = await serveBefore(server, 0, "datastore_connections: 3");
  const cli = requireProgram(context, "redis-cli");
  const at = ["-h", node.host, "-p", String(node.port)];
  expect((await run(cli, [...at, "-3", "set", "a", "1"])).stdout).toBe("OK\n");
  expect((await run(cli, [...at, "-n", "2", "dbsize"])).stdout).toBe("0\n");
  const benchmark = requireProgram(context, "redis-benchmark");
  const flags = [
    "-c",
    "20",
    "-P",
    "16",
    "-n",
    breadth("4000", "20000"),
    "-q",
    "-t",
    "ping,set,get,lpush,mset",
  ];
  const { stdout } = await run(benchmark, [...at, ...flags]);
  expect(stdout.match(/requests per second/g)).toHaveLength(6);
});

it("connects to the backend over a Unix socket, with a password", async (context) => {
  const path = join(temporaryFolder(), "redis.sock");
  const server = await RestartableServer.redis(context, { path }, "--requirepass", "secret");
  const node = await serveBefore(server, 0, "redis_requirepass: secret");
  const client = clientOf(node);
  expect(await client.set("a", "1")).toBe("OK");
  expect(await client.multi().get("a").exec()).toEqual([[null, "1"]]);
  const wrong = await serveBefore(server, 0, "redis_requirepass: other");
  await expect(clientOf(wrong).get("a")).rejects.toThrow(
    "refuses the password of redis_requirepass",
  );
});

it("refuses backend commands in standby, and refuses the writes_only state", async (context) => {
  const server = await RestartableServer.redis(context);
  const node = await serveBefore(server, 0);
  const client = clientOf(node);
  const page = async (path: string) => (await fetch(`${node.statsUrl}${path}`)).status;
  const state = /^ERR Dynomite: Dynomite's current state does not allow this request/;
  expect(await client.lpush("list", "a")).toBe(1);
  expect(await page("/state/standby")).toBe(200);
  await expect(client.lrange("list", 0, -1)).rejects.toThrow(state);
  await expect(client.lpush("list", "b")).rejects.toThrow(state);
  await expect(client.multi().get("a").exec()).rejects.toThrow();
  expect(await page("/state/writes_only")).toBe(400);
  expect(await page("/state/normal")).toBe(200);
  expect(await client.lrange("list", 0, -1)).toEqual(["a"]);
});

it("subscribes at the backend when an application calls subscribe()", async (context) => {
  const server = await RestartableServer.redis(context);
  const node = await createNode({
    listen: { host: "127.0.0.1", port: 0 },
    backend: { address: `127.0.0.1:${server.port}` },
  });
  onTestFinished(() => node.close());
  const subscription = node.subscribe("news");
  await subscription.ready;
  expect(await node.execute(["PUBLISH", "news", "hello"])).toBe(1);
  const { value } = await subscription.next();
  expect([value.channel, new TextDecoder().decode(value.message)]).toEqual(["news", "hello"]);
});
