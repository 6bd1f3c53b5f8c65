/**
 * Stores the hints for other members in pages of the node's Persistence, subject to size and age
 * limits. Hints that exceed a limit or cannot be written to disk are dropped and counted by reason.
 * The member then copies those writes from the replicas instead.
 *
 * A hint stays in memory until its page is full or save() is called, so a killed process may lose
 * its most recent hints. The members that they were for then copy the writes that this node made
 * since they were last connected to it.
 */

import type { HintDrop, WaitingHints } from "../../cluster/report/hints-view.ts";
import { writesInFrame } from "../../link/frame.ts";
import type { Change, Persistence } from "../../store/persistence.ts";
import { newOwner, type Owner, type Page, type Range } from "./hint-owner.ts";
import {
  areSound,
  decodeHintKey,
  encodeHintKey,
  HINT_HEAD_BYTES,
  hintsOf,
  putHintHead,
  readHintHead,
  sealHints,
} from "./hint-pages.ts";

export interface HintLimits {
  /** The byte limits for one member and for all members together. */
  readonly memberBytes: number;
  readonly totalBytes: number;
  /** The age at which the hints for a member are dropped, in ms. */
  readonly windowMs: number;
}

export interface HintStoreParts {
  readonly persistence: Persistence;
  /** Returns the time in ms since the Unix epoch. */
  now(): number;
  limits(): HintLimits;
  /** The member names used in storage keys, indexed by link. */
  readonly owners: readonly string[];
  /** Reports that a member has missed writes from stamp `oldest` onwards and must copy them. */
  lacks(link: number, oldest: bigint): void;
}

/** Hints that are delivered together. They remain stored until deliver() is called. */
export interface HintBatch {
  readonly link: number;
  /** The frames of the batch. Each part consists of whole frames. */
  readonly parts: readonly Uint8Array[];
  readonly bytes: number;
  readonly range: Range;
  readonly pages: readonly Page[];
}

/** The size at which a page is full. A larger hint gets a page of its own. */
export const HINT_PAGE_BYTES = 64 * 1024;
/** The approximate number of bytes that a page needs in addition to its frames. */
const PAGE_OVERHEAD_BYTES = 128;
/** The initial size of a page's buffer. */
const FIRST_PAGE_BYTES = 4096;

export class HintStore {
  readonly #parts: HintStoreParts;
  readonly #owners: Owner[];
  #bytes = 0;
  /** Resolves when all page writes issued so far have succeeded or failed. */
  #written: Promise<unknown> = Promise.resolve();
  /** Counters of the hints that were stored, acknowledged and dropped. */
  kept = 0;
  delivered = 0;
  readonly dropped: Record<HintDrop, number> = {
    full: 0,
    expired: 0,
    forgotten: 0,
    disk: 0,
    left: 0,
  };

  constructor(parts: HintStoreParts) {
    this.#parts = parts;
    this.#owners = parts.owners.map(newOwner);
  }

  /** Updates the list of members, and drops the hints for members that have left. */
  setOwners(owners: readonly string[]): void {
    for (let link = 0; link < Math.max(owners.length, this.#owners.length); link++) {
      const name = owners[link] ?? "";
      if (this.#owners[link]?.name === name) continue;
      if (this.#owners[link] !== undefined) this.drop(link, "left", false);
      this.#owners[link] = newOwner(name);
    }
  }

  /** The total size of all hints. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Loads the hints that an earlier process persisted. Call this before adding any hints. */
  async load(): Promise<void> {
    const { persistence } = this.#parts;
    const [first, to] = hintsOf();
    const byName = new Map(this.#owners.map((owner) => [owner.name, owner]));
    for (let from = first; ;) {
      const entries = await persistence.scan(from, to, { bytes: LOADED_BYTES });
      const last = entries.at(-1);
      if (last === undefined) return;
      for (const { key, value } of entries) {
        const name = decodeHintKey(key);
        const head = readHintHead(value);
        if (!areSound(key, value)) {
          await this.#discard(key, name === undefined ? undefined : byName.get(name.owner));
          continue;
        }
        const owner = name === undefined ? undefined : byName.get(name.owner);
        if (name === undefined || head === undefined || owner === undefined) {
          this.dropped.left += head?.hints ?? 0;
          await persistence.write([{ kind: "delete", key }], false);
          continue;
        }
        const range = rangeOf(owner, name.rangeEnd);
        range.next = Math.max(range.next, name.page + 1);
        const bytes = value.length + PAGE_OVERHEAD_BYTES;
        const { hints, writtenAt } = head;
        const oldestMs = Number(head.oldest >> 16n);
        range.pages.push({
          number: name.page,
          writtenAt,
          hints,
          bytes,
          oldestMs,
          open: undefined,
          isSaved: true,
        });
        this.#count(owner, hints, bytes);
      }
      from = Uint8Array.of(...last.key, 0);
    }
  }

  /**
   * Deletes a damaged page. Its stamps are unknown, so its member must copy all writes. If the
   * page's owner cannot be identified either, every member must.
   */
  async #discard(key: Uint8Array, owner: Owner | undefined): Promise<void> {
    this.dropped.disk++;
    for (const [link, each] of this.#owners.entries()) {
      if (owner === undefined || owner === each) this.#parts.lacks(link, 0n);
    }
    await this.#parts.persistence.write([{ kind: "delete", key }], false);
  }

  /**
   * Stores a copy of the frame at [at, at + length) of `source` as a hint for a member. `stampMs`
   * is the time in the frame's stamp. If a byte limit is reached, the hint is dropped and reported
   * through lacks().
   */
  add(
    link: number,
    rangeEnd: bigint,
    source: Uint8Array,
    at: number,
    length: number,
    stampMs: number,
  ): void {
    const owner = this.#owners[link]!;
    const writes = writesInFrame(source, at);
    if (!this.#hasRoom(owner, length)) {
      this.dropped.full += writes;
      this.#parts.lacks(link, BigInt(stampMs) << 16n);
      return;
    }
    const range = rangeOf(owner, rangeEnd);
    let page = range.pages.at(-1);
    if (page?.open === undefined || page.bytes + length > HINT_PAGE_BYTES + PAGE_OVERHEAD_BYTES) {
      if (page?.open !== undefined) this.#save(link, range, page, true);
      page = this.#newPage(owner, range, length, stampMs);
    }
    const start = page.bytes - PAGE_OVERHEAD_BYTES;
    if (start + length > page.open!.length) page.open = enlarged(page.open!, start, start + length);
    page.open!.set(source.subarray(at, at + length), start);
    page.hints += writes;
    page.bytes += length;
    page.isSaved = false;
    if (stampMs < page.oldestMs) page.oldestMs = stampMs;
    this.#count(owner, writes, length);
    this.kept += writes;
  }

  /** Writes all unsaved pages to the Persistence. */
  save(): void {
    for (const [link, owner] of this.#owners.entries()) {
      for (const range of owner.ranges.values()) {
        const page = range.pages.at(-1);
        if (page !== undefined && !page.isSaved) this.#save(link, range, page, false);
      }
    }
  }

  /** Returns statistics on the hints queued for a member. */
  waiting(link: number): WaitingHints {
    const { hints, bytes, ranges, isFull } = this.#owners[link]!;
    const oldest = [...ranges.values()].map(({ pages }) => pages[0]?.writtenAt ?? Infinity);
    return { hints, bytes, since: hints === 0 ? undefined : Math.min(...oldest), isFull };
  }

  /** Returns true if any hints are queued for a member. */
  isWaiting(link: number): boolean {
    return this.#owners[link]!.hints !== 0;
  }

  /** Returns a lower bound for the stamps of a member's hints, or undefined if it has none. */
  oldestOf(link: number): bigint | undefined {
    const pages = [...this.#owners[link]!.ranges.values()].flatMap((range) => range.pages);
    if (pages.length === 0) return undefined;
    return BigInt(pages.reduce((least, page) => Math.min(least, page.oldestMs), Infinity)) << 16n;
  }

  /**
   * Returns the next batch for a member, or undefined if it has no hints. A batch holds about
   * `bytes` bytes from a single range. The pages in `inFlight` are skipped. Rejects with DISK_FAILED.
   */
  async next(
    link: number,
    bytes: number,
    inFlight?: ReadonlySet<Page>,
  ): Promise<HintBatch | undefined> {
    const owner = this.#owners[link]!;
    const isUnsent = (page: Page) => !inFlight?.has(page);
    const range = [...owner.ranges.values()].find(({ pages }) => pages.some(isUnsent));
    if (range === undefined) return undefined;
    const pages: Page[] = [];
    let taken = 0;
    for (const page of range.pages) {
      if (!isUnsent(page)) continue;
      if (pages.length !== 0 && taken + page.bytes > bytes) break;
      // Close the page, so that new hints go into another page.
      if (page.open !== undefined) this.#save(link, range, page, true);
      pages.push(page);
      taken += page.bytes;
    }
    await this.#written;
    const keyOf = (page: number) => encodeHintKey({ owner: owner.name, rangeEnd: range.end, page });
    const from = keyOf(pages[0]!.number);
    const to = keyOf(pages.at(-1)!.number + 1);
    const entries = await this.#parts.persistence.scan(from, to);
    const sound = new Map(
      entries
        .filter(({ key, value }) => areSound(key, value))
        .map(({ key, value }) => [decodeHintKey(key)?.page, value.subarray(HINT_HEAD_BYTES)]),
    );
    const lost = pages.filter(({ number }) => !sound.has(number));
    if (lost.length > 0) {
      this.#lose(link, range, lost);
      return this.next(link, bytes, inFlight);
    }
    const parts = pages.map(({ number }) => sound.get(number)!);
    return {
      link,
      range,
      pages,
      parts,
      bytes: parts.reduce((sum, part) => sum + part.length, 0),
    };
  }

  /**
   * Deletes a batch that its member has acknowledged, without waiting for the disk. If the process
   * exits before the deletion is persisted, the next process delivers the batch again. Returns the
   * number of its hints that were still stored.
   */
  deliver({ link, range, pages }: HintBatch): number {
    const hints = storedHints(range, pages);
    this.delivered += hints;
    this.#remove(this.#owners[link]!, range, pages);
    return hints;
  }

  /**
   * Drops a damaged batch. Its member must then copy those writes from the replicas. Returns the
   * number of hints that were dropped.
   */
  abandon({ link, range, pages }: HintBatch): number {
    const hints = storedHints(range, pages);
    this.#lose(link, range, pages);
    return hints;
  }

  /** Drops all hints for a member. If `mustCopy` is true, reports them through lacks(). */
  drop(link: number, reason: HintDrop, mustCopy: boolean): void {
    const owner = this.#owners[link]!;
    const oldest = this.oldestOf(link);
    if (oldest === undefined) return;
    this.dropped[reason] += owner.hints;
    this.#count(owner, -owner.hints, -owner.bytes);
    for (const range of owner.ranges.values()) range.pages.length = 0;
    const [from, to] = hintsOf(owner.name);
    this.#delete([{ kind: "clear", from, to }]);
    if (mustCopy) this.#parts.lacks(link, oldest);
  }

  /** Drops all hints of the members whose oldest hint has expired, and returns their links. */
  expire(): number[] {
    const earliest = this.#parts.now() - this.#parts.limits().windowMs;
    const expired = this.#owners.flatMap((_, link) =>
      (this.waiting(link).since ?? Infinity) < earliest ? [link] : [],
    );
    for (const link of expired) this.drop(link, "expired", true);
    return expired;
  }

  /** Returns true if hints for a member are being refused because of a byte limit. */
  isFull(link: number): boolean {
    return this.#owners[link]!.isFull;
  }

  #hasRoom(owner: Owner, length: number): boolean {
    const { memberBytes, totalBytes } = this.#parts.limits();
    const share = owner.isFull ? 0.5 : 1;
    owner.isFull =
      owner.bytes + length > share * memberBytes || this.#bytes + length > share * totalBytes;
    return !owner.isFull;
  }

  #newPage(owner: Owner, range: Range, length: number, oldestMs: number): Page {
    const page: Page = {
      number: range.next++,
      writtenAt: this.#parts.now(),
      hints: 0,
      bytes: HINT_HEAD_BYTES + PAGE_OVERHEAD_BYTES,
      oldestMs,
      open: new Uint8Array(Math.max(FIRST_PAGE_BYTES, HINT_HEAD_BYTES + length)),
      isSaved: false,
    };
    range.pages.push(page);
    this.#count(owner, 0, page.bytes);
    return page;
  }

  /** Persists a page. If `isWhole` is true, the page is also closed to further hints. */
  #save(link: number, range: Range, page: Page, isWhole: boolean): void {
    const { open, hints, writtenAt, oldestMs } = page;
    const owner = this.#owners[link]!;
    if (isWhole) page.open = undefined;
    if (page.isSaved || open === undefined) return;
    page.isSaved = true;
    const used = open.subarray(0, page.bytes - PAGE_OVERHEAD_BYTES);
    const value = isWhole ? used : used.slice();
    putHintHead(value, { hints, writtenAt, oldest: BigInt(oldestMs) << 16n });
    const key = encodeHintKey({ owner: owner.name, rangeEnd: range.end, page: page.number });
    sealHints(key, value);
    const written = this.#parts.persistence.write([{ kind: "put", key, value }], false);
    this.#written = Promise.allSettled([this.#written, written]);
    written.catch(() => this.#lose(link, range, [page]));
  }

  /** Drops pages that are lost, damaged or were not written. Their member must copy those writes. */
  #lose(link: number, range: Range, pages: readonly Page[]): void {
    const lost = pages.filter((page) => range.pages.includes(page));
    this.#remove(this.#owners[link]!, range, lost);
    for (const { hints, oldestMs } of lost) {
      this.dropped.disk += hints;
      this.#parts.lacks(link, BigInt(oldestMs) << 16n);
    }
  }

  #remove(owner: Owner, range: Range, pages: readonly Page[]): void {
    for (const page of pages) {
      const at = range.pages.indexOf(page);
      if (at < 0) continue;
      range.pages.splice(at, 1);
      this.#count(owner, -page.hints, -page.bytes);
    }
    const { name } = owner;
    this.#delete(
      pages.map((page) => ({
        kind: "delete",
        key: encodeHintKey({ owner: name, rangeEnd: range.end, page: page.number }),
      })),
    );
  }

  #delete(changes: readonly Change[]): void {
    this.#parts.persistence.write(changes, false).catch(() => {});
  }

  #count(owner: Owner, hints: number, bytes: number): void {
    owner.hints += hints;
    owner.bytes += bytes;
    this.#bytes += bytes;
  }
}

/** The number of bytes that load() reads at a time. */
const LOADED_BYTES = 1024 * 1024;

function rangeOf(owner: Owner, end: bigint): Range {
  let range = owner.ranges.get(end);
  if (range === undefined) {
    range = { end, pages: [], next: 0 };
    owner.ranges.set(end, range);
  }
  return range;
}

function storedHints(range: Range, pages: readonly Page[]): number {
  const stored = new Set(range.pages);
  return pages.reduce((sum, page) => sum + (stored.has(page) ? page.hints : 0), 0);
}

function enlarged(page: Uint8Array, used: number, needed: number): Uint8Array {
  const larger = new Uint8Array(Math.max(needed, 2 * page.length));
  larger.set(page.subarray(0, used));
  return larger;
}
