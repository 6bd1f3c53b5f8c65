// Discovers the primaries of a Redis Cluster, and polls for failovers and moved slots.

import { MigrationError, SourceError } from "../../../backup/migration-errors.ts";
import type { Codec } from "../../../codec/codec.ts";
import { performance, sleep } from "../../../runtime/node/real-time.ts";
import { type Source, SourceConnection } from "../source-connection.ts";
import { type Layout, readLayout, sourceFor, unusablePrimary } from "./layout.ts";

const POLL_MS = 500;
/** A node that takes longer is skipped, so that a frozen primary does not hide its failover. */
const ANSWER_MS = 2000;

export class LayoutWatch {
  /** The last layout that was read. */
  layout: Layout;
  /** Whether the last node that was asked has answered. */
  isCurrent = true;
  /** When a poll last saw slots move, from performance.now(). */
  movedAt = Number.NEGATIVE_INFINITY;
  readonly #seed: Source;
  readonly #codec: Codec;
  #isClosed = false;

  private constructor(seed: Source, codec: Codec, layout: Layout) {
    this.#seed = seed;
    this.#codec = codec;
    this.layout = layout;
  }

  /** Asks any node of a cluster, and checks every primary. Rejects with MigrationError. */
  static async discover(seed: Source, codec: Codec): Promise<LayoutWatch> {
    const layout = await ask(seed, codec);
    if (layout.unassignedSlots > 0) {
      throw new MigrationError(
        "MIGRATION_BAD_SOURCE",
        `the cluster at ${seed.at} has no primary for ${layout.unassignedSlots} of its slots. Assign them with redis-cli --cluster fix`,
      );
    }
    for (const primary of layout.primaries) {
      const source = sourceFor(seed, primary);
      const { self } = await ask(source, codec).catch((error: unknown) => {
        if (!(error instanceof SourceError)) throw error;
        throw unusablePrimary(primary, error.message, error.code);
      });
      if (self === primary.id) continue;
      throw unusablePrimary(primary, `${source.at} is another node`, "MIGRATION_BAD_SOURCE");
    }
    return new LayoutWatch(seed, codec, layout);
  }

  /** Polls until close() is called. Asks the nodes in turn, because any of them may be cut off. */
  async run(): Promise<void> {
    const slotsOf = ({ primaries }: Layout) => primaries.map(({ ranges }) => ranges).join(" ");
    for (let turn = 0; !this.#isClosed; turn++) {
      const { nodes } = this.layout;
      const source = sourceFor(this.#seed, nodes[turn % nodes.length]!);
      const layout = await ask(source, this.#codec, ANSWER_MS).catch(() => undefined);
      // A node that has been removed from the cluster knows only itself, and has no slots.
      this.isCurrent = layout !== undefined && layout.unassignedSlots === 0;
      if (layout !== undefined && this.isCurrent) {
        if (layout.openSlots.length > 0 || slotsOf(layout) !== slotsOf(this.layout)) {
          this.movedAt = performance.now();
        }
        this.layout = layout;
      }
      await sleep(POLL_MS, undefined, { ref: false });
    }
  }

  close(): void {
    this.#isClosed = true;
  }
}

async function ask(source: Source, codec: Codec, silenceMs?: number): Promise<Layout> {
  const connection = await SourceConnection.open(source, codec, silenceMs);
  return readLayout(connection).finally(() => connection.close());
}
