// Runs the commands of the files in deploy/ on loopback addresses.
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { describe, expect, it, onTestFinished } from "vitest";
import { chartMembers, render } from "../helm/chart.ts";
import {
  composeMembers,
  dockerMembers,
  kubernetesMembers,
  readAsRing,
  readDeployFile,
  systemdMembers,
} from "../helpers/deploy-files.ts";
import { onLoopback } from "../helpers/deploy-loopback.ts";
import { runRinglet } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";

const SECRETS = { password: "the password", cluster: "the secret of the cluster" };

const withTwoMembers = (membersOf: typeof systemdMembers) => (secrets: typeof SECRETS) =>
  membersOf(secrets, readAsRing).map((one) => ({
    ...one,
    env: { ...one.env, RINGLET_MEMBERS: "2" },
  }));

// Only Linux routes all of 127.0.0.0/8 without configuration.
describe.runIf(process.platform === "linux")("the commands in deploy/", () => {
  it.each([
    ["Dockerfile", dockerMembers, 1],
    ["compose.yaml", composeMembers, 3],
    ["ringlet.service", systemdMembers, 3],
    ["kubernetes.yaml", kubernetesMembers, 3],
    ["ringlet.service as a ring with RINGLET_MEMBERS", withTwoMembers(systemdMembers), 3],
  ])("%s starts durable nodes that need the password", async (_, membersOf, count) => {
    const members = await onLoopback(membersOf(SECRETS));
    expect(members).toHaveLength(count);
    const [first, last] = [members[0]!, members.at(-1)!];
    expect(await first.isHealthy()).toBe(false);

    const running = [await first.start()];
    // One member of three has no quorum.
    if (count > 1) expect(await first.isHealthy()).toBe(false);
    running.push(...(await Promise.all(members.slice(1).map((member) => member.start()))));
    for (const member of members) await until(member.isHealthy);
    await expect(first.send("", "GET", "key")).rejects.toThrow(/NOAUTH/);
    expect(await first.send(SECRETS.password, "SET", "key", "value")).toBe("OK");
    expect(await last.send(SECRETS.password, "GET", "key")).toBe("value");

    for (const { process } of running) process.kill("SIGTERM");
    for (const { code, stderr } of await Promise.all(running.map(({ ended }) => ended))) {
      expect(code).toBe(0);
      expect(stderr).not.toContain("is unknown and has no effect");
    }
    for (const { volume } of members) expect(readdirSync(volume)).not.toEqual([]);

    // A majority serves the data after a restart.
    await Promise.all(members.slice(-2).map((member) => member.start()));
    await until(last.isHealthy);
    expect(await last.send(SECRETS.password, "GET", "key")).toBe("value");
  });

  it.each([
    ["compose.yaml", composeMembers],
    ["ringlet.service", systemdMembers],
    ["kubernetes.yaml", kubernetesMembers],
  ])("%s starts a strict cluster of plain masters", async (_, membersOf) => {
    const members = await onLoopback(membersOf(SECRETS));
    await Promise.all(members.map((member) => member.start()));
    for (const member of members) await until(member.isHealthy);
    // A ring refuses a script that uses an undeclared key, as those of BullMQ do.
    const script = "return redis.call('INCR', 'undeclared')";
    for (const [i, member] of members.entries()) {
      expect(await member.send(SECRETS.password, "EVAL", script, "1", "declared")).toBe(i + 1);
      expect(await member.send(SECRETS.password, "INFO", "replication")).toContain("role:master");
    }
  });

  it.for(["strict", "ring", "standalone"])(
    "the chart runs in the mode %s",
    async (mode, context) => {
      const members = await onLoopback(chartMembers(await render(context, { mode }), SECRETS));
      const running = await Promise.all(members.map((member) => member.start()));
      for (const member of members) await until(member.isHealthy);
      for (const [i, member] of members.entries()) {
        expect(await member.send(SECRETS.password, "INCR", "runs")).toBe(i + 1);
        expect(await member.send(SECRETS.password, "INFO", "replication")).toContain("role:master");
        const socket = /Unix socket (\S+?),/.exec(running[i]!.stdout)![1]!;
        const env = { RINGLET_REQUIREPASS: SECRETS.password };
        const { stdout } = await runRinglet(["status", "--node", socket], { env });
        expect(stdout.includes("strict")).toBe(mode === "strict");
        expect(running[i]!.stderr).not.toContain("no effect");
      }
      expect(members).toHaveLength(mode === "standalone" ? 1 : 3);
    },
  );

  it("Dockerfile with an empty RINGLET_DATA keeps the data only in the bucket", async () => {
    const bucket = mkdtempSync(join(tmpdir(), "ringlet-deploy-"));
    onTestFinished(() => rmSync(bucket, { recursive: true }));
    const image = dockerMembers(SECRETS)[0]!;
    const env = { ...image.env, RINGLET_DATA: "", RINGLET_BUCKET: pathToFileURL(bucket).href };
    for (const runs of [1, 2]) {
      const container = (await onLoopback([{ ...image, env }]))[0]!;
      const { process, ended } = await container.start();
      await until(container.isHealthy);
      expect(await container.send(SECRETS.password, "INCR", "runs")).toBe(runs);
      process.kill("SIGTERM");
      expect((await ended).code).toBe(0);
      expect(readdirSync(container.volume)).toEqual([]);
    }
  });
});

it.each([
  ["compose.yaml", composeMembers],
  ["ringlet.env", systemdMembers],
  ["kubernetes.yaml", kubernetesMembers],
])("%s takes the password and the secret from the operator", (_, membersOf) => {
  for (const { env } of membersOf(SECRETS)) {
    expect(env.RINGLET_REQUIREPASS).toBe(SECRETS.password);
    expect(env.RINGLET_CLUSTER_SECRET).toBe(SECRETS.cluster);
  }
});

it.each([
  ["compose.yaml", composeMembers],
  ["ringlet.env", systemdMembers],
  ["kubernetes.yaml", kubernetesMembers],
])("%s sets a mode only if the operator uncomments the lines for a ring", (_, membersOf) => {
  const strict = membersOf(SECRETS);
  expect(JSON.stringify(strict)).not.toMatch(/strict|hash|plain/i);
  const added = { RINGLET_STRICT: "no", RINGLET_HASH: "slot" };
  const ring = strict.map((one) => ({ ...one, env: { ...one.env, ...added } }));
  expect(membersOf(SECRETS, readAsRing)).toEqual(ring);
});

it("kubernetes.yaml announces names that include the namespace", () => {
  for (const { host, env } of kubernetesMembers(SECRETS)) {
    expect(env.RINGLET_ADVERTISE).toBe(`${host}.shop.svc`);
  }
});

it("the image runs as a numeric user other than root, which Kubernetes can verify", () => {
  expect(readDeployFile("Dockerfile")).toMatch(/^USER [1-9]\d*:[1-9]\d*$/m);
});
