/**
 * The workload of a run with an operator. Each entry is a key or an element that is created,
 * overwritten and deleted in that order, and is then left alone. A lost write or a revived entry
 * therefore stays visible until the end of the run.
 */

import { isError } from "../../../src/sim/client/replies.ts";
import type { SimCluster, SimNode } from "../../../src/sim/cluster.ts";
import type { Random } from "../../../src/sim/random.ts";
import type { LedgerRead, LedgerWrite } from "../checkers/ledger.ts";
import { request } from "../offline/scene.ts";

interface Commands {
  readonly read: string[];
  readonly remove: string[];
  write(value: string): string[];
}

interface Entry extends Commands {
  readonly writes: LedgerWrite[];
}

const KINDS: readonly ((name: string, group: number) => Commands)[] = [
  (key) => ({ read: ["GET", key], remove: ["DEL", key], write: (value) => ["SET", key, value] }),
  (field, group) => ({
    read: ["HGET", `hash${group}`, field],
    remove: ["HDEL", `hash${group}`, field],
    write: (value) => ["HSET", `hash${group}`, field, value],
  }),
  (job, group) => ({
    read: ["ZSCORE", `jobs${group}`, job],
    remove: ["ZREM", `jobs${group}`, job],
    write: (score) => ["ZADD", `jobs${group}`, score, job],
  }),
];
/** The number of collections of each type. */
const GROUPS = 4;

export class Ledger {
  readonly reads: LedgerRead[] = [];
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #entries: Entry[] = [];
  /** The entries that exist, and whose writes have all been acknowledged. */
  readonly #idle: Entry[] = [];

  constructor(cluster: SimCluster, random: Random) {
    this.#cluster = cluster;
    this.#random = random;
  }

  get writes(): readonly LedgerWrite[] {
    return this.#entries.flatMap(({ writes }) => writes);
  }

  /** Creates, overwrites or deletes `count` entries. Resolves to the first failure, if any. */
  async write(node: SimNode, count: number): Promise<string | undefined> {
    const entries = Array.from({ length: count }, () => this.#takeEntry());
    const commands = entries.map(({ writes, write, remove }) => {
      const isDeleted = writes.length > 0 && this.#random.chance(0.6);
      const value = isDeleted ? null : String(writes.length + 1);
      writes.push({ value });
      return value === null ? remove : write(value);
    });
    return this.#send(node, commands, (at) => {
      const write = entries[at]!.writes.at(-1)!;
      write.acknowledgedMs = this.#cluster.world.nowMs;
      if (write.value !== null) this.#idle.push(entries[at]!);
    });
  }

  /** Reads all entries. Resolves to the first failure, if any. */
  readAll(node: SimNode): Promise<string | undefined> {
    return this.#read(node, [...this.#entries]);
  }

  readSome(node: SimNode, count: number): Promise<string | undefined> {
    return this.#read(node, this.#random.shuffled(this.#entries).slice(0, count));
  }

  #read(node: SimNode, entries: readonly Entry[]): Promise<string | undefined> {
    const beginMs = this.#cluster.world.nowMs;
    const commands = entries.map(({ read }) => read);
    return this.#send(node, commands, (at, reply) => {
      const { read, writes } = entries[at]!;
      this.reads.push({ text: `${read.join(" ")} at ${node.host}`, beginMs, reply, writes });
    });
  }

  #takeEntry(): Entry {
    const random = this.#random;
    if (this.#idle.length > 0 && random.chance(0.5)) {
      return this.#idle.splice(random.below(this.#idle.length), 1)[0]!;
    }
    const commands = random.pick(KINDS)(`entry${this.#entries.length}`, random.below(GROUPS));
    this.#entries.push({ ...commands, writes: [] });
    return this.#entries.at(-1)!;
  }

  async #send(
    node: SimNode,
    commands: readonly string[][],
    succeeded: (at: number, reply: LedgerRead["reply"]) => void,
  ): Promise<string | undefined> {
    const cluster = this.#cluster;
    const replies = await request({ world: cluster.world, cluster }, node, commands);
    if (replies === undefined) return `${node.host} does not answer`;
    let failure: string | undefined;
    for (const [at, reply] of replies.entries()) {
      if (!isError(reply)) succeeded(at, reply);
      else failure ??= `${node.host} answers ${commands[at]!.join(" ")} with ${reply.error}`;
    }
    return failure;
  }
}
