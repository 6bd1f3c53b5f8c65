/**
 * The data of one tab. It runs the application's commands on the view, stores their writes in the
 * ledger, and keeps the view in step with the ledger.
 */
import { RingletError } from "../base/errors.ts";
import { plainReply, type Reply } from "../client/plain-reply.ts";
import { wholeReplies } from "../client/reply-reader.ts";
import { ANY_NODE } from "../client/request-limits.ts";
import type { PageCommand, PageCommands, Words } from "./commands.ts";
import { Ledger, type StoredWrite, sizeOf, writeTooLong } from "./ledger.ts";
import type { PagePlatform } from "./platform.ts";
import { View, type ViewWrite } from "./view.ts";

export interface LocalDataParts
  extends Pick<PagePlatform, "runtime" | "codec" | "kernel" | "store"> {
  readonly commands: PageCommands;
  readonly maxPendingWrites: number;
  readonly newId: () => string;
  /** Called when the view or the ledger has changed. */
  readonly changed: () => void;
  /** Called when this tab has changed the store. */
  readonly committed: () => void;
}

/** The limit for the arguments of all pending writes. */
const MAX_PENDING_BYTES = 64 * 1024 * 1024;
/** The number of arguments of RINGLET SYNC-WRITE before the first command. */
const HEAD_ARGUMENTS = 5;
/** Writes that are not stored yet run after all stored writes. */
const FIRST_UNSTORED_ORDER = 2 ** 52;
/** The range of times that the kernel accepts, in ms since the epoch. */
const TIMES = { first: 1, last: 2 ** 45 } as const;

export class LocalData {
  readonly ledger: Ledger;
  readonly view: View;
  readonly #parts: LocalDataParts;
  /** The view's writes that are stored, by position, and those that are not stored yet. */
  readonly #stored = new Map<number, ViewWrite>();
  readonly #unstored = new Map<StoredWrite, ViewWrite>();
  #nextOrder = FIRST_UNSTORED_ORDER;
  #pendingBytes = 0;
  /** The writes of the next transaction, and the promise that they are durable. */
  #batch: { readonly writes: StoredWrite[]; readonly stored: Promise<void> } | undefined;

  constructor(parts: LocalDataParts) {
    const { runtime, kernel } = parts;
    this.#parts = parts;
    this.ledger = new Ledger({
      ...parts,
      patch: (key, image, patch) => this.view.patch(key, image, patch),
      keyChanged: (key) => this.view.invalidate(key),
      writeChanged: (position, write) => this.#writeChanged(position, write),
    });
    this.view = new View({
      kernel,
      secret: runtime.randomBytes(16),
      confirmed: this.ledger.keys,
      now: () => {
        const now = Math.floor(runtime.now() + this.ledger.facts.clockOffset);
        return Math.min(Math.max(now, TIMES.first), TIMES.last);
      },
    });
  }

  get pending(): number {
    return this.#stored.size + this.#unstored.size;
  }

  /** Runs commands that only read. */
  read(commands: readonly PageCommand[]): Reply[] {
    this.view.update();
    return commands.map((command) => this.#run(command));
  }

  /**
   * Runs commands as one write. The view changes before this method returns, and the promise
   * resolves when the write is durable. If it cannot be stored, it is rolled back.
   */
  async write(commands: readonly PageCommand[]): Promise<Reply[]> {
    const writing = commands.filter(({ isWrite }) => isWrite);
    const words = writing.map((command) => command.words);
    this.#checkLimits(words);
    const at = this.view.update();
    const replies = commands.map((command) => this.#run(command));
    // A single command that has failed has changed nothing, and its caller learns that.
    if (replies.length === 1 && replies[0] instanceof RingletError) return replies;
    const record = { commands: words, at };
    const write = { order: this.#nextOrder++, at, commands: writing };
    this.view.addApplied(write);
    this.#unstored.set(record, write);
    this.#pendingBytes += sizeOf(words);
    this.#parts.changed();
    await this.#store(record);
    return replies;
  }

  /** Rolls back the stored writes in the view after the store is lost. Returns their positions. */
  dropStored(): number[] {
    const positions = [...this.#stored.keys()];
    for (const position of positions) this.#writeChanged(position, undefined);
    return positions;
  }

  #run(command: PageCommand): Reply {
    return plainReply(wholeReplies(this.#parts.codec, this.view.run(command))[0]!);
  }

  #checkLimits(commands: readonly Words[]): void {
    const { maxPendingWrites } = this.#parts;
    const { facts, rejections } = this.ledger;
    const bytes = sizeOf(commands);
    if (bytes > facts.maxWriteBytes) throw writeTooLong(bytes, facts.maxWriteBytes);
    // A write that cannot be sent would block all later writes.
    const count = commands.reduce((sum, words) => sum + 1 + words.length, HEAD_ARGUMENTS);
    if (count > ANY_NODE.maxArguments) {
      throw new RingletError(
        "TOO_LONG",
        `the write needs ${count} arguments, but the limit is ${ANY_NODE.maxArguments}: split it into smaller writes; nothing was changed`,
      );
    }
    if (this.pending >= maxPendingWrites) {
      throw tooMany(
        `${this.pending} writes are pending: wait for synced(), or raise "maxPendingWrites"`,
      );
    }
    if (this.#pendingBytes + bytes > MAX_PENDING_BYTES) {
      throw tooMany("the pending writes would exceed 64 MiB: wait for synced()");
    }
    if (rejections.size >= maxPendingWrites) {
      throw tooMany(`${rejections.size} rejected writes are stored: pass them to dismiss()`);
    }
  }

  /** Stores a write together with the others that arrive before the transaction starts. */
  #store(record: StoredWrite): Promise<void> {
    if (this.#batch === undefined) {
      const writes: StoredWrite[] = [];
      const take = () => {
        if (this.#batch?.writes === writes) this.#batch = undefined;
        return writes;
      };
      const stored = this.ledger.append(take).catch((error: unknown) => {
        for (const write of take()) {
          this.#remove(this.#unstored.get(write)!);
          this.#unstored.delete(write);
        }
        this.#parts.changed();
        throw error;
      });
      this.#batch = { writes, stored };
    }
    this.#batch.writes.push(record);
    return this.#batch.stored;
  }

  #writeChanged(position: number, record: StoredWrite | undefined): void {
    const known = this.#stored.get(position);
    if (record === undefined) {
      if (known !== undefined) this.#remove(known);
      this.#stored.delete(position);
      return;
    }
    if (known !== undefined) return;
    let write = this.#unstored.get(record);
    if (write === undefined) {
      const commands = record.commands.map((words) => this.#parts.commands.parse(words));
      write = { order: position, at: record.at, commands };
      this.view.add(write);
      this.#pendingBytes += sizeOf(record.commands);
    }
    write.order = position;
    this.#unstored.delete(record);
    this.#stored.set(position, write);
  }

  #remove(write: ViewWrite): void {
    this.view.remove(write);
    this.#pendingBytes -= sizeOf(write.commands.map(({ words }) => words));
  }
}

const tooMany = (what: string): RingletError =>
  new RingletError("TOO_MANY_PENDING", `${what}; nothing was changed`);
