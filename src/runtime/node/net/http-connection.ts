/**
 * Passes the input of a socket to node:http one request at a time. node:http starts every pipelined
 * request as soon as it has arrived, and cannot be stopped within a chunk, which may hold thousands.
 * Here they wait as raw bytes, in the clients' account, until the previous response has been sent.
 */

import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { isLoopback } from "../../../base/host-port.ts";
import type { ResponseSocket } from "../../../doors/admin-http/page.ts";
import { type RequestAccount, RequestMemory } from "../../../doors/http-api/request-memory.ts";
import { afterTurn } from "../after-turn.ts";
import { performance } from "../real-time.ts";
import { RequestEnd } from "./request-end.ts";
import { hostPort, queuedInHandle } from "./tcp-stream.ts";

/** What a connection waits for. "first" is the first byte of the first request. */
export type Stage = "first" | "head" | "body" | "response" | "next";

/** Reading pauses once this much input waits. */
const MAX_WAITING_BYTES = 64 * 1024;
/**
 * The same limit while the budget has free space. A close is visible only after all earlier input,
 * and a closed client must not take an element. The socket buffers of both ends hold less.
 */
const MAX_SPARE_BYTES = 16 * 1024 * 1024;
/** The estimated memory of a chunk apart from its bytes. */
const CHUNK_BYTES = 256;
const [CR, LF] = [13, 10];
const BLANK_LINE = Buffer.from("\n\r\n");

export class HttpConnection extends Duplex implements ResponseSocket {
  readonly socket: Socket;
  /** The client's "host:port". */
  readonly address: string;
  readonly isLocal: boolean;
  stage: Stage = "first";
  /** The number of tick() calls since the request began to arrive, or the previous one ended. */
  ticks = 0;
  quietSince = performance.now();
  firstRequestAt: number | undefined;
  /** The response in progress. */
  response: ServerResponse | undefined;
  readonly #account: RequestAccount;
  readonly #memory: RequestMemory;
  /** The input that the parser has not seen, and its estimated memory. */
  #input: Buffer[] = [];
  #inputBytes = 0;
  #request: IncomingMessage | undefined;
  #end: RequestEnd | undefined;
  /** The rest of a body whose length is declared. */
  #bodyBytes = 0;
  #isFeeding = false;
  #isReading = true;
  #hasPeerEnded = false;

  constructor(socket: Socket, account: RequestAccount) {
    super({ decodeStrings: false });
    this.socket = socket;
    this.address = hostPort(socket.remoteAddress, socket.remotePort);
    this.isLocal = isLoopback((socket.remoteAddress ?? "").replace(/^::ffff:/i, ""));
    this.#account = account;
    this.#memory = new RequestMemory(account);
    socket.on("data", this.#received).on("end", this.#peerEnded);
    socket.on("error", () => {}).on("close", () => this.destroy());
    this.on("resume", this.#feed);
  }

  /** Must be called for each request that the parser reports. Returns the signal for its end. */
  begin(request: IncomingMessage, response: ServerResponse): RequestEnd {
    // Only a parser that accepts lines without a carriage return can report two requests at once.
    if (this.response !== undefined) this.destroy();
    const end = new RequestEnd();
    if (this.destroyed) end.abort();
    this.#request = request;
    this.response = response;
    this.#end = end;
    this.#bodyBytes = Number(request.headers["content-length"] ?? 0);
    this.stage = "body";
    response.on("finish", this.#sent);
    if (this.#hasPeerEnded) this.#endUnlessAnswered();
    return end;
  }

  /** Returns the socket, with its unread input, for another protocol. */
  upgrade(): Socket {
    const { socket } = this;
    this.stopParsing();
    socket.off("data", this.#received).off("end", this.#peerEnded).pause();
    if (this.#input.length !== 0) socket.unshift(Buffer.concat(this.#input));
    this.#dropInput();
    this.emit("upgraded");
    return socket;
  }

  /** True between two requests. */
  get isIdle(): boolean {
    return this.stage === "next" && this.#input.length === 0;
  }

  /** Passes no more input to the parser. */
  stopParsing(): void {
    this.stage = "response";
  }

  /** Must be called periodically. */
  tick(): void {
    this.ticks++;
    if (!this.#isReading) this.#countInput();
  }

  writeProgress(): number {
    return queuedInHandle(this.socket);
  }

  /** Deno's node:http calls it on every connection. HttpConnections enforces the timeouts. */
  setTimeout(): this {
    return this;
  }

  /** Closes the connection after its output. node:http calls it after the last response. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  readonly #received = (chunk: Buffer): void => {
    this.#input.push(chunk);
    this.#inputBytes += chunk.length + CHUNK_BYTES;
    this.#feed();
  };

  readonly #feed = (): void => {
    if (this.#isFeeding) return;
    this.#isFeeding = true;
    while (this.#input.length !== 0 && this.#mayFeed) {
      const part = this.#takePart();
      const isBlank = part[0] === CR || part[0] === LF;
      if (this.stage === "first" || (this.stage === "next" && !isBlank)) this.#enter("head");
      // push() could deliver the part later, when it is too late to hold back the next one.
      this.emit("data", part);
      if (this.stage === "body" && this.#request!.complete) this.#requestArrived();
    }
    this.#isFeeding = false;
    this.#countInput();
  };

  get #mayFeed(): boolean {
    return this.stage !== "response" && this.writable && !this.isPaused();
  }

  /** Removes the input up to the next place at which a request can end. */
  #takePart(): Buffer {
    const chunk = this.#input[0]!;
    const length = Math.min(chunk.length, this.#bodyBytes || blankLineEnd(chunk));
    if (this.#bodyBytes !== 0) this.#bodyBytes -= length;
    if (length < chunk.length) {
      this.#input[0] = chunk.subarray(length);
      this.#inputBytes -= length;
      return chunk.subarray(0, length);
    }
    this.#inputBytes -= length + CHUNK_BYTES;
    return this.#input.shift()!;
  }

  #countInput(): void {
    const bytes = this.#inputBytes;
    this.#memory.set(bytes);
    const isReading =
      bytes < MAX_WAITING_BYTES || (bytes < MAX_SPARE_BYTES && this.#account.isHalfEmpty);
    if (isReading === this.#isReading) return;
    this.#isReading = isReading;
    if (isReading) this.socket.resume();
    else this.socket.pause();
  }

  #dropInput(): void {
    this.#input = [];
    this.#inputBytes = 0;
    this.#isReading = true;
    this.#memory.set(0);
  }

  #enter(stage: Stage): void {
    this.stage = stage;
    this.ticks = 0;
  }

  /** A refusal can be sent before the whole request has arrived. */
  #requestArrived(): void {
    this.#request = undefined;
    this.#enter(this.response === undefined ? "next" : "response");
  }

  readonly #sent = (): void => {
    this.response = undefined;
    this.quietSince = performance.now();
    this.#end!.abort();
    this.#end = undefined;
    if (this.stage === "response") this.#enter("next");
    // A long pipeline must not keep the event loop from other clients.
    if (this.#input.length !== 0) afterTurn(this.#feed);
    if (this.#hasPeerEnded) this.#endUnlessAnswered();
  };

  readonly #peerEnded = (): void => {
    this.#hasPeerEnded = true;
    if (this.#input.length === 0) this.push(null);
    else this.#endUnlessAnswered();
  };

  /**
   * A client that has closed its side may still read the responses to its pipeline. It may also be
   * gone, so the first request that has to wait is cancelled, and the later ones are not run.
   */
  #endUnlessAnswered(): void {
    const { response, quietSince } = this;
    afterTurn(() =>
      afterTurn(() => {
        if (this.response !== response || this.quietSince !== quietSince) return;
        this.#dropInput();
        this.push(null);
      }),
    );
  }

  override _read(): void {}

  override _write(chunk: Buffer | string, encoding: BufferEncoding, written: Written): void {
    this.socket.write(chunk, encoding, written);
  }

  override _writev(parts: { chunk: Buffer; encoding: BufferEncoding }[], written: Written): void {
    const { socket } = this;
    const last = parts.at(-1);
    socket.cork();
    for (const part of parts)
      socket.write(part.chunk, part.encoding, part === last ? written : undefined);
    socket.uncork();
  }

  override _final(ended: Written): void {
    this.socket.end(ended);
  }

  override _destroy(error: Error | null, destroyed: (error: Error | null) => void): void {
    this.socket.destroy();
    this.#dropInput();
    this.#end?.abort();
    destroyed(error);
  }
}

type Written = (error?: Error | null) => void;

/**
 * Returns the offset after the first blank line, with which a head and a chunked body end, or else
 * the length. The line may have begun in the previous chunk.
 */
function blankLineEnd(chunk: Buffer): number {
  if (chunk[0] === LF) return 1;
  if (chunk[0] === CR && chunk[1] === LF) return 2;
  const at = chunk.indexOf(BLANK_LINE);
  return at === -1 ? chunk.length : at + BLANK_LINE.length;
}
