/**
 * The first steps of a member's shutdown: it gives up the leadership of its Raft groups, and lets
 * Cluster and Sentinel clients find the members that take over. It serves all clients meanwhile.
 * Without a disk, it also waits until the groups no longer need its copy of their logs.
 */
import { sleep } from "../base/sleep.ts";
import type { OwnMember } from "../group/own-member.ts";
import type { RingletNode } from "../node-lifecycle/node.ts";
import { standingsOf } from "../server/clustering/standings.ts";
import type { Dispatcher } from "../server/dispatcher.ts";

interface StoppingMember {
  readonly node: RingletNode;
  readonly dispatcher: Dispatcher;
}

/** The wait for a successor is twice the election timeout, but at least this long, in ms. */
const MIN_STEP_DOWN_MS = 1000;
/**
 * How long Cluster and Sentinel clients have to disconnect by themselves, in ms. Some libraries
 * fail the commands that are in flight when the server closes the connection.
 */
const MOVE_CLIENTS_MS = 250;
const POLL_MS = 10;
/** The share of `drainTimeoutMs` in which a member that is restarting may still connect. */
const ABSENT_SHARE = 1 / 10;

/** Takes at most `timeoutMs`. Returns undefined if there is nothing to wait for. */
export function handOver(member: StoppingMember, timeoutMs: number): Promise<void> | undefined {
  const deadline = member.node.runtime.monotonic() + timeoutMs;
  const moved = stepDown(member, timeoutMs);
  if (moved === undefined) return moveClients(member, deadline);
  return moved.then(() => moveClients(member, deadline));
}

/** Like handOver(), but does not wait for clients. */
export function stepDown(member: StoppingMember, timeoutMs: number): Promise<unknown> | undefined {
  const { node, dispatcher } = member;
  const { ring, settings } = node;
  if (ring === undefined || ring.isClosed) return undefined;
  ring.members.say("leaving");
  const waitMs = Math.max(MIN_STEP_DOWN_MS, 2 * settings.get("groupElectionMs"));
  const request = {
    reason: "the previous leader is shutting down",
    timeoutMs: Math.min(timeoutMs, waitMs),
    isStopping: true,
    standingOf: standingsOf(dispatcher.clustering.members),
  };
  const transfers = groupsOf(member).flatMap((own) => own.stepDown(request) ?? []);
  return transfers.length === 0 ? undefined : Promise.all(transfers);
}

/**
 * Waits until other members can continue the groups whose logs this member has only in memory, or
 * until the Runtime.monotonic() time `deadline`. Returns undefined if there is nothing to wait for.
 */
export function passOnLogs(member: StoppingMember, deadline: number): Promise<unknown> | undefined {
  const { runtime, settings } = member.node;
  const leftMs = () => Math.max(0, Math.floor(deadline - runtime.monotonic()));
  const request = {
    timeoutMs: leftMs(),
    absentMs: settings.get("drainTimeoutMs") * ABSENT_SHARE,
    standingOf: standingsOf(member.dispatcher.clustering.members),
  };
  const waits = groupsOf(member).flatMap((own) => own.lastCopy.wait(request) ?? []);
  if (waits.length === 0) return undefined;
  // After a wait, the member may lead, or have a successor that it lacked before.
  return Promise.all(waits).then((needed) => needed.includes(true) && stepDown(member, leftMs()));
}

/** Logs a warning for each group whose data is lost when this member closes now. */
export function reportLastCopies(member: StoppingMember): undefined {
  const standingOf = standingsOf(member.dispatcher.clustering.members);
  for (const own of groupsOf(member)) own.lastCopy.report(standingOf);
}

/** Returns this member's part in each Raft group, or none if the member can no longer act. */
function groupsOf({ node, dispatcher }: StoppingMember): readonly OwnMember[] {
  const { ring, groups, traps } = node;
  if (ring === undefined || ring.isClosed || traps.failure !== undefined) return [];
  return [dispatcher.strict?.group, ...(groups?.all.values() ?? [])].flatMap(
    (group) => group?.own ?? [],
  );
}

function moveClients(
  { node: { ring, runtime }, dispatcher: { clustering } }: StoppingMember,
  deadline: number,
): Promise<void> | undefined {
  // A member that has left the cluster has announced that long ago.
  if (ring!.isClosed || ring!.keeper.isOut) return undefined;
  const endsAt = Math.min(deadline, runtime.monotonic() + MOVE_CLIENTS_MS);
  const wait = (): Promise<void> | undefined =>
    runtime.monotonic() < endsAt && clustering.hasMovableClients
      ? sleep(runtime, POLL_MS).then(wait)
      : undefined;
  return wait();
}
