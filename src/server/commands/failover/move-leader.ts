/** Moves the leadership of the strict databases, for the three failover commands. */
import { RingletError } from "../../../base/errors.ts";
import type { GroupView } from "../../../engine/group-view.ts";
import type { LaterReply } from "../../../engine/kernel-driver.ts";
import { ListedArguments } from "../../../store/arguments.ts";
import { CommandError } from "../../../store/command.ts";
import { standingsOf } from "../../clustering/standings.ts";
import type { SessionCall } from "../../session-command.ts";

export interface Failover {
  /** The error code if no member can take over. */
  readonly noSuccessor: "ERR" | "NOGOODSLAVE";
  /** The new leader's name in the group. If omitted, any voter that has caught up. */
  readonly to?: string | undefined;
  readonly timeoutMs?: number | undefined;
  /** True to wait for an election that is in progress, instead of failing. */
  readonly awaitsElection?: boolean;
}

const REASON = "an operator requested a failover";
const FAILOVER = new TextEncoder().encode("failover");

/**
 * Throws CommandError unless the client may run FAILOVER. Applications get `+sentinel` and
 * `+cluster` to find the master, so these rules must not be enough to move it.
 */
export function requireFailoverRight({ host, session }: SessionCall): void {
  const row = host.table.get("failover")!;
  if (session.disabled?.has(row)) {
    throw new CommandError("ERR FAILOVER is disabled on this node; nothing was changed");
  }
  host.access.require(session, row, new ListedArguments([FAILOVER]), session.database);
}

/** Returns the group whose leader is the master. Throws CommandError if there is none to move. */
export function groupOf({ host, session, inTransaction }: SessionCall): GroupView {
  const { strict, ring, clustering, state } = host;
  if (inTransaction) throw new CommandError("ERR a failover is not possible in a transaction");
  if (ring === undefined) {
    throw new CommandError(
      `ERR FAILOVER requires connected replicas. This is a standalone node: for failover, ${host.runtime.advice?.useRing ?? "form a cluster with --peers"}`,
    );
  }
  if (strict === undefined) {
    throw new CommandError(
      "ERR a ring has no leader, because every member accepts writes; nothing was changed. To move the clients of a member, stop that member with SIGTERM or SHUTDOWN",
    );
  }
  const shards = strict.shards?.map;
  if (shards !== undefined) {
    const isShared = state.machine !== undefined && !clustering.ports.isOwnPort(session);
    const reachesAny = isShared && !clustering.ports.onSentinelPort.has(session);
    if (shards.own === undefined || (reachesAny && shards.all.length > 1)) {
      throw new CommandError(
        "ERR this port belongs to no single shard; nothing was changed. Send the command to a member of the shard, as shown by ringlet shard status",
      );
    }
  }
  return strict.group;
}

/** Replies with OK once this member knows the new leader. */
export function moveLeader(call: SessionCall, group: GroupView, failover: Failover): LaterReply {
  const { host } = call;
  const { noSuccessor, timeoutMs = host.settings.get("groupTimeoutMs") } = failover;
  const standingOf = standingsOf(host.clustering.members);
  const none = `${noSuccessor} No suitable replica to promote; nothing was changed. No other voter is connected and has caught up: check ringlet group status --group strict`;
  const isElecting = group.outageReason === undefined;
  if (group.leader === undefined && !(isElecting && failover.awaitsElection)) {
    const advice = isElecting
      ? "The voters elect one by themselves: try again in a second"
      : "Start the other voters or, if a majority is permanently lost, use ringlet recover";
    throw new CommandError(
      `ERR the strict databases have no leader that could hand over; nothing was changed. ${advice}`,
    );
  }
  if (failover.to === undefined && group.leads) {
    const moved = group.stepDown({ reason: REASON, timeoutMs, isStopping: false, standingOf });
    if (moved === undefined) throw new CommandError(none);
    return moved.then((result) => (reply) => {
      if (result === "moved") reply.ok();
      else reply.error(result === "unknown" ? TIMED_OUT : none);
    });
  }
  const to = failover.to ?? voterFor(call, group);
  if (to === undefined) throw new CommandError(none);
  if (standingOf(to) === "stopping") {
    throw new CommandError(`${noSuccessor} that member is shutting down; nothing was changed`);
  }
  return group.manage("lead", to, REASON, timeoutMs).then(
    () => (reply) => reply.ok(),
    (error: unknown) => {
      if (!(error instanceof RingletError)) throw error;
      return (reply) => reply.error(`${error.code} ${error.message}`);
    },
  );
}

const TIMED_OUT =
  "GROUP_OUTCOME_UNKNOWN the failover timed out, but may still complete: check ringlet group status --group strict";

/** Chooses the new leader on a follower. Only this member is known to be running right now. */
function voterFor({ host }: SessionCall, { status, leader }: GroupView): string | undefined {
  const votes = (place: string) =>
    place !== leader &&
    status?.members.some(({ node, role }) => node === place && role === "votes");
  const voters = host.clustering.serving.all().filter((one) => one.isReady && votes(one.place));
  return (voters.find(({ isSelf }) => isSelf) ?? voters[0])?.place;
}
