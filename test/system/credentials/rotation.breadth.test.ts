// Replaces the cluster secret in two rolling restarts, starting from the previous release, and
// renews the certificates of a server with `--members`. Runs alone.
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { PREVIOUS, releasedMain } from "../../long/package/released.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { type RunningNode, type RunOptions, runRinglet, startNode } from "../helpers/harness.ts";
import { requireProgram } from "../helpers/programs.ts";
import { clientOf, memberPortsOf } from "../members/machine.ts";
import { network } from "../members/network.ts";
import { LiveFiles, nameAt } from "./live-files.ts";

const OLD = "the old confidential text";
const NEW = "the new confidential text";
const STEPS = [
  { RINGLET_CLUSTER_SECRET: NEW, RINGLET_CLUSTER_PREVIOUS_SECRET: OLD },
  { RINGLET_CLUSTER_SECRET: NEW },
];
const MODES = {
  ring: (all, data) => ["--peers", all, "--data", data, "--strict", "no"],
  strict: (all, data) => ["--peers", all, "--data", data, "--strict", "all"],
  // The previous release refuses --strict no together with --members.
  members: (all, data) => ["--peers", all, "--data", data, "--members", "2"],
  autopilot: (all) => ["--discover", all, "--bootstrap", "3", "--strict", "all"],
  home: (_, data) => ["--bucket", pathToFileURL(join(data, "..", "home")).href],
} satisfies Record<string, (hosts: string, data: string) => string[]>;

// Only Linux routes all of 127.0.0.0/8 without configuration.
it.runIf(process.platform === "linux").for(Object.keys(MODES) as (keyof typeof MODES)[])(
  "serves writes at every step of a change of the secret: %s",
  { timeout: 300_000 },
  async (mode, context) => {
    const { hostOf } = await network();
    const root = testDirectory();
    // An owner of the autopilot needs a standby to hand over to.
    const hosts = (mode === "autopilot" ? [1, 2, 3, 4] : [1, 2, 3]).map(hostOf);
    const start = (host: string, options: RunOptions) => {
      const own = ["--listen", `${host}:8102`, "--dyn-listen", `${host}:8101`];
      const flags = [...own, ...MODES[mode](hosts.join(), join(root, host))];
      return startNode({ ...options, flags });
    };
    const untilHealthy = ({ host }: RunningNode) =>
      expect
        .poll(async () => (await runRinglet(["status", "--node", host])).stdout, {
          timeout: 90_000,
        })
        .toMatch(/^Healthy/);
    let count = 0;
    const writeAt = async (running: readonly RunningNode[]) => {
      for (const node of running) {
        const client = clientOf(node);
        expect(await client.incr("count")).toBe(++count);
        client.disconnect();
      }
    };
    const main = releasedMain(context, PREVIOUS.release);
    const first = { main, env: { RINGLET_CLUSTER_SECRET: OLD } };
    const nodes = await Promise.all(hosts.map((host) => start(host, first)));
    for (const node of nodes) await untilHealthy(node);
    for (const env of STEPS) {
      for (const [index, node] of nodes.entries()) {
        const { stdout, stderr } = await node.stop();
        expect(stdout + stderr).not.toMatch(
          /confidential|secrets? .*differ|different cluster secret/,
        );
        await writeAt(nodes.filter((other) => other !== node));
        nodes[index] = await start(node.host, { env });
        await untilHealthy(nodes[index]);
        await writeAt(nodes);
      }
    }
  },
);

it("renews the certificates of the supervisor and of all members", async (context) => {
  requireProgram(context, "openssl");
  const files = new LiveFiles();
  files.put(files.authority.issue("first"));
  const [stats] = (await freePorts(1)) as [number];
  const ofStats = ["--stats-listen", `127.0.0.1:${stats}`, "--stats-tls", "yes"];
  const machine = await startNode({ flags: [...files.flags, ...ofStats, "--members", "2"] });
  files.put(files.authority.issue("second"));
  for (const port of [...memberPortsOf(machine), machine.port, stats]) {
    await expect.poll(() => nameAt(port)).toBe("second");
  }
});
