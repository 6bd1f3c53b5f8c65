/**
 * Stands in for the topology document of a simulated cluster. A version is decided atomically by any
 * node that reaches a majority. The other nodes learn of it late and in any order, and restart with
 * the version that they have persisted.
 */

import type { GroupNode, GroupWorld } from "../../../src/sim/group/group-world.ts";
import type { SimProcess } from "../../../src/sim/process.ts";
import type { Random } from "../../../src/sim/random.ts";
import { firstShards, type PlacedMember } from "../../../src/strict/shards/layout.ts";
import type { SplitDocument } from "../../../src/strict/split/edits.ts";
import type { SplitKeeper } from "../../../src/strict/split/split-parts.ts";

/** The range of the time that a ballot or a disk write takes, in ms. */
const STEP_MS = [0.5, 6] as const;
/** The probability and the maximum of a long delay before a node learns or persists a version. */
const LATE = { chance: 0.2, ms: 300 };

export class Documents {
  /** The newest decided version. */
  newest: SplitDocument;
  readonly #first: SplitDocument;
  readonly #group: GroupWorld;
  readonly #random: Random;
  readonly #persisted = new Map<string, SplitDocument>();
  readonly #keepers = new Map<string, SimKeeper>();

  /** The first `founders` members form the only shard, and the others are spare. */
  constructor(group: GroupWorld, members: readonly PlacedMember[], founders: number) {
    this.#group = group;
    this.#random = group.world.random.fork("documents");
    this.#first = { version: 0, members, shards: firstShards(members.slice(0, founders)) };
    this.newest = this.#first;
  }

  /** Returns the keeper of a process that has just started. */
  keeperOf(node: GroupNode, isDurable: boolean): SimKeeper {
    const keeper = new SimKeeper(node, this.#persisted.get(node.name) ?? this.#first, {
      random: this.#random,
      newest: () => this.newest,
      hasMajority: () => (node.up.length + 1) * 2 > this.#group.nodes.length,
      choose: (next) => this.#choose(next),
      persist: (document) => {
        const before = this.#persisted.get(node.name)?.version ?? 0;
        if (isDurable && document.version > before) this.#persisted.set(node.name, document);
      },
    });
    this.#keepers.set(node.name, keeper);
    return keeper;
  }

  #choose(next: SplitDocument): void {
    if (next.version !== this.newest.version + 1) return;
    // A real document passes through JSON.
    this.newest = JSON.parse(JSON.stringify(next));
    for (const keeper of this.#keepers.values()) keeper.learn();
  }
}

interface KeeperParts {
  readonly random: Random;
  newest(): SplitDocument;
  hasMajority(): boolean;
  choose(next: SplitDocument): void;
  persist(document: SplitDocument): void;
}

export class SimKeeper implements SplitKeeper {
  document: SplitDocument;
  /** Takes the hook for membership changes, which are not simulated. */
  readonly memberRequests = {};
  readonly #node: GroupNode;
  readonly #process: SimProcess;
  readonly #parts: KeeperParts;
  readonly #listeners: ((document: SplitDocument) => void)[] = [];

  constructor(node: GroupNode, document: SplitDocument, parts: KeeperParts) {
    this.document = document;
    this.#node = node;
    this.#process = node.process!;
    this.#parts = parts;
    node.onLink((_, isUp) => {
      if (isUp) this.learn();
    });
  }

  get version(): number {
    return this.document.version;
  }

  onChange(listener: (document: SplitDocument) => void): void {
    this.#listeners.push(listener);
  }

  /** Takes the newest version after a delay, unless the node is isolated by then. */
  learn(): void {
    const newest = this.#parts.newest();
    if (newest.version <= this.version) return;
    this.#process.after(this.#delayMs(), () => {
      if (this.#node.up.length > 0) this.#take(newest);
    });
  }

  async decide(next: SplitDocument): Promise<SplitDocument | undefined> {
    const { hasMajority, choose, newest } = this.#parts;
    await this.#step();
    if (!hasMajority()) return undefined;
    choose(next);
    await this.#step();
    if (!hasMajority()) return undefined;
    this.#take(newest());
    return this.document;
  }

  async persist(): Promise<void> {
    const { document } = this;
    await this.#step();
    this.#parts.persist(document);
  }

  #take(document: SplitDocument): void {
    if (document.version <= this.version) return;
    this.document = document;
    this.#process.after(this.#delayMs(), () => this.#parts.persist(document));
    for (const listener of this.#listeners) listener(document);
  }

  #step(): Promise<void> {
    return new Promise((done) => this.#process.after(this.#parts.random.between(...STEP_MS), done));
  }

  #delayMs(): number {
    const { random } = this.#parts;
    return random.chance(LATE.chance) ? random.between(0, LATE.ms) : random.between(...STEP_MS);
  }
}
