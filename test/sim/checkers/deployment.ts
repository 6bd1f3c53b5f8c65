/** Checks the history of a deployment whose instances come and go. */

import type { Problem } from "../../../src/sim/checkers/problem.ts";
import type { Reply } from "../../../src/sim/client/replies.ts";

/** A client's write. `reply` is undefined if none arrived. */
export interface DeploymentWrite {
  readonly database: number;
  /** SET of a key that is written once, SET with NX of a lock that is never released, or INCR. */
  readonly command: readonly [name: "SET" | "INCR", key: string, ...rest: string[]];
  reply?: Reply | undefined;
}

/** The values that one owner returns at the end, by key. */
export interface FinalRead {
  readonly host: string;
  readonly values: ReadonlyMap<string, Reply | undefined>;
}

/** Finds acknowledged writes that are missing. A lock with two holders is one of them. */
export function checkAcknowledged(
  writes: readonly DeploymentWrite[],
  { host, values }: FinalRead,
): Problem[] {
  const texts: string[] = [];
  const counters = new Map<string, { sent: number; acknowledged: number }>();
  for (const { command, reply } of writes) {
    const [name, key, value] = command;
    if (name === "INCR") {
      const counter = counters.get(key) ?? { sent: 0, acknowledged: 0 };
      counter.sent++;
      if (typeof reply === "number") counter.acknowledged++;
      counters.set(key, counter);
    } else if (reply === "OK" && values.get(key) !== value) {
      const found = JSON.stringify(values.get(key));
      texts.push(`${command.join(" ")} was acknowledged, and ${host} returns ${found}`);
    }
  }
  for (const [key, { sent, acknowledged }] of counters) {
    const found = Number(values.get(key));
    if (found >= acknowledged && found <= sent) continue;
    texts.push(`${key} is ${found} on ${host} after ${acknowledged} to ${sent} increments`);
  }
  return texts.slice(0, MAX_REPORTED).map((text) => ({ checker: "loss", text, operations: [] }));
}

const MAX_REPORTED = 3;

/** `origins` holds the cluster of every node that has ever started. */
export function checkOneCluster(origins: ReadonlySet<string>): Problem[] {
  if (origins.size <= 1) return [];
  const text = `nodes have run in ${origins.size} clusters: ${[...origins].join(", ")}`;
  return [{ checker: "second cluster", text, operations: [] }];
}
