/**
 * Counts and logs the scripts that this member refuses because of undeclared keys. Some libraries
 * hide the error reply, so that an operator would not otherwise learn of it.
 */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { ScriptReach } from "../commands/script-reach.ts";
import { refusedScriptsAdvice } from "./growth-report.ts";

const LOG_INTERVAL_MS = 600_000;

export interface RefusedScriptsParts {
  readonly log: Logger;
  readonly runtime: Pick<Runtime, "monotonic" | "advice">;
}

export class RefusedScripts {
  /** The number of refused scripts since the start or reset(), by database. */
  counts: Record<string, number> = {};
  readonly #parts: RefusedScriptsParts;
  /** A script that uses redis.pcall() continues after a refusal, and is counted only once. */
  readonly #counted = new WeakSet<ScriptReach>();
  #logAt = 0;

  constructor(parts: RefusedScriptsParts) {
    this.#parts = parts;
  }

  /** Records that a script's call of `command` was refused. */
  record(script: ScriptReach, command: string): void {
    if (this.#counted.has(script)) return;
    this.#counted.add(script);
    const { log, runtime } = this.#parts;
    const { database } = script.declared;
    const count = (this.counts[database] ?? 0) + 1;
    this.counts[database] = count;
    const now = runtime.monotonic();
    if (now < this.#logAt) return;
    this.#logAt = now + LOG_INTERVAL_MS;
    const message = `A script was refused because it uses undeclared keys. ${refusedScriptsAdvice(runtime.advice)}`;
    log.warn(message, { database, command, count });
  }

  reset(): void {
    this.counts = {};
    this.#logAt = 0;
  }
}
