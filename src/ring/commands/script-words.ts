// Reads the words of EVAL, FCALL and their variants for routing.

import { latin1 } from "../../base/latin1.ts";
import type { Arguments } from "../../store/arguments.ts";

/** The index of the first key of a script, after the script and the number of keys. */
export const FIRST_KEY_OF_SCRIPT = 3;

/** A longer word is always copied, which is faster than comparing it. */
const MAX_SHARED_BYTES = 1024;

/** Returns the keys that keyIndexes() finds, without decoding the other words. */
export function keysOfScript(words: readonly Uint8Array[]): readonly Uint8Array[] {
  const count = Number(latin1(words[FIRST_KEY_OF_SCRIPT - 1]!));
  const end = FIRST_KEY_OF_SCRIPT + count;
  const isValid = Number.isInteger(count) && count > 0 && end <= words.length;
  return isValid ? words.slice(FIRST_KEY_OF_SCRIPT, end) : [];
}

/**
 * Copies the words of scripts. Consecutive calls of a script share the words before its keys, so a
 * batch also carries the source only once (batches/host-run.ts).
 */
export class ScriptWords {
  readonly #shared: Uint8Array[] = [];

  of(args: Arguments): Uint8Array[] {
    const shared = this.#shared;
    const words: Uint8Array[] = [];
    for (let index = 0; index < args.length; index++) {
      if (index >= FIRST_KEY_OF_SCRIPT || args.size(index) > MAX_SHARED_BYTES) {
        words.push(args.bytes(index));
        continue;
      }
      const before = shared[index];
      if (before === undefined || !args.is(index, before)) shared[index] = args.bytes(index);
      words.push(shared[index]!);
    }
    return words;
  }
}
