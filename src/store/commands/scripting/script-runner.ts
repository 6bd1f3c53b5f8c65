import type { Call } from "../command.ts";

/**
 * Runs scripts in Lua: what EVAL and FCALL need of the node, which knows all commands that a script
 * may call.
 */
export interface ScriptRunner {
  /**
   * EVAL and its relatives: the first argument is the script, or names one by its digest.
   * `onlyReads`: it may write nothing.
   */
  evaluate(call: Call, by: "text" | "digest", onlyReads: boolean): void;
  /** FCALL: the first argument names a function. */
  callFunction(call: Call, onlyReads: boolean): void;
}
