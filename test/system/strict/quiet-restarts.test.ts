/** Restarts of a quiet cluster of the built package leave the time of strict databases right. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { SECRET, Site, TEXT } from "../bucket/nodes.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";

const QUIET_MS = 4000;
/** The time can lag by the round trip of a poll, which is long on a busy machine. */
const LAG_MS = 2500;
const STRICT = { strict: "all", bucket: undefined };

const addresses = async (count: number) =>
  (await freePorts(count)).map((port) => `127.0.0.1:${port}`);

/** Reads the time of both halves of the slots from new stream IDs. */
async function expectRightTime(node: Pick<Node, "execute">): Promise<void> {
  for (const key of ["a", "b"]) {
    const before = Date.now();
    let id: unknown;
    // An election can fail a command.
    await until(async () => {
      id = await node.execute(["XADD", key, "*", "f", 1], TEXT).catch(() => undefined);
      return id !== undefined;
    });
    expect(Number.parseInt(String(id), 10)).toBeGreaterThan(before - LAG_MS);
  }
}

it("after the deployment of a joinCluster() application", async (context) => {
  const site = new Site(context);
  const replicas = breadth(1, 3);
  const all = await addresses(2 * replicas);
  const deploy = async (own: string[], discover: string[], isFirst: boolean) => {
    const options = { ...STRICT, secret: SECRET, replicas, discover };
    const bootstrap = isFirst && { expect: replicas };
    const instances = await Promise.all(
      own.map((dynListen) => site.instance({ ...options, bootstrap, dynListen })),
    );
    await Promise.all(instances.map((instance) => instance.ready()));
    return instances;
  };
  const first = all.slice(0, replicas);
  const old = await deploy(first, first, true);
  await expectRightTime(old[0]!);
  await sleep(QUIET_MS);
  const [next] = await deploy(all.slice(replicas), all, false);
  await Promise.all(old.map((instance) => instance.close()));
  await expectRightTime(next!);
});

// The simulator runs these cases in every CI run.
if (breadth(false, true)) {
  it.for([
    ["alone", false],
    ["with all other members", true],
  ])(
    "after a shard's preferred leader has missed a write, and returns %s",
    async ([, stopsAll], context) => {
      const site = new Site(context);
      const peers = await addresses(3);
      const options = { ...STRICT, peers, strictShards: true, listen: "127.0.0.1:0" };
      const start = (at: number) =>
        site.node({ ...options, dynListen: peers[at]!, data: site.path(`${at}`) });
      const leads = async (node: Node) => node.served.dispatcher.strict!.group.leads;
      peers.sort();
      const nodes = await Promise.all([0, 1, 2].map(start));
      await Promise.all(nodes.map((node) => node.ready()));
      await until(() => leads(nodes[0]!));
      await nodes[0]!.close();
      await expectRightTime(nodes[1]!);
      if (stopsAll) await Promise.all(nodes.slice(1).map((node) => node.close()));
      await sleep(QUIET_MS);
      const [preferred] = await Promise.all((stopsAll ? [0, 1, 2] : [0]).map(start));
      await preferred!.ready();
      await until(() => leads(preferred!));
      await expectRightTime(preferred!);
    },
  );
}
