/** Sends a request to all other members, for state that every member holds, such as scripts. */
import type { Member } from "../placement/topology.ts";
import type { RingPort } from "../ring-api.ts";

/** Returns the other Ringlet members that are up. */
export function otherMembers(port: RingPort): Member[] {
  const { self, members } = port.topology;
  return members.filter(
    (member) => member !== self && port.isUp(member) && port.dnode(member) === undefined,
  );
}

/**
 * Sends a request to the members that are up, and resolves when they have responded or failed. It
 * does not wait for members that the failure detector suspects, and never rejects. The result lists
 * the members that have responded without an error.
 */
export async function broadcast(
  port: RingPort,
  kind: number,
  body: Uint8Array,
  timeoutMs: number,
): Promise<Member[]> {
  const acknowledged: Member[] = [];
  const awaited = otherMembers(port).map((member) => {
    const response = port.request(member, kind, body, timeoutMs).then(
      () => acknowledged.push(member),
      () => {},
    );
    return port.isDoubted(member) ? undefined : response;
  });
  await Promise.all(awaited);
  return acknowledged;
}
