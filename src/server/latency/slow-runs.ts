// Logs the commands that run slowly on the table of the strict databases, whichever member received
// them. Such a command delays the clients of all members.

import { latin1 } from "../../base/latin1.ts";
import type { Runtime } from "../../base/runtime.ts";
import { isCostly } from "../../engine/command-costs.ts";
import { leadingWords } from "../../engine/split-requests.ts";
import type { SlowRun, SlowRunLog } from "../../strict/machine/run-timer.ts";
import type { CommandTimings } from "./command-timings.ts";
import { loggedRequest, summaryOf } from "./logged-words.ts";

/** The calls of one command, or of one script. */
interface Calls {
  readonly name: string;
  readonly first: Uint8Array;
  count: number;
}

const RUNS_SCRIPT = /^(?:eval|fcall)/;

export class SlowRuns implements SlowRunLog {
  readonly #timings: CommandTimings;
  readonly #runtime: Pick<Runtime, "monotonic">;

  constructor(timings: CommandTimings, runtime: Pick<Runtime, "monotonic">) {
    this.#timings = timings;
    this.#runtime = runtime;
  }

  get thresholdMs(): number {
    return this.#timings.slowRunMs;
  }

  now(): number {
    return this.#runtime.monotonic();
  }

  /** Several commands are shown as the rarest of those whose cost depends on the stored data. */
  add({ requests, ms, isHeard }: SlowRun): void {
    const rank = ({ name }: Calls) => (isCostly(name) ? 0 : 1);
    const calls = callsOf(requests).sort((a, b) => rank(a) - rank(b) || a.count - b.count);
    const summary = requests.length === 1 ? undefined : summaryOf("batch", calls);
    this.#timings.reportRun(loggedRequest(calls[0]!.first), summary, ms, isHeard);
  }
}

function callsOf(requests: readonly Uint8Array[]): Calls[] {
  const all = new Map<string, Calls>();
  for (const request of requests) {
    const [command, script] = leadingWords(request, 2).words;
    const name = latin1(command!).toLowerCase();
    const key = script && RUNS_SCRIPT.test(name) ? `${name} ${latin1(script)}` : name;
    const calls = all.get(key) ?? { name, first: request, count: 0 };
    calls.count++;
    all.set(key, calls);
  }
  return [...all.values()];
}
