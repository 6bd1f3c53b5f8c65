/**
 * Decides how much of a client's pipeline becomes one proposal. Every member runs a logged proposal
 * to its end, and the proposer holds all of its replies, so a proposal must be small enough before
 * it enters the log. The window counts costly commands: those whose run time or reply can be far
 * larger than the request. It follows the cost of the client's previous proposal.
 */
import { valueBytes } from "../../engine/command-costs.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { SLICE_MS, SLICE_REPLY_BYTES } from "../machine/entry-slices.ts";
import type { RequestScanner } from "./request-scanner.ts";

/**
 * If the number of costly commands in a proposal exceeds this, the total size of its replies is
 * limited. That limit is reached only if the PipelineWindow has underestimated the replies.
 */
export const MAX_UNLIMITED_COMMANDS = 16;
const FIRST_WINDOW = 4;
const GROWTH = 8;
/** One in this many costly commands has its key looked up. A prime, as pipelines are periodic. */
const SAMPLE_STRIDE = 31;
/** Longer keys are not looked up. */
const MAX_SAMPLED_KEY_BYTES = 1024;

export class PipelineWindow {
  #commands = FIRST_WINDOW;

  /**
   * Returns how many of the costly commands in the last scan may be proposed together. A sample of
   * their keys is looked up in `store`, because earlier proposals say nothing about other keys.
   * `databaseAt` returns the database of the command at an offset in `bytes`.
   */
  sizeFor(
    scanner: RequestScanner,
    bytes: Uint8Array,
    store: EmbeddedStore | undefined,
    databaseAt: (offset: number) => number,
  ): number {
    let size = Math.min(this.#commands, scanner.costly);
    if (store === undefined) return Math.min(size, FIRST_WINDOW);
    if (scanner.costly < FIRST_WINDOW) return size;
    for (let index = 0; index < size; index += SAMPLE_STRIDE) {
      const key = scanner.wholeValueKey(bytes, index);
      if (key === undefined || key.length > MAX_SAMPLED_KEY_BYTES) continue;
      const database = databaseAt(key.byteOffset - bytes.byteOffset);
      const fitting = Math.ceil(SLICE_REPLY_BYTES / valueBytes(store, database, key));
      // The commands since the previous sample may have values of this size too.
      size = Math.min(size, Math.max(0, index - SAMPLE_STRIDE + 1) + fitting);
    }
    return size;
  }

  /** Adjusts the window after a proposal with `commands` costly commands has been applied. */
  applied(commands: number, replyBytes: number, entryMs: number): void {
    const load = Math.max(replyBytes / SLICE_REPLY_BYTES, entryMs / SLICE_MS);
    const grown = Math.max(this.#commands, commands * GROWTH);
    this.#commands = Math.max(1, Math.min(grown, Math.floor(commands / load)));
  }
}
