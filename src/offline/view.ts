/**
 * The data that the application sees: the keys that the server has confirmed, with the pending
 * writes on top.
 *
 * When confirmed keys or the list of writes change, the view is rebased. The affected keys are
 * restored to their confirmed values, and the writes that use them run again in order. A write with
 * several keys makes all of them affected.
 */
import type { PageCommand } from "./commands.ts";
import type { ConfirmedKey } from "./ledger.ts";
import { PageKernel } from "./page-kernel.ts";
import type { PagePlatform } from "./platform.ts";

/** A pending write in the view. */
export interface ViewWrite {
  /** Writes run in ascending order of this number. */
  order: number;
  /** The time of the write by the server's clock, as far as the page knew it. */
  readonly at: number;
  readonly commands: readonly PageCommand[];
}

export interface ViewParts extends Pick<PagePlatform, "kernel"> {
  readonly secret: Uint8Array;
  readonly confirmed: ReadonlyMap<string, { readonly image: Uint8Array }>;
  /** Returns the time by the server's clock, as far as the page knows it. */
  readonly now: () => number;
}

/** If the clock goes back by more than this many ms, expired keys are restored. */
const CLOCK_STEP_MS = 1000;

export class View {
  readonly #parts: ViewParts;
  readonly #kernel: PageKernel;
  readonly #writesByKey = new Map<string, Set<ViewWrite>>();
  readonly #expiries = new Map<string, number>();
  /** The keys that the next rebase must rebuild. */
  readonly #stale = new Set<string>();
  /** The keys that have changed since takeChanged(). */
  #changed = new Set<string>();
  #now = 0;

  constructor(parts: ViewParts) {
    this.#parts = parts;
    this.#kernel = new PageKernel(parts.kernel, parts.secret, (key) => this.#changed.add(key));
  }

  /** Brings the view up to date, and returns its time. Call it before run(). */
  update(): number {
    const now = this.#parts.now();
    if (now < this.#now - CLOCK_STEP_MS) {
      this.#now = now;
      for (const key of this.#parts.confirmed.keys()) this.#stale.add(key);
      for (const key of this.#writesByKey.keys()) this.#stale.add(key);
    }
    this.#now = Math.max(this.#now, now);
    if (this.#stale.size !== 0) this.#rebase();
    this.#kernel.setNow(this.#now);
    return this.#now;
  }

  /** Runs a command. Returns its RESP3 reply, which is valid until the next call. */
  run(command: PageCommand): Uint8Array {
    return this.#kernel.run(command);
  }

  /** See PageKernel.patch(). The view does not change. */
  patch(key: string, image: Uint8Array | undefined, patch: Uint8Array): ConfirmedKey | undefined {
    return this.#kernel.patch(key, image, patch);
  }

  /** Adds a write whose commands have just been passed to run(). */
  addApplied(write: ViewWrite): void {
    this.#index(write);
    for (const { keys } of write.commands) for (const key of keys) this.#noteChange(key);
  }

  /** Adds a write that has not run in this tab. */
  add(write: ViewWrite): void {
    this.#index(write);
    this.#invalidateKeysOf(write);
  }

  /** Removes a write, and its effects. */
  remove(write: ViewWrite): void {
    for (const { keys } of write.commands) {
      for (const key of keys) {
        const writes = this.#writesByKey.get(key);
        if (writes?.delete(write) && writes.size === 0) this.#writesByKey.delete(key);
      }
    }
    this.#invalidateKeysOf(write);
  }

  /** Reports that the confirmed value of a key has changed. */
  invalidate(key: string): void {
    this.#stale.add(key);
  }

  /** Makes the next update() rebuild the keys of a write. */
  #invalidateKeysOf({ commands }: ViewWrite): void {
    for (const { keys } of commands) for (const key of keys) this.#stale.add(key);
  }

  /** Removes expired keys and fields. */
  expire(): void {
    const now = this.update();
    for (const [key, expiry] of this.#expiries) if (expiry <= now) this.#noteChange(key);
    this.#kernel.tick();
  }

  /** Returns the keys that may have changed since the last call. */
  takeChanged(): ReadonlySet<string> {
    this.update();
    const changed = this.#changed;
    this.#changed = new Set();
    return changed;
  }

  #index(write: ViewWrite): void {
    for (const { keys } of write.commands) {
      for (const key of keys) {
        const writes = this.#writesByKey.get(key);
        if (writes === undefined) this.#writesByKey.set(key, new Set([write]));
        else writes.add(write);
      }
    }
  }

  #rebase(): void {
    const kernel = this.#kernel;
    const keys = this.#stale;
    const affected = new Set<ViewWrite>();
    // Iterating over a Set also visits the keys that are added during the loop.
    for (const key of keys) {
      for (const write of this.#writesByKey.get(key) ?? []) {
        if (affected.has(write)) continue;
        affected.add(write);
        this.#invalidateKeysOf(write);
      }
    }
    const writes = [...affected].sort((a, b) => a.order - b.order);
    // Each write runs at its own time, so that a rebase does not extend a time to live.
    kernel.setNow(Math.min(this.#now, writes[0]?.at ?? this.#now));
    for (const key of keys) kernel.put(key, this.#parts.confirmed.get(key)?.image);
    for (const { at, commands } of writes) {
      kernel.setNow(Math.min(this.#now, at));
      for (const command of commands) kernel.run(command);
    }
    kernel.setNow(this.#now);
    for (const key of keys) this.#noteChange(key);
    keys.clear();
  }

  #noteChange(key: string): void {
    this.#changed.add(key);
    const expiry = this.#kernel.expiryOf(key);
    if (expiry === 0) this.#expiries.delete(key);
    else this.#expiries.set(key, expiry);
  }
}
