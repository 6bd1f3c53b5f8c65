// Measures a command that the host has started, and that replies later.

import type { Runtime } from "../../base/runtime.ts";
import type { CommandRow } from "../../engine/command-table.ts";
import type { ClientState } from "../client-state.ts";
import type { CommandTimings } from "./command-timings.ts";
import { type CommandWords, listedWords, loggedWords, requestBytesOf } from "./logged-words.ts";
import { ReplyMeasurement } from "./reply-measurement.ts";

/** Commands that block the client although they lack the `blocking` flag. */
const WAITS: ReadonlySet<string> = new Set(["wait", "waitaof"]);

/** Commands that may write although they lack the `write` flag. */
const WRAPPERS: ReadonlySet<string> = new Set(["exec", "ringlet|once"]);

export class DeferredCommand extends ReplyMeasurement {
  readonly #timings: CommandTimings;
  readonly #session: ClientState;
  readonly #row: CommandRow;
  /** The words to log, or else the copy from which they are decoded if the command is logged. */
  readonly #words: string[] | undefined;
  readonly #routedWords: readonly Uint8Array[] | undefined;
  readonly #requestBytes: number;
  readonly #startMs: number;

  /** `startMs` is the time that the command has taken so far. */
  constructor(
    { timings, runtime }: { timings: CommandTimings; runtime: Runtime },
    session: ClientState,
    row: CommandRow,
    args: CommandWords,
    startMs: number,
  ) {
    super(runtime);
    this.#timings = timings;
    this.#session = session;
    this.#row = row;
    this.#routedWords = session.routedWords;
    session.routedWords = undefined;
    this.#words = this.#routedWords === undefined ? loggedWords(args) : undefined;
    this.#requestBytes = requestBytesOf(args);
    this.#startMs = startMs;
    this.resume();
  }

  get mayWrite(): boolean {
    return this.#row.write || WRAPPERS.has(this.#row.fullName);
  }

  finish(): void {
    const { fullName: name, facts } = this.#row;
    const isBlocking = facts.flags.includes("blocking") || WAITS.has(name);
    const ms = this.#startMs + (isBlocking ? 0 : this.ms);
    const { replyBytes } = this;
    const requestBytes = this.#requestBytes;
    this.#timings.count(name, ms);
    // The command inside RINGLET ONCE has its own entry in the slow log.
    if (name === "ringlet|once") return;
    if (!this.#timings.isNotable(ms, requestBytes, replyBytes)) return;
    const words = this.#words ?? loggedWords(listedWords(this.#routedWords!));
    this.#timings.report(this.#session, words, { ms, requestBytes, replyBytes, hasWaited: true });
  }
}
