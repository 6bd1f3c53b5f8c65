/**
 * Undoes a script that Ringlet aborts, or that ends with a refusal that Redis does not have. The kernel
 * logs what the script's writes replace (undo.ts and lone-undo.ts in assembly/kernel/), and the script's
 * messages and notifications wait here until it has ended.
 */
import { writesTooLongForLink } from "../base/link-size-texts.ts";
import type { Arguments } from "../store/arguments.ts";
import type { Command } from "../store/command.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { keyIndexes } from "../store/key-indexes.ts";
import type { StampAlias } from "../store/watched-streams.ts";
import { errorOfKeptScript, errorOfUndoneScript, UNDONE } from "./outcome-in-script.ts";

/** A script that publishes more cannot be undone, because its messages are sent before it ends. */
const MAX_HELD_BYTES = 64 * 1024 * 1024;
/** The same in an isolate that several nodes share. */
const MAX_SMALL_HELD_BYTES = 8 * 1024 * 1024;
/** The estimated memory of a held message, apart from its channel and text. */
const MESSAGE_BYTES = 256;

export interface ScriptUndoParts {
  /** In a ring, a script is refused if its writes exceed this size. */
  readonly maxChangeBytes?: () => number;
  /** Called after a script has been undone. */
  readonly undone?: () => void;
}

export class ScriptUndo {
  /** True while the running script may still be undone. */
  #isOn = false;
  readonly #store: EmbeddedStore;
  readonly #parts: ScriptUndoParts;
  /** The errors with which commands of the running script have been refused. */
  readonly #refusals = new Set<string>();
  #hasWritten: () => boolean = () => false;
  #held: (() => void)[] = [];
  #heldBytes = 0;
  /** The versions of watched streams before the script, if any stream is watched. */
  #aliases: ReadonlyMap<string, StampAlias> | undefined;

  constructor(store: EmbeddedStore, parts: ScriptUndoParts) {
    this.#store = store;
    this.#parts = parts;
    if (store.hasRingKernel) return;
    store.changes.beforeGather = () => {
      if (this.#isOn) store.types.undoStop();
    };
  }

  /** `hasWritten` returns true from the script's first write on. */
  begin(hasWritten: () => boolean): void {
    const { kernel, watch, watchedStreams, hasRingKernel, replicated } = this.#store;
    this.keep();
    // The ring's kernel restores a deleted key from its tombstone.
    if (hasRingKernel && !replicated) return;
    this.#isOn = true;
    this.#hasWritten = hasWritten;
    this.#aliases = watchedStreams.isEmpty ? undefined : new Map(watchedStreams.aliases);
    kernel.undoBegin();
    if (watch !== undefined) watch.defer = this.defer;
  }

  /**
   * Announces a write command, which afterWrite() must follow. Commands that scripts.wasm passes to the
   * kernel are logged there.
   */
  beforeWrite(command: Command, args: Arguments, database: number): void {
    if (!this.#isOn) return;
    const { kernel, types, hasRingKernel } = this.#store;
    // The kernel cannot log changes to whole databases. A ring refuses all of them except flushes.
    const isUnlogged = !hasRingKernel && (command.name === "swapdb" || command.changesIndex);
    if (command.name === "flushdb" || command.name === "flushall" || isUnlogged) {
      this.keep();
      return;
    }
    for (const index of keyIndexes(command, args)) {
      if (index < args.length) kernel.undoSaveKey(database, args.pointer(index), args.size(index));
    }
    if (!hasRingKernel) types.undoWriting(1);
  }

  afterWrite(): void {
    if (this.#isOn && !this.#store.hasRingKernel) this.#store.types.undoWriting(0);
  }

  /** True if a message must wait. Outside a ring, a script that has not written sends it at once. */
  get defers(): boolean {
    return this.#isOn && (this.#store.replicated || this.#hasWritten());
  }

  /** Sends a message of `bytes` bytes when the script has ended, unless the script is undone. */
  readonly defer = (send: () => void, bytes: number): void => {
    if (!this.defers) {
      send();
      return;
    }
    this.#held.push(send);
    this.#heldBytes += MESSAGE_BYTES + bytes;
    if (this.#heldBytes > (this.#store.isSmall ? MAX_SMALL_HELD_BYTES : MAX_HELD_BYTES))
      this.keep();
  };

  /** Records the error reply with which a command has been refused. */
  noteRefusal(text: string): void {
    if (this.#isOn) this.#refusals.add(text);
  }

  /**
   * Ends a script that has run to its end or has raised an error, which `raised` returns. Returns the
   * error reply if the script has been refused.
   */
  end(raised: (() => string) | undefined, hasWritten: boolean): string | undefined {
    const error = hasWritten || this.#refusals.size !== 0 ? raised?.() : undefined;
    // Redis never refuses memory to a script that has written.
    if (error !== undefined && (this.#refusals.has(error) || error.startsWith("OOM "))) {
      return this.abort() ? errorOfUndoneScript(error) : errorOfKeptScript(error);
    }
    if (!this.#isOn) return undefined;
    const { kernel, replicated, advice } = this.#store;
    const limitBytes = replicated && hasWritten ? this.#parts.maxChangeBytes?.() : undefined;
    // The open change may contain the writes of earlier commands in a batch or a transaction.
    const bytes = limitBytes === undefined ? 0 : kernel.effectsAbove(limitBytes);
    if (!this.#end(bytes !== 0)) return undefined;
    return `ERR ${writesTooLongForLink(bytes, limitBytes!, UNDONE, advice)}`;
  }

  /** Undoes the running script. Returns false if its writes stay. */
  abort(): boolean {
    return this.#isOn && this.#end(true);
  }

  /** Makes the writes so far final, and sends the held messages. */
  keep(): void {
    if (this.#isOn) this.#end(false);
  }

  #end(undoes: boolean): boolean {
    const { kernel, watch } = this.#store;
    this.#isOn = false;
    if (watch !== undefined) watch.defer = undefined;
    if (this.#refusals.size !== 0) this.#refusals.clear();
    const isUndone = kernel.undoEnd(undoes ? 1 : 0) !== 0;
    if (isUndone) {
      this.#restoreAliases();
      this.#parts.undone?.();
    }
    const held = this.#held;
    if (held.length === 0) return isUndone;
    this.#held = [];
    this.#heldBytes = 0;
    if (!isUndone) for (const send of held) send();
    return isUndone;
  }

  #restoreAliases(): void {
    const { watchedStreams } = this.#store;
    watchedStreams.aliases.clear();
    for (const [name, alias] of this.#aliases ?? []) {
      if (watchedStreams.has(name)) watchedStreams.aliases.set(name, alias);
    }
  }
}
