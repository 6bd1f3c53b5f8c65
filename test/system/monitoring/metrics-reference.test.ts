// Compares the metrics that running nodes export with the reference in the manual.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { parseOpenMetrics } from "../../reference/open-metrics.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { type ServedNode, serveInProcess } from "../helpers/in-process.ts";
import { clientOf, startMachine } from "../members/machine.ts";

const PAGE = readFileSync(new URL("../../../docs/reference/metrics.md", import.meta.url), "utf8");

/** The labels that the page explains once for all metrics, or that belong to every histogram. */
const COMMON_LABELS = ["local_member", "le"];

/** Returns the families and labels of an exposition that the page lacks. */
function undocumented(text: string): string[] {
  return [...parseOpenMetrics(text)].flatMap(([name, { type, samples }]) => {
    const row = new RegExp(`^\\| \`${name}(?:_total|_info)?(?:\\{(.*)\\})?\` \\| ${type} \\|`, "m");
    const found = row.exec(PAGE);
    if (found === null) return name;
    const known = [...COMMON_LABELS, ...(found[1]?.split(",") ?? [])];
    const labels = new Set(samples.flatMap(({ labels }) => Object.keys(labels)));
    return [...labels].filter((label) => !known.includes(label)).map((one) => `${name}{${one}}`);
  });
}

async function expectDocumented({ statsUrl }: ServedNode, ...families: string[]): Promise<void> {
  const scrape = async () => (await fetch(`${statsUrl}/metrics`)).text();
  for (const family of families) await expect.poll(scrape).toContain(`# TYPE ringlet_${family} `);
  expect(undocumented(await scrape()), "run npm run docs").toEqual([]);
}

it("detects a family, a type and a label that the page lacks", () => {
  const text = `# TYPE ringlet_new gauge
# TYPE ringlet_clients counter
# TYPE ringlet_keys gauge
ringlet_keys{database="0",colour="red"} 1
# EOF
`;
  expect(undocumented(text)).toEqual(["ringlet_new", "ringlet_clients", "ringlet_keys{colour}"]);
});

it("lists the metrics of a standalone node with a disk and all listeners", async () => {
  const listeners = ["web", "memcached", "gossip-json", "entropy"];
  const node = await startMachine([
    ...listeners.flatMap((name) => [`--${name}-listen`, "127.0.0.1:0"]),
    ...["--entropy-allow-plain", "yes", "--data", testDirectory()],
  ]);
  const client = clientOf(node);
  await client.set("key", "value", "EX", 100);
  await expectDocumented(node, "disk_syncs", "web_requests", "memcached_gets", "entropy_cycles");
  // This node is almost empty, which must not look like fragmentation to a monitoring system.
  const info = await client.info("memory");
  for (const name of ["mem_fragmentation_ratio", "allocator_frag_ratio"]) {
    expect(Number(new RegExp(`${name}:(\\S+)`).exec(info)![1]), name).toBeLessThan(1.5);
  }
});

it.skipIf(process.platform === "win32")(
  "lists the metrics of strict shards under a supervisor",
  async () => {
    const node = await startMachine(["--members", "2", "--strict", "0"]);
    await expectDocumented(
      node,
      "local_member_up",
      "strict_term",
      "ring_peer_up",
      "cluster_health",
    );
  },
);

it("lists the metrics of an instance", async () => {
  const peer = `127.0.0.1:${(await freePorts(1))[0]}`;
  const node = await startMachine(["--discover", peer, "--bootstrap", "1", "--dyn-listen", peer], {
    env: { RINGLET_CLUSTER_SECRET: "a secret of the test" },
  });
  await expectDocumented(node, "instance_role", "ring_members");
});

it("lists the metrics of proxy mode", async () => {
  const backend = await serveInProcess();
  const file = join(testDirectory(), "proxy.yml");
  writeFileSync(file, `pool:\n  data_store: 0\n  servers:\n    - 127.0.0.1:${backend.port}:1\n`);
  const flags = ["--conf-file", file, "--stats-listen", "127.0.0.1:0"];
  await expectDocumented(await serveInProcess({ flags }), "backend_up");
});
