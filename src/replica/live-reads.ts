/** The live queries of a replica. They follow the copy, and poll the server while it is not fresh. */
import { fromLatin1 } from "../base/latin1.ts";
import { type As, EXECUTE_OPTIONS, readOptions } from "../client/call-options.ts";
import type { LiveQuery } from "../client/live/live-api.ts";
import { LiveQueries } from "../client/live/live-queries.ts";
import { badArgument } from "../client/not-sent.ts";
import { wordsOf } from "../client/parsed-command.ts";
import type { NodeConnection } from "../client/pipelined-client.ts";
import { plainReply, type Reply } from "../client/plain-reply.ts";
import type { AnyFormat } from "../client/reply-format.ts";
import type { Command, LocalRead, Routing } from "./routing.ts";

export interface LiveReadsParts {
  readonly routing: Routing;
  /** Throws RingletError CLOSED. */
  readonly main: () => NodeConnection;
  /** Returns the copy's reply, or undefined if the server must run the read. */
  readonly read: (read: LocalRead) => unknown;
  readonly mayHaveExpired: (keys: readonly string[]) => boolean;
}

export class LiveReads {
  isWatched = false;
  readonly #parts: LiveReadsParts;
  readonly #queries = new LiveQueries((isNeeded) => {
    this.isWatched = isNeeded;
  });
  /** The changed keys of the commit that is being applied. */
  #changed: string[] = [];
  #ticks = 0;

  constructor(parts: LiveReadsParts) {
    this.#parts = parts;
  }

  /** Implements LiveSource.live(). */
  readonly create = (command: Command, options?: Partial<As<AnyFormat>>): LiveQuery<unknown> => {
    const { as } = readOptions(options, { as: EXECUTE_OPTIONS.as });
    const words = wordsOf(command);
    // The caller may change its arguments later.
    const copied = words.map((word, at) => (at === 0 || word === "" ? word : fromLatin1(word)));
    const read = this.#parts.routing.plan(copied);
    if (read === undefined) {
      throw badArgument(
        `this ${words[0]!.toUpperCase()} cannot be a live query of the replica, which needs a read that runs locally, with valid arguments and only keys under the prefixes: check the command, or run it with execute()`,
      );
    }
    const run = () => {
      const reply = this.#parts.read(read) as Reply | undefined;
      return reply === undefined ? this.#ask(read) : reply;
    };
    return this.#queries.create({ keys: read.keys, prefixes: [], as, words, run });
  };

  /** Records a changed key, for flush(). */
  note(key: string): void {
    if (this.isWatched) this.#changed.push(key);
  }

  /** Runs the queries whose keys have changed. */
  flush(): void {
    if (this.#changed.length !== 0) this.#queries.changed(this.#changed.splice(0));
  }

  /** Runs all queries. */
  changed(): void {
    this.#changed = [];
    this.#queries.changed();
  }

  /** Runs the queries whose replies can change without a commit. */
  tick(isFresh: boolean): void {
    if (!this.isWatched) return;
    const { mayHaveExpired } = this.#parts;
    if (isFresh) this.#queries.changed(this.#queries.keys.filter((key) => mayHaveExpired([key])));
    else if (++this.#ticks % POLL_TICKS === 0) this.changed();
  }

  #ask({ command }: LocalRead): Promise<Reply> {
    return new Promise((resolve) =>
      this.#parts.main().send(command, (value) => resolve(plainReply(value)), resolve),
    );
  }
}

/** Without a fresh copy, the server is asked at every second tick. */
const POLL_TICKS = 2;
