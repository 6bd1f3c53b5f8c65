/**
 * Simulated WebSockets: a transport that sends streams as messages, each of which arrives
 * completely or not at all. On the wire, each message is the body of a frame (link/frame.ts), and a
 * second frame type signals the close.
 */
import { RingletError } from "../../base/errors.ts";
import { FRAME_BYTES, frameHead, newFrame } from "../../link/frame.ts";
import { FrameSplitter } from "../../link/frame-splitter.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import type { Transport } from "../../transport/transport.ts";
import {
  MESSAGE_BYTES,
  type MessageSocket,
  WebSocketStream,
} from "../../transport/web-socket-stream.ts";

const FRAME = { message: 0, close: 1 } as const;

export function overWebSockets(transport: Transport): Transport {
  return {
    dial: async (address, timeoutMs) => webSocketOver(await transport.dial(address, timeoutMs)),
    listen: (address, accept, refused) =>
      transport.listen(address, (stream) => accept(webSocketOver(stream)), refused),
  };
}

function webSocketOver(stream: ByteStream): ByteStream {
  const { remoteAddress, localAddress } = stream;
  const socket = new SimWebSocket(stream);
  socket.stream = new WebSocketStream(socket, { remoteAddress, localAddress, isEncrypted: false });
  return socket.stream;
}

class SimWebSocket implements MessageSocket, StreamHandler {
  readonly #under: ByteStream;
  stream!: WebSocketStream;
  #isStarted = false;
  readonly #splitter = new FrameSplitter(FRAME_BYTES.header + MESSAGE_BYTES);
  #isOver = false;
  /** Callbacks to run when the send queue has drained. */
  #sent: (() => void)[] = [];

  constructor(under: ByteStream) {
    this.#under = under;
  }

  // ---- MessageSocket ----

  get bufferedBytes(): number {
    return this.#under.bufferedBytes;
  }

  send(message: Uint8Array<ArrayBuffer>, sent: () => void): void {
    const frame = newFrame(FRAME_BYTES.header + message.length, FRAME.message);
    frame.set(message, FRAME_BYTES.header);
    this.#under.write(frame);
    this.#sent.push(sent);
  }

  pause(): void {
    this.#under.pause();
  }

  resume(): void {
    if (this.#isStarted) {
      this.#under.resume();
      return;
    }
    this.#isStarted = true;
    this.#under.start(this);
  }

  close(_code: number, _reason: string, graceMs?: number): void {
    this.#under.write(newFrame(FRAME_BYTES.header, FRAME.close));
    this.#under.end(graceMs);
  }

  terminate(): void {
    this.#under.destroy();
  }

  // ---- StreamHandler ----

  received(bytes: Uint8Array): void {
    this.#splitter.push(bytes, (frame) => {
      this.#isOver = frameHead(frame).type === FRAME.close;
      if (this.#isOver) this.#under.end();
      else this.stream.received(frame.subarray(FRAME_BYTES.header));
      return !this.#isOver;
    });
  }

  ended(): void {
    this.#under.end();
  }

  drained(): void {
    for (const sent of this.#sent.splice(0)) sent();
  }

  closed(error?: Error): void {
    const cut = () => new RingletError("CLOSED", "the WebSocket closed without a close frame");
    this.stream.closed(error ?? (this.#isOver ? undefined : cut()));
  }
}
