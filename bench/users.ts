// Measures what the permission check costs a restricted ACL user, in every mode.

import { Redis } from "ioredis";
import type { BenchOptions } from "./options.ts";
import { threadsCpuMicroseconds } from "./process-figures.ts";
import type { Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import { KEYS, type Load, redisBenchmark } from "./redis-benchmark.ts";
import { withRing } from "./ring-servers.ts";
import type { BenchSection } from "./section.ts";
import { startRinglet } from "./servers.ts";
import { leaderFirst, STRICT_RACKS } from "./strict-members.ts";

const LOGIN = { user: "app", password: "password" };
/** redis-benchmark reads the configuration, and its keys match the last pattern. */
const RULES = "on >password ~session:* %R~shared:* ~key:* +@read +@write -@dangerous +config|get";
const PIPELINE = 16;
const COMMANDS_PER_RUN = 300_000;

export async function usersBench(
  processes: Processes,
  { repetitions }: BenchOptions,
): Promise<BenchSection> {
  const rows: string[][] = [];
  const measure = async (mode: string, servers: readonly { port: number; pid: number }[]) => {
    const { port } = servers[0]!;
    const admin = new Redis(port, "127.0.0.1");
    await admin.call("ACL", "SETUSER", LOGIN.user, ...RULES.split(" ")).finally(() => admin.quit());
    const usedUs = () => servers.reduce((sum, { pid }) => sum + threadsCpuMicroseconds(pid), 0);
    const cpuNs = async (load: Load) => {
      const before = usedUs();
      await redisBenchmark(processes, port, load, COMMANDS_PER_RUN);
      return ((usedUs() - before) * 1000) / COMMANDS_PER_RUN;
    };
    for (const command of ["SET", "GET"] as const) {
      const load = { command, pipeline: PIPELINE, valueBytes: 3, keys: KEYS };
      const turn = async () => [await cpuNs(load), await cpuNs({ ...load, login: LOGIN })] as const;
      // The first turn only warms up.
      await turn();
      const turns: (readonly [number, number])[] = [];
      for (let left = repetitions; left > 0; left--) turns.push(await turn());
      const times = [0, 1].map((side) => median(turns.map((pair) => pair[side]!)).toFixed(0));
      const speed = median(turns.map(([plain, restricted]) => plain / restricted));
      rows.push([mode, command, ...times, speed.toFixed(2)]);
    }
  };

  const standalone = await startRinglet(processes);
  await measure("standalone", [standalone]).finally(() => standalone.stop());
  const shape = { racks: STRICT_RACKS, level: "dc_quorum" };
  await withRing(processes, shape, (ring) => measure("ring of 3 at quorum", ring));
  await withRing(processes, { ...shape, flags: ["--strict", "all"] }, async (strict) =>
    measure("3 strict members", await leaderFirst(strict)),
  );
  const title = `Processor time of all members per command, at pipeline ${PIPELINE}`;
  const columns = ["mode", "command", "default user, ns", "restricted user, ns", "speed"];
  return { tables: [{ title, columns, rows }], notes: [], goals: [] };
}
