/** What the subcommands of CLUSTER have in common. */
import type { RespWriter } from "../../../codec/resp-writer.ts";
import { CommandError } from "../../../store/commands/command.ts";
import type { ServingMember } from "../../clustering/serving-members.ts";
import { type SessionCall, type SessionCommand, subcommand } from "../../session-command.ts";

export type ClusterFacts = Pick<SessionCommand, "name" | "arity" | "summary" | "since"> &
  Partial<SessionCommand>;

/** How a node answers that has nobody beside it; clients know the text. */
export const requireCluster = ({ host }: SessionCall): void => {
  if (!host.clustering.serving.isCluster) {
    throw new CommandError("ERR This instance has cluster support disabled");
  }
};

/** A subcommand of a member. */
export const ofCluster = (facts: ClusterFacts, run: SessionCommand["run"]): SessionCommand =>
  subcommand({ group: "server", flags: ["loading", "stale"] }, facts, (call) => {
    requireCluster(call);
    return run(call);
  });

/** One that tells of the members: it waits while a leader is elected. */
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
