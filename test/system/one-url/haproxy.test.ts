// Runs deploy/haproxy.cfg in front of mock members, whose health and DNS names the tests control.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { connect, createServer, type Socket } from "node:net";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import type { MemberAddress } from "../../../bench/client-failover/one-url/haproxy.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { readDeployFile } from "../helpers/deploy-files.ts";
import { until } from "../helpers/until.ts";
import { startHaproxy } from "./haproxy.ts";

/** A member that replies to any input with its name, in upper case on its web port. */
class MockMember {
  state: "ready" | "unready" | "draining" | "busy" | "frozen" = "ready";
  requests = 0;

  async listen(name: string, host: string, ports: MemberAddress): Promise<this> {
    const replying = (reply: string) =>
      createServer((socket) => {
        socket.on("error", () => {}).on("data", () => socket.write(reply));
      });
    const [clients, web] = [replying(name), replying(name.toUpperCase())];
    const stats = createHttpServer(({ url }, response) => {
      this.requests++;
      const { state } = this;
      const isOk = state === "ready" || (["unready", "busy"].includes(state) && url === "/healthz");
      if (state !== "frozen") response.writeHead(isOk ? 200 : 503).end(`${state}\n`);
    });
    onTestFinished(() => {
      clients.close();
      web.close();
      stats.close().closeAllConnections();
    });
    await once(clients.listen(ports.port, host), "listening");
    await once(web.listen(ports.webPort, host), "listening");
    await once(stats.listen(ports.statsPort, host), "listening");
    return this;
  }

  /** Waits for as many health checks as HAProxy sends in about three seconds. */
  async outlastChecks(): Promise<void> {
    const enough = this.requests + 18;
    await until(() => this.requests >= enough);
  }
}

function open(port: number): Socket {
  const socket = connect(port, "127.0.0.1").on("error", () => {});
  onTestFinished(() => void socket.destroy());
  return socket;
}

/** Returns the name of the connection's member, or "closed". */
function memberOf(socket: Socket): Promise<string> {
  return new Promise((resolve) => {
    if (socket.destroyed) resolve("closed");
    const onClose = () => resolve("closed");
    socket.once("close", onClose).once("data", (name) => {
      socket.off("close", onClose);
      resolve(`${name}`);
    });
    socket.write("?");
  });
}

/** Opens three connections, and returns them with the sorted names of their members. */
async function connectThree(port: number) {
  const sockets = new Map<string, Socket>();
  for (let i = 0; i < 3; i++) {
    const socket = open(port);
    sockets.set(await memberOf(socket), socket);
  }
  return { sockets, names: [...sockets.keys()].sort().join() };
}

async function planMembers() {
  const ports = await freePorts(9);
  return [0, 3, 6].map((i) => ({
    port: ports[i]!,
    statsPort: ports[i + 1]!,
    webPort: ports[i + 2]!,
  }));
}

/**
 * Starts the members a, b and c behind HAProxy, with a connection to each on both ports. `existing`
 * and `fresh` return the members of the Redis port, followed by those of the web port.
 */
async function start(context: TestContext) {
  const members = await planMembers();
  const mocks = await Promise.all(
    members.map((ports, i) => new MockMember().listen("abc"[i]!, "127.0.0.1", ports)),
  );
  const [webPort] = (await freePorts(1)) as [number];
  const port = await startHaproxy(context, { members, webBind: `127.0.0.1:${webPort}` });
  // Until its first successful check, a server is marked down by a single failure.
  await until(() => mocks.every(({ requests }) => requests >= 6));
  const connectBoth = () => Promise.all([port, webPort].map(connectThree));
  const sockets = new Map((await connectBoth()).flatMap(({ sockets }) => [...sockets]));
  const existing = async () =>
    (await Promise.all([..."abcABC"].map((name) => memberOf(sockets.get(name)!)))).join();
  return {
    mocks,
    existing,
    fresh: async () => (await connectBoth()).map(({ names }) => names).join(),
  };
}

it("keeps and accepts clients while no member is ready, and then drops the member that stays unready", async (context) => {
  const { mocks, existing, fresh } = await start(context);
  for (const mock of mocks) mock.state = "unready";
  await mocks[0]!.outlastChecks();
  expect([await existing(), await fresh()]).toEqual(["a,b,c,A,B,C", "a,b,c,A,B,C"]);

  for (const mock of mocks.slice(1)) mock.state = "ready";
  await expect.poll(existing).toBe("closed,b,c,closed,B,C");
  expect(await fresh()).toBe("b,c,B,C");
});

it("lets a draining member finish its connections, and closes those of a frozen member", async (context) => {
  const { mocks, existing, fresh } = await start(context);
  mocks[0]!.state = "draining";
  mocks[1]!.state = "frozen";
  await mocks[0]!.outlastChecks();
  await expect.poll(existing).toBe("a,closed,c,A,closed,C");
  expect(await fresh()).toBe("c,C");

  for (const mock of mocks) mock.state = "ready";
  await expect.poll(fresh).toBe("a,b,c,A,B,C");
});

it("keeps the connections of a busy member that is not known to be ready", async (context) => {
  const { mocks, existing, fresh } = await start(context);
  mocks[0]!.state = "busy";
  await mocks[0]!.outlastChecks();
  expect([await existing(), await fresh()]).toEqual(["a,b,c,A,B,C", "b,c,B,C"]);
});

it.for([undefined, ""])("has no web port if WEB_BIND is %j", async (webBind, context) => {
  // HAProxy refuses to start if two sections have the same name.
  const port = await startHaproxy(
    context,
    { members: await planMembers(), ...(webBind !== undefined && { webBind }) },
    "backend web\n",
  );
  expect(await memberOf(open(port))).toBe("closed");
});

it("passes the startup probe of kubernetes.yaml once it reaches a member, even without a leader", async (context) => {
  const members = await planMembers();
  const [port] = await freePorts(1);
  const section = /listen probes.*/s
    .exec(readDeployFile("kubernetes.yaml"))![0]
    .replace(":8404", `127.0.0.1:${port}`)
    .replace(/(\d)\}:22222/g, (_, n) => `${n}}:${members[n - 1]!.statsPort}`);
  await startHaproxy(context, { members }, section);
  const probe = async (path: string) => (await fetch(`http://127.0.0.1:${port}${path}`)).status;
  expect([await probe("/self"), await probe("/member")]).toEqual([200, 503]);

  const mock = new MockMember();
  mock.state = "unready";
  await mock.listen("c", "127.0.0.1", members[2]!);
  await expect.poll(() => probe("/member")).toBe(200);
});

/** Starts a name server that answers with the address in `records`, or with NXDOMAIN. */
async function startDns(records: ReadonlyMap<string, string>) {
  const server = createSocket("udp4");
  const dns = { dnsPort: 0, queries: 0 };
  server.on("message", (query, { port, address }) => {
    dns.queries++;
    const nameEnd = query.indexOf(0, 12);
    const found = records.get(query.toString("latin1", 13, nameEnd));
    const isAnswered = found !== undefined && query.readUInt16BE(nameEnd + 1) === 1;
    const flags = [0x81, found === undefined ? 0x83 : 0x80];
    const header = [...query.subarray(0, 2), ...flags, 0, 1, 0, Number(isAnswered), 0, 0, 0, 0];
    const record = isAnswered
      ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, ...found.split(".").map(Number)]
      : [];
    const reply = [...header, ...query.subarray(12, nameEnd + 5), ...record];
    server.send(Buffer.from(reply), port, address);
  });
  onTestFinished(() => void server.close());
  await once(server.bind(0, "127.0.0.1"), "listening");
  dns.dnsPort = server.address().port;
  return dns;
}

// Only Linux routes all of 127.0.0.0/8 without configuration.
it.runIf(process.platform === "linux")(
  "follows names that resolve late, and addresses that change",
  async (context) => {
    const records = new Map<string, string>();
    const dns = await startDns(records);
    const members = (await planMembers()).map((one, i) => ({ ...one, host: `ringlet${i + 1}` }));
    const port = await startHaproxy(context, { members, dnsPort: dns.dnsPort });
    const fresh = async () => (await connectThree(port)).names;
    await until(() => dns.queries >= 6);
    expect(await fresh()).toBe("closed");

    const place = async (i: number, name: string, address: string) => {
      await new MockMember().listen(name, address, members[i]!);
      records.set(members[i]!.host, address);
    };
    for (const i of members.keys()) await place(i, "abc"[i]!, "127.0.0.1");
    await expect.poll(fresh).toBe("a,b,c");
    await place(0, "moved", "127.0.0.2");
    await expect.poll(fresh).toBe("b,c,moved");
  },
);
