// Validates records as a receiving node does, including the rules of its kernel, without storing them.
// Imports and exports share it, so an export accepts only what an import can read.

import { KIND } from "../../base/layouts/collections.ts";
import { FRAME_AT } from "../../base/layouts/frames.ts";
import { decodeWrite, FRAME, FRAME_FLAG, type WriteFrame } from "../../link/frame.ts";
import { plainElements } from "../../native-snapshot/collection-elements.ts";
import { repairStamps } from "../../native-snapshot/old-files/restamped-elements.ts";
import { privateTable } from "../../native-snapshot/plain-records.ts";
import { readRecord } from "../../native-snapshot/snapshot-body.ts";
import { readingKey, UnreadableKey } from "../../native-snapshot/unreadable-key.ts";
import { nodeRuntime } from "../../runtime/node/node-runtime.ts";
import { loadKernel } from "../../runtime/node/wasm/kernel.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { hasElements } from "../../store/replication/element-frames.ts";

export class RecordValidator {
  /** An empty table, which lends its kernel. */
  #table: EmbeddedStore | undefined;

  /**
   * Returns true if the frame is valid only because it has been repaired in place. `anyState` is
   * hasMergeStates() of its stream. Throws UnreadableKey, or RingletError if the frame has no key.
   */
  check(frame: Uint8Array, anyState: boolean): boolean {
    try {
      this.#check(frame, anyState);
      return false;
    } catch (error) {
      if (!(error instanceof UnreadableKey && repairStamps(frame))) throw error;
      this.#check(frame, anyState);
      return true;
    }
  }

  #check(frame: Uint8Array, anyState: boolean): void {
    readRecord(frame, anyState);
    if (frame[FRAME_AT.type] !== FRAME.write || !(frame[FRAME_AT.flags]! & FRAME_FLAG.object))
      return;
    const write = decodeWrite(frame);
    if (!hasElements(frame)) this.#checkState(write);
    else if (write.value[0] === KIND.stream) this.#checkStream(frame, write);
  }

  #checkState(write: WriteFrame): void {
    const { value, stamp, node, expiry } = write;
    const { kernel, pointer } = this.#place(value);
    if (kernel.isValidState(pointer, value.length, stamp, node, expiry) === 0)
      throw new UnreadableKey(write, "cannot be read: its merge state is invalid");
  }

  #checkStream(frame: Uint8Array, write: WriteFrame): void {
    const { kernel, pointer } = this.#place(write.value);
    const addressOf = ({ byteOffset }: Uint8Array) => pointer + byteOffset - write.value.byteOffset;
    readingKey(write, () => {
      for (const { name, value } of plainElements(frame, write)) {
        if (!kernel.isStreamElement(addressOf(name), name.length, addressOf(value), value.length))
          throw new UnreadableKey(write, "cannot be read: an element of the stream is invalid");
      }
    });
  }

  #place(value: Uint8Array) {
    this.#table ??= privateTable(loadKernel(), nodeRuntime);
    return { kernel: this.#table.kernel, pointer: this.#table.place(value).pointer };
  }
}
