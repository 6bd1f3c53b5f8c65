/** Runs the state machine of strict databases in isolation, for tests that write its entries. */
import { keySlot } from "../../../src/base/key-slot.ts";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import { SILENT } from "../../../src/base/logger.ts";
import { Settings } from "../../../src/base/settings/settings.ts";
import { commands } from "../../../src/commands/commands.ts";
import { CommandTable } from "../../../src/engine/command-table.ts";
import { encodeRequest } from "../../../src/engine/kernel-driver.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { loadTypes } from "../../../src/runtime/node/wasm/kernel.ts";
import { loadSearchModule, loadStemmers } from "../../../src/runtime/node/wasm/search.ts";
import { SearchEngine } from "../../../src/search/engine.ts";
import { tableDigest } from "../../../src/store/replication/table-digest.ts";
import {
  BatchWriter,
  encodeBegin,
  encodeVersion,
  type Proposal,
  placeBatch,
  SECRET_BYTES,
  stampBatch,
} from "../../../src/strict/log/entry.ts";
import { StrictMachine } from "../../../src/strict/machine/machine.ts";
import { Replies, type Requester } from "../../../src/strict/machine/replies.ts";

const TEXT = new TextEncoder();
const UNIT = { database: 0, protocol: 2, noTouch: false, isTransaction: false } as const;

export const proposalOf = (line: string, isRead = true): Proposal => {
  const bytes = encodeRequest(line.split(" ").map((word) => TEXT.encode(word)));
  return { ...UNIT, isRead, bytes };
};

/** A state machine with methods that apply commands to it. */
export class Member {
  /** Returns the time of an entry, in ms. */
  timeOf = (index: number): number => 1000 + index;
  /** Returns true if an entry should pause after a command. `pauses` counts these pauses. */
  isSliceOver: (() => boolean) | undefined;
  pauses = 0;
  readonly #writer = new BatchWriter();
  readonly machine = new StrictMachine({
    makeKernel: loadTypes,
    table: new CommandTable(commands, []),
    log: SILENT,
    addSearch: (store) =>
      new SearchEngine(
        {
          store,
          runtime: nodeRuntime,
          settings: new Settings({}),
          tokenOf: (key) => keySlot(fromLatin1(key)),
        },
        loadSearchModule,
        loadStemmers,
      ),
    ceilingBytes: 2 ** 28,
    maxBulkBytes: 2 ** 20,
  });

  begin(): this {
    this.machine.apply(encodeBegin(1000, new Uint8Array(SECRET_BYTES).fill(7)), 1, {
      repliesTo: () => undefined,
    });
    return this;
  }

  /** Applies a version entry. */
  switchTo(version: number): this {
    const index = this.machine.index + 1;
    const entry = encodeVersion(this.timeOf(index), { index: 0, digest: 0 }, version);
    this.machine.apply(entry, index, { repliesTo: () => undefined });
    return this;
  }

  /** Applies commands as the next entry, and returns their replies. */
  run(...lines: readonly string[]): string {
    return new TextDecoder().decode(this.#apply(lines.map((line) => proposalOf(line, false))).all);
  }

  /**
   * Applies the proposals of several clients as the next entry, and returns each client's replies.
   */
  runTogether(proposals: readonly Proposal[]): string[] {
    const replies: string[] = [];
    const answer = (bytes: Uint8Array) => void replies.push(new TextDecoder().decode(bytes));
    this.#apply(proposals).deliver(proposals.map(() => ({ writes: true, answer, fail: () => {} })));
    return replies;
  }

  /** Applies the proposals of another member's clients as the next entry. */
  follow(proposals: readonly Proposal[]): void {
    this.#runSteps(this.steps(proposals));
  }

  /** Applies a proposal as the next entry. Omit `requester` for a proposal from another member. */
  applyUnit(proposal: Proposal, requester?: Requester): void {
    if (requester === undefined) this.follow([proposal]);
    else this.#apply([proposal]).deliver([requester]);
  }

  /** Returns the steps that apply proposals as the next entry. */
  steps(proposals: readonly Proposal[], replies?: Replies) {
    const index = this.machine.index + 1;
    for (const proposal of proposals) this.#writer.add(proposal);
    const sealed = this.#writer.seal();
    const batch = sealed.slice();
    this.#writer.reuse(sealed.fill(0));
    placeBatch(batch, { session: BigInt(index), since: index - 1, number: 1, floor: 1 });
    stampBatch(batch, this.timeOf(index), { index: 0, digest: 0 });
    const wanted = { repliesTo: () => replies };
    return this.machine.steps(batch, index, wanted, undefined, this.isSliceOver);
  }

  #apply(proposals: readonly Proposal[]): Replies {
    const replies = new Replies();
    this.#runSteps(this.steps(proposals, replies));
    return replies;
  }

  #runSteps(steps: Iterator<unknown>): void {
    while (steps.next().done !== true) {
      this.pauses++;
      // Eviction and long reads draw random numbers on one member only.
      this.machine.store!.randomBelow(2);
    }
  }

  /** Runs a read-only command in a single step and returns its reply. */
  read(line: string): string {
    const parts: string[] = [];
    this.machine.read(
      proposalOf(line),
      (bytes) => void parts.push(new TextDecoder().decode(bytes)),
    );
    return parts.join("");
  }

  get state(): readonly unknown[] {
    return [this.machine.index, this.machine.of.digest, tableDigest(this.machine.store!, 0)];
  }
}
