// The lines that the user has typed. They are stored in localStorage, if the browser allows it. As in
// a shell, a tab recalls its own lines and those that were stored when it was opened.

import { mayHoldSecret } from "../../client/text/secrets.ts";

const KEY = "ringlet-playground-history";
const MAX_LINES = 100;
/** Longer lines are remembered only until the page is closed, because localStorage is small. */
const MAX_STORED_LENGTH = 2000;

export type HistoryStorage = Pick<Storage, "getItem" | "setItem" | "removeItem">;

export class History {
  /** Oldest first. */
  lines: readonly string[] = [];
  readonly #storage: () => HistoryStorage;

  /** `storage` may throw, as localStorage does if the browser blocks it. */
  constructor(storage: () => HistoryStorage) {
    this.#storage = storage;
    this.#change((stored) => (this.lines = stored.filter((line) => !mayHoldSecret(line))));
  }

  /** Adds a line. An unknown command is not stored, because it may be a mistyped AUTH. */
  add(line: string, isKnownCommand: boolean): void {
    if (mayHoldSecret(line)) return;
    this.lines = withLine(this.lines, line);
    if (isKnownCommand && line.length <= MAX_STORED_LENGTH) {
      this.#change((stored) => withLine(stored, line));
    }
  }

  clear(): void {
    this.lines = [];
    this.#change(() => []);
  }

  /** Follows a storage event. Returns true if another tab has cleared the history. */
  follow({ key, newValue }: Pick<StorageEvent, "key" | "newValue">): boolean {
    const isCleared = key === KEY && newValue === null;
    if (isCleared) this.lines = [];
    return isCleared;
  }

  /** Reads the stored lines again before each change, because other tabs change them too. */
  #change(change: (stored: readonly string[]) => readonly string[]): void {
    try {
      const storage = this.#storage();
      const lines = change(storage.getItem(KEY)?.split("\n").filter(Boolean) ?? []);
      if (lines.length === 0) storage.removeItem(KEY);
      else storage.setItem(KEY, lines.join("\n"));
    } catch {
      // The history then lasts until the page is closed.
    }
  }
}

const withLine = (lines: readonly string[], line: string): readonly string[] =>
  line === lines.at(-1) ? lines : [...lines, line].slice(-MAX_LINES);
