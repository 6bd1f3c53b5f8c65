/** Helpers for defining the CLUSTER subcommands. */
import type { RespWriter } from "../../../codec/resp-writer.ts";
import { CommandError } from "../../../store/command.ts";
import type { ServingMember } from "../../clustering/serving-members.ts";
import { type SessionCall, type SessionCommand, subcommand } from "../../session-command.ts";

export type ClusterFacts = Pick<SessionCommand, "name" | "arity" | "summary" | "since"> &
  Partial<SessionCommand>;

/** Throws on a port that is not a cluster. Clients match the exact text of this error. */
export const requireCluster = ({ host, session }: SessionCall): void => {
  const { serving, ports } = host.clustering;
  if (serving.isCluster && ports.admitsClusterClient(session)) return;
  if (FETCHES_SLOTS.test(session.lastCommand)) host.clustering.refused.note("cluster", session);
  throw new CommandError("ERR This instance has cluster support disabled");
};

const FETCHES_SLOTS = /^cluster\|(?:slots|shards|nodes)$/;

export const CLUSTER_FAMILY = { group: "server", flags: ["loading", "stale"] } as const;

/** Defines a subcommand that is available only in a cluster. */
export const ofCluster = (facts: ClusterFacts, run: SessionCommand["run"]): SessionCommand =>
  subcommand(CLUSTER_FAMILY, facts, (call) => {
    requireCluster(call);
    return run(call);
  });

/**
 * Defines a subcommand that reports on the members. It waits briefly if an election is in progress.
 */
export function ofMembers(
  facts: ClusterFacts,
  write: (reply: RespWriter, all: readonly ServingMember[], call: SessionCall) => void,
): SessionCommand {
  return ofCluster({ isForAnyTicket: true, ...facts }, (call) => {
    const { host, session, inTransaction } = call;
    const answer = (reply: RespWriter) =>
      write(reply, host.clustering.serving.cluster(session), call);
    const led = inTransaction ? undefined : host.clustering.serving.whenLed();
    if (led !== undefined) return led.then(() => answer);
    answer(call.reply);
    return undefined;
  });
}
