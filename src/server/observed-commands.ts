// Shows the commands that a client sends to the Raft log without dispatch to MONITOR, and to the
// command logs whose threshold is 0. Pipelines therefore stay in one log entry while they are observed.

import type { Runtime } from "../base/runtime.ts";
import { ReplyCounter } from "../codec/reply-counter.ts";
import { splitRequests } from "../engine/split-requests.ts";
import type { ClientState, CommandObserver } from "./client-state.ts";
import type { CommandTimings } from "./latency/command-timings.ts";
import { loggedRequest } from "./latency/logged-words.ts";
import type { Monitors } from "./monitors.ts";

export interface ObservingNode {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly monitors: Monitors;
  readonly timings: CommandTimings;
}

/** A command that has started. */
interface Started {
  /** Undefined if no log takes every command. */
  readonly words: readonly string[] | undefined;
  readonly requestBytes: number;
}

const PUSH = 62;

export class ObservedCommands implements CommandObserver {
  readonly #node: ObservingNode;
  readonly #session: ClientState;
  /** The commands of the last proposal, the number of those with a reply, and their start time. */
  #started: readonly Started[] = [];
  #answered = 0;
  #startedAt = 0;
  /** The number of the client's next commands that the monitors have already seen. */
  #shown = 0;
  readonly #counter = new ReplyCounter();
  #isInPush = false;
  #replyBytes = 0;

  constructor(node: ObservingNode, session: ClientState) {
    this.#node = node;
    this.#session = session;
  }

  starting(bytes: Uint8Array): void {
    const { monitors, timings, runtime } = this.#node;
    this.#takeBack();
    const requests = splitRequests(bytes);
    const shown = Math.min(this.#shown, requests.length);
    this.#shown -= shown;
    if (monitors.isActive) monitors.reportRequests(this.#session, requests, shown);
    this.#started = requests.map((request) => ({
      words: timings.logsAll ? loggedRequest(request) : undefined,
      requestBytes: request.length,
    }));
    this.#startedAt = runtime.monotonic();
  }

  showAhead(bytes: Uint8Array, remaining: number): void {
    const { monitors } = this.#node;
    this.#takeBack();
    if (monitors.isActive)
      monitors.reportRequests(this.#session, splitRequests(bytes), this.#shown);
    this.#shown = Math.max(this.#shown, remaining);
  }

  wasShown(): boolean {
    this.#takeBack();
    if (this.#shown === 0) return false;
    this.#shown--;
    return true;
  }

  sending(output: Uint8Array): void {
    const counter = this.#counter;
    for (let at = 0; at < output.length && this.#answered < this.#started.length;) {
      if (!counter.isWithinReply) this.#isInPush = output[at] === PUSH;
      const from = at;
      at = counter.advance(output, at, counter.count + 1);
      if (this.#isInPush) continue;
      this.#replyBytes += at - from;
      if (!counter.isWithinReply) this.#logNext();
    }
  }

  closed(): void {
    while (this.#answered < this.#started.length) this.#logNext();
  }

  #logNext(): void {
    const { timings, runtime } = this.#node;
    const { words, requestBytes } = this.#started[this.#answered++]!;
    const replyBytes = this.#replyBytes;
    this.#replyBytes = 0;
    if (words !== undefined) {
      const ms = runtime.monotonic() - this.#startedAt;
      timings.reportObserved(this.#session, words, { ms, requestBytes, replyBytes });
    }
    if (this.#answered !== this.#started.length) return;
    this.#started = [];
    this.#answered = 0;
  }

  /**
   * A client starts nothing while it waits for replies. So the commands that have no reply by now
   * were not run, and are the next in its input.
   */
  #takeBack(): void {
    this.#shown += this.#started.length - this.#answered;
    this.#started = [];
    this.#answered = 0;
  }
}
