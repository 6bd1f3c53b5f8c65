// Translates table records into commands that recreate their keys, replacing any existing value,
// for servers that have no stamps.

import { fromLatin1 } from "../../base/latin1.ts";
import { TAG } from "../../base/layouts/records.ts";
import { sameBytes } from "../../base/same-bytes.ts";
import { decodeWrite, FRAME, FRAME_FLAG, frameHead, type WriteFrame } from "../../link/frame.ts";
import { moduleFormatOf } from "../../rdb/module-values.ts";
import { expiryTime } from "../../store/far-expiry.ts";
import { hasElements } from "../../store/replication/element-frames.ts";
import { decodeHashState } from "../../store/replication/hash-state.ts";
import { isNewer, stampFrom } from "../../store/replication/stamp.ts";
import { plainElements, readElements } from "../collection-elements.ts";
import { expiring, word } from "./command-words.ts";
import { Additions, expiringField, type IsFull, replacing } from "./key-commands.ts";
import type { Command } from "./read-commands.ts";
import { commandsOfStream } from "./stream-commands.ts";
import { streamOfElements } from "./stream-elements.ts";
import { commandsOfItems, commandsOfModule } from "./value-commands.ts";

/** The commands for one record. */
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
  /** The key of the last hash record. A large hash spans several records. */
  #last: { readonly database: number; readonly key: Uint8Array } | undefined;

  /** `now` returns the time in ms since the epoch. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Translates a frame. Returns undefined for a floor, a tombstone or an expired key. */
  translate(frame: Uint8Array): RecordCommands | undefined {
    if (frameHead(frame).type !== FRAME.write) return undefined;
    const write = decodeWrite(frame);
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
    const kind = write.value[0]!;
    if (moduleFormatOf(kind) !== undefined) {
      const elements = plainElements(frame, write);
      const commands = [...commandsOfModule(kind, key, elements, expiryTime(Number(expiry)))];
      return { database, commands, continues: false };
    }
    const { type, items, expiring: fields } = readElements(frame, write);
    if (type === "stream") {
      const made = commandsOfStream(key, streamOfElements(items));
      const commands = replacing(key, made, expiryTime(Number(expiry)));
      return { database, commands, continues: false };
    }
    const commands = [
      ...commandsOfItems(type, key, items, expiryTime(Number(expiry))),
      ...fields.map(([field, at]) => expiringField(key, field, at)),
    ];
    return { database, commands, continues: false };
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
    const continues = this.#last?.database === database && sameBytes(this.#last.key, key);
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
