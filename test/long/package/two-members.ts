// Starts two members of a three-member ring on Node.js. The third member runs on another runtime.
import { freePorts } from "../../system/helpers/cluster-harness.ts";
import { startNode } from "../../system/helpers/harness.ts";

export interface TwoMembers {
  /** The address reserved for the third member, which is in rack3 with token 0. */
  readonly third: { readonly host: string; readonly port: number };
  readonly seeds: string;
  /** Sends a command to one of the two members and returns the reply. */
  ask(member: 0 | 1, command: readonly string[]): Promise<unknown>;
}

const HOST = "127.0.0.1";

/**
 * `flags` are additional flags for both members, `secret` is the cluster secret, and `racks` are
 * their racks.
 */
export async function startTwoMembers(
  flags: readonly string[] = [],
  secret?: string,
  racks: readonly [string, string] = ["rack1", "rack2"],
): Promise<TwoMembers> {
  const ports = await freePorts(3);
  const seeds = ports.map((port, i) => `${HOST}:${port}:${racks[i] ?? "rack3"}:localdc:0`).join();
  const env: Record<string, string> =
    secret === undefined ? {} : { RINGLET_CLUSTER_SECRET: secret };
  const start = async (index: number) => {
    const place = ["--tokens", "0", "--rack", racks[index]!, "--dyn-seeds", seeds];
    const levels = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];
    const listen = ["--dyn-listen", `${HOST}:${ports[index]}`, "--web-listen", `${HOST}:0`];
    const { stdout } = await startNode({ env, flags: [...place, ...levels, ...listen, ...flags] });
    return /web on (http:\/\/[\d.:]+)/.exec(stdout)![1]!;
  };
  const doors = await Promise.all([start(0), start(1)]);
  return {
    third: { host: HOST, port: ports[2]! },
    seeds,
    ask: async (member, command) => {
      const answer = await fetch(doors[member]!, { method: "POST", body: JSON.stringify(command) });
      const { result, error } = (await answer.json()) as { result: unknown; error?: string };
      if (error !== undefined) throw new Error(error);
      return result;
    },
  };
}
