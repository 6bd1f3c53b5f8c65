/**
 * Shares the peer port between the sessions of instances and the links of a member, which starts and
 * stops while the port stays open. A session between instances begins with one marker byte.
 */
import type { HostPort } from "../base/host-port.ts";
import type { Runtime } from "../base/runtime.ts";
import { LINK_LIMITS } from "../link/limits.ts";
import { afterTurns } from "../link/timeout-factor.ts";
import { ForwardingStream } from "../transport/forwarding-stream.ts";
import type { ByteStream, Listener, RefusedStream, StreamHandler } from "../transport/stream.ts";
import type { Transport } from "../transport/transport.ts";
import { MAX_INSTANCES } from "./parts.ts";

/** No link between members begins with this byte. */
const MARKER = 0xa7;

type Accept = (stream: ByteStream) => void;

export class SharedPort {
  readonly #runtime: Runtime;
  readonly #transport: Transport;
  /** The accepted connections that have sent nothing yet. */
  readonly #silent = new Set<ByteStream>();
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
    for (const stream of this.#silent) stream.destroy();
    await this.#listener?.close();
  }

  #route(stream: ByteStream, acceptInstance: Accept): void {
    if (this.#silent.size >= MAX_INSTANCES) {
      stream.destroy();
      return;
    }
    this.#silent.add(stream);
    const routed = new StartedStream(stream);
    const timer = afterTurns(this.#runtime, LINK_LIMITS.handshakeTimeoutMs, () => stream.destroy());
    const receivedFirst = (bytes: Uint8Array) => {
      if (!this.#silent.delete(stream)) return;
      timer.cancel();
      const isInstance = bytes[0] === MARKER;
      const accept = isInstance ? acceptInstance : this.#member?.accept;
      if (accept === undefined) stream.destroy();
      else accept(routed);
      routed.handler?.received(isInstance ? bytes.subarray(1) : bytes);
    };
    stream.start({
      received: (bytes) => (routed.handler ? routed.handler.received(bytes) : receivedFirst(bytes)),
      ended: () => (routed.handler ? routed.handler.ended() : stream.destroy()),
      drained: () => routed.handler?.drained(),
      closed: (error) => {
        timer.cancel();
        this.#silent.delete(stream);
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
