// Measures the pause of `ringlet migrate` from a standalone node to three strict members, while
// BullMQ adds and processes jobs on the source, and then with large keys.

import { setTimeout as sleep } from "node:timers/promises";
import { findBullMq } from "./bullmq.ts";
import { largeKeysBench } from "./cutover-large-keys.ts";
import type { BenchOptions } from "./options.ts";
import { MissingProgramError, type Processes } from "./processes.ts";
import { withRing } from "./ring-servers.ts";
import { type BenchSection, goalAtMost, goalCell } from "./section.ts";
import { ask, type Server, startRinglet } from "./servers.ts";
import { STRICT_RACKS } from "./strict-members.ts";
import { migrate } from "./timed-migration.ts";

const KEYS = 1_000_000;
const FILL_KEYS = 10_000;
const VALUE_BYTES = 50;
/** The producer adds this many jobs, and then waits for JOB_PAUSE_MS. */
const JOBS_AT_A_TIME = 10;
const JOB_PAUSE_MS = 50;
const LIMIT_SECONDS = 2;

export async function cutoverBench(
  processes: Processes,
  { quick }: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const keys = quick ? KEYS / 10 : KEYS;
  const shape = { racks: STRICT_RACKS, level: "dc_quorum", flags: ["--strict", "all"] };
  const source = await startRinglet(processes);
  say(`cutover: ${keys} keys`);
  const fill = `for i = ARGV[1], ARGV[1] + ${FILL_KEYS - 1} do redis.call('SET', 'key:' .. i, string.rep('v', ${VALUE_BYTES})) end`;
  for (let at = 0; at < keys; at += FILL_KEYS) await ask(source.port, `EVAL "${fill}" 0 ${at}`);
  const load = startJobs(source);
  const [copy, comparison, pause] = await withRing(processes, shape, ([target]) =>
    migrate(processes, source, target!),
  );
  const completed = await load.stop();
  await source.stop();
  const goal = goalAtMost("the pause from standalone to strict", pause, LIMIT_SECONDS, " s");
  const seconds = [copy, comparison, pause].map((time) => time.toFixed(1));
  const large = await largeKeysBench(processes, quick, say);
  return {
    tables: [
      {
        title: "The cut-over from a standalone node to three strict members",
        columns: ["keys", "jobs", "first copy, s", "comparison, s", "pause, s", "goal"],
        rows: [[`${keys}`, `${completed}`, ...seconds, goalCell(goal)]],
      },
      ...large.tables,
    ],
    notes: [
      "BullMQ retains its completed jobs. The pause lasts from the reply to CLIENT PAUSE until ringlet migrate cutover has exited.",
      ...large.notes,
    ],
    goals: [goal, ...large.goals],
  };
}

/** stop() resolves to the number of completed jobs. */
function startJobs({ port }: Server): { stop(): Promise<number> } {
  const bullMq = findBullMq();
  if (bullMq === undefined)
    throw new MissingProgramError("Run: npm ci --prefix test/packages/redis-libraries");
  const connection = { host: "127.0.0.1", port };
  const queue = new bullMq.Queue("jobs", { connection });
  const worker = new bullMq.Worker("jobs", async () => {}, { connection, concurrency: 10 });
  let [completed, isRunning] = [0, true];
  worker.on("completed", () => completed++);
  const produce = async () => {
    for (; isRunning; await sleep(JOB_PAUSE_MS)) {
      await Promise.all(
        Array.from({ length: JOBS_AT_A_TIME }, (_, at) => queue.add("job", { at })),
      );
    }
  };
  const producing = produce();
  return {
    async stop() {
      const beforePause = completed;
      isRunning = false;
      await ask(port, "CLIENT UNPAUSE");
      await producing;
      await Promise.all([worker.close(), queue.close()]);
      return beforePause;
    },
  };
}
