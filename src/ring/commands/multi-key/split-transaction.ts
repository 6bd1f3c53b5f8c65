/**
 * Runs a transaction whose commands have different owners as one transaction per replica set
 * (--split-transactions). Each part is atomic, but the whole is not.
 */

import { isSameSet } from "../../../cluster/command-keys.ts";
import type { ReplicaSet } from "../../../cluster/placement/topology.ts";
import { errorReply } from "../../../engine/encoded-replies.ts";
import type { QueuedCommand } from "../../../engine/transaction.ts";

export interface SplitParts {
  /** Returns the replicas of a command's keys. Throws CROSS_OWNER if they differ. */
  ownersOf(command: QueuedCommand): ReplicaSet;
  run(set: ReplicaSet, commands: readonly QueuedCommand[]): Promise<readonly Uint8Array[]>;
  errorTextOf(error: unknown): string;
}

/** Returns the replies in the order of the commands. Each command of a failed part gets its error. */
export async function runSplit(
  commands: readonly QueuedCommand[],
  { ownersOf, run, errorTextOf }: SplitParts,
): Promise<Uint8Array[]> {
  const parts: { set: ReplicaSet; positions: number[] }[] = [];
  const positionsBySet = new Map<ReplicaSet, number[]>();
  for (const [position, command] of commands.entries()) {
    const set = ownersOf(command);
    const positions =
      positionsBySet.get(set) ?? parts.find((part) => isSameSet(part.set, set))?.positions ?? [];
    if (positions.push(position) === 1) parts.push({ set, positions });
    positionsBySet.set(set, positions);
  }
  const replies = new Array<Uint8Array>(commands.length);
  await Promise.all(
    parts.map(async ({ set, positions }) => {
      const own = positions.map((position) => commands[position]!);
      const results = await run(set, own).catch((error: unknown) =>
        new Array<Uint8Array>(own.length).fill(errorReply(errorTextOf(error))),
      );
      for (const [i, position] of positions.entries()) replies[position] = results[i]!;
    }),
  );
  return replies;
}
