/** More tests of a node in proxy mode with a real memcached. */

import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { Random } from "../../fuzz/random.ts";
import { request } from "../dnode/dnode-client.ts";
import type { RunningNode } from "../helpers/harness.ts";
import { RestartableServer, startBefore } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { exchange, metricOf, withoutTime } from "./before-memcached.ts";
import { generateCommand } from "./generated-commands.ts";
import { LineClient } from "./servers.ts";

const REFUSED = /^SERVER_ERROR Storage: Datastore refused connection \(.*\)$/;

const readiness = (node: RunningNode) =>
  fetch(`${node.statsUrl}/readyz`).then(({ status }) => status);

it("replies as memcached would to concurrent pipelines that are split anywhere", async (context) => {
  const alone = await RestartableServer.memcached(context);
  const behind = await RestartableServer.memcached(context);
  const node = await startBefore(behind, 1);
  const random = new Random(7);
  for (let round = 0; round < 20; round++) {
    const clients = Array.from({ length: 4 }, (_, c) => {
      // Clients that share no keys do not see each other.
      const commands = Array.from({ length: 60 }, () => generateCommand(random, `-${c}`)).filter(
        (command) => !/\{cas:|^(flush_all|stats)/.test(command),
      );
      return { commands, cuts: Array.from({ length: 5 }, () => random.below(3000)) };
    });
    for (const { commands, cuts } of clients) {
      const bytes = commands.join("");
      const [their, our] = [alone.port, node.port].map((port) => answersOf(port, bytes, cuts));
      expect(withoutCas(await our!)).toEqual(withoutCas(await their!));
    }
    const all = clients.map(({ commands, cuts }) => answersOf(node.port, commands.join(""), cuts));
    const again = clients.map(({ commands }) => answersOf(alone.port, commands.join(""), []));
    expect((await Promise.all(all)).map(withoutCas)).toEqual(
      (await Promise.all(again)).map(withoutCas),
    );
  }
}, 120_000);

/** Numbers of versions count what all clients have written. */
function withoutCas(answer: string): string {
  return withoutTime(answer)
    .replace(/^(VALUE \S+ \d+ \d+) \d+\r\n/gm, "$1 <cas>\r\n")
    .replace(/ c\d+/g, " c<cas>");
}

/** All that is answered to `text`, which is sent in pieces, up to the end of the connection. */
async function answersOf(port: number, text: string, cuts: readonly number[]): Promise<string> {
  const client = new LineClient(port);
  const bytes = `${text}quit\r\n`;
  const places = [0, ...cuts, bytes.length].sort((a, b) => a - b);
  for (const [i, from] of places.entries()) {
    client.write(bytes.slice(from, places[i + 1] ?? bytes.length));
    await new Promise((resolve) => setImmediate(resolve));
  }
  return await client.until(() => false);
}

it("passes values up to the backend's item limit byte for byte, and returns its error for larger ones", async (context) => {
  const server = await RestartableServer.memcached(context, undefined, "-I", "64m", "-m", "1024");
  const node = await startBefore(server, 1, "timeout: 60000");
  for (const size of [0, 1, 100, 16_383, 65_536, 192 * 1024 + 1, 1_048_577, 60 * 1024 * 1024]) {
    const value = Buffer.alloc(size);
    for (let i = 0; i < size; i += 997) value[i] = (i * 31) % 251;
    const end = Buffer.from("\r\n");
    const set = Buffer.concat([Buffer.from(`set large 7 0 ${size}\r\n`), value, end]);
    const stored = Buffer.from(`STORED\r\nVALUE large 7 ${size}\r\n`);
    const expected = Buffer.concat([stored, value, end, Buffer.from("END\r\n")]);
    const got = await exchange(node, Buffer.concat([set, Buffer.from("get large\r\nquit\r\n")]));
    expect([size, got.equals(expected)]).toEqual([size, true]);
  }
  const small = await startBefore(await RestartableServer.memcached(context), 1);
  const other = new LineClient(small.port);
  const refused = `set large 0 0 1048577\r\n${"x".repeat(1_048_577)}\r\n`;
  const answer = "SERVER_ERROR object too large for cache\r\n";
  expect(await other.ask(`${refused}set a 0 0 1\r\nx\r\n`)).toBe(`${answer}STORED\r\n`);
  // Above the limit of the node it is not even held, and the old value goes all the same.
  const huge = 64 * 1024 * 1024 + 1;
  expect(await other.ask(`set a 0 0 ${huge}\r\n${"x".repeat(huge)}\r\nget a\r\n`)).toBe(
    `${answer}END\r\n`,
  );
}, 120_000);

it("answers every request when memcached is killed under load, and resumes when it restarts", async (context) => {
  const server = await RestartableServer.memcached(context);
  const node = await startBefore(server, 1);
  let isOver = false;
  let isDown = false;
  let answered = 0;
  let failures = 0;
  const wrong: string[] = [];
  const load = Array.from({ length: 8 }, async (_, c) => {
    let client = new LineClient(node.port);
    for (let i = 0; !isOver; i++) {
      const value = `${c}-${i}`;
      const requests = Array.from(
        { length: 10 },
        (_, j) => `mg ${value}-${j} k v\r\nms ${value}-${j} 1 k\r\nx\r\n`,
      );
      client.write(`${requests.join("")}version\r\n`);
      const got = await client.until((all) => all.split("\r\n").length === 22);
      const lines = got.split("\r\n").slice(0, -1);
      for (const [at, line] of lines.entries()) {
        const key = `k${value}-${at >> 1}`;
        const right =
          at === 20 ? /^VERSION / : new RegExp(at % 2 === 0 ? `^EN( ${key})?$` : `^HD ${key}$`);
        if (right.test(line)) answered++;
        else if (REFUSED.test(line)) failures++;
        else wrong.push(line);
      }
      // In the middle of a reply the connection closes.
      if (client.isClosed) client = new LineClient(node.port);
      else if (lines.length !== 21) wrong.push(got);
      if (isDown) await new Promise((resolve) => setTimeout(resolve, 5));
    }
  });
  await until(() => answered > 2000);
  isDown = true;
  await server.kill();
  await until(() => failures > 100);
  expect(await readiness(node)).toBe(503);
  await server.run();
  await until(async () => (await readiness(node)) === 200);
  isDown = false;
  const before = answered;
  await until(() => answered > before + 2000);
  isOver = true;
  await Promise.all(load);
  expect(wrong).toEqual([]);
  expect(await metricOf(node, "ringlet_backend_connects_total")).toBeGreaterThan(1);
});

it("refuses backend commands in standby", async (context) => {
  const node = await startBefore(await RestartableServer.memcached(context), 1);
  const client = new LineClient(node.port);
  const page = async (path: string) => (await fetch(`${node.statsUrl}${path}`)).status;
  expect(await page("/state/standby")).toBe(200);
  client.write("set a 0 0 1\r\nx\r\nset a 0 0 1 noreply\r\nx\r\nget a\r\n");
  const refused = await client.until((got) => got.split("\r\n").length === 3);
  expect(refused).toMatch(/^(SERVER_ERROR Dynomite: Dynomite's current state [^\r]*\r\n){2}$/);
  expect(await page("/state/normal")).toBe(200);
  expect(await client.ask("get a\r\n")).toBe("END\r\n");
});

it("an embedded node with a memcached backend serves only memcached clients", async (context) => {
  const { port } = await RestartableServer.memcached(context);
  const node = await createNode({
    listen: { host: "127.0.0.1", port: 0 },
    backend: {
      kind: "memcached",
      address: { host: "127.0.0.1", port },
      name: "behind",
      connections: 1,
      retryTimeoutMs: 1000,
      failureLimit: 3,
      requirepass: undefined,
    },
  });
  onTestFinished(() => node.close());
  expect(node.memcachedAddress).toEqual(node.address);
  expect(await new LineClient(node.address.port).ask("get a\r\n")).toBe("END\r\n");
  await expect(node.get("a")).rejects.toThrow(/runs no Redis commands: use a memcached client/);
});

it("does not run a Dynomite node's Redis command in an embedded store", async (context) => {
  const node = await startBefore(await RestartableServer.memcached(context), 1);
  const peers = Number(/peers on 127\.0\.0\.1:(\d+)/.exec(node.stdout)![1]);
  const peer = new LineClient(peers);
  peer.write(request(1, ["SET", "a", "1"]));
  expect(await peer.until(() => false)).toBe("");
});
