// Tests that applications on other runtimes negotiate capabilities with one on Node.js, using the
// installed package.

import { copyFileSync, cpSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, it, onTestFailed, onTestFinished } from "vitest";
import { createNode, type Node } from "../../src/runtime/node/create-node.ts";
import { breadth } from "../breadth.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { type RingletProcess, startRinglet } from "../system/helpers/harness.ts";
import { AT_ONE } from "../system/helpers/levels.ts";
import { until } from "../system/helpers/until.ts";
import { type InstalledPackage, installPackage } from "./package/installed.ts";
import { inBun, inDeno, NODE_RIGHTS } from "./package/runtimes.ts";
import { workerStarter } from "./package/workerd.ts";

const SMOKE = fileURLToPath(new URL("../smoke", import.meta.url));

let installed: InstalledPackage;
beforeAll(() => {
  installed = installPackage({ readOnly: true });
  copyFileSync(join(SMOKE, "capability-member.mjs"), join(installed.folder, "member.mjs"));
  cpSync(join(SMOKE, "worker-capabilities"), installed.folder, { recursive: true });
});
afterAll(() => installed?.remove());

/** A member of this process, and where the other one is to be. */
async function nodeOf(peerTransport: "tcp" | "websocket", secret?: string) {
  const [own, other] = (await freePorts(2)) as [number, number];
  const seeds = `127.0.0.1:${own}:rack1:localdc:0,127.0.0.1:${other}:rack2:localdc:0`;
  const cluster = { rack: "rack1", tokens: "0", listen: { port: own }, seeds };
  const node = await createNode({
    data: false,
    listen: "127.0.0.1:0",
    peerTransport,
    ...AT_ONE,
    cluster: secret === undefined ? cluster : { ...cluster, secret },
    capabilities: [{ name: "colour", supportedValues: ["red", "green"] }],
  });
  onTestFinished(() => node.close());
  return { node, other, seeds };
}

async function agrees(node: Node, other: number, started: RingletProcess): Promise<void> {
  onTestFinished(() => void started.process.kill("SIGKILL"));
  onTestFailed(() => console.error(started.stdout, started.stderr));
  await until(() => node.capability(`127.0.0.1:${other}`, "colour") === "green");
  expect(node.members()[1]!.state).not.toBe("down");
}

it.for([
  ["Deno", "websocket"],
  ...breadth([], [
    ["Deno", "tcp"],
    ["Bun", "tcp"],
  ] as const),
  ["Bun", "websocket"],
] as const)(
  "a member on %s negotiates capabilities over %s",
  async ([runtime, transport], context) => {
    const { folder } = installed;
    const options = runtime === "Deno" ? inDeno(context, folder, NODE_RIGHTS) : inBun(context);
    const { node, other, seeds } = await nodeOf(transport);
    const main = join(folder, "member.mjs");
    await agrees(
      node,
      other,
      startRinglet([String(other), seeds, transport], { ...options, main }),
    );
  },
);

it("a member in a Durable Object negotiates capabilities", async (context) => {
  const secret = "a secret that both members have";
  const { node, other, seeds } = await nodeOf("websocket", secret);
  const start = await workerStarter(
    context,
    {
      script: join(installed.folder, "worker.mjs"),
      folder: join(installed.folder, "kept"),
      port: other,
    },
    { PORT: String(other), SEEDS: seeds, CLUSTER_SECRET: secret },
  );
  await agrees(node, other, start());
});
