/**
 * Implements RINGLET GROUP RECOVER strict, which makes this member the only voter after a permanent
 * loss of quorum. The operator must confirm the possible data loss first.
 */

import { CommandError } from "../store/command.ts";
import type { StrictMember } from "./member.ts";

/** The argument with which the operator accepts that writes may be lost. */
const ACCEPTS_LOSS = "accept-data-loss";

/**
 * Makes this member the only voter if `word` accepts the data loss. Otherwise changes nothing, and
 * throws a CommandError that explains what may be lost. `isCopy` is true on a member that is copying
 * a shard for a split.
 */
export function recoverStrict(group: StrictMember, word: string | undefined, isCopy = false): void {
  if (isCopy) {
    throw new CommandError(
      "ERR this member is only copying the shard for a split; nothing was changed. Recover the shard at one of its own members. If none of them has its data, restart the copying members without their data too, and the shard starts empty",
    );
  }
  const { status, leader } = group;
  const { labelOf } = group.own;
  if (leader !== undefined || status === undefined) {
    const why =
      leader === undefined
        ? "this member has not joined the others yet"
        : `${labelOf(leader)} leads`;
    throw new CommandError(`ERR there is nothing to recover: ${why}; nothing was changed`);
  }
  if (word === ACCEPTS_LOSS) {
    group.recover();
    return;
  }
  const { committed, votes, members, self } = status;
  const others = members.map(({ node }) => node).filter((node) => node !== self);
  if (!status.knowsVoters) {
    throw new CommandError(
      `MAYLOSE nothing was changed: this member has no log, so it would continue as the only voter with empty databases. If ${others.map(labelOf).join(" or ")} may still have the data, start that member, and run this command there. If all data is permanently lost, run: ringlet group recover --group strict --accept-data-loss`,
    );
  }
  throw new CommandError(
    `MAYLOSE nothing was changed: ${votes.present} of ${votes.all} voters are connected, and ${votes.needed} are needed. This member would continue as the only voter with its own log, which is known to be committed up to entry ${committed}. Acknowledged writes that only ${others.map(labelOf).join(" and ")} have would be lost, and those members must not be restarted with their old data afterwards. If they still have their data, start them instead. If it is permanently lost, run this on the member with the highest entry: ringlet group recover --group strict --accept-data-loss`,
  );
}
