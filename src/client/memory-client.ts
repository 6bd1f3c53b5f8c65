// An in-process client. It implements the ByteStream that the RESP door reads from, so it needs no
// socket.

import { RingletError } from "../base/errors.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import type { RequestLimits } from "../codec/request-writer.ts";
import type { ClosingReason } from "../transport/closing.ts";
import type { ByteStream, StreamHandler } from "../transport/stream.ts";
import { Call } from "./call.ts";
import { DirectReader, NULL, UNREAD } from "./direct-reader.ts";
import { PipelinedClient, type Waiter } from "./pipelined-client.ts";
import { RequestBuffer } from "./request-buffer.ts";
import type { Commands } from "./transaction.ts";

export interface MemoryClientParts {
  readonly codec: ClientCodec;
  /** The door's request limits. They are read on every use because settings can change. */
  readonly limits: RequestLimits;
  /**
   * The client address that the door sees. Defaults to the address of the embedding application.
   */
  readonly remoteAddress?: string;
  /** If true, all commands form one request. If any command cannot be sent, none is run. */
  readonly isWhole?: boolean;
  /** Checks whether the remote client for which the commands are sent is still connected. */
  readonly probePeer?: ByteStream["probePeer"];
}

/**
 * The address of the embedding application, as seen by the door and its checks for remote clients.
 */
const EMBEDDED = "unix:embedded";

/** The message of the CLOSED error for a command that a shutdown has left unanswered. */
export const NOT_RUN = "the node is shutting down; the command was not run";

export class MemoryClient extends PipelinedClient implements ByteStream {
  readonly remoteAddress: string;
  readonly localAddress = EMBEDDED;
  readonly probePeer: ByteStream["probePeer"];
  #unreadBytes = 0;
  #handler: StreamHandler | undefined;
  protected readonly limits: RequestLimits;
  readonly #isWhole: boolean;
  /** Holds the requests of calls until they are sent. The door copies those that it must retain. */
  #buffer: RequestBuffer | undefined;
  readonly #reader = new DirectReader();
  #isPaused = false;
  #isStopping = false;

  constructor(parts: MemoryClientParts) {
    const { codec, limits, remoteAddress = EMBEDDED, isWhole = false } = parts;
    super(codec);
    const { probePeer } = parts;
    this.probePeer = probePeer && (() => this.#hangUpUnless(probePeer()));
    this.#isWhole = isWhole;
    this.limits = limits;
    this.remoteAddress = remoteAddress;
  }

  get bufferedBytes(): number {
    return this.#unreadBytes;
  }

  protected get isReady(): boolean {
    return !this.#isPaused;
  }

  sendCall(commands: Commands, call: Waiter): boolean {
    if (this.isClosed) return false;
    this.#buffer ??= new RequestBuffer();
    const buffer = this.#buffer;
    if (commands.length === 1) {
      const request = buffer.write(commands[0]!);
      if (request !== undefined) this.sendWritten(request, call);
      return request !== undefined;
    }
    const requests: Uint8Array[] = [];
    for (const command of commands) {
      const request = buffer.write(command);
      if (request === undefined) return false;
      requests.push(request);
    }
    this.sendAllWritten(requests, call);
    return true;
  }

  protected override join(requests: readonly Uint8Array[]): Uint8Array {
    return this.#buffer?.join(requests) ?? super.join(requests);
  }

  protected override delivered(): void {
    this.#buffer?.clear();
  }

  protected deliver(requests: Uint8Array): void {
    this.#handler?.received(requests);
  }

  protected override refuse(error: RingletError, failed: Waiter["failed"]): void {
    if (this.#isWhole) this.fail(error);
    failed(error);
  }

  protected lost(): RingletError {
    return new RingletError(
      "CLOSED",
      "the node or its connection was closed; the command may have been run",
    );
  }

  protected gone(): void {
    this.#handler?.closed();
  }

  /** Reports how many received bytes the application has not consumed yet. */
  noteUnread(bytes: number): void {
    const hasDrained = bytes === 0 && this.#unreadBytes !== 0;
    this.#unreadBytes = bytes;
    if (hasDrained) this.reportDrained();
  }

  protected reportDrained(): void {
    void Promise.resolve().then(() => this.isClosed || this.#handler?.drained());
  }

  async #hangUpUnless(probed: Promise<boolean>): Promise<boolean> {
    const isConnected = await probed;
    if (!isConnected) this.hangUp();
    return isConnected;
  }

  // ---- ByteStream, called by the door -----------------------------------------------------------

  start(handler: StreamHandler): void {
    this.#handler = handler;
    if (this.isClosed) handler.closed();
  }

  write(bytes: Uint8Array): void {
    let at = 0;
    while (at < bytes.length) {
      const call = this.nextWaiter;
      if (!(call instanceof Call)) break;
      const reply = this.#reader.read(bytes, at, call.format);
      if (reply === UNREAD) break;
      const isNull = bytes[at] === NULL;
      at = this.#reader.end;
      this.skipWaiter();
      call.take(reply, isNull);
    }
    if (at === bytes.length) this.compact();
    else this.take(at === 0 ? bytes : bytes.subarray(at));
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.schedule();
  }

  explain(why: ClosingReason): void {
    this.#isStopping ||= why === "stopping";
  }

  end(): void {
    if (this.#isStopping) this.fail(new RingletError("CLOSED", NOT_RUN));
    else this.hangUp();
  }

  destroy(): void {
    this.hangUp();
  }
}
