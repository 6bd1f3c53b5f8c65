// Runs a workload while a separate probe process measures server pauses.

import { once } from "node:events";
import { fileURLToPath } from "node:url";
import type { ProbeReport, ProbeTarget } from "./pause-probe.ts";
import type { Processes } from "./processes.ts";

/** The probe's startup and first round trips are excluded from the measurement. */
const WARM_UP_MS = 1000;

/** Resolves to one report per target, covering the time during which `work` ran. */
export async function probed(
  processes: Processes,
  targets: readonly ProbeTarget[],
  work: () => Promise<void>,
): Promise<readonly ProbeReport[]> {
  const module = fileURLToPath(new URL("pause-probe.js", import.meta.url));
  const wanted = targets.map(({ port, pid, command }) => ({ port, pid, command }));
  const probe = processes.fork(module, [JSON.stringify(wanted)]);
  try {
    await once(probe, "message");
    await new Promise((resolve) => setTimeout(resolve, WARM_UP_MS));
    probe.send("begin");
    await work();
    const report = once(probe, "message");
    probe.send("report");
    const [reports] = (await report) as [readonly ProbeReport[]];
    return reports;
  } finally {
    await processes.end(probe);
  }
}
