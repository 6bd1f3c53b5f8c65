// A memcached client connection. It buffers incomplete requests, runs complete ones, and sends
// their replies in batches.

import { ABANDONED } from "../../base/outcome-texts.ts";
import { concat } from "../../codec/concat.ts";
import type { MemcachedRequests } from "../../codec/memcached.ts";
import { continuesLine, isInLongLine } from "../../codec/memcached-line.ts";
import type { MemcachedInvalid, MemcachedRequest } from "../../codec/memcached-message.ts";
import type { ByteStream } from "../../transport/stream.ts";
import { type BasicSession, ClientConnection, type ConnectionDoor } from "../client-connection.ts";
import { ClientOutput } from "../client-output.ts";
import { BINARY_HEADER_BYTES, isBinary, refuseBinary } from "./binary.ts";
import type { MemcachedCommands } from "./commands.ts";
import { ReplyBuffer } from "./reply-buffer.ts";
import type { Ran, Requester } from "./requester.ts";

/** The services that a connection needs from the memcached door. */
export interface MemcachedOwner extends ConnectionDoor<MemcachedConnection> {
  readonly commands: MemcachedCommands;
  /** Parses every complete request in `bytes`. */
  parse(bytes: Uint8Array): MemcachedRequests;
}

export class MemcachedConnection extends ClientConnection<BasicSession> implements Requester {
  readonly replies: ReplyBuffer;
  readonly output: ClientOutput;
  readonly #door: MemcachedOwner;
  /** Unparsed input. It is not parsed again until it has #neededBytes bytes. */
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  #neededBytes = 0;
  /** True if that input is a long line, which is not parsed again before its end. */
  #isInLongLine = false;
  /** Parsed requests. Those from #next on have not run yet. They occupy #queuedBytes bytes. */
  #requests: readonly (MemcachedRequest | MemcachedInvalid)[] = [];
  #next = 0;
  #queuedBytes = 0;
  /** Bytes still to be skipped, because they belong to a refused value. */
  #discard = 0;
  /** True until the first bytes have been parsed. */
  #isNew = true;
  keysDone = 0;
  /** True if no more requests will run. The connection closes once its replies are sent. */
  #ending = false;
  /** True if the client has closed its side of the connection. */
  #ended = false;
  /** Drops the request that is waiting for CLIENT PAUSE, if any. */
  #dropPaused: (() => void) | undefined;

  constructor(door: MemcachedOwner, stream: ByteStream, facts: BasicSession["facts"]) {
    super(door, stream, { facts, noEvict: false }, "memcached client");
    this.#door = door;
    this.output = new ClientOutput(door.memory, stream, this);
    this.replies = new ReplyBuffer((bytes) => this.write(bytes));
  }

  get pendingInputBytes(): number {
    const heldBytes = this.backendInputBytes + (this.stream.heldBytes ?? 0);
    return this.#pendingBytes + this.#queuedBytes + heldBytes;
  }

  override get stateBytes(): number {
    return this.replies.grownBytes;
  }

  /** True if the connection will close once the received requests are answered. */
  get isFinishing(): boolean {
    return this.#ended;
  }

  mustWait(bytes?: number): boolean {
    const { output, replies } = this;
    const limitBytes = this.#door.memory.limits.outputLimitBytes;
    return output.mustWait(bytes) || output.pendingBytes + replies.length > limitBytes;
  }

  protected get isEnding(): boolean {
    return this.#ending;
  }

  ended(): void {
    this.#ended = true;
    if (!this.isStopping) this.#dropPaused?.();
    if (!this.waiting && !this.isHeldByProxy) this.#end();
  }

  awaitPause(drop: (() => void) | undefined): void {
    this.#dropPaused = drop;
    this.setBlocked(drop !== undefined);
    if (this.isClosed || (this.#ended && !this.isStopping)) drop?.();
  }

  protected forget(): void {
    this.#dropPaused?.();
    this.#setPending([], 0);
    this.#setQueued(0);
    this.#requests = [];
  }

  /** Answers the received requests, then closes the connection. */
  finish(): void {
    this.ended();
  }

  /** Closes the connection, either after sending the pending replies or immediately. */
  kill(afterReplies: boolean): void {
    if (this.isClosed) return;
    this.#ending = true;
    if (afterReplies) this.#end();
    else this.stream.destroy();
  }

  protected take(bytes: Uint8Array): void {
    const skipped = Math.min(this.#discard, bytes.length);
    this.#discard -= skipped;
    const rest = skipped === 0 ? bytes : bytes.subarray(skipped);
    if (rest.length === 0) return;
    if (this.waiting || this.#pendingBytes !== 0) {
      this.#pending.push(rest.slice());
      this.#setPending(this.#pending, this.#pendingBytes + rest.length);
      this.#isInLongLine &&= continuesLine(rest, this.#pendingBytes);
      if (this.#isInLongLine) this.#neededBytes = this.#pendingBytes + 1;
      if (this.waiting) this.pauseWhileWaiting(this.#pendingBytes);
      else if (this.#pendingBytes >= this.#neededBytes) this.#advance();
      return;
    }
    this.#read(rest);
    this.#advance();
    if (this.#next < this.#requests.length) this.#keepRequests(rest);
  }

  /** Parses the complete requests in `bytes`, and buffers the rest. */
  #read(bytes: Uint8Array): void {
    if (this.#isNew && isBinary(bytes)) {
      this.#readBinary(bytes);
      return;
    }
    this.#isNew = false;
    const { requests, end, status, wanted, discard, error } = this.#door.parse(bytes);
    this.#requests = requests;
    this.#next = 0;
    this.#discard = discard;
    if (status === "incomplete") {
      const rest = bytes.slice(end);
      this.#setPending([rest], rest.length);
      this.#neededBytes = rest.length + wanted;
      this.#isInLongLine = isInLongLine(rest);
    } else if (error !== null) {
      // The rest of the input cannot be parsed, so reply with an error and close.
      this.#requests = [
        ...requests,
        { command: "invalid", error, reply: TOO_LONG, line: NOTHING },
        QUIT,
      ];
    }
  }

  /**
   * Replies in the binary protocol that it is not supported, once the request header is complete.
   */
  #readBinary(bytes: Uint8Array): void {
    if (bytes.length >= BINARY_HEADER_BYTES) {
      this.write(refuseBinary(bytes));
      this.#requests = [QUIT];
      this.#next = 0;
    } else {
      this.#setPending([bytes.slice()], bytes.length);
      this.#neededBytes = BINARY_HEADER_BYTES;
    }
  }

  /** Runs parsed requests and parses more input, until the client has to wait. */
  #advance(): void {
    this.#door.updateClock();
    while (!this.waiting && !this.#ending && !this.isClosed) {
      if (this.isHalted && this.keysDone === 0) break;
      const request = this.#requests[this.#next];
      if (request === undefined) {
        this.#requests = [];
        this.#next = 0;
        this.#setQueued(0);
        if (this.#pendingBytes === 0 || this.#pendingBytes < this.#neededBytes) break;
        const bytes = concat(this.#pending);
        this.#setPending([], 0);
        this.#neededBytes = 0;
        this.#read(bytes);
        this.#setQueued(bytes.length);
        continue;
      }
      const checked = this.origin?.untilChecked();
      if (checked !== undefined) {
        this.#waitFor(checked.then(() => "held"));
        break;
      }
      if (this.origin?.isGone) {
        this.#end();
        break;
      }
      if (this.mustWait()) {
        this.hold(this.#pendingBytes);
        break;
      }
      const ran = this.#door.commands.run(request, this);
      if (ran instanceof Promise) this.#waitFor(ran);
      else this.#done(ran);
    }
    this.replies.flush();
    if (this.stateBytes === 0) return;
    const { memory } = this.#door;
    if (!memory.hasSpareMemory) this.replies.shrink();
    memory.countInput(this);
  }

  #done(ran: Ran): void {
    switch (ran) {
      case "answered":
        this.#next++;
        return;
      case "held":
        if (this.mustWait()) this.hold(this.#pendingBytes);
        return;
      case "quit":
        this.#ending = true;
        this.#end();
    }
  }

  #waitFor(ran: Promise<Ran>): void {
    this.isWaiting = true;
    this.pauseWhileWaiting(this.#pendingBytes);
    ran
      .then((outcome) => {
        this.isWaiting = false;
        if (this.isClosed) return;
        if (outcome === "answered") this.origin?.noteAnswer();
        this.#done(outcome);
        this.resume();
      })
      .catch((error: unknown) => this.giveUp(error));
  }

  protected resume(): void {
    this.#advance();
    if (this.waiting || this.isClosed) return;
    this.resumeReading();
    if (this.#ended && !this.#ending) this.#end();
  }

  /**
   * Parses waiting requests again from a copy, because they point into a buffer that the stream
   * reuses.
   */
  #keepRequests(bytes: Uint8Array): void {
    const copy = bytes.slice();
    const run = this.#next;
    this.#requests = this.#door.parse(copy).requests;
    this.#next = run;
    this.#setQueued(copy.length);
  }

  get #hasUnrunInput(): boolean {
    return this.#next < this.#requests.length || this.#pendingBytes + this.origin!.heldBytes !== 0;
  }

  #end(): void {
    const isAbandoned = !this.#ending && this.origin?.isGone === true && this.#hasUnrunInput;
    this.#ending = true;
    this.replies.flush();
    if (isAbandoned) this.write(new TextEncoder().encode(`SERVER_ERROR ${ABANDONED}\r\n`));
    this.stream.end();
  }

  #setPending(parts: Uint8Array[], bytes: number): void {
    this.#pending = parts;
    this.#pendingBytes = bytes;
    this.#door.memory.countInput(this);
  }

  #setQueued(bytes: number): void {
    if (bytes === this.#queuedBytes) return;
    this.#queuedBytes = bytes;
    this.#door.memory.countInput(this);
  }
}

const QUIT: MemcachedRequest = { command: "quit" };
const TOO_LONG = "CLIENT_ERROR line too long";
const NOTHING = new Uint8Array(0);
