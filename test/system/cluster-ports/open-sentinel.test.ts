// --open-sentinel: the Sentinel port serves programs that expect a separate Sentinel process.
import { once } from "node:events";
import { connect } from "node:net";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { serveInProcess, startInProcess } from "../cluster/in-process.ts";
import { freePorts, places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { masterAt, messagesAt, send, switchText } from "./sentinel-client.ts";

const PASSWORD = "data-password";

async function startOpen(...flags: string[]) {
  const [sentinel] = (await freePorts(1)) as [number];
  const { port } = await serveInProcess({
    flags: ["--open-sentinel", "files", "--sentinel-port", String(sentinel), ...flags],
  });
  return { port, sentinel };
}

/** Sends the beginning of a request, and resolves to the first reply. */
async function replyTo(port: number, bytes: string): Promise<string> {
  const socket = connect(port, "127.0.0.1");
  onTestFinished(() => void socket.destroy());
  socket.write(bytes);
  return String(await once(socket, "data"));
}

it("lists one master, whichever names clients ask for", async () => {
  const { port, sentinel } = await startOpen();
  const [address, described, masters, role, info] = await send(
    sentinel,
    "SENTINEL GET-MASTER-ADDR-BY-NAME mistyped",
    "SENTINEL MASTER mymaster",
    "SENTINEL MASTERS",
    "ROLE",
    "INFO sentinel",
  );
  expect(address).toBe("*-1\r\n");
  expect(described).toBe("-ERR No such master with that name\r\n");
  expect(masters).toMatch(/^\*1\r\n\*\d+\r\n\$4\r\nname\r\n\$5\r\nfiles\r\n/);
  expect(role).toBe("*2\r\n$8\r\nsentinel\r\n*1\r\n$5\r\nfiles\r\n");
  expect(info).toContain("sentinel_masters:1\r\n");
  expect(await masterAt(sentinel, "files")).toBe(port);
});

it("serves a client that has only the data password, and reveals nothing else", async () => {
  const { port, sentinel } = await startOpen("--requirepass", PASSWORD);
  const sentinels = [{ host: "127.0.0.1", port: sentinel }];
  const client = new Redis({ name: "files", sentinels, password: PASSWORD });
  onTestFinished(() => client.disconnect());
  const heard = await messagesAt(sentinel);
  await client.set("secret", "1");
  expect(await client.publish("news", "secret")).toBe(0);
  const needLogin = ["CLIENT LIST", "CLIENT KILL ID 1", "ACL LIST", "SENTINEL FAILOVER files"];
  for (const reply of await send(sentinel, ...needLogin)) expect(reply).toMatch(/^-NOAUTH/);
  for (const reply of await send(sentinel, "GET secret", "FAILOVER", "CONFIG GET *")) {
    expect(reply).toMatch(/^-ERR unknown command/);
  }
  const [info, hello] = await send(sentinel, "INFO everything", "HELLO 3");
  const fields = info!.match(/^\w+(?=:)/gm)!.filter((name) => !name.startsWith("sentinel_"));
  expect(fields).toEqual(["redis_version", "redis_mode", "master0"]);
  expect(hello).toMatch(/^%6\r\n/);
  expect(await send(sentinel, `AUTH ${PASSWORD}`)).toEqual(["+OK\r\n"]);
  expect((await send(port, "PING"))[0]).toMatch(/^-NOAUTH/);
  expect(heard).toEqual([]);
});

it("limits the subscriptions of a connection", async () => {
  const { sentinel } = await startOpen("--requirepass", PASSWORD);
  const client = new Redis({ host: "127.0.0.1", port: sentinel });
  onTestFinished(() => client.disconnect());
  for (let i = 0; i < 100; i++) await client.subscribe(`channel-${i}`);
  await expect(client.subscribe("another")).rejects.toThrow("at most 100 subscriptions");
});

it("subscribes to many channels with one command, without a login", async () => {
  const { port, sentinel } = await startOpen("--requirepass", PASSWORD);
  const client = new Redis({ host: "127.0.0.1", port: sentinel });
  onTestFinished(() => client.disconnect());
  const channels = Array.from({ length: 100 }, (_, i) => `channel-${i}`);
  await expect(client.subscribe(...channels, "another")).rejects.toThrow("at most 100");
  expect(await client.subscribe(...channels)).toBe(100);
  await client.unsubscribe(...channels);
  await expect(client.subscribe("c".repeat(20_000))).rejects.toThrow("NOAUTH");
  expect(await replyTo(port, "*11\r\n")).toContain("unauthenticated multibulk length");
});

it.each([
  ["one long argument", "*2\r\n$4\r\nPING\r\n$200000\r\n"],
  ["many arguments", `*1000000\r\n${"$1\r\na\r\n".repeat(24_000)}`],
])("does not buffer a request with %s before a login", async (_, request) => {
  const { sentinel } = await startOpen("--requirepass", PASSWORD);
  expect(await replyTo(sentinel, request)).toContain("longer than the limit of a request");
});

it.each([
  [["--open-sentinel", "no"], "give the master name"],
  [["--open-sentinel", "my master"], "give the master name"],
  [["--open-sentinel", "files", "--answer-as", "cluster"], "has no Sentinel port"],
])("refuses %j", async (flags, advice) => {
  await expect(serveInProcess({ flags })).rejects.toThrow(advice);
});

it("a ring member names another member, and reports that it has frozen", async () => {
  const sentinels = await freePorts(3);
  const cluster = await startInProcess({
    places: places(3),
    processes: [0],
    flags: ["--open-sentinel", "mymaster", "--link-timeout-ms", "1500"],
    flagsOf: (index) => ["--sentinel-port", String(sentinels[index])],
  });
  await cluster.ready();
  const ports = cluster.members.map(({ port }) => port);
  // A member is ready before gossip has told the others, and only a ready member is announced.
  for (const port of ports) {
    await until(async () => {
      const [members] = await send(port, "RINGLET MEMBERS");
      return (
        members!.match(/\nlife\r\n\S+\s+active\r/g)?.length === 3 &&
        !members!.includes("\nsuspect\r")
      );
    });
  }
  await until(async () => {
    const named = await Promise.all(sentinels.map((port) => masterAt(port)));
    return named.every((port, index) => port !== ports[index]);
  });
  const heard = await Promise.all([messagesAt(sentinels[1]!), messagesAt(sentinels[2]!)]);
  cluster.members[0]!.pause();
  await until(() => heard[0].includes(switchText(ports[0]!, ports[2]!)));
  await until(() => heard[1].includes(switchText(ports[0]!, ports[1]!)));
  // This is the message that node-redis waits for.
  await until(() => heard[0].some((message) => message.startsWith("+sdown ")));
  expect(await masterAt(sentinels[2]!)).toBe(ports[1]);
});
