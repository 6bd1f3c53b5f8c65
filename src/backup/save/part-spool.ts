// A temporary file of large serialized values, which are written and read in parts. A record of a
// Spool refers to such a value: see describe().

import type { FileHandle } from "node:fs/promises";
import { concat } from "../../codec/concat.ts";
import type { LastMark, ValuePart } from "../rdb/part-reader.ts";
import { WRITE_BYTES } from "../rdb/rdb-writer.ts";
import type { FreeSpace } from "./free-space.ts";
import { readFully, type SpooledKey } from "./spool.ts";

/** The `version` of a record whose body describes a value in a PartSpool. No RDB version is so high. */
const IN_PARTS = 255;

interface SpooledValue extends LastMark {
  readonly start: number;
  readonly version: number;
}

const DESCRIPTION_AT = {
  start: 0,
  end: 8,
  digest: 16,
  version: 24,
  isMisread: 25,
  next: 26,
} as const;

export const isInParts = ({ version }: SpooledKey): boolean => version === IN_PARTS;

export class PartSpool {
  /** The number of bytes that have been added. */
  size = 0;
  readonly #file: FileHandle;
  readonly #space: FreeSpace;
  readonly #queued: Uint8Array[] = [];

  constructor(file: FileHandle, space: FreeSpace) {
    this.#file = file;
    this.#space = space;
  }

  /** Queues bytes until flush(). They must not be modified. */
  add(bytes: Uint8Array): void {
    this.#queued.push(bytes);
    this.size += bytes.length;
  }

  /** Returns the fields of a record for the value that has just been added. */
  describe(value: SpooledValue): Pick<SpooledKey, "body" | "version"> {
    const view = new DataView(new ArrayBuffer(DESCRIPTION_AT.next));
    view.setFloat64(DESCRIPTION_AT.start, value.start);
    view.setFloat64(DESCRIPTION_AT.end, this.size);
    // Only the values of a backend have no digest, and a node in proxy mode does not save.
    view.setBigUint64(DESCRIPTION_AT.digest, value.digest!);
    view.setUint8(DESCRIPTION_AT.version, value.version);
    view.setUint8(DESCRIPTION_AT.isMisread, Number(value.isMisread));
    return { body: new Uint8Array(view.buffer), version: IN_PARTS };
  }

  async flush(): Promise<void> {
    if (this.#queued.length === 0) return;
    const bytes = concat(this.#queued.splice(0));
    this.#space.require(bytes.length);
    for (let done = 0; done < bytes.length;) {
      done += (await this.#file.write(bytes, done)).bytesWritten;
    }
  }

  /** Yields the value that a record describes. Each part is valid until the next is requested. */
  async *partsOf({ body }: SpooledKey, expiry: bigint): AsyncGenerator<ValuePart> {
    await this.flush();
    const view = new DataView(body.buffer, body.byteOffset, DESCRIPTION_AT.next);
    const [start, end] = [
      view.getFloat64(DESCRIPTION_AT.start),
      view.getFloat64(DESCRIPTION_AT.end),
    ];
    const first = { expiry, version: view.getUint8(DESCRIPTION_AT.version) };
    const last = {
      digest: view.getBigUint64(DESCRIPTION_AT.digest),
      isMisread: view.getUint8(DESCRIPTION_AT.isMisread) === 1,
    };
    const buffer = new Uint8Array(Math.min(WRITE_BYTES, end - start));
    for (let at = start; at < end; at += WRITE_BYTES) {
      const bytes = buffer.subarray(0, end - at);
      await readFully(this.#file, bytes, at);
      const isLast = at + bytes.length === end;
      yield { bytes, first: at === start ? first : undefined, last: isLast ? last : undefined };
    }
  }
}
