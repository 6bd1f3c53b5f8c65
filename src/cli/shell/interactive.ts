// The interactive shell of `ringlet cli`. Ctrl-C arrives as a key and not as a signal, on every
// operating system.

import { clearLine, clearScreenDown, createInterface, cursorTo, moveCursor } from "node:readline";
import { splitCommand } from "../../client/text/bytes.ts";
import { mayHoldSecret } from "../../client/text/secrets.ts";
import { helpFor } from "../../client/text/syntaxes.ts";
import { paintOf } from "../output/colours.ts";
import { CannotAskError } from "../refusals.ts";
import { keyword } from "./client-state.ts";
import { complete, hintFor, SYNTAXES, startsWithCommand } from "./hints.ts";
import { HistoryFile, MAX_HISTORY_LINES } from "./history.ts";
import type { Output } from "./output.ts";
import type { Session } from "./session.ts";

/** Longer lines have no hint, so that pasting them takes linear time. */
const MAX_HINTED_LENGTH = 500;

export class Shell {
  readonly #session: Session;
  readonly #output: Output;
  readonly #history: HistoryFile;
  /** Where the prompt is shown, also if the replies are redirected. */
  readonly #screen = process.stdout.isTTY ? process.stdout : process.stderr;
  readonly #canEdit = this.#screen.isTTY === true && process.env.TERM !== "dumb";
  readonly #editor;
  /** The lines that were typed or pasted while a command was running. */
  #lines: string[] = [];
  #wake: (() => void) | undefined;
  #isPrompting = false;
  #hasHint = false;
  #isClosed = false;

  constructor(session: Session, output: Output, historyPath: string | undefined) {
    this.#session = session;
    this.#output = output;
    this.#history = new HistoryFile(historyPath, (text) => output.note(text));
    this.#editor = createInterface({
      input: process.stdin,
      output: this.#screen,
      terminal: this.#canEdit,
      prompt: "",
      completer: complete,
      history: this.#history.load().reverse(),
      historySize: MAX_HISTORY_LINES,
    });
    this.#editor.on("history", (lines) => {
      if (mayHoldSecret(lines[0] ?? "")) lines.shift();
    });
    this.#editor.on("line", (line) => {
      this.#isPrompting = false;
      this.#editor.setPrompt("");
      this.#lines.push(line);
      this.#wake?.();
    });
    this.#editor.on("close", () => {
      this.#isClosed = true;
      this.#wake?.();
    });
    // Without line editing, and after Ctrl-D, the terminal sends a signal.
    for (const source of [this.#editor, process]) source.on("SIGINT", () => this.#interrupt());
    process.stdin.prependListener("keypress", () => this.#eraseHint());
    process.stdin.on("keypress", () => this.#showHint());
    output.around = (write) => this.#abovePrompt(write);
  }

  /** Resolves when the user has left the shell. */
  async run(): Promise<void> {
    for (;;) {
      if (this.#lines.length === 0 && !this.#isClosed) {
        this.#prompt();
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
      const line = this.#lines.shift();
      if (line === undefined || /^\s*(?:quit|exit)\s*$/i.test(line)) break;
      await this.#runLine(line);
    }
    if (this.#isPrompting) this.#screen.write("\n");
    this.#isPrompting = false;
    this.#editor.close();
  }

  async #runLine(line: string): Promise<void> {
    // A line that is no command may be a password that was typed in the wrong place.
    if (startsWithCommand(line) && !mayHoldSecret(line)) this.#history.add(line);
    let args: string[];
    try {
      args = splitCommand(line);
    } catch (error) {
      this.#output.note((error as Error).message);
      return;
    }
    const name = keyword(args);
    if (name === "help" || name === "?") {
      this.#screen.write(`${helpFor(SYNTAXES, args.slice(1).join(" "))}\n`);
    } else if (name === "clear" && this.#canEdit) {
      cursorTo(this.#screen, 0, 0);
      clearScreenDown(this.#screen);
    } else if (args.length > 0) {
      await this.#session.run(args).catch((error: unknown) => {
        if (!(error instanceof CannotAskError)) throw error;
        this.#output.note(error.message);
      });
    }
  }

  #prompt(): void {
    const { at, state } = this.#session;
    const database = state.database === 0 ? "" : `[${state.database}]`;
    const transaction = state.isTransactionLost ? "(TX lost)" : state.queued ? "(TX)" : "";
    this.#editor.setPrompt(`${at}${database}${transaction}> `);
    this.#editor.prompt(true);
    this.#isPrompting = true;
    this.#showHint();
  }

  /** Stops the running command, or else clears the line, or else leaves the shell. */
  #interrupt(): void {
    const hasText = this.#editor.line !== "";
    this.#lines = [];
    if (hasText && !this.#isClosed) {
      this.#editor.write(null, { ctrl: true, name: "e" });
      this.#editor.write(null, { ctrl: true, name: "u" });
    }
    if (!this.#session.interrupt() && !hasText) this.#editor.close();
  }

  #abovePrompt(write: () => void): void {
    if (!this.#isPrompting) {
      write();
      return;
    }
    const { rows } = this.#editor.getCursorPos();
    if (this.#canEdit) {
      moveCursor(this.#screen, 0, -rows);
      cursorTo(this.#screen, 0);
      clearScreenDown(this.#screen);
    } else this.#screen.write("\n");
    write();
    // The editor moves up by the rows of its line before it draws the line again.
    this.#screen.write("\n".repeat(rows));
    queueMicrotask(() => this.#isPrompting && this.#prompt());
  }

  #showHint(): void {
    const { line, cursor } = this.#editor;
    if (!this.#canEdit || !this.#isPrompting || this.#isClosed) return;
    if (cursor !== line.length || line.length > MAX_HINTED_LENGTH) return;
    const free = (this.#screen.columns || 80) - this.#editor.getCursorPos().cols - 1;
    const hint = hintFor(line).slice(0, Math.max(free, 0));
    if (hint === "") return;
    this.#screen.write(paintOf(this.#screen)("dim", hint));
    moveCursor(this.#screen, -hint.length, 0);
    this.#hasHint = true;
  }

  #eraseHint(): void {
    if (this.#hasHint) clearLine(this.#screen, 1);
    this.#hasHint = false;
  }
}
