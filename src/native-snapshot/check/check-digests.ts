// Checks that the records or commands of a stream decode to the keys that its digests describe.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { KIND } from "../../base/layouts/collections.ts";
import { FILTER } from "../../base/layouts/filters.ts";
import { FRAME_AT, FRAME_BYTES } from "../../base/layouts/frames.ts";
import { u32At } from "../../base/little-endian.ts";
import { sameBytes } from "../../base/same-bytes.ts";
import type { RespRequestFace } from "../../codec/resp-request.ts";
import { isSameKey as isSameDigest, type KeyDigest } from "../../digest/key-digest.ts";
import type { Verification } from "../../digest/verification.ts";
import { decodeWrite, FRAME, FRAME_FLAG, type WriteFrame } from "../../link/frame.ts";
import { isHeader, isStoredElement } from "../../store/bloom/elements.ts";
import { hasElements } from "../../store/replication/element-frames.ts";
import { kindOf } from "../any-snapshot.ts";
import type { PlainElement } from "../collection-elements.ts";
import { isSameKey, writeOf } from "../collection-slices.ts";
import { type Command, keyOf, nameOf, readMarkedCommands } from "../commands/read-commands.ts";
import { countRecords } from "../count-records.ts";
import {
  continuesValue,
  type DigestsMark,
  decodeMark,
  digestsIn,
  isMark,
  type Mark,
} from "../marks.ts";
import { beginningOf, type StreamBytes } from "../snapshot.ts";
import {
  checkingRecords,
  checkRecord,
  hasMarks,
  hasMergeStates,
  readFrames,
  readMarkedFrames,
} from "../snapshot-body.ts";
import { readingKey } from "../unreadable-key.ts";
import { CommandDigest } from "./command-digest.ts";
import { GroupSum } from "./group-sum.ts";
import { elementsOf, RecordDigest } from "./record-digest.ts";

type Pause = () => Promise<void>;

/** Sees the contents of a stream as they are checked. Its methods may throw EntropyError. */
export interface StreamObserver {
  /** Sees each record that its digest does not validate fully. `anyState` is hasMergeStates(). */
  record(frame: Uint8Array, anyState: boolean): void;
  command(name: string, command: Command): void;
  digests(mark: DigestsMark): void;
}

/**
 * Adds the outcome of each key to `verification`, and resolves to the number of records or commands.
 * `pause` is awaited between batches. Rejects like countRecords().
 */
export async function checkDigests(
  codec: Pick<RespRequestFace, "parseRequests">,
  stream: StreamBytes,
  verification: Verification,
  pause?: Pause,
  observer?: StreamObserver,
): Promise<number> {
  const head = await beginningOf(stream);
  const keys = new DecodedKeys(verification);
  if (kindOf(head) === "commands") return checkCommands(codec, stream, keys, pause, observer);
  if (hasMarks(head)) return new RecordCheck(stream, keys).run(pause, observer);
  const count = await countRecords(codec, stream, observer?.record);
  verification.skip("no digest", count);
  return count;
}

/** More keys than this are never followed by their digests. */
const MAX_WAITING_KEYS = 100_000;

/** The digests of the decoded keys since the last DIGESTS mark. */
class DecodedKeys {
  readonly verification: Verification;
  readonly #digests = new Map<string, KeyDigest>();
  #database = 0;

  constructor(verification: Verification) {
    this.verification = verification;
  }

  get isEmpty(): boolean {
    return this.#digests.size === 0;
  }

  add(database: number, key: Uint8Array, digest: KeyDigest | undefined): void {
    if (database !== this.#database || this.#digests.size >= MAX_WAITING_KEYS) this.end();
    this.#database = database;
    if (digest !== undefined) this.#digests.set(latin1(key), digest);
    else this.#digests.delete(latin1(key));
  }

  compare(mark: DigestsMark): void {
    const { verification } = this;
    if (mark.database !== this.#database) this.end();
    let unlisted = this.#digests.size;
    let hasMissing = false;
    for (const entry of digestsIn(mark)) {
      const decoded = this.#digests.get(latin1(entry.key));
      if (decoded !== undefined) unlisted--;
      else hasMissing = true;
      if (decoded !== undefined && isSameDigest(decoded, entry)) verification.verified++;
      else verification.differs(mark.database, entry.key, decoded ? "different" : "missing");
    }
    verification.skip("no digest", unlisted);
    if (hasMissing) this.#suspectUnlisted(mark);
    this.#digests.clear();
  }

  #suspectUnlisted(mark: DigestsMark): void {
    for (const { key } of digestsIn(mark)) this.#digests.delete(latin1(key));
    for (const name of this.#digests.keys())
      this.verification.suspect(this.#database, fromLatin1(name));
  }

  end(): void {
    this.verification.skip("no digest", this.#digests.size);
    this.#digests.clear();
  }
}

async function checkCommands(
  codec: Pick<RespRequestFace, "parseRequests">,
  stream: StreamBytes,
  keys: DecodedKeys,
  pause?: Pause,
  observer?: StreamObserver,
): Promise<number> {
  let [count, database] = [0, 0];
  let open: { readonly key: Uint8Array; readonly digest: CommandDigest } | undefined;
  const close = () => {
    if (open !== undefined) keys.add(database, open.key, open.digest.finish());
    open = undefined;
  };
  for await (const items of readMarkedCommands(codec, stream)) {
    for (const item of items) {
      if ("type" in item) {
        close();
        if (item.type !== "digests") continue;
        keys.compare(item);
        observer?.digests(item);
        continue;
      }
      count++;
      const name = nameOf(item);
      observer?.command(name, item);
      const key = keyOf(name, item) ?? item[0]!;
      const replaces = name === "select" || name === "del" || name === "set";
      if (open !== undefined && (replaces || !sameBytes(open.key, key))) close();
      if (name === "select") database = Number(latin1(key));
      else {
        open ??= { key, digest: new CommandDigest() };
        if (name !== "del") open.digest.add(name, item);
      }
    }
    await pause?.();
  }
  close();
  keys.end();
  return count;
}

class RecordCheck {
  readonly #stream: StreamBytes;
  readonly #keys: DecodedKeys;
  /** The frames of small keys, which wait for the time in their DIGESTS mark. */
  readonly #waiting: Uint8Array[] = [];
  /** The value whose parts are being read. Its digest is created with the first part. */
  #value: { readonly time: number; digest?: RecordDigest } | undefined;
  /** The headers of the stream's Bloom filters, which can follow their blocks. */
  #filterHeaders: Map<string, PlainElement> | undefined;

  constructor(stream: StreamBytes, keys: DecodedKeys) {
    this.#stream = stream;
    this.#keys = keys;
  }

  async run(pause?: Pause, observer?: StreamObserver): Promise<number> {
    const anyState = await hasMergeStates(this.#stream);
    let count = 0;
    for await (const frames of readMarkedFrames(this.#stream)) {
      for (const frame of observer ? frames : []) {
        if (hasKernelRules(frame)) observer!.record(frame, anyState);
      }
      if (this.#filterHeaders === undefined && checkingRecords(() => frames.some(isOfFilter)))
        this.#filterHeaders = await filterHeadersIn(this.#stream);
      checkingRecords(() => {
        for (const frame of frames) {
          if (isMark(frame)) this.#takeMark(decodeMark(frame), observer);
          else {
            if (!continuesValue(frame)) count++;
            this.#takeRecord(frame);
          }
        }
      });
      await pause?.();
    }
    checkingRecords(() => this.#digestWaiting(0));
    this.#keys.end();
    return count;
  }

  #takeMark(mark: Mark, observer: StreamObserver | undefined): void {
    if (mark.type === "first") this.#value = { time: mark.time };
    else if (mark.type === "last") {
      this.#keys.add(mark.database, mark.key, this.#value?.digest?.finish());
      this.#value = undefined;
    } else if (mark.type === "digests") {
      observer?.digests(mark);
      const sum = new GroupSum(mark);
      this.#digest(
        this.#waiting.filter((frame) => !sum.addString(frame)),
        mark.time,
        sum,
      );
      if (this.#keys.isEmpty && sum.isEqual) {
        this.#keys.verification.verified += sum.count;
        this.#waiting.length = 0;
      } else {
        this.#digestWaiting(mark.time);
        this.#keys.compare(mark);
      }
    }
  }

  #takeRecord(frame: Uint8Array): void {
    const value = this.#value;
    if (frame[FRAME_AT.type] !== FRAME.write) checkRecord(frame);
    else if (value !== undefined) {
      const write = decodeWrite(frame);
      value.digest ??= this.#newDigest(write, value.time);
      readingKey(write, () => value.digest!.add(frame, write));
    } else if (this.#waiting.push(frame) >= MAX_WAITING_KEYS) this.#digestWaiting(0);
  }

  #digestWaiting(time: number): void {
    this.#digest(this.#waiting.splice(0), time, this.#keys);
  }

  #digest(frames: readonly Uint8Array[], time: number, keys: DecodedKeys | GroupSum): void {
    const writes = frames.map(decodeWrite);
    let digest: RecordDigest | undefined;
    for (const [at, write] of writes.entries()) {
      digest ??= this.#newDigest(write, time);
      readingKey(write, () => digest!.add(frames[at]!, write));
      // A merge state with long tombstones can have several frames.
      if ((write.flags & FRAME_FLAG.object) !== 0 && isSameKey(write, writes[at + 1])) continue;
      keys.add(write.database, write.key, digest.finish());
      digest = undefined;
    }
  }

  #newDigest(write: WriteFrame, time: number): RecordDigest {
    return new RecordDigest(time, this.#filterHeaders?.get(placeOf(write)));
  }
}

export const placeOf = ({ database, key }: WriteFrame): string => `${database} ${latin1(key)}`;

/** Returns true for a merge state or a stream. A digest decodes other records as a receiver does. */
const hasKernelRules = (frame: Uint8Array): boolean =>
  frame[FRAME_AT.type] === FRAME.write &&
  (frame[FRAME_AT.flags]! & FRAME_FLAG.object) !== 0 &&
  (!hasElements(frame) ||
    frame[FRAME_BYTES.key + u32At(frame, FRAME_AT.keyLength)] === KIND.stream);

const isOfFilter = (frame: Uint8Array): boolean =>
  (frame[FRAME_AT.flags]! & FRAME_FLAG.object) !== 0 && writeOf(frame)?.value[0] === FILTER.kind;

/** Resolves to the headers of the Bloom filters in a stream, by placeOf(). */
export async function filterHeadersIn(stream: StreamBytes): Promise<Map<string, PlainElement>> {
  const headers = new Map<string, PlainElement>();
  for await (const frames of readFrames(stream)) {
    checkingRecords(() => {
      for (const frame of frames.filter(isOfFilter)) {
        const write = decodeWrite(frame);
        const header = [...elementsOf(frame, write)].find(isHeader);
        if (header === undefined || !isStoredElement(header)) continue;
        headers.set(placeOf(write), {
          ...header,
          name: header.name.slice(),
          value: header.value.slice(),
        });
      }
    });
  }
  return headers;
}
