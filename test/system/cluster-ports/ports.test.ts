// Tests the announced ports and the shared port, with and without --cluster-redirects.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Redis } from "ioredis";
import { expect, it } from "vitest";
import { testDirectory } from "../helpers/certificates.ts";
import { clientOf, connect, memberPortsOf, startMachine, untilReady } from "../members/machine.ts";
import { runSnapshot } from "../migration/servers.ts";
import { HIGH, LOW, slotOf, untilLeads } from "../shards/sharded-cluster.ts";
import { addSpares, atRest, shardCommand, startOneShard } from "../shards/splitting.ts";
import { EXPECTED, HOST, ioredis, KEYS, LIBRARY, nodeRedis, observe } from "./clients.ts";
import { prepareTls, REDIRECTS, ring, untilAgreed } from "./clusters.ts";

const ask = (client: Redis, line: string, ...more: (string | Buffer)[]) =>
  client.call(...(line.split(" ") as [string]), ...more).catch((error: Error) => error.message);

async function expectBroadcasts(masters: readonly Redis[]): Promise<void> {
  const first = masters[0]!;
  /** Sends a command to all masters at once, and then once more. */
  const broadcast = async (expected: string, line: string, ...more: (string | Buffer)[]) => {
    const replies = await Promise.all(masters.map((master) => ask(master, line, ...more)));
    expect([...new Set([...replies, await ask(first, line, ...more)])], line).toEqual([expected]);
  };
  await broadcast("shop", "FUNCTION LOAD", LIBRARY);
  expect(await ask(first, "FUNCTION LOAD", `${LIBRARY} `)).toContain("already exists");
  const dump = (await first.callBuffer("FUNCTION", "DUMP")) as Buffer;
  await broadcast("OK", "FUNCTION DELETE shop");
  await broadcast("OK", "FUNCTION RESTORE", dump);
  await broadcast("OK", "FUNCTION DELETE shop");
  await broadcast("OK", "FT.CREATE index prefix 1 doc: SCHEMA title text");
  expect(await ask(first, "FT.CREATE index SCHEMA title TEXT")).toBe("Index already exists");
  await broadcast("OK", "FT.ALTER index SCHEMA ADD size NUMERIC");
  expect(await ask(first, "FT.ALTER index SCHEMA ADD size TAG")).toContain("Duplicate field");
  await broadcast("OK", "FT.ALIASADD alias index");
  await broadcast("OK", "FT.ALIASDEL alias");
  await broadcast("OK", "FT.DROPINDEX index");
  expect(await ask(first, "FT._LIST")).toEqual([]);
}

it("a ring member redirects other slots although it stores their keys, also with TLS", async (context) => {
  const { cluster, plain, tls, events } = await ring(context);
  const masters = plain.ports.map((port) => connect({ port }));
  await expectBroadcasts(masters);
  const clients = [await ioredis(tls), await nodeRedis(plain)];
  for (const client of clients) expect(await observe(client)).toEqual(EXPECTED);
  await events["a dropped connection"]!();
  expect(await observe(clients[0]!)).toEqual(EXPECTED);

  const client = masters[1]!;
  const secure = connect({ port: tls.ports[1]!, tls: { ca: readFileSync(tls.ca!) } });
  const moved = ({ ports }: typeof tls) => `MOVED ${slotOf(LOW)} ${HOST}:${ports[0]}`;
  await client.select(0);
  for (const command of ["GET", "INCR", "HGETALL", "DUMP"]) {
    expect(await ask(client, command, LOW)).toBe(moved(plain));
  }
  expect(await ask(secure, "GET", LOW)).toBe(moved(tls));
  expect(String(await ask(client, "CLUSTER SHARDS"))).toContain(
    `port,${plain.ports[0]},tls-port,${tls.ports[0]}`,
  );
  await ask(client, "RINGLET FORWARD");
  expect(await client.get(LOW)).toBeNull();

  const [file, node] = [join(testDirectory(), "dump.rdb"), `${HOST}:${plain.ports[1]}`];
  await clients[0]!.write();
  // At DC_ONE, a write is acknowledged before the other members have it.
  await cluster.equal();
  await runSnapshot("export", file, "--node", node);
  await client.flushall();
  await runSnapshot("import", file, "--node", node);
  await cluster.equal();
  expect(await client.dbsize()).toBe(KEYS.length);
  await ask(client, "RESET");
  expect(await ask(client, "GET", LOW)).toBe(moved(plain));

  // Exports by restricted users need all keys too.
  expect(await ask(client, "ACL SETUSER reader on >secret ~* +@read")).toBe("OK");
  for (const line of ["RESET", "AUTH reader secret", "RINGLET FORWARD"]) await ask(client, line);
  expect(await client.dbsize()).toBe(KEYS.length);

  expect(await ask(secure, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster")).toEqual([
    HOST,
    `${tls.ports[1]}`,
  ]);
  const messages: string[] = [];
  await secure.on("message", (_, text) => messages.push(text)).subscribe("+switch-master");
  await events["a failover"]!();
  await expect
    .poll(() => messages.filter((text) => text.startsWith("mymaster")))
    .toEqual([`mymaster ${HOST} ${tls.ports[0]} ${HOST} ${tls.ports[1]}`]);
});

it("the shared port is one server, and the members' ports are Cluster nodes", async (context) => {
  const tls = await prepareTls(context, 1);
  const machine = await startMachine([
    "--members",
    "2",
    "--strict",
    "all",
    ...REDIRECTS,
    ...tls.flagsOf(0),
  ]);
  await untilReady(machine);
  const ports = memberPortsOf(machine);
  await untilAgreed(ports, 2);
  const masters = ports.map((port) => connect({ port }));
  await expectBroadcasts(masters);
  expect(await observe(await ioredis(tls))).toEqual(EXPECTED);
  const secure = connect({ port: ports[0]! + 2, tls: { ca: readFileSync(tls.ca) } });
  expect(await ask(secure, "GET", HIGH)).toBe(`MOVED ${slotOf(HIGH)} ${HOST}:${ports[1]! + 2}`);

  const shared = clientOf(machine);
  await shared.cluster("SLOTS");
  for (const key of [LOW, HIGH]) await shared.set(key, 1);
  expect(await shared.dbsize()).toBe(2);
  for (const lines of [["FLUSHALL"], ["MULTI", "FLUSHDB", "EXEC"]]) {
    expect(await ask(shared, "FT.CREATE index SCHEMA title TEXT")).toBe("OK");
    await ask(shared, "FT.DICTADD words one");
    const replies = await Promise.all(lines.map((line) => ask(masters[0]!, line)));
    expect(String(replies.at(-1))).toBe("OK");
    expect(await shared.keys("*")).toEqual([HIGH]);
    for (const master of masters) expect(await ask(master, "FT._DUMP")).toEqual([]);
  }
  expect(await ask(shared, "FUNCTION DELETE shop")).toBe("ERR Library not found");
});

it("without the setting, a client of CLUSTER NODES counts each key once after a split and a restart", async () => {
  const { members } = await addSpares(await startOneShard(1, [], []));
  const [old, added] = [members[0]!, members[1]!];
  const client = connect({ port: old.port });
  for (const key of [LOW, HIGH]) await client.set(key, 1);
  expect((await added.send(["CLUSTER", "NODES"], ["DBSIZE"]))[1]).toBe(":0\r\n");
  await added.logs("--cluster-redirects");

  expect(await shardCommand(old, "split", "0")).toMatchObject({ code: 0 });
  await atRest(old);
  // The client still knows only one master.
  expect([await client.get(HIGH), await client.dbsize()]).toEqual(["1", 2]);
  await expect.poll(() => added.send(["CLUSTER", "NODES"]).then(() => client.dbsize())).toBe(1);
  expect(added.log.match(/--cluster-redirects/g)).toHaveLength(1);

  await added.stop();
  await added.start();
  await untilLeads(added);
  await expect.poll(() => added.send(["DBSIZE"])).toEqual([":1\r\n"]);
  await client.flushall();
  expect(await added.send(["DBSIZE"])).toEqual([":0\r\n"]);

  // A flush in a transaction covers all shards too, whether or not the client gets MOVED.
  for (const subcommand of ["NODES", "SLOTS"]) {
    await added.send(["SET", HIGH, 1]);
    const replies = await old.send(
      ["CLUSTER", subcommand],
      ["MULTI"],
      ["FLUSHDB"],
      ["SET", LOW, 2],
      ["EXEC"],
      ["GET", LOW],
    );
    expect(replies.slice(-2)).toEqual(["*2\r\n+OK\r\n+OK\r\n", "$1\r\n2\r\n"]);
    expect(await added.send(["EXISTS", HIGH])).toEqual([":0\r\n"]);
  }
});
