// The clauses of `ringlet status` about disks that still accept writes, but will not for long.

import type { MemberDescription, RingDescription } from "./view.ts";

const OUT_OF_SPACE =
  "the strict databases refuse writes that add data, because they are running out of disk space (delete keys, or free space)";
const REWRITE_FAILED =
  "cannot write a snapshot or rewrite, so the data files only grow (see the log)";

export function diskProblems(ring: RingDescription, nameOf: (address: string) => string): string[] {
  const members = ring.members.filter(({ state }) => state !== "down");
  const names = (has: (member: MemberDescription) => boolean | undefined) =>
    members.filter(has).map(({ address }) => nameOf(address));
  const [full, failing] = [names((one) => one.outOfDiskSpace), names((one) => one.rewriteFailed)];
  const where = full.length < members.length ? `at ${full.join(", ")}, ` : "";
  return [
    ...(full.length > 0 ? [`${where}${OUT_OF_SPACE}`] : []),
    ...(failing.length > 0 ? [`${failing.join(", ")} ${REWRITE_FAILED}`] : []),
  ];
}

/** `info` has the fields of INFO. */
export function standaloneDiskProblem(
  node: string,
  info: ReadonlyMap<string, string>,
): string | undefined {
  if (info.get("strict_disks_full") === "1") return `at ${node}, ${OUT_OF_SPACE}`;
  return info.get("disk_rewrite_failing") === "1" ? `${node} ${REWRITE_FAILED}` : undefined;
}
