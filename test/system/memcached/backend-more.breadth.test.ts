/**
 * Tests a node in proxy mode with a real memcached and a Dynomite configuration file. Clients must
 * get the same replies as from memcached itself.
 */

import { once } from "node:events";
import { createServer } from "node:net";
import { join } from "node:path";
import Memcached from "memcached";
import { expect, it, onTestFinished } from "vitest";
import { Random } from "../../fuzz/random.ts";
import { RestartableServer, startBefore, temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { exchange, metricOf, withoutTime } from "./before-memcached.ts";
import { generateCommand, runCommand } from "./generated-commands.ts";
import { LineClient } from "./servers.ts";

const COMMANDS = 6000;
it("replies byte for byte as memcached would", async (context) => {
  const alone = await RestartableServer.memcached(context);
  const behind = await RestartableServer.memcached(context);
  const node = await startBefore(behind, 1);
  expect(node.stdout).toMatch(/memcached at 127\.0\.0\.1:\d+ behind it/);
  const [theirs, ours] = [new LineClient(alone.port), new LineClient(node.port)];
  const random = new Random(20_261_121);
  const history: string[] = [];
  for (let i = 0; i < COMMANDS; i++) {
    const command = generateCommand(random);
    const answers = await Promise.all([runCommand(theirs, command), runCommand(ours, command)]);
    const [their, our] = answers.map(withoutTime);
    history.push(`${JSON.stringify(command)} -> ${JSON.stringify(our)}`);
    expect([i, command, our], history.slice(-12).join("\n")).toEqual([i, command, their]);
  }
}, 120_000);

function call<T>(run: (done: (error: unknown, result: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    run((error, result) => (error ? reject(error) : resolve(result)));
  });
}

it("serves the memcached client from npm", async (context) => {
  const node = await startBefore(await RestartableServer.memcached(context), 1);
  const client = new Memcached(`127.0.0.1:${node.port}`, { poolSize: 3 });
  onTestFinished(() => client.end());
  await call((done) => client.set("object", { list: [1, 2] }, 0, done));
  expect(await call((done) => client.get("object", done))).toEqual({ list: [1, 2] });
  await call((done) => client.set("number", 41, 0, done));
  expect(await call((done) => client.incr("number", 1, done))).toBe(42);
  await expect(call((done) => client.add("number", 1, 0, done))).rejects.toThrow(/not stored/);
  const held = await call<{ cas: string }>((done) => client.gets("number", done as never));
  expect(await call((done) => client.cas("number", 7, held.cas, 0, done))).toBe(true);
  expect(await call((done) => client.touch("number", 50, done as never))).toBe(true);
  const many = await call((done) => client.getMulti(["object", "number", "none"], done));
  expect(many).toEqual({ object: { list: [1, 2] }, number: 7 });
  expect(await call((done) => client.del("number", done))).toBe(true);
  const [version] = await call<{ version: string }[]>((done) => client.version(done as never));
  expect(version!.version).toMatch(/^1\./);
  const [stats] = await call<{ curr_items: number }[]>((done) => client.stats(done as never));
  expect(stats!.curr_items).toBe(1);
});

it("separates clients' replies if their number is unknown: noreply, quiet meta commands, stats", async (context) => {
  const node = await startBefore(await RestartableServer.memcached(context), 1);
  const [quiet, plain] = [new LineClient(node.port), new LineClient(node.port)];
  let answered = "";
  let asked = "";
  for (let i = 0; i < 300; i++) {
    quiet.write(
      `set q${i} 0 0 1 noreply\r\nx\r\nmg none v q\r\nmg q${i} v q O${i}\r\nms a 1 q\r\nx\r\n`,
    );
    quiet.write(
      `set q 0 0 2000000 noreply\r\n${"y".repeat(i === 100 ? 2_000_000 : 2_000_000)}\r\n`.slice(
        0,
        i === 100 ? undefined : 0,
      ),
    );
    quiet.write("version\r\nmn\r\n");
    plain.write(`set p${i} ${i} 0 1\r\nz\r\nget p${i}\r\n`);
    asked += `STORED\r\nVALUE p${i} ${i} 1\r\nz\r\nEND\r\n`;
    answered += `VA 1 O${i}\r\nx\r\nVERSION \r\nMN\r\n`;
  }
  plain.write("stats\r\n");
  const got = await quiet.until((all) => all.split("MN\r\n").length === 301);
  expect(got.replace(/VERSION \S+/g, "VERSION ")).toBe(answered);
  const others = await plain.until(
    (all) => all.includes("STAT threads") && all.endsWith("END\r\n"),
  );
  expect(others.startsWith(`${asked}STAT pid `)).toBe(true);
});

it("forwards very long get lines, and refuses requests that could harm other clients", async (context) => {
  const node = await startBefore(
    await RestartableServer.memcached(context),
    1,
    "datastore_connections: 1",
  );
  const [client, other] = [new LineClient(node.port), new LineClient(node.port)];
  const keys = Array.from({ length: 200 }, (_, i) => `${"k".repeat(200)}${i}`);
  for (const key of keys) client.write(`set ${key} 1 0 1 noreply\r\nx\r\n`);
  const items = keys.map((key) => `VALUE ${key} 1 1\r\nx\r\n`).join("");
  const [get, gat] = [`get ${keys.join(" ")}\r\n`, `gat 100 ${keys.join(" ")}\r\n`];
  expect(await client.ask(get + gat)).toBe(`${items}END\r\n${items}END\r\n`);
  // memcached takes the data of this one for requests.
  const flags = Array.from({ length: 20 }, (_, i) => `O${i}`).join(" ");
  expect(await client.ask(`ms key 7 ${flags}\r\nversion\r\n`)).toBe(
    "CLIENT_ERROR options flags too long\r\n",
  );
  for (const line of ["shutdown", "watch", "lru_crawler metadump all", "cache_memlimit 1"]) {
    expect(await client.ask(`${line}\r\n`)).toBe("ERROR\r\n");
  }
  client.write(`mg a ${"O".repeat(3000)}\r\n`);
  expect(await client.until(() => false)).toBe("CLIENT_ERROR line too long\r\n");
  expect(await other.ask("get a\r\n")).toBe("END\r\n");
  expect(await metricOf(node, "ringlet_backend_connects_total")).toBe(1);
});

it("connects to memcached over a Unix socket, with several connections", async (context) => {
  const path = join(temporaryFolder(), "memcached.sock");
  const server = await RestartableServer.memcached(context, { path });
  const node = await startBefore(server, 1, "datastore_connections: 3");
  const clients = Array.from({ length: 6 }, () => new LineClient(node.port));
  for (const [i, client] of clients.entries()) {
    expect(await client.ask(`set k${i} 0 0 1\r\n${i}\r\n`)).toBe("STORED\r\n");
  }
  for (const client of clients) {
    expect(await client.ask("get k0 k5\r\n")).toBe(
      "VALUE k0 0 1\r\n0\r\nVALUE k5 0 1\r\n5\r\nEND\r\n",
    );
  }
  expect(await metricOf(node, "ringlet_backend_connects_total")).toBe(3);
});

it("times out requests while memcached is paused, and resumes when it continues", async (context) => {
  const server = await RestartableServer.memcached(context);
  const node = await startBefore(server, 1, "timeout: 300");
  const [one, other] = [new LineClient(node.port), new LineClient(node.port)];
  expect(await one.ask("set a 0 0 1\r\nx\r\n")).toBe("STORED\r\n");
  await server.pause();
  one.write("get a\r\nset b 0 0 1 noreply\r\nx\r\nincr a 1\r\n");
  other.write("get a\r\n");
  for (const [client, lines] of [
    [one, 2],
    [other, 1],
  ] as const) {
    const got = await client.until((all) => all.split("\r\n").length > lines);
    expect(got.match(/SERVER_ERROR [^\r]*no reply within 300 ms[^\r]*/g)).toHaveLength(lines);
  }
  server.process.kill("SIGCONT");
  await until(async () => {
    other.write("get a\r\n");
    return (await other.until((got) => got.endsWith("\r\n"))).endsWith("END\r\n");
  });
});

it("closes only the client whose replies can no longer be matched to its requests", async () => {
  let seen = "";
  const server = createServer((socket) => {
    socket.on("error", () => {});
    socket.on("data", (data) => {
      seen += data;
      // Of quiet requests it answers one, and is gone.
      if (seen.includes("get a")) socket.end("HD k1\r\n");
      else if (seen === "version\r\n") socket.write("VERSION 1\r\n");
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const { port } = server.address() as { port: number };
  const node = await startBefore({ entry: `127.0.0.1:${port}:1` }, 1);
  const [plain, quiet] = [new LineClient(node.port), new LineClient(node.port)];
  quiet.write("mg 1 q k\r\nmg 2 q k\r\nmn\r\n");
  await until(() => seen.includes("mg"));
  plain.write("get a\r\nset a 0 0 1 noreply\r\nx\r\n");
  expect(await quiet.until(() => false)).toBe("HD k1\r\n");
  expect(await plain.until((got) => got.endsWith("\r\n"))).toMatch(
    /^SERVER_ERROR Storage: [^\r]*\r\n$/,
  );
  expect(plain.isClosed).toBe(false);
});

it("answers the received requests before it exits on SIGTERM", async (context) => {
  const node = await startBefore(await RestartableServer.memcached(context), 1);
  const client = new LineClient(node.port);
  client.write("set a 3 0 1\r\nx\r\nget a\r\nset b 0 0 10\r\n01");
  await client.until((got) => got.endsWith("END\r\n"));
  const { code } = await node.stop("SIGTERM");
  expect(code).toBe(0);
  await client.until(() => client.isClosed);
});

it("answers Redis clients as memcached does, and does not start with unsupported settings", async (context) => {
  const server = await RestartableServer.memcached(context);
  const node = await startBefore(server, 1);
  const redis = await exchange(node, Buffer.from("*1\r\n$4\r\nPING\r\nquit\r\n"));
  expect(String(redis)).toBe("ERROR\r\n".repeat(3));
  await expect(startBefore(server, 1, "memcached_listen: 127.0.0.1:1")).rejects.toThrow(
    /memcached clients connect to listen: remove this key/,
  );
  await expect(startBefore(server, 1, "requirepass: secret")).rejects.toThrow(
    /leave out --requirepass or data_store: 1/,
  );
});
