/** The base of streams that wrap another stream and change a part of its behaviour. */
import type { ClosingReason } from "./closing.ts";
import type { ByteStream, StreamHandler } from "./stream.ts";
import type { Transport } from "./transport.ts";

export class ForwardingStream implements ByteStream {
  protected readonly inner: ByteStream;

  constructor(inner: ByteStream) {
    this.inner = inner;
  }

  get remoteAddress(): string {
    return this.inner.remoteAddress;
  }

  get localAddress(): string {
    return this.inner.localAddress;
  }

  get isEncrypted(): boolean {
    return this.inner.isEncrypted === true;
  }

  get probePeer(): ByteStream["probePeer"] {
    return this.inner.probePeer;
  }

  get bufferedBytes(): number {
    return this.inner.bufferedBytes;
  }

  get writeProgress(): number {
    return this.inner.writeProgress ?? 0;
  }

  get heldBytes(): number {
    return this.inner.heldBytes ?? 0;
  }

  start(handler: StreamHandler): void {
    this.inner.start(handler);
  }

  write(bytes: Uint8Array): void {
    this.inner.write(bytes);
  }

  pause(): void {
    this.inner.pause();
  }

  resume(): void {
    this.inner.resume();
  }

  explain(why: ClosingReason): void {
    this.inner.explain?.(why);
  }

  end(graceMs?: number): void {
    this.inner.end(graceMs);
  }

  destroy(): void {
    this.inner.destroy();
  }
}

/** Returns a transport that passes every stream, dialled or accepted, through `wrap`. */
export function wrapStreams(
  transport: Transport,
  wrap: (stream: ByteStream) => ByteStream,
): Transport {
  return {
    dial: async (address, timeoutMs) => wrap(await transport.dial(address, timeoutMs)),
    mayDial: transport.mayDial,
    dns: transport.dns,
    listen: (address, accept, refused) =>
      transport.listen(address, (stream) => accept(wrap(stream)), refused),
  };
}
