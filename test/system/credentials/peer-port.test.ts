// Tests that a peer port beyond loopback needs a secret, and that a cluster can get its first one.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { CreateNodeOptions } from "../../../src/runtime/node/exports.ts";
import { built, SECRET, TEXT } from "../bucket/nodes.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { loggerInto } from "../helpers/in-process.ts";
import { runInProcess } from "../helpers/run-in-process.ts";

const OPEN = { dynListen: "0.0.0.0:0", data: false, listen: false } as const;

async function start(options: CreateNodeOptions, lines: string[] = []) {
  const node = await built.createNode({ log: loggerInto(lines), ...options });
  onTestFinished(() => node.close());
  return node;
}

function yaml(...lines: string[]): string {
  const path = join(testDirectory(), "node.yml");
  const common = ["listen: 127.0.0.1:8102", "dyn_listen: 0.0.0.0:8101", "tokens: '0'", ...lines];
  writeFileSync(path, `pool:\n${common.map((line) => `  ${line}\n`).join("")}`);
  return path;
}

const PEERS = { peers: ["127.0.0.1:1"], dynListen: "0.0.0.0:1", dynAdvertise: "127.0.0.1:1" };

it.each<CreateNodeOptions>([
  { tokens: "0" },
  { tokens: "0", cluster: { previousSecret: "" } },
  { join: "127.0.0.1:1" },
  { tokens: "0", protectedMode: false, tlsReplication: true },
  { ...PEERS, protectedMode: false },
  { ...PEERS, cluster: { secret: SECRET, previousSecret: "none" } },
])("refuses an open peer port with %j", async (options) => {
  await expect(start({ ...OPEN, ...options })).rejects.toMatchObject({ code: "SECRET_REQUIRED" });
});

it("excuses only a file of Dynomite that has no password", async () => {
  const dynomite = ["data_store: embedded", "stats_listen: off"];
  const check = async (...lines: string[]) =>
    (await runInProcess(["serve", "--conf-file", yaml(...lines), "--test-conf"])).stderr;
  expect(await check(...dynomite)).not.toMatch(/secret|error/);
  expect(await check()).toContain("needs a cluster secret");
  expect(await check(...dynomite, "requirepass: sesame")).toContain("needs a cluster secret");

  const lines: string[] = [];
  await start({ ...OPEN, confFile: yaml(...dynomite) }, lines);
  expect(lines.join()).toContain("The links between members are open");
  await expect(start({ ...OPEN, confFile: yaml() })).rejects.toThrow("needs a cluster secret");
});

it("gives a running cluster its first secret member by member", async () => {
  const ports = await freePorts(3);
  const dynSeeds = ports.slice(0, 2).map((port, at) => `127.0.0.1:${port}:r${at}:localdc:0`);
  const levels = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;
  const folder = testDirectory();
  const startMember = (at: number, cluster = {}) => {
    const place = { tokens: "0", rack: `r${at}`, dynListen: `127.0.0.1:${ports[at]}`, dynSeeds };
    const storage = { data: join(folder, `${at}`), diskReserve: "64kb" } as const;
    return start({ ...place, ...levels, ...storage, cluster, reconnectMaxMs: 100 });
  };
  const nodes = await Promise.all([startMember(0), startMember(1)]);
  await nodes[0].ready();
  const encrypted: boolean[] = [];
  for (const cluster of [{ secret: SECRET, previousSecret: " None\r\n" }, { secret: SECRET }]) {
    for (const at of [0, 1] as const) {
      await nodes[at].close();
      nodes[at] = await startMember(at, cluster);
      await nodes[at].ready();
      // A quorum needs both members.
      const value = `${encrypted.length}`;
      await expect.poll(() => nodes[at].set("key", value).then(() => "written")).toBe("written");
      await expect.poll(() => nodes[1 - at]!.get("key", TEXT)).toBe(value);
      encrypted.push(nodes[at].served.node.ring!.hub.sessions()[0]!.isEncrypted);
    }
  }
  expect(encrypted).toEqual([false, true, true, true]);
  const place = { dynListen: `127.0.0.1:${ports[2]}`, join: `127.0.0.1:${ports[0]}` };
  const stranger = start({ ...place, data: false });
  await expect(stranger).rejects.toThrow("secret");
});

it.each([
  { discover: "127.0.0.1", bootstrap: false, data: false } as const,
  { bucket: "file:///none" },
])("an instance with %j never accepts peers without a secret", async (options) => {
  const joining = built.joinCluster({ ...options, secret: SECRET, previousSecret: "none" });
  await expect(joining).rejects.toThrow("instances always have a secret");
});
