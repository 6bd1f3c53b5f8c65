// Pauses a server at random times, as an overloaded machine does. The harness does that to every
// server if RINGLET_TEST_STALLS is set, as in `.ci/run --full stalls`.
import type { ChildProcess } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { SEED } from "../../seed.ts";
import { RandomSource } from "../../unit/store/random-source.ts";

/** Longer than the default election timeout, and shorter than the default link timeout. */
const STALL_MS = 1200;
/** The range of the time between two stalls. */
const [LEAST_GAP_MS, MOST_GAP_MS] = [1000, 9000];

export const HAS_STALLS = process.env.RINGLET_TEST_STALLS !== undefined;

/** Separate from Math.random(), so that stalls do not change the data of a test. */
const random = new RandomSource(SEED);

/** Stalls a process until it exits. A pause by the test itself lasts until the test ends it. */
export async function stallAtRandom(child: ChildProcess): Promise<void> {
  const signal = child.kill.bind(child);
  let isPausedByTest = false;
  child.kill = (name) => {
    if (name === "SIGSTOP" || name === "SIGCONT") isPausedByTest = name === "SIGSTOP";
    return signal(name);
  };
  const wait = (ms: number) => sleep(ms, undefined, { ref: false });
  do {
    await wait(LEAST_GAP_MS + random.fraction() * (MOST_GAP_MS - LEAST_GAP_MS));
    if (isPausedByTest) continue;
    signal("SIGSTOP");
    await wait(STALL_MS);
    if (!isPausedByTest) signal("SIGCONT");
  } while (child.exitCode === null && child.signalCode === null);
}
