// Decodes the changed elements in an event of the change stream. assembly/kernel/disk/elements.ts
// describes the format.

import {
  ELEMENT,
  ELEMENT_AT,
  ELEMENT_BYTES,
  LIST_RUN_AT,
} from "../../../base/layouts/collections.ts";
import type { Decoder } from "../../../store/elements.ts";

/** An element of a hash, a set, a sorted set or a stream. */
export interface NamedChange {
  readonly name: Uint8Array;
  /** Undefined if the element was removed. It directly follows the name in the same buffer. */
  readonly value: Uint8Array | undefined;
  /** The expiry of a hash field in ms since the epoch, or 0. */
  readonly expiry: number;
}

/** Replaces the list elements with numbers in [from, to). The new ones are numbered from `from`. */
export interface RunChange {
  readonly from: bigint;
  readonly to: bigint;
  readonly items: readonly Uint8Array[];
}

/** The changes of one key, in order. */
export class ElementChanges {
  readonly named: NamedChange[] = [];
  readonly runs: RunChange[] = [];

  /** Returns false if the event has an operation of a later release. */
  add(bytes: Uint8Array): boolean {
    const data = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let at: number = ELEMENT_BYTES.head;
    const take = (length: number) => {
      at += length;
      return bytes.subarray(at - length, at);
    };
    while (at < bytes.length) {
      const start = at;
      const type = bytes[start];
      const lengthAt = (offset: number) => data.getUint32(start + offset, true);
      if (type === ELEMENT.run) {
        at += ELEMENT_BYTES.run;
        const items = Array.from({ length: lengthAt(LIST_RUN_AT.count) }, () => {
          at += 4;
          return take(data.getUint32(at - 4, true));
        });
        const numberAt = (offset: number) => data.getBigUint64(start + offset, true);
        this.runs.push({ from: numberAt(LIST_RUN_AT.from), to: numberAt(LIST_RUN_AT.to), items });
      } else if (type === ELEMENT.gone) {
        at += ELEMENT_BYTES.gone;
        const name = take(lengthAt(ELEMENT_AT.nameLength));
        this.named.push({ name, value: undefined, expiry: 0 });
      } else if (type === ELEMENT.set || type === ELEMENT.expiring) {
        at += ELEMENT_BYTES.set;
        const name = take(lengthAt(ELEMENT_AT.nameLength));
        const value = take(lengthAt(ELEMENT_AT.valueLength));
        const expiry = type === ELEMENT.set ? 0 : Number(data.getBigUint64(at, true));
        if (type === ELEMENT.expiring) at += ELEMENT_BYTES.expiry;
        this.named.push({ name, value, expiry });
      } else return false;
    }
    return true;
  }
}

/** Decodes an element that was set, with a decoder for the kernel's memory. */
export function decodeChange<Item>({ name, value }: NamedChange, decode: Decoder<Item>): Item {
  const { buffer } = name as Uint8Array<ArrayBuffer>;
  const views = { bytes: new Uint8Array(buffer), data: new DataView(buffer) };
  return decode(views, name.byteOffset, value!.byteOffset, value!.byteOffset + value!.length);
}
