/** Appends little-endian integers and raw bytes to a growing buffer. Binary formats extend it. */
import { GrowingBytes } from "./growing-bytes.ts";

export class ByteWriter {
  protected readonly out: GrowingBytes;

  constructor(out = new GrowingBytes()) {
    this.out = out;
  }

  u8(value: number): this {
    const at = this.out.take(1);
    this.out.view.setUint8(at, value);
    return this;
  }

  u16(value: number): this {
    const at = this.out.take(2);
    this.out.view.setUint16(at, value, true);
    return this;
  }

  u32(value: number): this {
    const at = this.out.take(4);
    this.out.view.setUint32(at, value, true);
    return this;
  }

  u64(value: bigint): this {
    const at = this.out.take(8);
    this.out.view.setBigUint64(at, value, true);
    return this;
  }

  raw(bytes: Uint8Array): this {
    this.out.add(bytes);
    return this;
  }

  /** Returns a view of the bytes written. */
  done(): Uint8Array<ArrayBuffer> {
    return this.out.taken;
  }

  /**
   * Discards all but the first `kept` bytes and reuses the buffer. Later writes overwrite the view
   * that done() returned.
   */
  clear(kept = 0): this {
    this.out.length = kept;
    return this;
  }

  /** Like clear(), and gives up the memory of long contents. See GrowingBytes. */
  release(): this {
    this.out.release();
    return this;
  }
}
