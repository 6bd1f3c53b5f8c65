// The keys of a snapshot file that an import repairs or leaves out, and the streams without their faults.

import type { Codec } from "../../codec/codec.ts";
import { concat, joined } from "../../codec/concat.ts";
import { kindOf } from "../../native-snapshot/any-snapshot.ts";
import { type KeyInDatabase, writeOf } from "../../native-snapshot/collection-slices.ts";
import { annotationOf } from "../../native-snapshot/commands/annotations.ts";
import {
  keyOf,
  nameOf,
  readMarkedCommands,
  selected,
} from "../../native-snapshot/commands/read-commands.ts";
import {
  DigestList,
  decodeMark,
  digestsIn,
  encodeMark,
  isMark,
  type Mark,
  type PartCheck,
  PartCount,
} from "../../native-snapshot/marks.ts";
import { NamedKeys, skippedNote } from "../../native-snapshot/named-keys.ts";
import { repairStamps } from "../../native-snapshot/old-files/restamped-elements.ts";
import {
  beginningOf,
  measured,
  type StreamBytes,
  type StreamSource,
} from "../../native-snapshot/snapshot.ts";
import { hasMarks, readMarkedFrames } from "../../native-snapshot/snapshot-body.ts";
import { UnreadableKey } from "../../native-snapshot/unreadable-key.ts";

export const SKIP_ADVICE = "To import the other keys, add --skip-unreadable";

export class FaultyKeys {
  readonly skipsUnreadable: boolean;
  readonly #repaired = new NamedKeys();
  readonly #skipped = new NamedKeys();

  constructor(skipsUnreadable: boolean) {
    this.skipsUnreadable = skipsUnreadable;
  }

  addRepaired(place: KeyInDatabase): void {
    this.#repaired.add(place);
  }

  addSkipped(place: KeyInDatabase): void {
    this.#skipped.add(place);
  }

  get skippedCount(): number {
    return this.#skipped.size;
  }

  /** Notes the key of an UnreadableKey if such keys are skipped. Throws any other error. */
  skip(error: unknown): void {
    if (!(this.skipsUnreadable && error instanceof UnreadableKey)) throw error;
    this.#skipped.add(error);
  }

  isSkipped(place: KeyInDatabase): boolean {
    return this.#skipped.has(place);
  }

  /** Returns a check for one stream, which passes the keys with missing parts to skip(). */
  partCheck(): PartCheck {
    let parts = new PartCount();
    const check = (step: () => void, isRepeated = false): void => {
      try {
        step();
      } catch (error) {
        this.skip(error);
        parts = new PartCount();
        // The mark or frame that has revealed the fault may begin the next key.
        if (!isRepeated) check(step, true);
      }
    };
    if (!this.skipsUnreadable) return parts;
    return {
      count: () => parts.count(),
      countFrame: (frame) => check(() => parts.countFrame(frame)),
      take: (mark) => check(() => parts.take(mark)),
      end: () => check(() => parts.end()),
    };
  }

  /** The part of a summary that reports the keys. */
  get note(): string {
    const repaired = this.#repaired;
    const repairs = `; repaired ${repaired.text()}, which release 0.8.0 exported with wrong stamps`;
    return (repaired.size > 0 ? repairs : "") + skippedNote(this.#skipped);
  }

  /** Returns the streams of a file whose faulty keys have all been noted, without the faults. */
  mended(source: StreamSource, codec: Codec): StreamSource {
    if (this.#repaired.size + this.#skipped.size === 0) return source;
    const mend = async (stream: StreamBytes) => {
      const isRecords = kindOf(await beginningOf(stream)) === "records";
      return measured(() => (isRecords ? this.#records(stream) : this.#commands(stream, codec)));
    };
    return {
      async *streams(maxBytes) {
        for await (const stream of source.streams(maxBytes)) yield await mend(stream);
      },
    };
  }

  async *#records(stream: StreamBytes): AsyncGenerator<Uint8Array> {
    const head = await beginningOf(stream);
    yield head.slice();
    const mend = (frame: Uint8Array): Uint8Array[] => {
      if (hasMarks(head) && isMark(frame)) return this.#mark(decodeMark(frame)).map(encodeMark);
      const write = writeOf(frame);
      if (write !== undefined && this.isSkipped(write)) return [];
      if (write !== undefined && this.#repaired.has(write)) repairStamps(frame);
      return [frame];
    };
    for await (const frames of readMarkedFrames(stream, this.partCheck()))
      yield joined(frames.flatMap(mend));
  }

  async *#commands(stream: StreamBytes, codec: Codec): AsyncGenerator<Uint8Array> {
    let database = 0;
    for await (const items of readMarkedCommands(codec, stream, this.partCheck())) {
      const kept = items.flatMap((item) => {
        if ("type" in item) return this.#mark(item).map(annotationOf);
        const name = nameOf(item);
        const key = keyOf(name, item);
        if (name === "select") database = selected(item);
        else if (key !== undefined && this.isSkipped({ database, key })) return [];
        return [codec.writeRequest(item)];
      });
      yield concat(kept);
    }
  }

  /** Returns a mark without the skipped keys, or no mark. */
  #mark(mark: Mark): Mark[] {
    if ("key" in mark) return this.isSkipped(mark) ? [] : [mark];
    if (mark.type !== "digests" || this.#skipped.size === 0) return [mark];
    const { database, time } = mark;
    const list = new DigestList();
    for (const entry of digestsIn(mark))
      if (!this.isSkipped({ database, key: entry.key })) list.add(entry.key, entry);
    return [list.take(database, time)];
  }
}
