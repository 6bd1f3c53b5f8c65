// Measures how long a member of a strict database takes to catch up after missing a million writes,
// and the client throughput during that time.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fill } from "./loader.ts";
import type { BenchOptions } from "./options.ts";
import type { Processes } from "./processes.ts";
import { areEqual, valuesDigest, withRing } from "./ring-servers.ts";
import { type BenchSection, type Goal, goalCell } from "./section.ts";
import { ask, type Server, type ServerProcess } from "./servers.ts";
import { counterOf, leaderFirst, STRICT_RACKS } from "./strict-members.ts";
import { Writers } from "./writers.ts";

const KEYS = 1_000_000;
const MISSED = 1_000_000;
const GOAL_MS = 10_000;
const GOAL_SHARE = 0.5;
/** The timeout after which a member counts as never catching up, in ms. */
const LONGEST_MS = 60_000;
const LOOK_MS = 50;

interface Case {
  readonly name: string;
  readonly hasDisk: boolean;
  /** If true, the member is paused and retains its state. Otherwise it is killed. */
  readonly isPaused?: boolean;
  readonly losesDisk?: boolean;
  /**
   * The value size decides whether the log is compacted: members retain log for half of their data.
   */
  readonly valueBytes: number;
}

const CASES: readonly Case[] = [
  { name: "cut off, without a disk", hasDisk: false, isPaused: true, valueBytes: 3 },
  { name: "killed, without a disk", hasDisk: false, valueBytes: 100 },
  { name: "killed, with its disk", hasDisk: true, valueBytes: 3 },
  { name: "the same, and the log was cut", hasDisk: true, valueBytes: 100 },
  { name: "killed, and its disk is lost", hasDisk: true, losesDisk: true, valueBytes: 100 },
];

export async function strictAwayBench(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const goals: Goal[] = [];
  const rows: string[][] = [];
  const missed = options.quick ? MISSED / 4 : MISSED;
  for (const one of CASES) {
    say(`strict-away: ${one.name}`);
    const folder = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
    const dataOf = (node: number) => join(folder, `node${node}`);
    const kept = one.hasDisk ? { dataOf } : {};
    const shape = {
      racks: STRICT_RACKS,
      level: "dc_quorum",
      flags: ["--strict", "all", "--answer-as", "any"],
      ...kept,
    };
    try {
      const found = await withRing(processes, shape, async (nodes, startAgain) => {
        const sorted = await leaderFirst(nodes);
        const [leader, , away] = sorted as readonly [ServerProcess, ServerProcess, ServerProcess];
        const again = async (): Promise<Server> => {
          const index = nodes.indexOf(away);
          if (one.losesDisk) rmSync(dataOf(index), { recursive: true });
          return startAgain(index);
        };
        const found = await measure(one, leader, away, missed, again);
        return {
          ...found,
          isEqual: found.ms < LONGEST_MS && (await areEqual(nodes, valuesDigest)),
        };
      });
      const seconds = (found.ms / 1000).toFixed(1);
      const share = found.meanwhile / found.before;
      const equal = {
        what: `catch-up time of a member (${one.name})`,
        value: found.isEqual ? `${seconds} s` : `not within ${seconds} s`,
        limit: `≤ ${GOAL_MS / 1000} s`,
        met: found.isEqual && found.ms <= GOAL_MS,
      };
      const rate = {
        what: `client throughput while a member catches up (${one.name})`,
        value: share.toFixed(2),
        limit: `≥ ${GOAL_SHARE}`,
        met: share >= GOAL_SHARE,
      };
      goals.push(equal, rate);
      const rates = [found.before, found.meanwhile].map((perSecond) =>
        (perSecond / 1000).toFixed(0),
      );
      const copied = found.states > 0 ? "the state" : "the log";
      rows.push([
        ...[one.name, copied, equal.value, goalCell(equal), ...rates],
        ...[rate.value, goalCell(rate)],
      ]);
      say(`strict-away: caught up after ${equal.value}, clients had ${rates.join(" and ")} k/s`);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }
  return {
    goals,
    tables: [
      {
        title: `A strict member catches up after missing ${missed} writes`,
        columns: [
          ...["the member was", "it copies", "caught up after", "goal"],
          ...["client k/s before", "meanwhile", "share", "goal"],
        ],
        rows,
      },
    ],
    notes: [
      `Three members, ${KEYS} keys. 16 connections at the leader repeatedly set about 32,000 of them, 32 at a time, before the member fails, while it is down and until it has caught up. It has caught up when it has applied everything that the leader had applied ${LOOK_MS} ms before; then the load ends, and 100,000 values are compared at all members. Timed from when the process starts or resumes. "Before" is the rate of the two members that are left.`,
    ],
  };
}

async function measure(
  { isPaused, valueBytes }: Case,
  leader: Server,
  away: Server,
  missed: number,
  startAgain: () => Promise<Server>,
) {
  await fill(leader, { keys: KEYS, valueBytes });
  const writers = await Writers.start(leader, { keys: KEYS, valueBytes });
  // Warm up the JIT compiler.
  await writers.more(missed);
  const states = isPaused ? await counterOf(away, "copied_states") : 0;
  process.kill(away.pid, isPaused ? "SIGSTOP" : "SIGKILL");
  const before = await writers.more(missed);
  const [began, done] = [performance.now(), writers.done];
  let back = away;
  if (isPaused) process.kill(away.pid, "SIGCONT");
  else back = await startAgain();
  const ms = await untilEqual(leader, back, began);
  const meanwhile = ((writers.done - done) * 1000) / ms;
  await writers.end();
  return { ms, before, meanwhile, states: (await counterOf(back, "copied_states")) - states };
}

/**
 * Returns the time from `began` until a member has caught up with the leader, or LONGEST_MS if it
 * never does.
 */
async function untilEqual(leader: Server, back: Server, began: number): Promise<number> {
  for (;;) {
    const ofLeader = await appliedAt(leader);
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
    const isEqual = (await appliedAt(back)) >= ofLeader;
    const ms = performance.now() - began;
    if (isEqual || ms > LONGEST_MS) return Math.min(ms, LONGEST_MS);
  }
}

/**
 * Returns a member's applied index, or NaN if it does not reply. Uses INFO because serving /metrics
 * would slow down the clients.
 */
async function appliedAt({ port }: Server): Promise<number> {
  const info = await ask(port, "INFO replication").catch(() => "");
  return Number(/master_repl_offset:(\d+)/.exec(info)?.[1]);
}
