// Stores the changed elements of the large collections of one database, from the moment of their
// whole copy until they are patched. Names have one character for each byte.

import { latin1 } from "../../../base/latin1.ts";
import { KIND } from "../../../base/layouts/collections.ts";
import { bytesOf } from "../../../native-snapshot/commands/reply-values.ts";
import { RdbInput } from "../../../rdb/rdb-input.ts";
import { TYPE } from "../../../rdb/value-types.ts";
import { hasReached } from "../../../store/changes/streams.ts";
import type { Value } from "../value-commands.ts";
import { ElementChanges } from "./element-changes.ts";
import { ListPatcher } from "./list-patcher.ts";
import { NAMED_PATCHERS } from "./named-patcher.ts";
import type { Patcher } from "./patcher.ts";
import { StreamPatcher } from "./stream-patcher.ts";
import { StringPatcher } from "./string-patcher.ts";

/** The part of an event that only a large collection has. `expiry` is the key's, or "0". */
export interface EventElements {
  readonly elements: Uint8Array;
  readonly expiry: string;
}

/** The copy of a key on the target. */
interface Copy {
  /** The position of the change stream at which the value was read. */
  readonly position: string;
  readonly patcher: Patcher;
  /** In ms since the epoch, or "0". */
  expiry: string;
}

/** The changes of a key since its last copy or patch. */
export interface Patch {
  readonly copy: Copy;
  /** Undefined if the changes cannot be read. */
  readonly changes: ElementChanges | undefined;
  /** The expiry of the key after them. */
  readonly expiry: string;
  readonly hasExpiringFields: boolean;
}

interface Journal {
  /** Undefined until the value has been read. */
  copy?: Copy;
  isPatched?: boolean;
  events: (readonly [position: string, change: EventElements | undefined])[];
}

/** A key whose events exceed this limit for all keys is copied whole again. */
const MAX_BYTES = 256 * 1024 * 1024;
/** The approximate memory of an event, without its elements. */
const EVENT_BYTES = 300;

const sizeOf = (change: EventElements | undefined) => EVENT_BYTES + (change?.elements.length ?? 0);

export class Journals {
  readonly #journals = new Map<string, Journal>();
  /** The keys that are being read. Their events may come before or after their values. */
  #unread = new Set<string>();
  #bytes = 0;

  get patchedNames(): string[] {
    return [...this.#journals].flatMap(([name, { isPatched }]) => (isPatched ? name : []));
  }

  canPatch(name: string): boolean {
    return this.#journals.get(name)?.copy !== undefined;
  }

  /** Returns true if the time of a key's next patch does not depend on its size. */
  hasQuickPatch(name: string): boolean {
    const copy = this.#journals.get(name)?.copy;
    return copy !== undefined && !copy.patcher.readsValue;
  }

  /** Runs `copy`, which reads keys whole, and calls start() for each value. */
  async whileCopying(names: readonly string[], copy: () => Promise<void>): Promise<void> {
    for (const name of names) this.forget(name);
    this.#unread = new Set(names);
    try {
      await copy();
    } finally {
      for (const name of this.#unread) this.forget(name);
    }
  }

  /** Keeps the events that follow a value, if it can be patched. */
  start(name: string, { position: items, expiry, body }: Value, isRing: boolean): void {
    // Only a value that was read in parts is large.
    if (items === undefined || !this.#unread.has(name)) return;
    const [position = "", kind, ...numbers] = items.map((item) => latin1(bytesOf(item)));
    const events = this.#journals.get(name)?.events ?? [];
    this.forget(name);
    // A ring would send the whole string to its replicas after every SETRANGE.
    const patcher =
      body[0] === TYPE.string && !isRing
        ? new StringPatcher(RdbInput.of(body.subarray(1)).string())
        : patcherOf(Number(kind), numbers);
    if (patcher === undefined) return;
    const copy = { position, patcher, expiry: String(expiry) };
    this.#journals.set(name, { copy, events: [] });
    for (const event of events) this.note(name, ...event);
  }

  /** Notes an event of the change stream. */
  note(name: string, position: string, change: EventElements | undefined): void {
    const journal =
      this.#journals.get(name) ?? (this.#unread.has(name) ? { events: [] } : undefined);
    if (journal === undefined) return;
    const { copy } = journal;
    if (copy?.patcher.readsValue || (copy && hasReached(copy.position, position))) return;
    // Behind a load balancer, the value and the events can come from different members.
    const fits =
      copy === undefined || (change !== undefined && hasReached(position, copy.position));
    if (!fits || this.#bytes > MAX_BYTES) {
      this.forget(name);
      return;
    }
    // The bytes of a reply may be a view of a much larger buffer.
    const own = change && { ...change, elements: new Uint8Array(change.elements) };
    journal.events.push([position, own]);
    this.#journals.set(name, journal);
    this.#bytes += sizeOf(change);
  }

  /** Removes and returns the changes of a key for which canPatch() is true. */
  take(name: string): Patch {
    const journal = this.#journals.get(name)!;
    const copy = journal.copy!;
    let { expiry } = copy;
    journal.isPatched = true;
    const changes = new ElementChanges();
    let isReadable = true;
    for (const [, change] of journal.events.splice(0)) {
      this.#bytes -= sizeOf(change);
      isReadable &&= changes.add(change!.elements);
      expiry = change!.expiry;
    }
    return {
      copy,
      changes: isReadable ? changes : undefined,
      expiry,
      hasExpiringFields: changes.named.some(({ expiry }) => expiry !== 0),
    };
  }

  /** Makes the next copy of a key a whole one. */
  forget(name: string): void {
    for (const [, change] of this.#journals.get(name)?.events ?? []) this.#bytes -= sizeOf(change);
    this.#journals.delete(name);
    this.#unread.delete(name);
  }

  clear(): void {
    this.#journals.clear();
    this.#unread.clear();
    this.#bytes = 0;
  }
}

function patcherOf(kind: number, numbers: readonly string[]): Patcher | undefined {
  const pairs = numbers.flatMap((first, at) =>
    at % 2 ? [] : [[first, numbers[at + 1]!] as const],
  );
  if (kind === KIND.list) return new ListPatcher(pairs);
  return kind === KIND.stream ? new StreamPatcher(pairs) : NAMED_PATCHERS.get(kind);
}
