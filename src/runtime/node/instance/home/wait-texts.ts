/** The reasons why an instance of a home waits. Each continues "The instance is waiting: …". */
import { shellWord } from "../../../../base/shell-word.ts";
import type { RecordHeader } from "../../../../bucket/format.ts";
import { TAKEOVER_MS } from "../../../../bucket/lease.ts";

/** The reasons why an instance cannot use the writer that the last record names. */
export const OBSTACLES = {
  standalone: "it is a standalone node, which has no standbys",
  ownAddress: "that is this instance's own address",
  impostor: "the process there has not proved the secret",
  otherCluster: "the instance there has another bucket URL or cluster name",
  notOwner: "the instance there is not the owner",
  noLease: "its lease on the bucket has expired",
  silent: "it has stopped responding",
} as const;

export function unreachableText(
  url: string,
  { writer: { description, address } }: RecordHeader,
  obstacle: string,
  isAlive: boolean,
): string {
  const writer = withoutControls(
    address === undefined ? description : `${description} at ${address}`,
  );
  if (!isAlive) {
    return `it cannot use ${writer}, the last writer of ${url} (${obstacle}). It takes over unless that writer answers through the bucket within ${TAKEOVER_MS / 1000} s`;
  }
  const advice =
    address === undefined
      ? "If this instance is meant to replace it, set bucketTakeover (--bucket-takeover yes)"
      : "If this instance is meant to be its standby, let it connect to that address, or set dynAdvertise (--dyn-advertise) on every instance";
  return `${url} is in use by ${writer}, which this instance cannot use (${obstacle}). It takes over when that writer stops. ${advice}`;
}

export const wrongSecretText = (url: string, { writer }: RecordHeader): string =>
  `its secret differs from that of ${withoutControls(writer.description)}, the last owner of ${url}, so it never takes over. Give all instances the same secret (RINGLET_CLUSTER_SECRET for ringlet serve). To change the secret, also give the old one as previousSecret (RINGLET_CLUSTER_PREVIOUS_SECRET). If the old secret is lost, stop all instances, run \`ringlet serve --bucket ${shellWord(url)}\` without a secret until it is ready, stop it, and start the instances with the new secret`;

const withoutControls = (text: string): string => text.replace(/\p{Cc}+/gu, " ");
