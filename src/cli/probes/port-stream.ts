// Carries the bytes of a connection between two threads, with backpressure.

import { Duplex } from "node:stream";
import type { MessagePort } from "node:worker_threads";

/** A chunk, the request for the next chunk, or the end of the sender's data. */
type Message = Uint8Array | "more" | "end";

/** One end of a MessageChannel. Destroying it closes the other end, after the data in transit. */
export class PortStream extends Duplex {
  readonly #port: MessagePort;
  /** The callback of the chunk that the other end has not consumed yet. */
  #written: (() => void) | undefined;
  #owesRequest = false;
  #hasEnded = false;

  constructor(port: MessagePort) {
    super();
    this.#port = port;
    port.on("message", (message: Message) => this.#receive(message));
    port.once("close", () => {
      if (this.#hasEnded && this.readableLength > 0) this.once("end", () => this.destroy());
      else this.destroy();
    });
  }

  /** Closes the stream after the queued data. node:http calls it after a connection's last response. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  override _write(chunk: Uint8Array, _: string, written: () => void): void {
    this.#written = written;
    // The chunk may be a view of a larger buffer, all of which would be sent.
    this.#send(new Uint8Array(chunk));
  }

  override _final(ended: () => void): void {
    this.#send("end");
    ended();
  }

  override _read(): void {
    if (this.#owesRequest) this.#send("more");
    this.#owesRequest = false;
  }

  override _destroy(error: Error | null, destroyed: (error: Error | null) => void): void {
    this.#port.close();
    destroyed(error);
  }

  #send(message: Message): void {
    this.#port.postMessage(message);
  }

  #receive(message: Message): void {
    if (message === "more") this.#written!();
    else if (message === "end") {
      this.#hasEnded = true;
      this.push(null);
    } else if (message.length === 0 || this.push(message)) this.#send("more");
    else this.#owesRequest = true;
  }
}
