// Converts --discover and its companion flags into the options of joinCluster().

import { AUTOPILOT_FLAGS, MAX_EXPECTED, REPLACE_AFTER_MS } from "../../conf/cluster-settings.ts";
import type { JoinClusterOptions } from "../../runtime/node/instance/instance-api.ts";
import { type GivenFlags, readNumber, UsageError } from "../arguments/given.ts";

export type AutopilotFlags = Pick<
  JoinClusterOptions,
  "discover" | "bootstrap" | "replaceAfterMs" | "machine"
>;

/** Returns undefined without --discover. Throws UsageError. */
export function readAutopilot(given: GivenFlags): AutopilotFlags | undefined {
  const [discover, bootstrap, replaceAfter, machine] = AUTOPILOT_FLAGS.map((flag) =>
    given.last(flag),
  );
  if (discover === undefined) {
    const other = bootstrap ?? replaceAfter ?? machine;
    if (other === undefined) return undefined;
    throw new UsageError(`${other.from} applies only with --discover: give --discover too`);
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
