// Measures what applications notice of faults when three strict members are behind deploy/haproxy.cfg.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { BenchOptions } from "../../options.ts";
import type { Processes } from "../../processes.ts";
import { ready, untilLatestFormat, withRing } from "../../ring-servers.ts";
import type { BenchSection } from "../../section.ts";
import { freePort, untilOpen } from "../../servers.ts";
import { STRICT_RACKS } from "../../strict-members.ts";
import { findClients } from "../clients.ts";
import { LIBRARIES, type Library } from "./connections.ts";
import { findHaproxy, haproxyConfig } from "./haproxy.ts";
import { PeerRelays } from "./peer-relays.ts";
import { oneUrlSection, PAUSE_MS, type Trial } from "./report.ts";
import { FAULTS, runTrial, type Setup } from "./trial.ts";

const ROOT = fileURLToPath(new URL("../../../../", import.meta.url));

export async function oneUrlBench(
  processes: Processes,
  { failover, flags }: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const haproxy = findHaproxy();
  const { found, skipped } = findClients(
    LIBRARIES.filter((name) => failover.clients.includes(name)),
  );
  if (haproxy === undefined) skipped.push("one-url was skipped. Run: apt-get install haproxy");
  for (const note of skipped) say(`one-url: ${note}`);
  if (haproxy === undefined || found.length === 0) return { tables: [], notes: skipped, goals: [] };

  const trials: Trial[] = [];
  const libraries = found.map(({ name }) => name as Library);
  await withSetup(processes, haproxy, libraries, async (setup) => {
    for (let run = 0; run < failover.runs; run++) {
      for (const kind of FAULTS) {
        for (const of of ["leader", "follower"] as const) {
          say(`one-url: ${kind}, ${of}`);
          trials.push({ kind, of, seen: await runTrial(setup, { kind, of }) });
        }
      }
    }
  });
  return oneUrlSection(trials, found, skipped, flags);
}

async function withSetup(
  processes: Processes,
  haproxy: string,
  libraries: readonly Library[],
  work: (setup: Setup) => Promise<void>,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
  const relays = new PeerRelays();
  const shape = {
    racks: STRICT_RACKS,
    level: "dc_quorum",
    flags: ["--strict", "all"],
    dataOf: (node: number) => join(folder, `node${node + 1}`),
    relayOf: (node: number, port: number) => relays.listen(node, port),
  };
  try {
    await withRing(processes, shape, async (nodes) => {
      await untilLatestFormat(nodes);
      const [file, port] = [join(folder, "haproxy.cfg"), await freePort()];
      const addresses = nodes.map(({ port, statsPort }) => ({ port, statsPort: statsPort! }));
      writeFileSync(file, haproxyConfig(ROOT, { port, members: addresses }));
      const child = processes.spawn(haproxy, ["-db", "-f", file], { stdio: "ignore" });
      await untilOpen(processes, child, "HAProxy", port);
      const url = `redis://127.0.0.1:${port}`;
      await work({
        root: ROOT,
        members: nodes.map((node) => ({ ...node, ready: () => ready(node) })),
        relays,
        url,
        clients: libraries.map((library) => ({ library, route: { url }, users: nodes.length })),
        pauseMs: PAUSE_MS,
      }).finally(() => processes.end(child));
    });
  } finally {
    relays.close();
    rmSync(folder, { recursive: true, force: true });
  }
}
