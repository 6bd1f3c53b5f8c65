// Converts --discover and its companion flags into the options of joinCluster().

import {
  AUTOPILOT_FLAGS,
  CLUSTER_FLAGS,
  MAX_EXPECTED,
  REPLACE_AFTER_MS,
} from "../../conf/cluster-settings.ts";
import type { Configuration } from "../../conf/configuration.ts";
import type { JoinClusterOptions } from "../../runtime/node/instance/instance-api.ts";
import { type GivenFlags, readNumber, UsageError } from "../arguments/given.ts";
import { SECRET_VARIABLE } from "./cluster-flags.ts";

export type AutopilotFlags = Pick<
  JoinClusterOptions,
  "discover" | "bootstrap" | "replaceAfterMs" | "machine"
>;

/**
 * Returns true if a node with --bucket shares it with other instances. It then has a secret or another
 * option of a cluster, but none that places it in a ring.
 */
export function sharesBucket(given: GivenFlags, conf: Configuration | undefined): boolean {
  const set = CLUSTER_FLAGS.filter((flag) => given.last(flag) !== undefined);
  const isPlaced =
    set.some(({ name }) => /^(tokens|peers|join)$/.test(name)) ||
    (conf?.member.tokens ?? conf?.member.peers ?? given.last(AUTOPILOT_FLAGS[0])) !== undefined;
  return !isPlaced && (set.length > 0 || given.variable(SECRET_VARIABLE) !== undefined);
}

/** Returns undefined for a node that is not an instance. Throws UsageError. */
export function readAutopilot(given: GivenFlags, isHome = false): AutopilotFlags | undefined {
  const [discover, bootstrap, replaceAfter, machine] = AUTOPILOT_FLAGS.map((flag) =>
    given.last(flag),
  );
  if (discover === undefined) {
    const other = bootstrap ?? replaceAfter ?? machine;
    if (other === undefined) return isHome ? {} : undefined;
    const remedy = isHome
      ? "leave it out, because instances whose home is a bucket have one owner"
      : "give --discover too";
    throw new UsageError(`${other.from} applies only with --discover: ${remedy}`);
  }
  if (bootstrap === undefined) {
    throw new UsageError(
      `${discover.from} needs --bootstrap: give the number of instances for the first deployment, and no afterwards`,
    );
  }
  const isOff = /^(no|false|off|0)$/i.test(bootstrap.value.trim());
  const { min, max } = REPLACE_AFTER_MS;
  return {
    discover: given
      .all(AUTOPILOT_FLAGS[0])
      .map(({ value }) => value)
      .join(),
    bootstrap: !isOff && { expect: readNumber(bootstrap, 1, MAX_EXPECTED) },
    replaceAfterMs: replaceAfter && readNumber(replaceAfter, min, max),
    machine: machine?.value,
  };
}
