// Tests that the previous cluster secret is accepted wherever the secret is checked.
// rotation.breadth.test.ts runs whole rolling restarts.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import type { JoinClusterOptions } from "../../../src/runtime/node/instance/instance-api.ts";
import { joinCluster } from "../../../src/runtime/node/instance/join-cluster.ts";
import { PREVIOUS, releasedMain } from "../../long/package/released.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runRinglet, startNode } from "../helpers/harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { clientOf } from "../members/machine.ts";
import { collectingLog } from "./live-files.ts";

const OLD = "the old confidential text";
const NEW = "the new confidential text";
const BOTH = { secret: NEW, previousSecret: OLD };
const env = { RINGLET_CLUSTER_SECRET: OLD };

const addresses = async (count: number) =>
  (await freePorts(count)).map((port) => `127.0.0.1:${port}`);

async function instance(options: JoinClusterOptions) {
  const started = await joinCluster(orInMemory({ log: collectingLog().log, ...options }));
  onTestFinished(() => started.close());
  return started;
}

it("joins a member that has only the old secret, and reveals neither secret", async () => {
  const [first, second] = (await addresses(2)) as [string, string];
  const cluster = { secret: OLD, listen: first, peers: [first] };
  const old = await createNode({ data: false, listen: false, cluster });
  onTestFinished(() => old.close());
  await old.ready();
  await old.set("key", "value");
  const file = join(testDirectory(), "previous");
  writeFileSync(file, `\ufeff${OLD}\r\n`);
  const place = ["--join", first, "--dyn-listen", second, "--log-level", "debug"];
  const node = await startNode({
    flags: [...place, "--cluster-previous-secret-file", file],
    env: { RINGLET_CLUSTER_SECRET: NEW },
  });
  const client = clientOf(node);
  await expect.poll(() => client.get("key")).toBe("value");
  const shown = [await client.config("GET", "*"), await client.info("everything")];
  expect([...shown, node.stdout, node.stderr].join()).not.toContain("confidential");
});

it("forms a cluster from a peer list whose members share only the previous secret", async () => {
  const peers = await addresses(2);
  const start = async (secrets: object, index: number) => {
    const cluster = { ...secrets, peers, listen: peers[index]! };
    const node = await createNode({ data: false, listen: false, strict: false, cluster });
    onTestFinished(() => node.close());
    await node.ready();
    return node;
  };
  const [one, other] = await Promise.all([BOTH, { ...BOTH, secret: `${NEW} 2` }].map(start));
  await one!.set("key", "value");
  expect(await other!.execute(["GET", "key"], { as: "text" })).toBe("value");
});

it("serves standbys and operators of the autopilot with either secret", async () => {
  const discover = await addresses(2);
  const common = { discover, replicas: 1, bootstrap: false } as const;
  const first = { dynListen: discover[0]!, discover: [discover[0]!], bootstrap: { expect: 1 } };
  const owner = await instance({ ...common, ...first, secret: NEW, previousSecret: `${OLD}\n` });
  await owner.ready();
  const standby = await instance({ ...common, dynListen: discover[1]!, secret: OLD });
  await standby.ready();
  await standby.set("key", "value");
  const read = await runRinglet(["cli", "--instance", discover[0]!, "GET", "key"], { env });
  expect(read.stdout).toBe("value\n");
});

it("replaces the secret of a home with the previous release, and then refuses the old one", async (context) => {
  const bucket = pathToFileURL(testDirectory()).href;
  const common = { bucket, dynListen: "127.0.0.1:0" };
  const main = releasedMain(context, PREVIOUS.release);
  const both = await instance({ ...common, ...BOTH });
  await both.ready();
  const flags = ["--bucket", bucket, "--dyn-listen", common.dynListen];
  const old = await startNode({ flags, main, env });
  const client = clientOf(old);
  expect(await client.incr("count")).toBe(1);
  await both.close();
  expect(await client.incr("count")).toBe(2);

  const again = await instance({ ...common, ...BOTH });
  await again.ready();
  await old.stop();
  expect(await again.execute(["INCR", "count"])).toBe(3);
  const last = await instance({ ...common, secret: NEW, previousSecret: "" });
  await last.ready();
  await again.close();
  expect(await last.execute(["INCR", "count"])).toBe(4);
  await last.close();
  const outdated = await instance({ ...common, secret: OLD });
  await expect.poll(() => outdated.status().reason).toMatch(/secret differs.*previousSecret/);
});

it.each([
  [{ previousSecret: OLD }, /no new one/],
  [{ secret: NEW, previousSecret: "short" }, /previous cluster secret has fewer than 16/],
  [{ ...BOTH, previousSecretFile: "file" }, /set only one of them/],
])("refuses %o", async (secrets, message) => {
  const cluster = { tokens: "0", listen: "127.0.0.1:0", ...secrets };
  await expect(createNode({ data: false, listen: false, cluster })).rejects.toThrow(message);
});
