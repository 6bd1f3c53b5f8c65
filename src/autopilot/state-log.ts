/** Logs an instance's role, and the problems that last. */
import { capitalised } from "../base/capitalised.ts";
import { RepeatedLog } from "../link/repeated-log.ts";
import type { AutopilotParts, InstanceState, Wait } from "./parts.ts";

/** How long a wait must last before it is logged, in ms. Shorter waits are part of every start. */
const QUIET_MS = 3000;
/** The waits that end without an operator. */
const ROUTINE: ReadonlySet<string> = new Set([
  "STARTING",
  "STOPPING",
  "BOOTSTRAPPING",
  "OWNERS_CHANGING",
]);

export class StateLog {
  readonly #parts: Pick<AutopilotParts, "runtime" | "log">;
  readonly #problems: RepeatedLog;
  #last: InstanceState | undefined;
  #logAt = 0;

  constructor(parts: Pick<AutopilotParts, "runtime" | "log">) {
    this.#parts = parts;
    this.#problems = new RepeatedLog(parts.log);
  }

  /** `problem` is logged even if it does not keep the instance from being ready. */
  note(state: InstanceState, problem: Wait | undefined): void {
    const { runtime, log } = this.#parts;
    const { role, code, reason } = state;
    if (role !== this.#last?.role) log.info("The instance has a new role.", { role });
    if (code !== this.#last?.code) this.#logAt = runtime.monotonic() + QUIET_MS;
    this.#last = state;
    if (problem === undefined) this.#problems.forget("problem");
    else this.#problems.say("problem", problem.code, `${capitalised(problem.reason)}.`);
    if (code === undefined || code === problem?.code || runtime.monotonic() < this.#logAt) return;
    this.#logAt = Number.POSITIVE_INFINITY;
    log[ROUTINE.has(code) ? "info" : "warn"](`The instance is not ready: ${reason}.`, { code });
  }
}
