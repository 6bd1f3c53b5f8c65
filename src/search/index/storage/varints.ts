// Integers from 0 to 2^53 with seven bits per byte, low bits first (LEB128).

const MORE = 0x80;
const MAX_VARINT_BYTES = 8;

export class VarintWriter {
  bytes = new Uint8Array(64);
  length = 0;

  write(value: number): void {
    if (this.length + MAX_VARINT_BYTES > this.bytes.length) this.#grow();
    let rest = value;
    for (; rest >= MORE; rest = Math.floor(rest / MORE)) this.bytes[this.length++] = rest | MORE;
    this.bytes[this.length++] = rest;
  }

  #grow(): void {
    const grown = new Uint8Array(this.bytes.length * 2);
    grown.set(this.bytes);
    this.bytes = grown;
  }
}

export class VarintReader {
  readonly bytes: Uint8Array;
  readonly end: number;
  at: number;

  constructor(bytes: Uint8Array, at: number, end: number) {
    this.bytes = bytes;
    this.at = at;
    this.end = end;
  }

  get hasMore(): boolean {
    return this.at < this.end;
  }

  read(): number {
    let byte = this.bytes[this.at++]!;
    let value = byte & (MORE - 1);
    for (let scale = MORE; byte >= MORE; scale *= MORE) {
      byte = this.bytes[this.at++]!;
      value += (byte & (MORE - 1)) * scale;
    }
    return value;
  }
}
