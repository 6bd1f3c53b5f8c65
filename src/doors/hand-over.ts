/**
 * The first steps of a member's shutdown: it gives up the leadership of its Raft groups, and lets
 * Cluster and Sentinel clients find the members that take over. It serves all clients meanwhile.
 */
import { sleep } from "../base/sleep.ts";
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

/** Takes at most `timeoutMs`. Returns undefined if there is nothing to wait for. */
export function handOver(member: StoppingMember, timeoutMs: number): Promise<void> | undefined {
  const deadline = member.node.runtime.monotonic() + timeoutMs;
  const moved = stepDown(member, timeoutMs);
  if (moved === undefined) return moveClients(member, deadline);
  return moved.then(() => moveClients(member, deadline));
}

/** Like handOver(), but does not wait for clients. */
export function stepDown(
  { node, dispatcher }: StoppingMember,
  timeoutMs: number,
): Promise<unknown> | undefined {
  const { ring, groups, settings, traps } = node;
  if (ring === undefined || ring.isClosed) return undefined;
  ring.members.say("leaving");
  if (traps.failure !== undefined) return undefined;
  const waitMs = Math.max(MIN_STEP_DOWN_MS, 2 * settings.get("groupElectionMs"));
  const request = {
    reason: "the previous leader is shutting down",
    timeoutMs: Math.min(timeoutMs, waitMs),
    isStopping: true,
    standingOf: standingsOf(dispatcher.clustering.members),
  };
  const transfers = [dispatcher.strict?.group, ...(groups?.all.values() ?? [])].flatMap(
    (group) => group?.own.stepDown(request) ?? [],
  );
  return transfers.length === 0 ? undefined : Promise.all(transfers);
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
