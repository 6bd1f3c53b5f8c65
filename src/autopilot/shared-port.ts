/**
 * Shares the peer port between the sessions of instances and the links of a member, which starts and
 * stops while the port stays open. A session between instances begins with one marker byte.
 */
import type { HostPort } from "../base/host-port.ts";
import type { Runtime } from "../base/runtime.ts";
import { concat } from "../codec/concat.ts";
import { LINK_LIMITS } from "../link/limits.ts";
import { afterTurns } from "../link/timeout-factor.ts";
import { ForwardingStream } from "../transport/forwarding-stream.ts";
import type { ByteStream, Listener, RefusedStream, StreamHandler } from "../transport/stream.ts";
import type { Transport } from "../transport/transport.ts";
import { MAX_INSTANCES } from "./parts.ts";

/** No link between members begins with this byte. */
const MARKER = 0xa7;

/**
 * How long a member's connection waits for the local member to start, in ms. The other members learn
 * of a promotion before the promoted instance does.
 */
const HOLD_MS = 1500;

type Accept = (stream: ByteStream) => void;

export class SharedPort {
  readonly #runtime: Runtime;
  readonly #transport: Transport;
  /** The accepted connections that nobody has taken yet, each with a function that offers it again. */
  readonly #waiting = new Map<ByteStream, () => void>();
  #listener: Listener | undefined;
  #member: { accept: Accept; refused: ((one: RefusedStream) => void) | undefined } | undefined;

  constructor(runtime: Runtime, transport: Transport) {
    this.#runtime = runtime;
    this.#transport = transport;
  }

  /** The transport for the member's links. */
  readonly forMember: Transport = {
    dial: (address, timeoutMs) => this.#transport.dial(address, timeoutMs),
    listen: async (_address, accept, refused) => {
      const { host, port } = this.#listener!;
      this.#member = { accept, refused };
      for (const offer of this.#waiting.values()) offer();
      const close = async () => {
        if (this.#member?.accept === accept) this.#member = undefined;
      };
      return { host, port, close };
    },
  };

  /** Opens the port, and resolves to its number. `accept` gets the connections of instances. */
  async listen(address: HostPort, accept: Accept): Promise<number> {
    this.#listener = await this.#transport.listen(
      address,
      (stream) => this.#route(stream, accept),
      (connection) => this.#member?.refused?.(connection),
    );
    return this.#listener.port;
  }

  /** Connects to another instance. */
  async dial(address: HostPort, timeoutMs: number): Promise<ByteStream> {
    return new MarkedStream(await this.#transport.dial(address, timeoutMs));
  }

  async close(): Promise<void> {
    for (const stream of this.#waiting.keys()) stream.destroy();
    await this.#listener?.close();
  }

  #route(stream: ByteStream, acceptInstance: Accept): void {
    if (this.#waiting.size >= MAX_INSTANCES) {
      stream.destroy();
      return;
    }
    const routed = new StartedStream(stream);
    const closeAfter = (ms: number) => afterTurns(this.#runtime, ms, () => stream.destroy());
    let timer = closeAfter(LINK_LIMITS.handshakeTimeoutMs);
    let opening: Uint8Array = new Uint8Array(0);
    const offer = () => {
      const isInstance = opening[0] === MARKER;
      const accept = isInstance ? acceptInstance : this.#member?.accept;
      if (opening.length === 0 || accept === undefined || !this.#waiting.delete(stream)) return;
      timer.cancel();
      accept(routed);
      routed.handler?.received(isInstance ? opening.subarray(1) : opening);
    };
    const hold = (bytes: Uint8Array) => {
      if (opening.length === 0) {
        timer.cancel();
        timer = closeAfter(HOLD_MS);
      }
      opening = concat([opening, bytes]);
      offer();
      if (!routed.handler && opening.length > LINK_LIMITS.maxOpeningBytes) stream.destroy();
    };
    this.#waiting.set(stream, offer);
    stream.start({
      received: (bytes) => (routed.handler ? routed.handler.received(bytes) : hold(bytes)),
      ended: () => (routed.handler ? routed.handler.ended() : stream.destroy()),
      drained: () => routed.handler?.drained(),
      closed: (error) => {
        timer.cancel();
        this.#waiting.delete(stream);
        routed.handler?.closed(error);
      },
    });
  }
}

/** A stream that is already reading. Its creator passes the events to `handler`. */
class StartedStream extends ForwardingStream {
  handler: StreamHandler | undefined;

  override start(handler: StreamHandler): void {
    this.handler = handler;
  }
}

class MarkedStream extends ForwardingStream {
  override start(handler: StreamHandler): void {
    super.start(handler);
    this.write(Uint8Array.of(MARKER));
  }
}
