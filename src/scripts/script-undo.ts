/**
 * Undoes a script that ends with a ring's refusal. The kernel logs what the script's writes replace
 * (assembly/kernel/undo.ts), and the script's messages and notifications wait here until it has ended.
 */
import { writesTooLongForLink } from "../base/link-size-texts.ts";
import type { Arguments } from "../store/arguments.ts";
import type { Command } from "../store/command.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { keyIndexes } from "../store/key-indexes.ts";
import { errorOfUndoneScript, UNDONE } from "./outcome-in-script.ts";

/** A script that publishes more cannot be undone, because its messages are sent before it ends. */
const MAX_HELD_BYTES = 64 * 1024 * 1024;
/** The estimated memory of a held message, apart from its channel and text. */
const MESSAGE_BYTES = 256;

export class ScriptUndo {
  /** True while the running script can still be undone. */
  isOn = false;
  readonly #store: EmbeddedStore;
  readonly #maxChangeBytes: () => number;
  /** The errors with which the ring has refused commands of the running script. */
  readonly #refusals = new Set<string>();
  #held: (() => void)[] = [];
  #heldBytes = 0;

  /** A script whose writes must be replicated is refused if they exceed `maxChangeBytes`. */
  constructor(store: EmbeddedStore, maxChangeBytes: () => number) {
    this.#store = store;
    this.#maxChangeBytes = maxChangeBytes;
  }

  begin(): void {
    const { kernel, watch } = this.#store;
    this.isOn = true;
    kernel.undoBegin();
    if (watch !== undefined) watch.defer = this.defer;
  }

  /** Announces a write command. Commands that scripts.wasm passes to the kernel are logged there. */
  beforeWrite(command: Command, args: Arguments, database: number): void {
    if (!this.isOn) return;
    if (command.name === "flushdb" || command.name === "flushall") {
      this.keep();
      return;
    }
    for (const index of keyIndexes(command, args)) {
      this.#store.kernel.undoSaveKey(database, args.pointer(index), args.size(index));
    }
  }

  /** Sends a message of `bytes` bytes when the script has ended, unless the script is undone. */
  readonly defer = (send: () => void, bytes: number): void => {
    this.#held.push(send);
    this.#heldBytes += MESSAGE_BYTES + bytes;
    if (this.#heldBytes > MAX_HELD_BYTES) this.keep();
  };

  /** Records the error reply with which the ring has refused a command. */
  noteRefusal(text: string): void {
    if (this.isOn) this.#refusals.add(text);
  }

  /**
   * Ends a script. `raised` returns its error, if it has raised one. Returns the error reply if the
   * script has been undone.
   */
  end(raised: (() => string) | undefined, hasWritten: boolean): string | undefined {
    if (!this.isOn) return undefined;
    const error = this.#refusals.size === 0 ? undefined : raised?.();
    if (error !== undefined && this.#refusals.has(error)) {
      return this.#end(true) ? errorOfUndoneScript(error) : undefined;
    }
    const limitBytes = this.#maxChangeBytes();
    // The open change may contain the writes of earlier commands in a batch or a transaction.
    const bytes = hasWritten ? this.#store.kernel.effectsAbove(limitBytes) : 0;
    if (!this.#end(bytes !== 0)) return undefined;
    return `ERR ${writesTooLongForLink(bytes, limitBytes, UNDONE, this.#store.advice)}`;
  }

  /** Makes the writes so far final, and sends the held messages. */
  keep(): void {
    if (this.isOn) this.#end(false);
  }

  #end(undoes: boolean): boolean {
    const { kernel, watch } = this.#store;
    this.isOn = false;
    if (watch !== undefined) watch.defer = undefined;
    if (this.#refusals.size !== 0) this.#refusals.clear();
    const isUndone = kernel.undoEnd(undoes ? 1 : 0) !== 0;
    const held = this.#held;
    if (held.length === 0) return isUndone;
    this.#held = [];
    this.#heldBytes = 0;
    if (!isUndone) for (const send of held) send();
    return isUndone;
  }
}
