// The scenarios of descriptors.test.ts in other modes and runtimes, and with faults that last.
import { once } from "node:events";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "node:tls";
import { describe, expect, it, onTestFinished, type TestContext } from "vitest";
import { DATA_RIGHTS, inBun, inDeno, requireNode } from "../../long/package/runtimes.ts";
import { Authority } from "../helpers/certificates.ts";
import { freePorts, places, startCluster } from "../helpers/cluster-harness.ts";
import { type RunOptions, startNode, startRinglet } from "../helpers/harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import {
  accepts,
  blockLog,
  exhaustApplication,
  exhaustServer,
  failLookups,
  HOST,
  leak,
  leakToEveryListener,
  limited,
  OK,
  page,
  STATS,
  session,
  startFaulty,
} from "./scenarios.ts";

/** Longer than the interval at which the console's history samples the memory. */
const LASTING_MS = 11_000;

const RUNTIMES: Record<string, (context: TestContext) => RunOptions> = {
  "Node.js 20": (context) => ({ node: requireNode(context, 20), nodeFlags: [] }),
  "Node.js 26": (context) => ({ node: requireNode(context, 26), nodeFlags: [] }),
  Deno: (context) => inDeno(context, temporaryFolder(), DATA_RIGHTS),
  Bun: inBun,
};

describe.for(Object.entries(RUNTIMES))("in %s", ([, runIn]) => {
  it("a server survives leaked connections", (context) => leakToEveryListener(runIn(context)));

  it("a server survives a lasting shortage", async (context) => {
    await exhaustServer(runIn(context), () => sleep(LASTING_MS));
  });

  it("an application survives a shortage", (context) => exhaustApplication(runIn(context)));

  it.for([
    ["stderr", "blocked"],
    ["stdout", "closed"],
  ] as const)("a server serves and stops while its %s is %s", async ([stream, end], context) => {
    const flags = ["--logfile", `/dev/${stream}`];
    await blockLog(await startNode({ ...runIn(context), flags }), stream, end);
  });

  it("closed connections return their descriptors to the budget, also with TLS", async (context) => {
    const { authority, flags, tls } = await tlsFlags();
    const [web] = (await freePorts(1)) as [number];
    const all = [...flags, ...STATS, "--web-listen", `${HOST}:${web}`, "--dir", temporaryFolder()];
    const node = await startNode({ ...limited(runIn(context)), flags: all });
    const send = await session(node.port);
    for (let i = 0; i < 150; i++) {
      for (const port of [tls, web]) await certificateAt(port, authority);
      expect(await page(`${node.statsUrl}/healthz`)).toBe("ok\n");
      expect(await accepts(node.port)).toBe(true);
    }
    const leaked = await leak(tls, 125);
    expect(await send("SAVE")).toBe(OK);
    leaked.close();
    await expect.poll(() => certificateAt(tls, authority)).toBe("first");
  });
});

async function tlsFlags() {
  const authority = new Authority(temporaryFolder(), "ca");
  const pair = authority.issue("first");
  const [plain, tls] = (await freePorts(2)) as [number, number];
  const flags = [
    ...["--listen", `${HOST}:${plain}`, "--tls-port", `${tls}`, "--tls-auth-clients", "no"],
    ...["--tls-cert-file", pair.cert, "--tls-key-file", pair.key],
  ];
  return { authority, pair, flags, tls };
}

async function certificateAt(port: number, authority: Authority) {
  const socket = connect({ host: HOST, port, ca: readFileSync(authority.file) });
  await once(socket, "secureConnect");
  const name = socket.getPeerCertificate().subject.CN;
  await once(socket.end().resume(), "close");
  return name;
}

it("files that could not be reloaded or written during a shortage are used afterwards", async () => {
  const { authority, pair, flags, tls } = await tlsFlags();
  const [conf, log] = [join(temporaryFolder(), "ringlet.yml"), join(temporaryFolder(), "log")];
  writeFileSync(conf, "maxclients: 50\n");
  const node = await startFaulty([conf, ...flags, "--logfile", log]);
  const send = await session(node.port);
  await node.inject("exhaust");
  const renewed = authority.issue("second");
  for (const file of ["cert", "key"] as const) copyFileSync(renewed[file], pair[file]);
  writeFileSync(conf, "maxclients: 5000\n");
  node.process.kill("SIGHUP");
  await sleep(4000);
  await node.inject("release");
  await expect.poll(() => readFileSync(log, "utf8")).toMatch(/configuration file cannot be used/);
  await expect.poll(() => certificateAt(tls, authority)).toBe("second");
  node.process.kill("SIGHUP");
  await expect.poll(() => send("CONFIG GET maxclients")).toContain("\r\n184\r\n");
});

it("a server starts with closed outputs", async () => {
  const [port] = (await freePorts(1)) as [number];
  const node = startRinglet(["serve", "--listen", `${HOST}:${port}`], limited());
  onTestFinished(() => void node.process.kill("SIGKILL"));
  node.process.stdout!.destroy();
  node.process.stderr!.destroy();
  await until(() => accepts(port));
  node.process.kill("SIGTERM");
  expect((await node.ended).code).toBe(0);
});

it.for([1, 20])("a server accepts again after %i failures of accept()", async (times) => {
  const node = await startFaulty(STATS);
  const probes = () => page(`${node.statsUrl}/healthz`).then(Boolean, () => false);
  for (const code of ["EMFILE", "ENFILE", "ENOMEM", "ECONNABORTED"]) {
    for (const works of [() => accepts(node.port), probes]) {
      await node.inject(`accept ${code} ${times}`);
      for (let i = 0; i <= times; i++) expect(await works()).toBe(i === times);
    }
  }
});

it.for([1, 5])("a proxy reconnects after %i failed lookups", async (times) => {
  await failLookups((await startNode()).port, ["ENOTFOUND", "EMFILE", "EAI_AGAIN"], times);
});

it.for(["ring", "strict"])("a %s cluster writes and links while connections leak", async (mode) => {
  const cluster = await startCluster({
    places: places(3),
    flags: mode === "strict" ? ["--strict", "all"] : [],
    flagsOf: () => ["--data", temporaryFolder()],
    runOf: () => limited(),
  });
  await cluster.ready();
  const [first, second, third] = cluster.members;
  const send = await session(first!.port);
  const leaks = [await leak(first!.port), await leak(second!.port)];
  await third!.stop();
  // The members have to open further log files.
  const value = "x".repeat(1024 * 1024);
  for (let i = 0; i < 80; i++) await expect.poll(() => send(`SET large ${value}`)).toBe(OK);
  await expect.poll(() => send("SET last 1")).toBe(OK);
  await third!.start();
  await expect.poll(() => third!.send(["GET", "last"])).toEqual(["$1\r\n1\r\n"]);
  for (const leaked of leaks) leaked.close();
  for (const { port } of cluster.members) await until(() => accepts(port));
  await cluster.ready();
  for (const { log } of cluster.members) expect(log).not.toMatch(/EMFILE/);
});

it("a server with --members survives leaked connections and a blocked log", async () => {
  const dir = temporaryFolder();
  const flags = [...STATS, "--members", "2", "--dir", dir, "--unixsocket", join(dir, "socket")];
  const node = await startNode({ ...limited(), flags });
  const send = await session(node.port);
  const leaks = [await leak(node.port, 13), await leak(join(dir, "socket")), await leak(node.port)];
  for (const { replies } of leaks)
    expect(replies).toContain("-ERR max number of clients reached\r\n");
  expect(await send("CONFIG SET maxclients 201")).toMatch(/try with 200/);
  expect(await send("SAVE")).toBe(OK);
  expect(await page(`${node.statsUrl}/healthz`)).toBe("ok\n");
  for (const leaked of leaks) leaked.close();
  await expect.poll(() => send("INFO clients")).toContain("connected_clients:1\r\n");
  await until(() => accepts(node.port));
  await blockLog(node, "stderr", "blocked");
});

it("a standby refuses leaked connections, and takes over after a shortage", async () => {
  const peers = (await freePorts(4)).map((port) => `${HOST}:${port}`);
  const env = { RINGLET_CLUSTER_SECRET: "a secret of the test" };
  const common = [
    ...STATS,
    "--discover",
    peers.slice(0, 3).join(),
    "--bootstrap",
    "3",
    "--strict",
    "no",
  ];
  const start = (peer: string) => startFaulty([...common, "--dyn-listen", peer], { env });
  const owners = await Promise.all(peers.slice(0, 3).map(start));
  const standby = await start(peers[3]!);
  const send = await session(standby.port);
  const leaked = await leak(standby.port, 237);
  expect(leaked.replies).toEqual(Array(237).fill("-ERR max number of clients reached\r\n"));
  expect(await send("SET key 1")).toBe(OK);
  expect(await page(`${standby.statsUrl}/readyz`)).toBe("ready (standby)\n");
  leaked.close();

  await standby.inject("exhaust");
  const stopped = owners[0]!.stop();
  await until(() => /too few free file descriptors/.test(standby.stderr));
  await standby.inject("release");
  await stopped;
  await expect
    .poll(() => page(`${standby.statsUrl}/readyz`), { timeout: 120_000 })
    .toBe("ready (owner)\n");
  expect(await (await session(standby.port))("GET key")).toBe("$1\r\n1\r\n");
});
