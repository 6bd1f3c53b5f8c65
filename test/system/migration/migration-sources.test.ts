/** Migrations from sources with Sentinel, replicas, TLS, ACL users, or without replication. */
import { execFileSync, spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { describe, expect, it, onTestFinished, type TestContext } from "vitest";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { freePort } from "../helpers/other-servers.ts";
import { requireProgram } from "../helpers/programs.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { askMigration, FOLLOWING, runMigrate, startMigration, startSource } from "./migration.ts";
import { connect, type Endpoint, exportFrom, HOST, runLines, startStandalone } from "./servers.ts";

async function startSentinel(context: TestContext, source: Endpoint): Promise<Endpoint> {
  const [port, dir] = [await freePort(), temporaryFolder()];
  const lines = [`bind ${HOST}`, `port ${port}`, `sentinel monitor main ${HOST} ${source.port} 1`];
  writeFileSync(`${dir}/sentinel.conf`, lines.join("\n"));
  const program = requireProgram(context, "redis-server");
  const sentinel = spawn(program, [`${dir}/sentinel.conf`, "--sentinel"], { stdio: "ignore" });
  onTestFinished(() => void sentinel.kill("SIGKILL"));
  await until(async () => (await source.client.pubsub("CHANNELS")).length > 0);
  return connect(port);
}

describe("a cut-over", () => {
  it("is refused until Sentinel no longer monitors the source", async (context) => {
    const source = await startSource(context, "redis-server");
    const sentinel = await startSentinel(context, source);
    const target = await startStandalone();
    const run = startMigration(source, target);
    await run.shows(FOLLOWING);
    expect(run.output()).toMatch(/Sentinel monitors the source.*ACL users .* not migrated/s);
    expect(await askMigration("cutover", target)).toMatch(/^failed: .*continues.*SENTINEL REMOVE/);
    await runLines(source, "SET late 1");
    await runLines(sentinel, "SENTINEL REMOVE main");
    await until(async () => (await source.client.pubsub("CHANNELS")).length === 0);
    expect(await askMigration("cutover", target)).toMatch(/every write.*ACL users/);
    expect(await target.client.get("late")).toBe("1");
  });

  it("detects Sentinel without the permission to run PUBSUB", async (context) => {
    const source = await startSource(context, "redis-server");
    await runLines(source, "ACL SETUSER mover on >pw +psync +replconf +info +client");
    await startSentinel(context, source);
    const target = await startStandalone();
    const from = `redis://mover:pw@${HOST}:${source.port}`;
    await runMigrate(["--from", from, "--node", `${target.port}`]).shows(FOLLOWING);
    expect(await askMigration("cutover", target)).toMatch(/^failed: .*SENTINEL REMOVE/);
  });

  it("is cancelled if a replica is promoted while the source is paused", async (context) => {
    const source = await startSource(context, "redis-server");
    const replica = await startSource(
      context,
      "redis-server",
      "--replicaof",
      HOST,
      `${source.port}`,
    );
    await until(async () => (await source.client.info()).includes("state=online"));
    const target = await startStandalone();
    const run = startMigration(source, target);
    await run.shows(FOLLOWING);
    // The migration runs in this process, so it waits for these synchronous calls.
    const cli = ({ port }: Endpoint, ...command: string[]) =>
      String(execFileSync(requireProgram(context, "redis-cli"), ["-p", `${port}`, ...command]));
    run.onOutput("writes on the source are paused", () => {
      cli(replica, "REPLICAOF", "NO", "ONE");
      while (cli(source, "INFO", "replication").includes(`port=${replica.port},`));
    });
    expect(await askMigration("cutover", target)).toMatch(
      `the replica at ${HOST}:${replica.port} has left the source, and may have been promoted`,
    );
    await runLines(source, "SET unpaused 1");
  });
});

describe("a source that refuses the migration", () => {
  it("for lack of PSYNC produces advice, also in a replica's INFO", async (context) => {
    const source = await startSource(context, "redis-server", "--rename-command", "PSYNC", "");
    const target = await startStandalone();
    const advice = /refused PSYNC: .*managed services.*ringlet snapshot import/;
    expect(await startMigration(source, target).result).toMatch(advice);
    await target.client.replicaof(HOST, source.port);
    const linkError = async () => /master_link_error:.*/.exec(await target.client.info())?.[0];
    await expect.poll(linkError).toMatch(advice);
    const other = await startSource(context, "redis-server");
    await target.client.replicaof(HOST, other.port);
    await expect.poll(() => target.client.info()).toContain("master_link_status:up");
    expect(await linkError()).toBeUndefined();
  });

  it("because of TLS produces an error that names the missing flag", async (context) => {
    const directory = testDirectory();
    const authority = new Authority(directory, "trusted");
    const [own, foreign] = [authority.issue("a"), new Authority(directory, "other").issue("b")];
    const port = await freePort();
    const files = ["--tls-cert-file", own.cert, "--tls-key-file", own.key];
    const flags = ["--tls-port", `${port}`, ...files, "--tls-ca-cert-file", authority.file];
    await startSource(context, "redis-server", ...flags);
    const target = await startStandalone();
    const from = (scheme: string, ...more: string[]) =>
      runMigrate(["--from", `${scheme}://${HOST}:${port}`, "--node", `${target.port}`, ...more]);
    const trusting = ["--from-cacert", authority.file];
    expect(await from("redis").result).toContain("use a rediss:// URL");
    expect(await from("rediss").result).toMatch(/not trusted .* Give --from-cacert <file>/);
    expect(await from("rediss", ...trusting).result).toContain("give --from-cert and --from-key");
    const untrusted = ["--from-cert", foreign.cert, "--from-key", foreign.key];
    expect(await from("rediss", ...trusting, ...untrusted).result).toContain("trusts the certif");
  });
});

it("an export says that it leaves out ACL users if the node has any", async () => {
  const node = await startStandalone();
  const path = `${temporaryFolder()}/dump.rdb`;
  expect(await exportFrom(node, path)).not.toContain("ACL");
  await runLines(node, "ACL SETUSER shop on >pw ~shop:* +@all");
  expect(await exportFrom(node, path)).toContain("ACL users are not included");
});
