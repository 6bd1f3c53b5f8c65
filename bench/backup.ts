// Measures the longest pause and the extra memory of BGSAVE while transactions move amounts between
// keys, and checks the total of each file in Redis 8.8.

import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { BenchOptions } from "./options.ts";
import { probed } from "./probed.ts";
import { residentBytes } from "./process-figures.ts";
import type { Processes } from "./processes.ts";
import { type BenchSection, type Goal, goalAtMost, goalCell } from "./section.ts";
import { ask, open, type Server, startRedis, startRinglet, untilReply } from "./servers.ts";

const REDIS = fileURLToPath(new URL("../redis-8.8/bin/redis-server", import.meta.url));
const BALANCE = 1000;
const FILL_KEYS = 1000;
const PIPELINE = 16;
const LIMIT_MS = 50;
const LIMIT_PERCENT = 25;

export async function backupBench(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const rows: string[][] = [];
  const goals: Goal[] = [];
  for (const keys of options.backupKeys) {
    const dir = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
    const server = await startRinglet(processes, "Ringlet", ["--dir", dir]);
    try {
      await fillAccounts(server, keys);
      await untilReply(server, "INFO persistence", /aof_rewrite_in_progress:0/);
      const resident = residentBytes(server.pid);
      for (let save = 1; save <= options.fills; save++) {
        say(`backup: ${keys} keys, ${save} of ${options.fills}`);
        let result = { seconds: 0, transactions: 0, peakBytes: 0 };
        const [probe] = await probed(processes, [server], async () => {
          result = await saveUnderLoad(server, keys);
        });
        await checkTotal(processes, dir, keys);
        const percent = 100 * Math.max(0, result.peakBytes / resident - 1);
        const own = [
          goalAtMost(
            `longest pause of BGSAVE, ${keys} keys`,
            probe!.longestRunningMs,
            LIMIT_MS,
            " ms",
          ),
          goalAtMost(`extra memory of BGSAVE, ${keys} keys`, percent, LIMIT_PERCENT, "%"),
        ];
        goals.push(...own);
        rows.push([
          ...[`${keys}`, result.seconds.toFixed(1), `${result.transactions}`],
          (resident / 2 ** 20).toFixed(0),
          ...own.flatMap((goal) => [goal.value, goalCell(goal)]),
        ]);
      }
    } finally {
      await server.stop();
      rmSync(dir, { recursive: true, force: true });
    }
  }
  const columns = [
    ...["keys", "save, s", "transactions meanwhile", "resident before, MiB"],
    ...["longest pause", "goal", "extra memory", "goal"],
  ];
  return {
    tables: [{ title: "BGSAVE during transactions", columns, rows }],
    goals,
    notes: [
      `One client sends pipelines of ${PIPELINE} transactions, each of which moves an amount between two random keys. Redis 8.8 has loaded every file and found the right total. A pause is the round trip of a PING, minus the time in which the server or the probe had no core. Extra memory is the growth of the resident size since before the first save.`,
    ],
  };
}

async function fillAccounts({ port }: Server, keys: number): Promise<void> {
  const socket = await open(port);
  for (let first = 0; first < keys; first += FILL_KEYS) {
    const pairs = Array.from({ length: FILL_KEYS }, (_, n) => `account:${first + n} ${BALANCE}`);
    socket.write(`MSET ${pairs.join(" ")}\r\n`);
    await once(socket, "data");
  }
  socket.destroy();
}

async function saveUnderLoad({ port, pid }: Server, keys: number) {
  const socket = await open(port);
  const account = () => `account:${Math.floor(Math.random() * keys)}`;
  const transfer = () => `MULTI\r\nDECRBY ${account()} 7\r\nINCRBY ${account()} 7\r\nEXEC\r\n`;
  const began = performance.now();
  let [transactions, peakBytes, replies] = [0, 0, ""];
  await ask(port, "BGSAVE");
  while (!replies.includes("rdb_bgsave_in_progress:0")) {
    socket.write(
      `${Array.from({ length: PIPELINE }, transfer).join("")}INFO persistence\r\nPING\r\n`,
    );
    for (replies = ""; !replies.endsWith("+PONG\r\n");) replies += await once(socket, "data");
    transactions += PIPELINE;
    peakBytes = Math.max(peakBytes, residentBytes(pid));
  }
  socket.destroy();
  if (!replies.includes("rdb_last_bgsave_status:ok")) throw new Error("BGSAVE has failed");
  return { seconds: (performance.now() - began) / 1000, transactions, peakBytes };
}

async function checkTotal(processes: Processes, dir: string, keys: number): Promise<void> {
  const redis = await startRedis(processes, REDIS, ["--dir", dir]);
  try {
    await untilReply(redis, "INFO persistence", /\nloading:0/);
    const script = `local sum = 0 for n = 0, ${keys - 1} do sum = sum + redis.call('GET', 'account:' .. n) end return sum`;
    const total = await ask(redis.port, `EVAL "${script}" 0`);
    if (total !== `:${keys * BALANCE}`) throw new Error(`the file has the wrong total: ${total}`);
  } finally {
    await redis.stop();
  }
}
