// The history file of the shell. Only its owner can read it, and it holds no passwords.

import { appendFileSync, chmodSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { whyNot } from "../../runtime/node/files/named-file.ts";

export const MAX_HISTORY_LINES = 1000;
/** Longer lines are remembered only until the shell exits. */
const MAX_STORED_LENGTH = 4096;
const PRIVATE = 0o600;

export class HistoryFile {
  /** Undefined if there is no file, or after it has failed. */
  #path: string | undefined;
  readonly #warn: (text: string) => void;

  /** `path` is "none" for no file, or undefined for the default. */
  constructor(path: string | undefined, warn: (text: string) => void) {
    this.#warn = warn;
    try {
      this.#path = path === "none" ? undefined : (path ?? join(homedir(), ".ringlet_history"));
    } catch {
      // A user without a home directory has no history file.
    }
  }

  /** Returns the stored lines, oldest first. */
  load(): string[] {
    let lines: string[] = [];
    this.#use((path) => {
      if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return;
      chmodSync(path, PRIVATE);
      const all = readFileSync(path, "utf8").split(/\r?\n/).filter(isStorable);
      lines = all.slice(-MAX_HISTORY_LINES);
      if (all.length > 2 * MAX_HISTORY_LINES) writeFileSync(path, `${lines.join("\n")}\n`);
    });
    return lines;
  }

  /** Appends a line, so that shells which run at the same time do not overwrite each other. */
  add(line: string): void {
    if (isStorable(line)) this.#use((path) => appendFileSync(path, `${line}\n`, { mode: PRIVATE }));
  }

  #use(work: (path: string) => void): void {
    const path = this.#path;
    try {
      if (path !== undefined) work(path);
    } catch (error) {
      this.#path = undefined;
      this.#warn(`the history is not saved: ${whyNot(path!, error)}. Give --history <path>`);
    }
  }
}

const isStorable = (line: string): boolean =>
  line !== "" && line.length <= MAX_STORED_LENGTH && !/(?!\t)\p{Cc}/u.test(line);
