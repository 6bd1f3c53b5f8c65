// Computes the logical digest of a key from its frames, without storing its elements.

import { fromLatin1 } from "../../base/latin1.ts";
import { KIND } from "../../base/layouts/collections.ts";
import { FILTER } from "../../base/layouts/filters.ts";
import { COUNTER_STATE } from "../../base/layouts/merge-states.ts";
import { TAG } from "../../base/layouts/records.ts";
import { parseId } from "../../commands/stream/ids.ts";
import { DigestBuilder } from "../../digest/digest-builder.ts";
import type { KeyDigest } from "../../digest/key-digest.ts";
import { FRAME_FLAG, view, type WriteFrame } from "../../link/frame.ts";
import { moduleFormatOf } from "../../rdb/module-values.ts";
import { expiryTime } from "../../store/far-expiry.ts";
import { hasElements } from "../../store/replication/element-frames.ts";
import { malformedState } from "../../store/replication/object-state-error.ts";
import { liveElements, type PlainElement, plainElements } from "../collection-elements.ts";
import { StreamDecoder } from "../commands/stream-elements.ts";

export const idBytes = (id: string): Uint8Array => fromLatin1(parseId(id) ?? "");

/** Yields the elements of a plain frame or a state frame. Throws RingletError. */
export const elementsOf = (frame: Uint8Array, write: WriteFrame): Iterable<PlainElement> =>
  hasElements(frame) ? plainElements(frame, write) : liveElements(write.value);

export class RecordDigest {
  readonly #builder = new DigestBuilder();
  readonly #time: number;
  #expiry = 0;
  #isEmpty = true;
  #stream: StreamDecoder | undefined;

  /** Fields that had expired at `time` are left out. A Bloom filter needs its header in advance. */
  constructor(time: number, filterHeader?: PlainElement) {
    this.#time = time;
    if (filterHeader !== undefined) this.#builder.moduleElement(FILTER.kind, filterHeader);
  }

  /** Throws RingletError if the frame is malformed. */
  add(frame: Uint8Array, write: WriteFrame): void {
    const { flags, value } = write;
    const expiry = Number(write.expiry);
    const isObject = (flags & FRAME_FLAG.object) !== 0;
    // A merge state retains an expiry that has passed. Its live elements were written afterwards.
    this.#expiry = isObject && !hasElements(frame) && expiry <= this.#time ? 0 : expiry;
    if (isObject) {
      for (const element of elementsOf(frame, write)) this.#addElement(value[0]!, element);
    } else if ((flags & FRAME_FLAG.tombstone) === 0) {
      const isTagged = (flags & FRAME_FLAG.tagged) !== 0;
      this.#builder.string(isTagged ? value.subarray(0, -TAG.bytes) : value);
      this.#isEmpty = false;
    }
  }

  /** Returns undefined if the frames describe no live key. No frame may be added afterwards. */
  finish(): KeyDigest | undefined {
    if (this.#isEmpty || (this.#expiry !== 0 && this.#expiry <= this.#time)) return undefined;
    if (this.#stream !== undefined) this.#addStreamState(this.#stream);
    const { digest, fieldExpiry } = this.#builder.result;
    return { digest, fieldExpiry, expiry: this.#expiry === 0 ? 0n : expiryTime(this.#expiry) };
  }

  #addElement(kind: number, element: PlainElement): void {
    const builder = this.#builder;
    const { name, value, expiry } = element;
    if (expiry !== 0 && expiry <= this.#time) return;
    this.#isEmpty = false;
    if (kind === KIND.hash) builder.field(name, value, expiry);
    else if (kind === KIND.set) builder.setMember(name);
    else if (kind === KIND.list) builder.listElement(name);
    else if (kind === KIND.zset) builder.scoredMember(name, view(value).getFloat64(0, true));
    else if (kind === COUNTER_STATE.kind) builder.string(value);
    else if (kind === KIND.stream) {
      this.#stream ??= new StreamDecoder();
      const entry = this.#stream.add(name, value);
      if (entry !== undefined) builder.streamEntry(name, entry.items);
    } else if (moduleFormatOf(kind)?.isValid(element)) builder.moduleElement(kind, element);
    else throw malformedState("an element is invalid");
  }

  #addStreamState(stream: StreamDecoder): void {
    const builder = this.#builder;
    const { lastId, groups } = stream.state();
    builder.streamLastId(idBytes(lastId));
    for (const group of groups) {
      builder.group(group.name, idBytes(group.lastId));
      for (const consumer of group.consumers) builder.consumer(group.name, consumer);
      for (const { id, consumer, deliveries } of group.pending)
        builder.pending(group.name, idBytes(id), consumer, deliveries);
    }
  }
}
