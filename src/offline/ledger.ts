/**
 * The durable state of a page, which all of its tabs share: the confirmed keys, the queue of
 * writes, the rejections and the device. Each method that changes the state is one transaction.
 *
 * Writes have consecutive positions in the queue. The server knows a write by its number, which is
 * its position minus `base`, so a new device can take over the queue without rewriting it.
 */
import { RingletError } from "../base/errors.ts";
import { MAX_UNCONFIRMED_WRITES } from "../store/changes/sync-protocol.ts";
import type { Words } from "./commands.ts";
import { deviceForgotten, otherUser, type PlainError, plainError } from "./page-errors.ts";
import type { PageStore } from "./platform.ts";
import { type RecordChanges, SharedRecords } from "./shared-records.ts";

export interface PageFacts {
  /** The path of the server's address, which may select a Durable Object. Hosts may change. */
  readonly path: string;
  readonly database: number;
  /** The prefixes of the tab that was opened last, with one character per byte. */
  readonly prefixes: readonly string[];
  /** The subject of the user's tickets, if it is known. */
  readonly subject: string | undefined;
  readonly device: string;
  readonly isRegistered: boolean;
  /** The only session that may record what the server says, and send further writes. */
  readonly session: string;
  /** The position before the device's first write. */
  readonly base: number;
  /** The positions of the last write that is confirmed, that may have been sent, and that exists. */
  readonly confirmed: number;
  readonly sent: number;
  readonly last: number;
  /** The server's time minus the page's time, in ms. */
  readonly clockOffset: number;
  /** The server's limit for the arguments of one write. */
  readonly maxWriteBytes: number;
}

/** The value of a key on the server. */
export interface ConfirmedKey {
  readonly image: Uint8Array;
  /** One character per byte. */
  readonly digest: string;
}

export interface StoredWrite {
  readonly commands: readonly Words[];
  /** The time of the write by the server's clock, as far as the page knew it. */
  readonly at: number;
  /** Set if the page has given the write up. The server then receives only its number. */
  readonly refusal?: PlainError;
}

export interface StoredRejection {
  readonly commands: readonly Words[];
  readonly error: PlainError;
  readonly succeeded: number;
}

/** A consistent set of changes from the server. */
export interface Commit {
  /** Undefined stands for a deleted key. */
  readonly keys: ReadonlyMap<string, ConfirmedKey | undefined>;
  /** The number of the device's last write that the keys include. */
  readonly applied: number;
  /** The rejected writes by number. */
  readonly rejected: ReadonlyMap<number, Omit<StoredRejection, "commands">>;
  readonly clockOffset: number;
}

/** The server path, database, prefixes and ticket subject that a tab expects in the store. */
export type Scope = Pick<PageFacts, "path" | "database" | "prefixes" | "subject">;

export interface LedgerParts {
  readonly store: PageStore;
  readonly newId: () => string;
  /** Returns the result of applying changed elements to the image of a key. */
  readonly patch: (
    key: string,
    image: Uint8Array | undefined,
    patch: Uint8Array,
  ) => ConfirmedKey | undefined;
  /** These three report the committed changes of any tab. `changed` ends a group of reports. */
  readonly keyChanged: (key: string) => void;
  readonly writeChanged: (position: number, write: StoredWrite | undefined) => void;
  readonly changed: () => void;
  /** Called when this tab has committed changes. */
  readonly committed: () => void;
}

/** The name of the record with the facts, and the first letters of the other records' names. */
const FACTS = "facts";
const KEY = "k";
const WRITE = "w";
const REJECTION = "r";

/** Smaller changes of the clock offset, in ms, are taken for network delays. */
const CLOCK_TOLERANCE_MS = 500;
/** The limit for one write until the server has stated its own. */
const FIRST_MAX_WRITE_BYTES = 16 * 1024 * 1024;
/** The size that the protocol's framing adds to an argument, in bytes. */
const FRAMING_BYTES = 8;

/** Returns the size of the arguments of a write, including their framing. */
export function sizeOf(commands: readonly Words[]): number {
  let bytes = 0;
  for (const words of commands) for (const word of words) bytes += FRAMING_BYTES + word.length;
  return bytes;
}

export class Ledger {
  readonly keys = new Map<string, ConfirmedKey>();
  /** The pending writes and the rejections by position. */
  readonly writes = new Map<number, StoredWrite>();
  readonly rejections = new Map<number, StoredRejection>();
  /**
   * This tab's session, while it sends writes. Transactions then also mark the writes that can be
   * sent next, which saves a transaction for each write.
   */
  sender: string | undefined;
  readonly patch: LedgerParts["patch"];
  readonly #parts: LedgerParts;
  readonly #records: SharedRecords;
  #facts: PageFacts | undefined;
  #keyBytes = 0;

  constructor(parts: LedgerParts) {
    this.#parts = parts;
    this.patch = parts.patch;
    this.#records = new SharedRecords({ ...parts, changed: (changes) => this.#take(changes) });
  }

  /** Available after open(). */
  get facts(): PageFacts {
    return this.#facts!;
  }

  /** True if the store has been read and contains a page. */
  get exists(): boolean {
    return this.#facts !== undefined;
  }

  /** The size of the confirmed keys' names and images. */
  get keyBytes(): number {
    return this.#keyBytes;
  }

  refresh(): Promise<void> {
    return this.#records.refresh();
  }

  settled(): Promise<void> {
    return this.#records.settled();
  }

  /** Deletes everything, unless `check` throws. */
  clear(check: () => void): Promise<void> {
    return this.#records.clear(check);
  }

  /**
   * Creates the state, or adapts it to this tab's prefixes. `loss` is called for a new store, and
   * returns an error if it replaces a store that had pending writes.
   */
  open(scope: Scope, loss: () => RingletError | undefined): Promise<void> {
    return this.#records.update((changes) => {
      const facts = this.#facts;
      if (facts === undefined) {
        const error = loss();
        if (error !== undefined) {
          changes.set(`${REJECTION}0`, { commands: [], error: plainError(error), succeeded: 0 });
        }
        changes.set(FACTS, {
          ...scope,
          ...this.#newDevice(0),
          session: "",
          last: 0,
          clockOffset: 0,
          maxWriteBytes: FIRST_MAX_WRITE_BYTES,
        } satisfies PageFacts);
        return;
      }
      if (facts.path !== scope.path || facts.database !== scope.database) {
        throw new RingletError(
          "STORE_MISMATCH",
          `the page's storage holds keys of database ${facts.database} at the path ${facts.path}: use another "name" option for database ${scope.database} at ${scope.path}; nothing was changed`,
        );
      }
      const { prefixes } = scope;
      const subject = this.checkSubject(scope.subject);
      if (subject === facts.subject && this.hasPrefixes(prefixes)) return;
      for (const key of this.keys.keys()) {
        if (!prefixes.some((prefix) => key.startsWith(prefix))) changes.set(KEY + key, undefined);
      }
      changes.set(FACTS, { ...facts, subject, prefixes, session: "" });
    });
  }

  hasPrefixes(prefixes: readonly string[]): boolean {
    return JSON.stringify(prefixes) === JSON.stringify(this.facts.prefixes);
  }

  /** Returns the subject to store. Throws OTHER_USER if the store has the data of another one. */
  checkSubject(given: string | undefined): string | undefined {
    const { subject, isRegistered, last } = this.facts;
    const isOther = given !== undefined && subject !== undefined && given !== subject;
    if (isOther && (isRegistered || last !== 0)) throw otherUser();
    return given ?? subject;
  }

  /** Records whose store this is, when a ticket has arrived. Rejects with OTHER_USER. */
  identify(subject: string | undefined): Promise<void> {
    return this.#update(() => ({ subject: this.checkSubject(subject) }));
  }

  /** Adds the writes that `take` returns to the queue. */
  append(take: () => readonly StoredWrite[]): Promise<void> {
    return this.#update((changes) => {
      let { last } = this.facts;
      for (const write of take()) changes.set(WRITE + ++last, write);
      return { last };
    });
  }

  dismiss(position: number): Promise<void> {
    return this.#records.update((changes) => {
      if (this.rejections.has(position)) changes.set(REJECTION + position, undefined);
    });
  }

  /** Makes `session` the only one that may call the methods below. */
  claim(session: string, subject: string | undefined): Promise<void> {
    return this.#update(() => ({ session, subject: this.checkSubject(subject) }));
  }

  /** Records that the server knows the device, and gives up the writes that are too large for it. */
  register(
    session: string,
    server: Pick<PageFacts, "clockOffset" | "maxWriteBytes"> & Pick<Commit, "applied">,
  ): Promise<void> {
    return this.#updateAs(session, (changes) => {
      const { applied, clockOffset, maxWriteBytes } = server;
      for (const [position, write] of this.writes) {
        const bytes = sizeOf(write.commands);
        if (position <= this.facts.base + applied || bytes <= maxWriteBytes) continue;
        const refusal = plainError(writeTooLong(bytes, maxWriteBytes));
        changes.set(WRITE + position, { ...write, refusal });
      }
      return { isRegistered: true, clockOffset: this.#steady(clockOffset), maxWriteBytes };
    });
  }

  /** Marks the writes that can be sent next. `sender` must be set. */
  markSent(session: string): Promise<void> {
    return this.#updateAs(session, () => ({}));
  }

  /** Stores changed keys, and removes the writes that they include from the queue. */
  commit(session: string, { keys, applied, rejected, clockOffset }: Commit): Promise<void> {
    return this.#updateAs(session, (changes) => {
      const { base, confirmed, sent } = this.facts;
      if (base + applied > sent) throw new RingletError("CLOSED", "another store uses this device");
      for (const [key, value] of keys) {
        if (value?.digest !== this.keys.get(key)?.digest) changes.set(KEY + key, value);
      }
      for (let position = confirmed + 1; position <= base + applied; position++) {
        const { refusal } = this.writes.get(position)!;
        const outcome = refusal ? { error: refusal, succeeded: 0 } : rejected.get(position - base);
        this.#finish(changes, position, outcome);
      }
      return {
        confirmed: Math.max(confirmed, base + applied),
        clockOffset: this.#steady(clockOffset),
      };
    });
  }

  /**
   * Starts a new device. The writes that the old device may have sent are rejected, because sending
   * them again could apply them twice. `applied` is the server's count for the old device.
   */
  replaceDevice(session: string, applied: number): Promise<void> {
    return this.#updateAs(session, (changes) => {
      const { base, confirmed, sent, last } = this.facts;
      const uncertain = Math.min(last, Math.max(sent, base + applied));
      const outcome = { error: plainError(deviceForgotten()), succeeded: 0 };
      for (let position = confirmed + 1; position <= uncertain; position++) {
        this.#finish(changes, position, outcome);
      }
      return { ...this.#newDevice(uncertain), session: "" };
    });
  }

  #newDevice(base: number) {
    return { device: this.#parts.newId(), isRegistered: false, base, confirmed: base, sent: base };
  }

  /** Removes a write from the queue. If it has failed, it becomes a rejection. */
  #finish(
    changes: RecordChanges,
    position: number,
    failure: Omit<StoredRejection, "commands"> | undefined,
  ): void {
    const { commands } = this.writes.get(position)!;
    changes.set(WRITE + position, undefined);
    if (failure !== undefined) changes.set(REJECTION + position, { ...failure, commands });
  }

  #steady(measured: number): number {
    const { clockOffset } = this.facts;
    return Math.abs(measured - clockOffset) > CLOCK_TOLERANCE_MS ? measured : clockOffset;
  }

  #updateAs(session: string, decide: (changes: RecordChanges) => Partial<PageFacts>) {
    return this.#update((changes) => {
      if (this.facts.session === session) return decide(changes);
      throw new RingletError("CLOSED", "another tab has taken over the connection");
    });
  }

  /** Runs a transaction. `decide` returns the facts that change. */
  #update(decide: (changes: RecordChanges) => Partial<PageFacts>): Promise<void> {
    return this.#records.update((changes) => {
      const old = this.facts;
      const facts = { ...old, ...decide(changes) };
      if (facts.session === this.sender) facts.sent = lastSendable(facts);
      const names = Object.keys(facts) as (keyof PageFacts)[];
      if (names.some((name) => facts[name] !== old[name])) changes.set(FACTS, facts);
    });
  }

  #take(changes: RecordChanges): void {
    for (const [name, value] of changes) {
      const rest = name.slice(1);
      if (name === FACTS) this.#facts = value as PageFacts;
      else if (name[0] === KEY) {
        const key = value as ConfirmedKey | undefined;
        const old = this.keys.get(rest);
        if (key?.digest === old?.digest) continue;
        if (old !== undefined) this.#keyBytes -= rest.length + old.image.length;
        if (key !== undefined) this.#keyBytes += rest.length + key.image.length;
        assign(this.keys, rest, key);
        this.#parts.keyChanged(rest);
      } else if (name[0] === WRITE) {
        assign(this.writes, Number(rest), value as StoredWrite | undefined);
        this.#parts.writeChanged(Number(rest), value as StoredWrite | undefined);
      } else assign(this.rejections, Number(rest), value as StoredRejection | undefined);
    }
    this.#parts.changed();
  }
}

/** Returns the position of the last write that the protocol allows to send. */
export const lastSendable = ({ last, confirmed }: PageFacts): number =>
  Math.min(last, confirmed + MAX_UNCONFIRMED_WRITES);

export const writeTooLong = (bytes: number, limit: number): RingletError =>
  new RingletError(
    "TOO_LONG",
    `the write has ${bytes} bytes, but the limit is ${limit}: split it into smaller writes; it was not applied`,
  );

function assign<Key, Value>(map: Map<Key, Value>, key: Key, value: Value | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}
