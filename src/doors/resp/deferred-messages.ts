// Keeps PUBLISH from ending a cluster's pipeline. The messages of a section of the input are removed,
// so that the commands around them are replicated together. Each message is published when the
// replies to all earlier commands pass on their way to the client, and its reply is inserted there.

import { ABANDONED } from "../../base/outcome-texts.ts";
import { concat } from "../../codec/concat.ts";
import { ReplyCounter } from "../../codec/reply-counter.ts";
import { RespWriter } from "../../codec/resp-writer.ts";
import type { LateWrite } from "../../engine/kernel-driver.ts";
import type { Origin } from "../../engine/origin.ts";
import { RequestWalker } from "./request-walker.ts";

const PUSH = 62;
const ERROR = 45;

/** The offsets of a PUBLISH request in its section, and the number of other commands before it. */
export interface MessagePosition {
  readonly start: number;
  readonly end: number;
  readonly after: number;
}

export class DeferredMessages {
  /** The requests of the section without its messages. */
  readonly commands: Uint8Array;
  /** The number of deferred PUBLISH requests, and their total size in bytes. */
  readonly count: number;
  readonly bytes: number;
  /** The size of the input after the section. It must not run before the last message. */
  laterBytes: number;
  readonly #messages: { readonly request: Uint8Array; readonly after: number }[] = [];
  readonly #publish: (request: Uint8Array) => Uint8Array;
  /** The index of the next message, and the number of commands that have been answered. */
  #next = 0;
  #answered = 0;
  readonly #counter = new ReplyCounter();
  #isInPush = false;
  readonly #origin: Origin | undefined;
  /** True once a command of the section has been answered with an error. */
  #hasFailed = false;

  /** Copies the section. `publish` runs the request of a message, and returns its reply. */
  constructor(
    section: Uint8Array,
    messages: readonly MessagePosition[],
    laterBytes: number,
    publish: (request: Uint8Array) => Uint8Array,
    origin?: Origin,
  ) {
    this.#origin = origin;
    this.count = messages.length;
    this.bytes = messages.reduce((sum, { start, end }) => sum + end - start, 0);
    this.laterBytes = laterBytes;
    this.#publish = publish;
    // The commands move together at the start of the copy, and the messages move to its end.
    const copy = new Uint8Array(section.length + this.bytes);
    copy.set(section);
    let removed = 0;
    for (const [index, { start, end, after }] of messages.entries()) {
      const at = section.length + removed;
      copy.copyWithin(at, start, end);
      this.#messages.push({ request: copy.subarray(at, at + end - start), after });
      removed += end - start;
      copy.copyWithin(end - removed, end, messages[index + 1]?.start ?? section.length);
    }
    this.commands = copy.subarray(0, section.length - removed);
  }

  /** True once the last message has been published. */
  get isDone(): boolean {
    return this.#next === this.count;
  }

  /** True if all commands before the next message have been answered. */
  get isDue(): boolean {
    return this.#messages[this.#next]?.after === this.#answered;
  }

  /** Publishes the messages that are due after this output, and returns it with their replies. */
  pass(replies: Uint8Array): Uint8Array {
    // The delivery to subscribers may reuse the memory of `replies`.
    const output = new Uint8Array(replies);
    const counter = this.#counter;
    const parts: Uint8Array[] = [];
    let from = 0;
    for (let at = 0; !this.isDone;) {
      if (this.isDue) {
        parts.push(output.subarray(from, at), this.#publishNext());
        from = at;
        continue;
      }
      if (at === output.length) break;
      if (!counter.isWithinReply) {
        this.#isInPush = output[at] === PUSH;
        this.#hasFailed ||= output[at] === ERROR;
      }
      at = counter.advance(output, at, counter.count + 1);
      if (!this.#isInPush && !counter.isWithinReply) this.#answered++;
    }
    return parts.length === 0 ? output : concat([...parts, output.subarray(from)]);
  }

  /** Reads a reply in place of a client that has gone, so that its writes are still announced. */
  async drain(first: LateWrite | Promise<LateWrite>): Promise<void> {
    const writer = new RespWriter();
    for (let write = await first; ; write = await write.rest.next()) {
      write(writer);
      this.pass(writer.view());
      writer.clear();
      if (this.isDone || write.rest === undefined) return write.rest?.abandon();
    }
  }

  /** Publishes the remaining messages, if all commands have started but no reply will arrive. */
  flush(): void {
    while (!this.isDone) this.#publishNext();
  }

  /** Puts the remaining messages back into input that starts with the first unanswered request. */
  restore(unrun: Uint8Array): Uint8Array {
    const requests = new RequestWalker(unrun);
    const parts: Uint8Array[] = [];
    let at = 0;
    let passed = this.#answered;
    for (const { request, after } of this.#messages.slice(this.#next)) {
      const from = at;
      for (; passed < after; passed++) at = requests.endOf(at);
      parts.push(unrun.subarray(from, at), request);
    }
    return concat([...parts, unrun.subarray(at)]);
  }

  #publishNext(): Uint8Array {
    const { request } = this.#messages[this.#next++]!;
    // The messages of a client that has given up announce its writes, unless those were dropped.
    const isDropped = this.#hasFailed && this.#origin?.isGone === true;
    return isDropped ? new TextEncoder().encode(`-${ABANDONED}\r\n`) : this.#publish(request);
  }
}
