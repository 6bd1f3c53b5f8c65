// A node without authentication cannot join a cluster whose clients must authenticate.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { type Cluster, ClusterMember, freePorts, places } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { startInProcess } from "./in-process.ts";

const HOST = "127.0.0.1";
const MISSING = /neither a password nor ticket keys.*--requirepass.*--ticket-keys/;

/** Returns the addresses and flags of a new node that contacts the first member. */
async function newcomer({ members }: Cluster) {
  const [port, peerPort] = (await freePorts(2)) as [number, number];
  const flags = [
    ...["--listen", `${HOST}:${port}`, "--stats-listen", `${HOST}:0`, "--cluster-name", "tested"],
    ...["--dyn-listen", `${HOST}:${peerPort}`, "--join", `${HOST}:${members[0]!.peerPort}`],
  ];
  const memberWith = (...more: string[]) =>
    new ClusterMember(port, peerPort, { flags: [...flags, ...more] });
  return { address: `${HOST}:${peerPort}`, peerPort, flags, memberWith };
}

it("refuses a first join without a password, and accepts another password and a restart", async () => {
  // The member that is contacted has no password itself.
  const cluster = await startInProcess({
    places: places(2),
    flagsOf: (index) => (index === 1 ? ["--requirepass", "old"] : []),
  });
  await cluster.ready();
  const contacted = cluster.members[0]!;
  const { address, flags, memberWith } = await newcomer(cluster);
  const refused = await runInProcess(["serve", ...flags]);
  expect(refused.code).not.toBe(0);
  expect(refused.stderr).toMatch(MISSING);
  await contacted.logs(MISSING);
  expect(await contacted.page("/ring")).not.toContain(address);

  await contacted.send(["SET", "key", "value"]);
  const rotated = memberWith("--requirepass", "new");
  await rotated.start();
  await until(async () => JSON.parse(await contacted.page("/ring")).change === undefined);
  await rotated.ready();
  expect(await rotated.send(["GET", "key"], ["AUTH", "new"], ["EXISTS", "key"])).toEqual([
    "-NOAUTH Authentication required.\r\n",
    "+OK\r\n",
    ":1\r\n",
  ]);

  await rotated.kill();
  await contacted.logs("A node of the cluster is down.");
  const restarted = memberWith();
  await restarted.start();
  await restarted.logs("serves all data without AUTH");
  await contacted.logs("serves all data without AUTH");
});

it("refuses createNode() and an announced member in a strict cluster with ticket keys", async () => {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-join-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const ticketKeys = join(folder, "keys");
  writeFileSync(ticketKeys, "0123456789abcdef".repeat(4));
  const cluster = await startInProcess({
    places: places(1),
    flags: ["--strict", "all", "--ticket-keys", ticketKeys, "--requirepass", "operator"],
    flagsOf: () => ["--one-server", "no"],
  });
  await cluster.ready();
  const contacted = cluster.members[0]!;
  const { address, peerPort } = await newcomer(cluster);
  const options = {
    listen: { host: HOST, port: 0 },
    strict: "all",
    cluster: {
      name: "tested",
      listen: { host: HOST, port: peerPort },
      join: `${HOST}:${contacted.peerPort}`,
    },
  } as const;
  const env = { RINGLET_PASSWORD: "operator" };
  const node = ["--node", `${HOST}:${contacted.port}`];
  expect((await runInProcess(["ring", "plan", "--add", address, ...node], { env })).code).toBe(0);
  expect((await runRinglet(["ring", "commit", ...node], { env })).code).toBe(0);
  const removed = await contacted.send(["AUTH", "operator"], ["CONFIG", "SET", "requirepass", ""]);
  expect(removed).toEqual(["+OK\r\n", "+OK\r\n"]);

  await expect(createNode(orInMemory(options))).rejects.toMatchObject({
    code: "CANNOT_JOIN",
    message: expect.stringMatching(MISSING),
  });
  const joined = await createNode(orInMemory({ ...options, ticketKeys }));
  onTestFinished(() => joined.close());
  await joined.ready();
  expect(joined.members()).toHaveLength(2);
});
