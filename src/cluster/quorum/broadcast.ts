/** Sends a request to all other members, for state that every member holds, such as scripts. */
import type { Member } from "../placement/topology.ts";
import type { RingPort } from "../ring-api.ts";
import { majority } from "./levels.ts";

/** Returns the other Ringlet members that are up. */
export function otherMembers(port: RingPort): Member[] {
  const { self, members } = port.topology;
  return members.filter(
    (member) => member !== self && port.isUp(member) && port.dnode(member) === undefined,
  );
}

/**
 * Sends a request to the members that are up, and resolves when they have responded or failed. It
 * does not wait for members that the failure detector suspects, nor by default for slow members whose
 * work has moved to others, and never rejects. The result lists the members that have responded
 * without an error.
 */
export async function broadcast(
  port: RingPort,
  kind: number,
  body: Uint8Array,
  timeoutMs: number,
  { awaitsSlow = false } = {},
): Promise<Member[]> {
  port.onBroadcast?.();
  const acknowledged: Member[] = [];
  const awaited = otherMembers(port).map((member) => {
    const response = port.request(member, kind, body, timeoutMs).then(
      () => acknowledged.push(member),
      () => {},
    );
    const isSkipped = port.isDoubted(member) || (!awaitsSlow && isBypassed(port, member));
    return isSkipped ? undefined : response;
  });
  await Promise.all(awaited);
  return acknowledged;
}

/** Returns true if a member is slow, and all of its keys have a quorum of healthy replicas. */
function isBypassed(port: RingPort, member: Member): boolean {
  if (!port.slowMembers?.isLagging(member)) return false;
  const isHealthy = (other: Member) =>
    port.isUp(other) && !port.isDoubted(other) && !port.isSlow?.(other);
  return port.sets
    .flatMap(({ local, remote }) => [local, ...remote])
    .filter((replicas) => replicas.includes(member))
    .every((replicas) => replicas.filter(isHealthy).length >= majority(replicas.length));
}
