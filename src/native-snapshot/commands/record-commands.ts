// Translates table records into commands that recreate their keys, replacing any existing value,
// for servers that have no stamps.

import { fromLatin1 } from "../../base/latin1.ts";
import { ELEMENTS_AT } from "../../base/layouts/collections.ts";
import { FILTER } from "../../base/layouts/filters.ts";
import { TAG } from "../../base/layouts/records.ts";
import { decodeWrite, FRAME, FRAME_FLAG, frameHead, type WriteFrame } from "../../link/frame.ts";
import { moduleFormatOf } from "../../rdb/module-values.ts";
import { expiryTime } from "../../store/far-expiry.ts";
import { hasElements } from "../../store/replication/element-frames.ts";
import { decodeHashState } from "../../store/replication/hash-state.ts";
import { isNewer, stampFrom } from "../../store/replication/stamp.ts";
import { plainElements, readElements } from "../collection-elements.ts";
import { isSameKey, type KeyInDatabase } from "../collection-slices.ts";
import { continuesValue, missingPart } from "../marks.ts";
import { expiring, word, words } from "./command-words.ts";
import { FilterRecords } from "./filter-records.ts";
import { Additions, type IsFull } from "./key-commands.ts";
import type { Command } from "./read-commands.ts";
import { StreamCommands } from "./stream-commands.ts";
import { StreamDecoder } from "./stream-elements.ts";
import { additionsOf } from "./value-commands.ts";

/** The commands for one record, or some of those for a Bloom filter. */
export interface RecordCommands {
  readonly database: number;
  readonly commands: readonly Command[];
  /** True if the commands add to the key of the previous record. */
  readonly continues: boolean;
}

/** Limits an HSET to 1,024 words and about 64 KiB. */
const isFull: IsFull = (wordCount, bytes) => wordCount >= 1024 || bytes >= 64 * 1024;

export class RecordTranslator {
  readonly #now: () => number;
  readonly #filters = new FilterRecords();
  /** The key of the last hash record. A large hash spans several records. */
  #last: KeyInDatabase | undefined;
  /** The last stream, which may have further parts. */
  #stream: { readonly decoder: StreamDecoder; commands?: StreamCommands } | undefined;

  /** `now` returns the time in ms since the epoch. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Translates a frame. Yields nothing for a floor, a tombstone or an expired key. Throws like end(). */
  *translate(frame: Uint8Array): Generator<RecordCommands, void, void> {
    if (frameHead(frame).type !== FRAME.write) return;
    const write = decodeWrite(frame);
    if (!continuesValue(frame)) {
      this.#filters.discard(write.key);
      this.#filters.requireComplete();
    }
    if (hasElements(frame) && write.value[0] === FILTER.kind) yield* this.#filter(frame, write);
    else {
      const record = this.#record(frame, write);
      if (record !== undefined) yield record;
    }
  }

  /** Must follow the last frame. Throws EntropyError if a Bloom filter has no header. */
  end(): void {
    this.#filters.requireComplete();
  }

  *#filter(frame: Uint8Array, { database, key, expiry }: WriteFrame): Generator<RecordCommands> {
    if (expiry !== 0n && Number(expiry) <= this.#now()) {
      this.#filters.discard(key);
      return;
    }
    let continues = false;
    for (const commands of this.#filters.add(frame)) {
      yield { database, commands, continues };
      continues = true;
    }
  }

  #record(frame: Uint8Array, write: WriteFrame): RecordCommands | undefined {
    if ((write.flags & FRAME_FLAG.tombstone) !== 0) return undefined;
    if (hasElements(frame)) return this.#collection(frame, write);
    return (write.flags & FRAME_FLAG.object) === 0 ? this.#string(write) : this.#hash(write);
  }

  #string({ database, flags, key, value, expiry }: WriteFrame): RecordCommands | undefined {
    if (expiry !== 0n && Number(expiry) <= this.#now()) return undefined;
    const isTagged = (flags & FRAME_FLAG.tagged) !== 0;
    const bytes = isTagged ? value.subarray(0, value.length - TAG.bytes) : value;
    const commands = [[SET, key, bytes], ...expiring(key, expiryTime(Number(expiry)))];
    return { database, commands, continues: false };
  }

  #collection(frame: Uint8Array, write: WriteFrame): RecordCommands | undefined {
    const { database, key, expiry } = write;
    if (expiry !== 0n && Number(expiry) <= this.#now()) return undefined;
    const continues = continuesValue(frame);
    const commands = [
      ...(continues ? [] : [[DEL, key]]),
      ...this.#additions(frame, write),
      // A key that expires between two parts must not come back without its expiry.
      ...expiring(key, expiryTime(Number(expiry))),
    ];
    return { database, commands, continues };
  }

  #additions(frame: Uint8Array, write: WriteFrame): Command[] {
    const { key, value } = write;
    const module = moduleFormatOf(value[0]!);
    if (module !== undefined)
      return Array.from(module.commandsOf(key, plainElements(frame, write)), words);
    const { type, items, expiries } = readElements(frame, write);
    if (type !== "stream") return additionsOf(type, key, items, expiries);
    if (!continuesValue(frame)) this.#stream = { decoder: new StreamDecoder() };
    const stream = this.#stream;
    if (stream === undefined) throw missingPart(write, "its first part is missing");
    const writer = () => {
      stream.commands ??= new StreamCommands(key.slice(), stream.decoder.state().groups);
      return stream.commands;
    };
    const commands: Command[][] = [];
    for (let at = 0; at < items.length; at += 2) {
      const entry = stream.decoder.add(items[at]!, items[at + 1]!);
      if (entry !== undefined) commands.push(writer().add(entry));
    }
    if (value[ELEMENTS_AT.hasMore] === 0) commands.push(writer().end(stream.decoder.state()));
    return commands.flat();
  }

  #hash(write: WriteFrame): RecordCommands | undefined {
    const { database, key, value, stamp, node } = write;
    const expiry = Number(write.expiry);
    const { deleted, fields } = decodeHashState(value, stampFrom(stamp, node), expiry);
    const hasExpired = expiry !== 0 && expiry <= this.#now();
    const hset = new Additions("hash", key, isFull);
    for (const { field, stamp: written, value: held } of fields) {
      // Skip fields that were written before a deletion, or before an expiry that has passed.
      if (held === undefined || isNewer(deleted, written)) continue;
      if (hasExpired && written.ms < expiry) continue;
      hset.add(fromLatin1(field), held);
    }
    if (hset.commands.length === 0) return undefined;
    const continues = isSameKey(this.#last, write);
    this.#last = { database, key: key.slice() };
    const expires = expiring(key, hasExpired ? 0n : expiryTime(expiry));
    return {
      database,
      commands: [...(continues ? [] : [[DEL, key]]), ...hset.commands, ...expires],
      continues,
    };
  }
}

const SET = word("SET");
const DEL = word("DEL");
