/** A stream whose handler cannot throw a kernel trap into the event loop. */
import { ForwardingStream } from "../../transport/forwarding-stream.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import type { TrapGuard } from "./trap-guard.ts";

export class ContainedStream extends ForwardingStream implements StreamHandler {
  readonly #traps: TrapGuard;
  #handler!: StreamHandler;

  constructor(inner: ByteStream, traps: TrapGuard) {
    super(inner);
    this.#traps = traps;
  }

  override start(handler: StreamHandler): void {
    this.#handler = handler;
    this.inner.start(this);
  }

  received(bytes: Uint8Array): void {
    try {
      this.#handler.received(bytes);
    } catch (error) {
      this.#traps.absorb(error);
    }
  }

  ended(): void {
    this.#contain(() => this.#handler.ended());
  }

  drained(): void {
    this.#contain(() => this.#handler.drained());
  }

  closed(reason?: Error): void {
    this.#contain(() => this.#handler.closed(reason));
  }

  #contain(task: () => void): void {
    try {
      task();
    } catch (error) {
      this.#traps.absorb(error);
    }
  }
}
