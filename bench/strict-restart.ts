// Measures what one strict member writes to its disk under overwrites, and the memory and time that
// it needs to restart with its longest log.

import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Fill, fill } from "./loader.ts";
import type { BenchOptions } from "./options.ts";
import type { Processes } from "./processes.ts";
import { type BenchSection, goalAtMost } from "./section.ts";
import { ask, type Server, startRinglet, untilReply } from "./servers.ts";

const MIB = 1024 * 1024;
const KEY_BYTES = 16;
const LOOK_MS = 20;
const MAX_DISK_FACTOR = 3;
/** The goal for the memory at a restart is this multiple of the data, plus a constant. */
const MEMORY_FACTOR = 1.25;
const MEMORY_EXTRA_MIB = 512;

export async function strictRestartBench(
  processes: Processes,
  { restart: { megabytes, sizes } }: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const rows: string[][] = [];
  const goals = [];
  for (const valueBytes of sizes) {
    const what = `${megabytes} MB in values of ${valueBytes} B`;
    say(`strict-restart: ${what}`);
    const keys = Math.ceil((megabytes * 1e6) / (KEY_BYTES + valueBytes));
    const { data, factor, log, running, peak, seconds } = await measure(processes, {
      keys,
      valueBytes,
    });
    const allowed = Math.round(MEMORY_FACTOR * data + MEMORY_EXTRA_MIB);
    goals.push(
      goalAtMost(`bytes on disk for each byte written, ${what}`, factor, MAX_DISK_FACTOR, "", 2),
      goalAtMost(`memory at a restart, ${what}`, peak, allowed, " MiB", 0),
    );
    const rounded = [running, log, peak, seconds].map((value) => value.toFixed(0));
    rows.push([`${valueBytes}`, data.toFixed(0), factor.toFixed(2), ...rounded]);
  }
  const columns = [
    ...["value, B", "data, MiB", "bytes on disk for each byte written", "peak memory, MiB"],
    ...["log files, MiB", "peak memory at the restart, MiB", "restart, s"],
  ];
  return {
    goals,
    tables: [{ title: "A strict member under overwrites, and at a restart", columns, rows }],
    notes: [
      "One member with --data and --fsync always. One client overwrites all keys in turn. The bytes on disk are write_bytes of /proc/<pid>/io from the end of one snapshot to the end of the next, and the bytes written are those of the keys and values. The member is killed when a further snapshot begins. The restart lasts until a write is acknowledged.",
    ],
  };
}

async function measure(processes: Processes, load: Fill) {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
  const files = (pattern: RegExp) => readdirSync(folder).filter((name) => pattern.test(name));
  const newestState = () =>
    files(/^strict-state-\d+$/)
      .sort()
      .at(-1);
  const server = await startRinglet(processes, "Ringlet", ["--strict", "all", "--data", folder]);
  const untilNextState = () => {
    const before = newestState();
    return overwrite(server, load, () => newestState() !== before);
  };
  try {
    await fill(server, load);
    const data = Number(/used_memory:(\d+)/.exec(await ask(server.port, "INFO memory"))![1]) / MIB;
    await untilNextState();
    const before = fieldOf(server, "io", "write_bytes");
    const written = (await untilNextState()) * (KEY_BYTES + load.valueBytes);
    const factor = (fieldOf(server, "io", "write_bytes") - before) / written;
    await overwrite(server, load, () => files(/^strict-state-.*new$/).length !== 0);
    const running = fieldOf(server, "status", "VmHWM") / 1024;
    server.signal("SIGKILL");
    const sizes = files(/^strict-log-/).map((name) => statSync(join(folder, name)).size);
    const log = sizes.reduce((sum, size) => sum + size) / MIB;

    const began = performance.now();
    await server.startAgain();
    await untilReply(server, "SET restarted yes", /^\+OK/);
    const seconds = (performance.now() - began) / 1000;
    const keys = await ask(server.port, "DBSIZE");
    if (keys !== `:${load.keys + 1}`) throw new Error(`DBSIZE is ${keys} after the restart`);
    return { data, factor, log, running, peak: fieldOf(server, "status", "VmHWM") / 1024, seconds };
  } finally {
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Overwrites keys until `isOver` returns true. Resolves to the number of writes. */
async function overwrite(server: Server, load: Fill, isOver: () => boolean): Promise<number> {
  let isEnough = false;
  const timer = setInterval(() => {
    isEnough ||= isOver();
  }, LOOK_MS);
  try {
    let writes = 0;
    while (!isEnough) writes += await fill(server, load, () => isEnough);
    return writes;
  } finally {
    clearInterval(timer);
  }
}

function fieldOf({ pid }: Server, file: "io" | "status", name: string): number {
  const text = readFileSync(`/proc/${pid}/${file}`, "utf8");
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(text)![1]);
}
