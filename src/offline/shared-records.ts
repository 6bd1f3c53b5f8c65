/**
 * A tab's in-memory copy of the page's durable store.
 *
 * Every change of the store increments a revision, and adds the names of the changed records to a
 * short journal. Every transaction first reads the changes that this tab has not seen. A tab
 * therefore decides on current data even if it has missed the messages of other tabs.
 */
import { RingletError } from "../base/errors.ts";
import { storeDeleted } from "./page-errors.ts";
import type { PageStore, StoreTransaction } from "./platform.ts";

/** New values by record name. Undefined stands for a deleted record. */
export type RecordChanges = Map<string, unknown>;

export interface SharedRecordsParts {
  readonly store: PageStore;
  /** Returns a random identifier. */
  readonly newId: () => string;
  /** Called with committed changes of any tab, in the order of their commits. */
  readonly changed: (changes: RecordChanges) => void;
  /** Called when this tab has committed changes. */
  readonly committed: () => void;
}

interface Head {
  readonly format: number;
  /** Distinguishes this store from one that was created after this store was deleted. */
  readonly id: string;
  readonly revision: number;
}

const FORMAT = 1;
const HEAD = "head";
const JOURNAL = "journal:";
/** The number of revisions in the journal. A tab that lags further reads the whole store. */
const JOURNAL_LENGTH = 128;

const journalEntry = (revision: number): string => JOURNAL + (revision % JOURNAL_LENGTH);

export class SharedRecords {
  readonly #parts: SharedRecordsParts;
  /** The names of the existing records. */
  readonly #names = new Set<string>();
  #head: Head | undefined;
  /** The end of this tab's queue of transactions. */
  #last: Promise<unknown> = Promise.resolve();
  #nextRefresh: Promise<void> | undefined;

  constructor(parts: SharedRecordsParts) {
    this.#parts = parts;
  }

  /** Reads the changes of other tabs. */
  refresh(): Promise<void> {
    this.#nextRefresh ??= this.#enqueue(() => {
      this.#nextRefresh = undefined;
      return this.#parts.store.transact("read", (transaction) => this.#catchUp(transaction));
    });
    return this.#nextRefresh;
  }

  /**
   * Changes the store atomically. `decide` runs when this tab has seen all earlier changes, and
   * adds its own to `changes`. They are passed to `changed` only after they are durable.
   */
  update(decide: (changes: RecordChanges) => void): Promise<void> {
    return this.#enqueue(async () => {
      const changes: RecordChanges = new Map();
      const head = await this.#parts.store.transact("write", async (transaction) => {
        await this.#catchUp(transaction);
        decide(changes);
        return changes.size === 0 ? undefined : this.#write(transaction, changes);
      });
      if (head === undefined) return;
      this.#apply(head, changes);
      this.#parts.committed();
    });
  }

  /** Deletes all records, unless `check` throws when this tab has seen all earlier changes. */
  clear(check: () => void): Promise<void> {
    return this.#enqueue(async () => {
      await this.#parts.store.transact("write", async (transaction) => {
        await this.#catchUp(transaction);
        check();
        transaction.clear();
      });
      this.#parts.committed();
    });
  }

  /** Resolves when the transactions that have been requested so far have ended. */
  async settled(): Promise<void> {
    await this.#last;
  }

  #enqueue(task: () => Promise<void>): Promise<void> {
    const done = this.#last.then(task);
    this.#last = done.catch(() => {});
    return done;
  }

  async #catchUp(transaction: StoreTransaction): Promise<void> {
    const head = (await transaction.get(HEAD)) as Head | undefined;
    const seen = this.#head;
    if (seen !== undefined && (head?.id !== seen.id || head.revision < seen.revision)) {
      throw storeDeleted();
    }
    if (head === undefined || head.revision === seen?.revision) return;
    if (head.format !== FORMAT) {
      throw new RingletError(
        "STORE_TOO_NEW",
        "the page's storage was written by a newer version of Ringlet: reload the page; nothing was changed",
      );
    }
    const isRecent = seen !== undefined && head.revision - seen.revision <= JOURNAL_LENGTH;
    const changes = isRecent
      ? await readJournal(transaction, seen.revision, head.revision)
      : await this.#readAll(transaction);
    this.#apply(head, changes);
  }

  async #readAll(transaction: StoreTransaction): Promise<RecordChanges> {
    const changes: RecordChanges = new Map();
    for (const name of this.#names) changes.set(name, undefined);
    for (const [name, value] of await transaction.getAll()) {
      if (name !== HEAD && !name.startsWith(JOURNAL)) changes.set(name, value);
    }
    return changes;
  }

  #write(transaction: StoreTransaction, changes: RecordChanges): Head {
    const { id, revision } = this.#head ?? { id: this.#parts.newId(), revision: 0 };
    const head = { format: FORMAT, id, revision: revision + 1 };
    for (const [name, value] of changes) {
      if (value === undefined) transaction.delete(name);
      else transaction.put(name, value);
    }
    transaction.put(journalEntry(head.revision), [...changes.keys()]);
    transaction.put(HEAD, head);
    return head;
  }

  #apply(head: Head, changes: RecordChanges): void {
    this.#head = head;
    for (const [name, value] of changes) {
      if (value === undefined) this.#names.delete(name);
      else this.#names.add(name);
    }
    this.#parts.changed(changes);
  }
}

/** Reads the current values of the records that changed after revision `from`. */
async function readJournal(
  transaction: StoreTransaction,
  from: number,
  to: number,
): Promise<RecordChanges> {
  const entries = await Promise.all(
    Array.from({ length: to - from }, (_, i) => transaction.get(journalEntry(from + 1 + i))),
  );
  const names = [...new Set((entries as string[][]).flat())];
  const values = await Promise.all(names.map((name) => transaction.get(name)));
  return new Map(names.map((name, i) => [name, values[i]]));
}
