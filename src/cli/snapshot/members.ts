// Finds the members that together store every key, for a native snapshot of a cluster that divides
// its keys by hash slot. Each member sends and receives only its own keys.

import { setTimeout } from "node:timers/promises";
import type { Progress } from "../../backup/progress.ts";
import { readOwners } from "../../backup/rdb/owners.ts";
import { type HostPort, isAnywhere, parseHostPort } from "../../base/host-port.ts";
import type { Codec } from "../../codec/codec.ts";
import { EntropyError } from "../../native-snapshot/entropy-error.ts";
import type { OwnersReport } from "../../server/clustering/key-owners.ts";
import type { NodeAccess } from "../connect/node-access.ts";
import { CannotAskError } from "../refusals.ts";
import { withConnection } from "./connection.ts";

interface Parts {
  readonly codec: Codec;
  readonly progress: Progress;
}

export interface SnapshotMember {
  readonly access: NodeAccess & { readonly node: HostPort };
  /** The address of its entropy channel, if it has one. */
  readonly channel: HostPort | undefined;
}

export interface SnapshotMembers {
  readonly members: readonly SnapshotMember[];
  /** Rejects with EntropyError if keys have moved since the members were chosen. */
  requireUnmoved(outcome: string): Promise<void>;
}

/** How long to wait for an election, or for a member that is restarting. */
const WAIT_MS = 5000;
const POLL_MS = 100;

/**
 * Resolves to undefined if the node does not divide its keys by slot. Rejects with EntropyError or
 * CannotAskError if some keys cannot be reached.
 */
export async function findMembers(
  access: NodeAccess,
  parts: Parts,
): Promise<SnapshotMembers | undefined> {
  const report = await withConnection(access, parts, async (node) => {
    for (let waited = 0; ; waited += POLL_MS) {
      const found = await readOwners(node);
      if (found === undefined || unreachable(found) === undefined || waited >= WAIT_MS)
        return found;
      await setTimeout(POLL_MS);
    }
  });
  if (report === undefined) return undefined;
  const down = unreachable(report);
  if (down !== undefined) {
    const places = down.members.map(({ place }) => place).join(", ");
    throw new EntropyError(
      "ENTROPY_INCOMPLETE",
      `${down.isStrict ? `the shard of ${places} has no leader` : `no replica of some keys is up (${places})`}; nothing was written. Run the command again when the cluster is healthy`,
    );
  }
  const addresses: string[] = [];
  for (const group of report.groups) {
    const usable = group.members.flatMap(({ address }) => address ?? []);
    if (!usable.some((address) => addresses.includes(address))) addresses.push(usable[0]!);
  }
  const accesses = addresses.map((address) => ({ ...access, node: parseHostPort(address)! }));
  const askAll = async (outcome: string) => {
    const reports = await Promise.all(accesses.map((one) => ask(one, parts, outcome)));
    if (reports.every((one) => one?.version === report.version && !one.isMoving)) return reports;
    throw new EntropyError(
      "ENTROPY_INCOMPLETE",
      `a split or a membership change is moving keys between the members; ${outcome}. Run the command again when it has finished`,
    );
  };
  const members = (await askAll("nothing was written")).map((own, at) => {
    const access = accesses[at]!;
    const channel = parseHostPort(own?.channel ?? "");
    const host = channel && !isAnywhere(channel.host) ? channel.host : access.node.host;
    return { access, channel: channel && { host, port: channel.port } };
  });
  return { members, requireUnmoved: async (outcome) => void (await askAll(outcome)) };
}

const unreachable = ({ groups }: OwnersReport) =>
  groups.find(({ members }) => members.every(({ address }) => address === undefined));

function ask(member: NodeAccess, parts: Parts, outcome: string) {
  return withConnection(member, parts, readOwners).catch((cause: unknown) => {
    if (!(cause instanceof CannotAskError)) throw cause;
    const reason = cause.message.split(". ")[0];
    throw new EntropyError(
      "ENTROPY_INCOMPLETE",
      `${reason}; ${outcome}. A native snapshot needs a connection to each member at the address that it advertises. An RDB file needs only one member`,
      { cause },
    );
  });
}
