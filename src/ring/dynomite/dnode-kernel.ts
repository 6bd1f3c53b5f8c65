/**
 * Connects unencrypted dnode connections to the kernel's fast paths. The kernel builds requests for
 * Dynomite nodes, counts their responses, and serves simple requests from peers, all in batches.
 */

import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { AnswerMany, BulkRequests } from "../../link/dnode/bulk.ts";
import type { DnodeSession } from "../../link/dnode/dialled-connection.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { CONTEXT } from "../../store/kernel/kernel.ts";
import { LINK, LINK_FLAG } from "../../store/kernel/kernel-ring.ts";

export interface DnodeKernelParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly clock: { now(): number };
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  /** Schedules a flush of pending output at the end of this event loop turn. */
  touch(): void;
}

/** Number of bytes that the kernel may read past the end of its input. */
const SLACK_BYTES = 64;
/** Maximum number of input bytes passed to the kernel in one call. */
const MOST_INPUT_BYTES = 1024 * 1024;
/** Fraction of maxLinkQueueBytes above which the kernel leaves a link to the host. */
const FULL_QUEUE = 0.5;

const NOTHING = { count: 0, end: 0 } as const;

export class DnodeKernel {
  readonly #parts: DnodeKernelParts;
  readonly #sessions = new Map<number, DnodeSession>();
  /** Address of the kernel context, or 0 before the first use. */
  #context = 0;

  constructor(parts: DnodeKernelParts) {
    this.#parts = parts;
  }

  /** Called when a connection to a Dynomite node in this datacenter has opened. */
  opened(session: DnodeSession): void {
    const { kernel } = this.#parts.store;
    const { link } = session;
    if (session.isEncrypted || kernel.dnodeOpen(link) >>> 0 === 0) return;
    this.#sessions.set(link, session);
    session.makeInBulk(this.#requestsOf(link));
  }

  closed({ link }: DnodeSession): void {
    if (!this.#sessions.delete(link)) return;
    this.#parts.store.kernel.dnodeClose(link);
    this.#parts.touch();
  }

  /** Sends the requests that the kernel has queued. */
  flushAll(): void {
    for (const session of this.#sessions.values()) this.#flush(session);
  }

  /** Serves GET and SET requests from peers, in order of arrival. */
  answerMany: AnswerMany = (input, send) => {
    const { store, clock } = this.#parts;
    const { kernel, memory } = store;
    let count = 0;
    let end = 0;
    store.setNow(clock.now());
    while (end < input.length) {
      const rest = input.subarray(end);
      const at = this.#place(rest);
      if (at === 0) break;
      const answered = kernel.dnodeRequests(this.#context, at, rest.length) >>> 0;
      if (answered === 0) break;
      count += answered;
      end += this.#field(CONTEXT.consumed) - at;
      const output = this.#field(CONTEXT.output);
      send(memory.bytes.subarray(output, output + this.#field(CONTEXT.outLength)));
    }
    return { count, end };
  };

  #requestsOf(link: number): BulkRequests {
    const { kernel } = this.#parts.store;
    return {
      takeAnswers: (input, firstId, most) => {
        const at = this.#place(input);
        if (at === 0) return NOTHING;
        const { length } = input;
        const count = kernel.dnodeAnswers(this.#context, link, at, length, firstId, most) >>> 0;
        if (count !== 0) this.#parts.touch();
        return { count, end: this.#field(CONTEXT.consumed) - at };
      },
      answer: (payload) => {
        const at = this.#place(payload);
        kernel.dnodeAnswer(link, at, at === 0 ? 0 : payload.length);
        this.#parts.touch();
      },
      unanswered: (count) => {
        for (let i = 0; i < count; i++) kernel.dnodeAnswer(link, 0, 0);
        this.#parts.touch();
      },
      flush: () => {
        const session = this.#sessions.get(link);
        if (session !== undefined) this.#flush(session);
      },
      continueAt: (id) => kernel.dnodeNextId(link, id),
    };
  }

  #flush(session: DnodeSession): void {
    const { runtime, store, settings } = this.#parts;
    const { kernel, memory } = store;
    const { link } = session;
    const length = kernel.linkSeal(link) >>> 0;
    if (length !== 0) {
      const words = kernel.linkAddress(link) >>> 2;
      const outbox = memory.words[words + LINK.outbox]!;
      const count = memory.words[words + LINK.unsent]!;
      const deadlineMs = runtime.monotonic() + settings.get("requestTimeoutMs");
      session.sendBulk(memory.bytes.subarray(outbox, outbox + length), count, deadlineMs);
      kernel.linkFlushed(link);
    }
    const isFull = session.bufferedBytes > FULL_QUEUE * settings.get("maxLinkQueueBytes");
    kernel.linkSettle(link, isFull ? LINK_FLAG.full : 0);
  }

  /**
   * Copies bytes into the kernel's input buffer and returns their address. Returns 0 if the input
   * is too large or there is not enough memory.
   */
  #place(bytes: Uint8Array): number {
    if (bytes.length > MOST_INPUT_BYTES) return 0;
    const { kernel, memory } = this.#parts.store;
    if (this.#context === 0) this.#context = kernel.contextOpen() >>> 0;
    if (this.#context === 0) return 0;
    const at = kernel.inputReserve(this.#context, bytes.length + SLACK_BYTES) >>> 0;
    if (at !== 0) memory.bytes.set(bytes, at);
    return at;
  }

  #field(index: number): number {
    return this.#parts.store.memory.words[(this.#context >>> 2) + index]!;
  }
}
