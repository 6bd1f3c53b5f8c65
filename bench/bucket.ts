// Measures a home in a bucket: the processor time of SET, the start, and the cost of a snapshot.

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { type BucketStore, directoryStore, startMinio } from "./bucket-stores.ts";
import type { BenchOptions } from "./options.ts";
import { probed } from "./probed.ts";
import { cpuMicroseconds, residentBytes } from "./process-figures.ts";
import type { Processes } from "./processes.ts";
import { KEYS, redisBenchmark } from "./redis-benchmark.ts";
import { type BenchSection, type Goal, goalAtMost, goalCell } from "./section.ts";
import { ask, open, type Server, startRedis, startRinglet } from "./servers.ts";

const VALKEY = fileURLToPath(new URL("../valkey-9.1/bin/valkey-server", import.meta.url));
const KEY_BYTES = 16;
const VALUE_BYTES = 240;
const FILL_KEYS = 1000;
const WRITE_PAUSE_MS = 10;
/** The numbers of clients, each with a number of commands that takes about a second. */
const SET_LOADS = [
  { clients: 1, count: 20_000 },
  { clients: 50, count: 60_000 },
];

type Row = readonly [goal: Goal, detail: string];

export async function bucketBench(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
  const rows: Row[] = [];
  let store: BucketStore | undefined;
  try {
    store = options.minio ? await startMinio(processes, folder) : directoryStore(folder);
    say("bucket: SET");
    rows.push(...(await setRows(processes, store, options.repetitions)));
    for (const megabytes of options.homeMegabytes) {
      say(`bucket: ${megabytes} MB`);
      rows.push(...(await sizeRows(processes, store, folder, megabytes)));
    }
  } finally {
    await store?.stop();
    rmSync(folder, { recursive: true, force: true });
  }
  return {
    tables: [
      {
        title: `A home in ${options.minio ? "MinIO" : "a directory"}`,
        columns: ["", "result", "goal", "detail"],
        rows: rows.map(([goal, detail]) => [goal.what, goal.value, goalCell(goal), detail]),
      },
    ],
    goals: rows.map(([goal]) => goal),
    notes: [
      `The home has --bucket-sync everysec. The data is keys of ${KEY_BYTES} bytes with JSON values of ${VALUE_BYTES} bytes, half of which are random hexadecimal digits. A start lasts from the launch of the process to its first reply. The home loads the snapshot and the log that the fill has left, and Valkey loads an RDB file. The home then takes a snapshot, while one client writes every ${WRITE_PAUSE_MS} ms. A pause is the round trip of a PING, minus the time in which the server or the probe had no core. The probe misses the snapshot's first second. Extra memory is the growth of the resident size since the first reply.`,
    ],
  };
}

function startHome(processes: Processes, store: BucketStore, prefix: string, nodeOptions = "") {
  const env = { ...store.variables, NODE_OPTIONS: nodeOptions };
  // With uploads before each reply, these loads would measure only the store's latency.
  const flags = ["--bucket", store.urlOf(prefix), "--bucket-sync", "everysec"];
  return startRinglet(processes, "Ringlet", flags, undefined, env);
}

async function setRows(processes: Processes, store: BucketStore, repetitions: number) {
  const servers = [await startRinglet(processes), await startHome(processes, store, "set")];
  const rows: Row[] = [];
  try {
    for (const { clients, count } of SET_LOADS) {
      const load = { command: "SET", valueBytes: 100, pipeline: 1, keys: KEYS, clients } as const;
      const runEach = async () => {
        for (const { port } of servers) await redisBenchmark(processes, port, load, count);
      };
      await runEach();
      await ask(servers[1]!.port, "WAITAOF 1 0 0");
      const before = servers.map(({ pid }) => cpuMicroseconds(pid));
      for (let run = 0; run < repetitions; run++) await runEach();
      await ask(servers[1]!.port, "WAITAOF 1 0 0");
      const [plain, home] = servers.map(
        ({ pid }, at) => (cpuMicroseconds(pid) - before[at]!) / (count * repetitions),
      );
      const what = `processor time of an unpipelined SET over that without a bucket, clients: ${clients}`;
      rows.push([
        goalAtMost(what, home! / plain!, 1.3, "×", 2),
        `${home!.toFixed(1)} µs and ${plain!.toFixed(1)} µs`,
      ]);
    }
  } finally {
    for (const server of servers) await server.stop();
  }
  return rows;
}

async function sizeRows(
  processes: Processes,
  store: BucketStore,
  folder: string,
  megabytes: number,
): Promise<Row[]> {
  const keys = Math.ceil((megabytes * 1e6) / (KEY_BYTES + VALUE_BYTES) / FILL_KEYS) * FILL_KEYS;
  const prefix = `size-${megabytes}`;
  const startValkey = () =>
    startRedis(processes, VALKEY, ["--dir", folder, "--dbfilename", `${prefix}.rdb`]);
  const timed = async (start: () => Promise<Server>) => {
    const began = performance.now();
    const server = await start();
    const seconds = (performance.now() - began) / 1000;
    const held = await ask(server.port, "DBSIZE");
    if (held !== `:${keys}`) throw new Error(`${server.name} has loaded ${held} of ${keys} keys`);
    return { server, seconds };
  };
  await Promise.all([
    fillAndStop(await startValkey(), keys, "SAVE"),
    fillAndStop(await startHome(processes, store, prefix), keys, "WAITAOF 1 0 0"),
  ]);
  const valkey = await timed(startValkey);
  await valkey.server.stop();
  // A snapshot is due when a change is a day old, so this home takes one at its start.
  const aDayLater = `--import=data:text/javascript,${encodeURIComponent(store.advanceOneDay)}`;
  const { server, seconds } = await timed(() => startHome(processes, store, prefix, aDayLater));
  try {
    const began = performance.now();
    const resident = residentBytes(server.pid);
    const writing = writeUntilSnapshot(server, keys);
    const [probe] = await probed(processes, [server], async () => void (await writing));
    const percent = 100 * Math.max(0, (await writing) / resident - 1);
    const snapshotSeconds = (performance.now() - began) / 1000;
    return [
      [
        goalAtMost(`start with ${megabytes} MB over Valkey's`, seconds / valkey.seconds, 3, "×"),
        `${seconds.toFixed(2)} s and ${valkey.seconds.toFixed(2)} s`,
      ],
      [
        goalAtMost(
          `longest pause, snapshot of ${megabytes} MB`,
          probe!.longestRunningMs,
          50,
          " ms",
        ),
        `longest round trip ${probe!.longestMs.toFixed(1)} ms, in ${snapshotSeconds.toFixed(1)} s`,
      ],
      [
        goalAtMost(`extra memory, snapshot of ${megabytes} MB`, percent, 25, "%"),
        `${(resident / 2 ** 20).toFixed(0)} MiB before`,
      ],
    ];
  } finally {
    await server.stop();
  }
}

const keyOf = (number: number) => `key:${String(number).padStart(KEY_BYTES - 4, "0")}`;

/** The values repeat, but further apart than a compressor looks back. */
const VALUES = Array.from({ length: FILL_KEYS }, (_, id) => {
  const token = randomBytes(VALUE_BYTES / 4).toString("hex");
  const fields = { id, token, role: "customer", language: "en-US", cart: [], isVerified: true };
  return JSON.stringify(fields).padEnd(VALUE_BYTES);
});

async function fillAndStop(server: Server, keys: number, save: string): Promise<void> {
  const socket = await open(server.port);
  for (let first = 0; first < keys; first += FILL_KEYS) {
    const pairs = VALUES.map(
      (value, at) => `$${KEY_BYTES}\r\n${keyOf(first + at)}\r\n$${VALUE_BYTES}\r\n${value}\r\n`,
    );
    socket.write(`*${1 + 2 * FILL_KEYS}\r\n$4\r\nMSET\r\n${pairs.join("")}`);
    const reply = String(await once(socket, "data"));
    if (reply !== "+OK\r\n") throw new Error(`${server.name} answered MSET with ${reply}`);
  }
  socket.destroy();
  await ask(server.port, save);
  await server.stop();
}

/** Resolves to the highest resident size, in bytes. */
async function writeUntilSnapshot({ port, pid }: Server, keys: number): Promise<number> {
  const socket = await open(port);
  let [peakBytes, replies] = [0, ""];
  while (!/bucket_snapshot_age_seconds:\d\r/.test(replies)) {
    await sleep(WRITE_PAUSE_MS);
    const key = keyOf(Math.floor(Math.random() * keys));
    socket.write(`SET ${key} '${VALUES[0]}'\r\nINFO persistence\r\nPING\r\n`);
    for (replies = ""; !replies.endsWith("+PONG\r\n");) replies += await once(socket, "data");
    if (!replies.startsWith("+OK")) throw new Error(`the home answered SET with ${replies}`);
    peakBytes = Math.max(peakBytes, residentBytes(pid));
  }
  socket.destroy();
  return peakBytes;
}
