// Runs the `ringlet` command and the recovery runbook against instances that have no client port.
// Runs alone.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { atLevel } from "../../../src/base/logger.ts";
import type { ClusterInstance } from "../../../src/runtime/node/exports.ts";
import { built, TEXT } from "../bucket/nodes.ts";
import { Authority } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { type RingletProcess, runRinglet, startRinglet } from "../helpers/harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { loggerInto } from "../helpers/in-process.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { startStandalone } from "../migration/servers.ts";
import { APP } from "./stopping-app.ts";

const SECRET = "the secret of this cluster";
const OF_SERVERS = /--join|\brack|token|localdc|ring format/i;
const PAGE = readFileSync(new URL("../../../docs/operations/recovery.md", import.meta.url), "utf8");
const env = { RINGLET_CLUSTER_SECRET: `${SECRET}\n`, RINGLET_PASSWORD: "that of another node" };

const OWNER_HOSTS = ["127.0.1.1", "127.0.1.2", "127.0.1.3"];
const STANDBY_HOST = "127.0.1.4";

/** An instance in the test's process. */
interface Instance {
  readonly host: string;
  readonly node: ClusterInstance;
  log(): string;
}

const folder = mkdtempSync(join(tmpdir(), "ringlet-"));
let port: number;
let statsPort: number;
/** The hosts that the instances in the test's process discover. */
let discovered = OWNER_HOSTS;
let owner: Instance;
let standby: Instance;
/** The other two owners are processes, because a test kills them. */
let otherOwners: RingletProcess[] = [];

const at = ({ host }: { host: string }) => ["--instance", `${host}:${port}`];
const run = (...args: string[]) => runRinglet(args, { env, cwd: folder });
const runHere = (...args: string[]) => runInProcess(args, { env });
const execute = (...command: string[]) => standby.node.execute(command, TEXT);
const oneLine = (text: string) => text.replace(/\s+/g, " ");
const metricsOf = async ({ host }: { host: string }) =>
  (await fetch(`http://${host}:${statsPort}/metrics`)).text();

const optionsOf = (host: string) => ({
  strict: "0",
  data: false as const,
  secret: SECRET,
  requirepass: "a password",
  dynListen: `${host}:${port}`,
  // Instances in the test's process stall whenever the test does.
  groupElectionMs: 750,
});

async function startHere(host: string): Promise<Instance> {
  const lines: string[] = [];
  const node = await built.joinCluster(
    orInMemory({
      ...optionsOf(host),
      discover: () => discovered.join(),
      bootstrap: host === OWNER_HOSTS[0] && { claim: () => true },
      statsListen: `${host}:${statsPort}`,
      log: atLevel(loggerInto(lines), "info"),
    }),
  );
  return { host, node, log: () => lines.join("") };
}

function startProcess(host: string): RingletProcess {
  const options = { ...optionsOf(host), discover: OWNER_HOSTS.join(), bootstrap: false };
  return startRinglet([JSON.stringify({ options })], { main: APP });
}

async function killOtherOwners(): Promise<void> {
  for (const { process } of otherOwners) process.kill("SIGKILL");
  await Promise.all(otherOwners.map(({ ended }) => ended));
}

beforeAll(async () => {
  [port, statsPort] = (await freePorts(2)) as [number, number];
  otherOwners = OWNER_HOSTS.slice(1).map(startProcess);
  owner = await startHere(OWNER_HOSTS[0]!);
  await owner.node.ready();
  for (const app of otherOwners) {
    await until(
      () => app.stdout.includes("ready\n"),
      () => app.stderr,
    );
  }
  // The fourth instance stays a standby only if there are three owners.
  await until(async () => (await owner.node.health()).availability.members === 1);
  discovered = [...OWNER_HOSTS, STANDBY_HOST];
  standby = await startHere(STANDBY_HOST);
  await standby.node.ready();
});

afterAll(async () => {
  await killOtherOwners();
  // There is no successor, so the last handover fails.
  await Promise.allSettled([standby, owner].map((one) => one?.node.close({ timeoutMs: 0 })));
  rmSync(folder, { recursive: true, force: true });
});

it("exports the role and the readiness of owners and standbys", async () => {
  const [ofOwner, ofStandby] = [await metricsOf(owner), await metricsOf(standby)];
  expect(ofOwner).toContain('ringlet_instance_role{role="owner"} 1\n');
  expect(ofOwner).toContain("ringlet_cluster_health{");
  expect(ofStandby).toContain('ringlet_instance_role{role="standby"} 1\n');
  for (const text of [ofOwner, ofStandby]) expect(text).toContain("ringlet_instance_ready 1\n");
});

it("runs commands through a standby, with the secret from a file, and logs the access", async () => {
  const file = join(folder, "secret");
  writeFileSync(file, `\ufeff${SECRET}\r\n`);
  const flags = [...at(standby), "--cluster-secret-file", file];
  const value = "v".repeat(100_000);
  expect(await runRinglet(["cli", ...flags, "SET", "saved", value])).toMatchObject({
    code: 0,
    stdout: "OK\n",
  });
  expect(await execute("GET", "saved")).toBe(value);
  await expect.poll(standby.log).toMatch(/An operator at \S+ has connected .* full access/);
});

it("compares the data of an instance with a server", async () => {
  const { port: other } = await startStandalone();
  const { stdout } = await runHere("compare", "--b-instance", at(standby)[1]!, `${other}`);
  expect(stdout).toContain('missing in A      db 0 key "key"\n');
  expect(stdout).toMatch(/^different: 0 keys are equal/m);
});

it("names owners by their addresses in `ring` and `group`", async () => {
  const ring = await run("ring", ...at(standby));
  const group = await runHere("group", "status", ...at(standby));
  for (const { stdout } of [ring, group]) {
    expect(stdout).not.toMatch(OF_SERVERS);
    for (const host of OWNER_HOSTS) expect(stdout).toContain(`${host}:${port}`);
  }
  const leader = /^leader: (.*)/.exec(group.stdout)![1]!;
  const led = await runHere("group", "lead", "--member", leader, ...at(standby));
  expect(led).toMatchObject({ code: 0, stdout: "OK\n" });
});

it("refuses a wrong secret like a wrong password", async () => {
  const wrong = { RINGLET_CLUSTER_SECRET: "the secret of another cluster" };
  expect(await runRinglet(["cli", ...at(owner), "DEL", "saved"], { env: wrong })).toMatchObject({
    code: 2,
    stdout: "",
    stderr: `ringlet: the node at ${owner.host}:${port} says: WRONGPASS invalid cluster secret. Check the secret in RINGLET_CLUSTER_SECRET\n`,
  });
  expect(await execute("EXISTS", "saved")).toBe(1);
  await expect.poll(owner.log).toContain("Refused an operator at");
  expect(owner.log()).not.toContain("full access");
});

it("does not count a connected operator as an instance", async () => {
  const shell = startRinglet(["cli", ...at(owner), "SUBSCRIBE", "news"], { env });
  try {
    await expect.poll(() => shell.stdout).toContain("subscribe");
    expect((await owner.node.health()).standbys).toBe(1);
  } finally {
    shell.process.kill();
    await shell.ended;
  }
});

it("recovers from the loss of a majority as the runbook says", async () => {
  const section = PAGE.split(/^## /m).find((text) => text.startsWith("Instances of an"))!;
  const [status, plan, confirm, backup] = section.match(/(?<=^ringlet ).*/gm)!.map((line) =>
    line
      .replace("--instance 10.0.0.1", at(standby).join(" "))
      .replace(/10\.0\.0\.(\d)/g, (_, number) => OWNER_HOSTS[number - 1]!)
      .split(" "),
  );
  await execute("SET", "before", "the loss");
  await execute("WAIT", "2", "30000");
  // The owners must die together, because the standby would soon replace a single one.
  await killOtherOwners();
  discovered = [owner.host, standby.host];
  await expect.poll(() => standby.node.status().reason).toContain("ringlet recover");

  const shown = await runHere(...status!);
  expect(oneLine(shown.stdout)).toMatch(/^Unavailable: 2 of 3 owners are down.*ringlet recover/);
  const planned = await runHere(...plan!);
  expect(oneLine(planned.stdout)).toContain("standbys become owners by themselves");
  const id = /--confirm (\w+)/.exec(planned.stdout)![1]!;
  const done = await run(...confirm!.map((word) => (word === "PLAN" ? id : word)));
  expect(done).toMatchObject({ code: 0, stderr: "" });
  expect(await run(...backup!)).toMatchObject({ code: 0 });
  expect(readFileSync(join(folder, "dump.rdb"), "latin1")).toContain("the loss");

  await expect.poll(() => standby.node.status()).toMatchObject({ role: "owner", isReady: true });
  expect(await execute("GET", "before")).toBe("the loss");
  for (const { stdout } of [shown, planned, done]) expect(stdout).not.toMatch(OF_SERVERS);
  for (const { log } of [standby, owner]) expect(log()).not.toMatch("--join");
});

it("says why an instance reaches no owner, and exports what the alert needs", async () => {
  const waiting = startRinglet(
    [
      ...["serve", "--discover", "127.0.1.5", "--bootstrap", "no", "--port", "0"],
      ...["--dyn-listen", `127.0.1.5:${port}`, "--stats-listen", `127.0.1.5:${statsPort}`],
    ],
    { env: { RINGLET_CLUSTER_SECRET: SECRET } },
  );
  try {
    const instance = { host: "127.0.1.5" };
    await expect.poll(() => waiting.stderr).toContain("The instance has a new role");
    const metrics = await metricsOf(instance);
    expect(metrics).toContain('ringlet_instance_role{role="owner"} 0\n');
    expect(metrics).toContain("ringlet_instance_ready 0\n");
    expect(await run("status", ...at(instance))).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/reaches no owner, so nothing was run: .*bootstrap is false/),
    });
  } finally {
    waiting.process.kill("SIGKILL");
    await waiting.ended;
  }
});

it.each(["TLS", "WebSockets"])("reaches an instance whose links use %s", async (kind) => {
  const authority = new Authority(folder, kind);
  const { cert, key } = authority.issue("instance");
  const address = `127.0.1.6:${port}`;
  const node = await built.joinCluster({
    data: false,
    discover: address,
    dynListen: address,
    secret: SECRET,
    bootstrap: { claim: () => true },
    logLevel: "error",
    ...(kind === "TLS"
      ? { peerTlsCertFile: cert, peerTlsKeyFile: key, peerTlsCaCertFile: authority.file }
      : { peerTransport: "websocket" }),
  });
  try {
    await node.ready();
    const flags =
      kind === "TLS"
        ? [address, "--cacert", authority.file, "--cert", cert, "--key", key]
        : [`ws://${address}`];
    expect(await run("cli", "--instance", ...flags, "INCR", "visits")).toMatchObject({
      code: 0,
      stdout: "1\n",
    });
  } finally {
    await node.close({ timeoutMs: 0 });
  }
});
