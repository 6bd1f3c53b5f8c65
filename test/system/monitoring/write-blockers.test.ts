// Checks that status, errors and the log name a long script, a pause and a wait for
// --accept-data-loss, and that CONFIG reports the fsync policy in force.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { type ClusterMember, places, startCluster } from "../helpers/cluster-harness.ts";
import { startNode } from "../helpers/harness.ts";
import { serveInProcess } from "../helpers/in-process.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { runInProcess } from "../helpers/run-in-process.ts";

const STATS = ["--stats-listen", "127.0.0.1:0"];

function connect({ port }: { port: number }, db = 0): Redis {
  const redis = new Redis(port, "127.0.0.1", { db });
  onTestFinished(() => redis.disconnect());
  return redis;
}

const statusOf = async (...flags: string[]) =>
  (await runInProcess(["status", ...flags])).stdout.replace(/\s+/g, " ");
const statsOf = ({ statsUrl }: { statsUrl: string }) => statusOf("--stats", new URL(statsUrl).host);

it.for(["", "all"])("names a script and a pause on a standalone node, strict: %j", async (dbs) => {
  const strict = dbs === "" ? [] : ["--strict", dbs];
  const node = await serveInProcess({ flags: [...STATS, ...strict] });
  const [operator, client] = [connect(node), connect(node)];
  await operator.config("SET", "busy-reply-threshold", "20");
  const script = client.eval("while true do end", 0).catch(({ message }) => message);
  await expect
    .poll(() => statsOf(node))
    .toMatch(/^Degraded: a script is running for longer than .* Stop the script with SCRIPT KILL/);
  await expect.poll(() => node.stderr).toContain("A script is running for longer than");
  expect((await fetch(`${node.statsUrl}/readyz`)).status).toBe(200);
  await operator.script("KILL");
  expect(await script).toContain("killed");
  await expect.poll(() => node.stderr).toContain("The long script has ended");

  await operator.call("CLIENT", "PAUSE", "600000", "WRITE");
  expect(await statsOf(node)).toMatch(/CLIENT PAUSE blocks all writes .* until 20\d\d-/);
});

it("reports the fsync policy of each database, and keeps it when it is written back", async () => {
  const node = await serveInProcess({
    flags: [...STATS, "--strict", "1", "--data", temporaryFolder()],
  });
  const [plain, strict] = [connect(node), connect(node, 1)];
  const policies = () =>
    Promise.all([plain, strict].map(async (one) => (await one.config("GET", "appendfsync"))[1]));
  const syncs = async () => {
    const metrics = await (await fetch(`${node.statsUrl}/metrics`)).text();
    return Number(/^ringlet_disk_syncs_total (\d+)/m.exec(metrics)![1]);
  };
  expect(await policies()).toEqual(["everysec", "always"]);
  await plain.config("SET", "appendfsync", "everysec");
  expect(await policies()).toEqual(["everysec", "always"]);
  const before = await syncs();
  for (let i = 0; i < 20; i++) await strict.set("key", i);
  expect((await syncs()) - before).toBeGreaterThanOrEqual(20);

  await strict.config("SET", "appendfsync", "everysec");
  expect(await policies()).toEqual(["everysec", "everysec"]);
});

it.skipIf(process.platform === "win32")(
  "strict databases return to their own default if appendfsync is removed from the file",
  async () => {
    const folder = temporaryFolder();
    const conf = join(folder, "redis.conf");
    writeFileSync(conf, "timeout 0\nappendfsync no\n");
    const node = await startNode({
      flags: ["--strict", "all", "--data", join(folder, "data"), "--conf-file", conf],
    });
    const redis = connect(node);
    const policy = async () => (await redis.config("GET", "appendfsync"))[1];
    expect(await policy()).toBe("no");
    writeFileSync(conf, "timeout 0\n");
    node.process.kill("SIGHUP");
    await expect.poll(policy).toBe("always");
  },
);

// Only Linux has a boot ID that a test can replace.
it.runIf(process.platform === "linux")(
  "names a script on all strict members, and --accept-data-loss at every start after a power failure",
  async () => {
    const folder = temporaryFolder();
    const [preload, conf] = [join(folder, "boot-id.cjs"), join(folder, "redis.conf")];
    writeFileSync(preload, "");
    writeFileSync(conf, "busy-reply-threshold 20\n");
    const cluster = await startCluster({
      places: places(3),
      flags: ["--strict", "all", "--fsync", "everysec", "--conf-file", conf],
      flagsOf: (i) => ["--data", join(folder, `${i}`)],
      runOf: () => ({ nodeFlags: ["--require", preload] }),
    });
    await cluster.ready();
    const [first, ...others] = cluster.members;
    const status = () => statusOf("--node", `127.0.0.1:${first!.port}`);
    const script = others[0]!.send(["EVAL", "while true do end", "0"]);
    await expect.poll(status).toMatch(/^Degraded: a script is running .* SCRIPT KILL/);
    await first!.send(["SCRIPT", "KILL"]);
    await script;
    await first!.send(["SET", "key", "1"]);

    const restart = async (members: readonly ClusterMember[]) => {
      await Promise.all(members.map((member) => member.kill()));
      await Promise.all(members.map((member) => member.start()));
    };
    const get = async (member: ClusterMember) => (await member.send(["GET", "key"]))[0];
    writeFileSync(preload, withBootId("11111111"));
    const reason = /strict databases wait for --accept-data-loss yes: .* lost power/;
    for (const restarted of [cluster.members, [first!]]) {
      await restart(restarted);
      await first!.logs(reason);
      expect(await status()).toMatch(
        /^Unavailable: [^.]*the strict databases wait for --accept-data/,
      );
    }
    expect(await get(first!)).toMatch(reason);
    writeFileSync(conf, "accept-data-loss yes\n");
    await restart(cluster.members);
    await cluster.ready();
    expect(await get(first!)).toBe("$1\r\n1\r\n");

    // If only a majority loses power, the remaining member names the flag too.
    writeFileSync(conf, "");
    writeFileSync(preload, withBootId("22222222"));
    await restart(others);
    for (const member of cluster.members) {
      await expect
        .poll(() => get(member))
        .toMatch(/^-LOADING CLUSTERDOWN .* --accept-data-loss yes/);
    }
  },
);

/** Returns a module that replaces the boot ID, as a power failure does. */
const withBootId = (id: string) =>
  `const fs = require("node:fs"), read = fs.readFileSync;
  fs.readFileSync = (path, ...rest) =>
    String(path).endsWith("/boot_id") ? "${id}-0000" : read(path, ...rest);
  require("node:module").syncBuiltinESMExports();`;
