// The common parts of the patches, which repeat the changes of a large key on the target.

import type { RespValue } from "../../../codec/resp-value.ts";
import type { Words } from "../../../native-snapshot/commands/command-words.ts";
import type { SideConnection } from "../side-connection.ts";
import type { ElementChanges } from "./element-changes.ts";

/** The copy of a key on the target. */
export interface PatchedKey {
  readonly key: Uint8Array;
  readonly isOnRinglet: boolean;
  /** The connection to the source, with the database selected. */
  readonly source: SideConnection;
  /** Runs commands in order, and resolves to their replies. Rejects if one fails. */
  run(commands: readonly Words[]): Promise<RespValue[]>;
}

/** Follows one key, from a whole copy on. It is unusable after a rejection. */
export interface Patcher {
  /** True if a patch reads the value instead of its events, and so takes longer for a larger key. */
  readonly readsValue?: boolean;
  /** With `readsValue`, resolves to the expiry of the key in ms since the epoch, or "0". */
  apply(changes: ElementChanges, copy: PatchedKey): Promise<string> | Promise<void>;
}

/** Commands cannot express the changes, or the copy was not as expected. */
export class PatchFailed extends Error {}

export function requirePatch(condition: boolean): asserts condition {
  if (!condition) throw new PatchFailed();
}

const MAX_ITEMS = 500;
const MAX_BYTES = 256 * 1024;

/** Divides items, each of one or more words, among commands of a moderate size. */
export function commandsWith(items: Iterable<Words>, command: (words: Words) => Words): Words[] {
  const commands: Words[] = [];
  let [words, count, bytes] = [[] as Words[number][], 0, 0];
  for (const item of items) {
    const size = item.reduce((sum, { length }) => sum + length, 0);
    if (count === MAX_ITEMS || (count > 0 && bytes + size > MAX_BYTES)) {
      commands.push(command(words));
      [words, count, bytes] = [[], 0, 0];
    }
    words.push(...item);
    count++;
    bytes += size;
  }
  return count === 0 ? commands : [...commands, command(words)];
}

/** Like commandsWith(), for items of one word at the end of a command. */
export const commandsEndingWith = (head: Words, items: Words): Words[] =>
  commandsWith(
    items.map((item) => [item]),
    (words) => [...head, ...words],
  );
