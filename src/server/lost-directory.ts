/**
 * Takes a strict member out of its Raft group after its data directory was deleted, moved or
 * replaced, because a restart would forget its votes and entries. If no other voter can store either,
 * the member stays, so that the data can still be exported from memory.
 */
import { RingletError } from "../base/errors.ts";
import { placeName } from "../cluster/placement/member.ts";
import type { GroupStatus } from "../group/status/status.ts";
import type { RingletNode } from "../node-lifecycle/node.ts";
import { DIRECTORY_LOST } from "../store/disk/disk.ts";
import type { StrictMember } from "../strict/member.ts";

/** The time that members which have lost their directories together get to report it, in ms. */
const REPORT_MS = 2000;

export function leaveGroupWithoutDirectory(node: RingletNode, group: StrictMember): void {
  /** Since when this member has been without its directory while another voter could store. */
  let since: number | undefined;
  node.onTick(() => {
    if (group.hasFailed) return;
    if (node.store.refusal !== DIRECTORY_LOST || !hasStoringVoter(node, group.status)) {
      since = undefined;
      return;
    }
    since ??= node.runtime.monotonic();
    if (node.runtime.monotonic() - since < REPORT_MS) return;
    group.fail(
      new RingletError("DISK_FAILED", "the data directory was deleted, moved or replaced"),
    );
  });
}

/** Returns true unless all other voters have reported a disk failure. */
function hasStoringVoter({ ring }: RingletNode, status: GroupStatus | undefined): boolean {
  const { topology, members } = ring!;
  const storing = topology.members
    .filter((one) => one !== topology.self && !members.of(one).condition?.hasDiskFailure)
    .map(placeName);
  return (
    status?.members.some(({ role, node }) => role !== "learns" && storing.includes(node)) === true
  );
}
