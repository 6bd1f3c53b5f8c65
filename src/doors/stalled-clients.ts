// Chooses the stalled clients whose disconnection frees the most memory.

import type { Block } from "./shared-blocks.ts";

export interface StalledClient {
  /** The memory that the client shares with no other. */
  readonly ownBytes: number;
  /** The block of each segment of its backlog, oldest first. */
  readonly blocks: readonly Block[];
}

/**
 * Returns the clients to disconnect in order to free `wantedBytes`, each with the memory that it
 * holds. It spares the rest once they hold at most `sparedBytes` together.
 *
 * A shared block is freed only with its last holder. So it counts in full for each holder if all are
 * stalled, and otherwise for none. Clients that share most of a backlog are disconnected together.
 */
export function largestFirst<Client extends StalledClient>(
  stalled: readonly Client[],
  wantedBytes: number,
  sparedBytes: number,
): Map<Client, number> {
  const references = new Map<Block, number>();
  for (const { blocks } of stalled)
    for (const block of blocks) references.set(block, (references.get(block) ?? 0) + 1);
  for (const [block, count] of references) if (count !== block.references) references.delete(block);
  const ranked = stalled
    .map((client) => {
      const blocks = new Set(client.blocks.filter((block) => references.has(block)));
      return { client, blocks, bytes: client.ownBytes + sizeOf(blocks) };
    })
    .sort((one, other) => other.bytes - one.bytes);
  const allBytes = stalled.reduce((sum, { ownBytes }) => sum + ownBytes, sizeOf(references.keys()));
  const chosen = new Map<Client, number>();
  let freedBytes = 0;
  for (const largest of ranked) {
    if (freedBytes >= Math.min(wantedBytes, allBytes - sparedBytes)) break;
    if (chosen.has(largest.client)) continue;
    const middle = [...largest.blocks][largest.blocks.size >>> 1];
    for (const { client, blocks, bytes } of middle === undefined ? [largest] : ranked) {
      if (chosen.has(client) || (middle !== undefined && !blocks.has(middle))) continue;
      chosen.set(client, bytes);
      freedBytes += client.ownBytes;
      for (const block of client.blocks) {
        const count = references.get(block);
        if (count !== undefined) references.set(block, count - 1);
        if (count === 1) freedBytes += block.bytes.length;
      }
    }
  }
  return chosen;
}

const sizeOf = (blocks: Iterable<Block>): number =>
  [...blocks].reduce((sum, { bytes }) => sum + bytes.length, 0);
