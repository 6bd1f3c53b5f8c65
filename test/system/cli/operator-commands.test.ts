// Tests that operator commands reach a node through its client port.

import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { askReport } from "../../../src/cli/connect/ask.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { serveInProcess } from "../helpers/in-process.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { linked } from "../helpers/linked.ts";
import { requireProgram } from "../helpers/programs.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";

const HOST = "127.0.0.1";
const PASSWORD = "p@ss/wörd";

const firstSentence = (stdout: string) => stdout.split("\n\n")[0]!.replaceAll("\n", " ");

it("operates a strict cluster that has a password and no HTTP endpoints", async () => {
  const ports = await freePorts(3);
  const seeds = ports.map((port, rack) => `${HOST}:${port}:rack${rack}:dc:0`);
  const nodes = await Promise.all(
    ports.map((port, i) =>
      createNode({
        data: false,
        ...ELECTION,
        listen: { host: HOST, port: 0 },
        password: PASSWORD,
        strict: "all",
        cluster: {
          datacenter: "dc",
          rack: `rack${i}`,
          tokens: "0",
          seeds,
          listen: { host: HOST, port },
        },
        ...AT_ONE,
      }),
    ),
  );
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  await Promise.all([linked(nodes), ...nodes.map((node) => node.ready())]);
  const at = `${HOST}:${nodes[0]!.address.port}`;
  const url = `redis://default:${encodeURIComponent(PASSWORD)}@${at}`;
  const statusBecomes = async (sentence: RegExp) => {
    let stdout = "";
    const matches = async () => {
      ({ stdout } = await runInProcess(["status", url]));
      return sentence.test(firstSentence(stdout));
    };
    await until(matches, () => stdout);
    return stdout;
  };

  const healthy = /^Healthy: all 3 members of the strict cluster are up, and the leader is 127/;
  expect(await statusBecomes(healthy)).not.toContain("Negotiated");
  const env = { RINGLET_REQUIREPASS: PASSWORD };
  const [verbose, ring, group, recover, member, wrong, none] = await Promise.all([
    runInProcess(["status", "--verbose", "--node", at], { env }),
    runInProcess(["ring", url]),
    runInProcess(["group", "status", url]),
    runRinglet(["group", "recover", url]),
    runRinglet(["member", "status", "--node", url]),
    runInProcess(["status", `redis://:sesame@${at}`]),
    runInProcess(["group", "status", "--node", at]),
  ]);
  expect(verbose.stdout).toContain("Negotiated: ");
  expect(ring.stdout).toContain("3 members in 3 racks");
  expect(group.stdout).toMatch(/^leader: .*\nlocal reads: /s);
  expect([recover.code, recover.stderr]).toEqual([1, expect.stringContaining("--group strict")]);
  expect([member.code, member.stderr]).toEqual([0, ""]);
  expect([wrong.code, wrong.stderr]).toEqual([2, expect.stringMatching(/WRONGPASS.*in the URL/)]);
  expect(wrong.stderr).not.toContain("sesame");
  expect([none.code, none.stderr]).toEqual([1, expect.stringContaining("Set RINGLET_PASSWORD")]);

  await Promise.all([nodes[1]!.close(), nodes[2]!.close()]);
  await statusBecomes(/^Unavailable: 2 of 3 members are down, and the strict .* no quorum\.$/);
});

it("describes a standalone node over TCP, a Unix socket and HTTP", async () => {
  const socket = join(testDirectory(), "r.sock");
  const node = await serveInProcess({
    flags: ["--unixsocket", socket, "--stats-listen", `${HOST}:0`],
  });
  const at = `${HOST}:${node.port}`;
  // The node needs no password, so the one in the environment does no harm.
  const env = { RINGLET_REQUIREPASS: "unused" };
  for (const [flag, address] of [
    ["--node", at],
    ["--node", socket],
    ["--stats", node.statsUrl],
  ] as const) {
    const { code, stdout } = await runInProcess(["status", flag, address], { env });
    expect([code, firstSentence(stdout)]).toEqual([
      0,
      `Healthy: the standalone node at ${address} is up.`,
    ]);
    expect(stdout).toMatch(/^0 keys, \S+ of memory used\.\nThe data is in memory only/m);
  }

  // Without flags, the command has two addresses, and uses the one that is a node's.
  const stats = { host: HOST, port: Number(new URL(node.statsUrl).port) };
  const client = { host: HOST, port: node.port };
  const missing = { node: { path: `${socket}.missing` } };
  expect(await askReport({ stats, access: missing })).toMatchObject({ at: node.statsUrl });
  expect(await askReport({ stats: client, access: { node: client } })).toMatchObject({ at });
  await expect(askReport({ access: missing })).rejects.toThrow("nothing listens there");
  await expect(askReport({ access: { node: stats } })).rejects.toThrow("Give its client address");
});

it("connects over TLS, and says which flag is missing", async (context) => {
  requireProgram(context, "openssl");
  const authority = new Authority(testDirectory(), "ca");
  const [own, client] = [authority.issue("node"), authority.issue("client")];
  const node = await serveInProcess({
    flags: [
      ...["--tls-cert-file", own.cert, "--tls-key-file", own.key],
      ...["--tls-ca-cert-file", authority.file, "--tls-auth-clients", "yes"],
    ],
  });
  const at = `${HOST}:${node.port}`;
  const ca = ["--cacert", authority.file];
  for (const [args, said] of [
    [[`rediss://${at}`, ...ca, "--cert", client.cert, "--key", client.key], "Healthy: "],
    [["--node", at, ...ca], "Give --cert <file> and --key <file>"],
    [[`rediss://${at}`], "Give --cacert <file>"],
    [["--node", at], "use a rediss:// URL"],
  ] as const) {
    const { stdout, stderr } = await runInProcess(["status", ...args]);
    expect(stdout + stderr).toContain(said);
  }
});
