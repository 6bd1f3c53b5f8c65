// Adds digests to a stream that has none, so that its receiver reads the keys back. They are computed
// from the stream, and so describe the file, not its source. A key gets no digest if its records or
// commands alone do not show what it will be.

import { latin1 } from "../../base/latin1.ts";
import type { Codec } from "../../codec/codec.ts";
import type { KeyDigest } from "../../digest/key-digest.ts";
import { FRAME_FLAG, type WriteFrame } from "../../link/frame.ts";
import { kindOf } from "../any-snapshot.ts";
import { isSameKey, type KeyInDatabase, sliceOf, writeOf } from "../collection-slices.ts";
import { annotationOf } from "../commands/annotations.ts";
import { words } from "../commands/command-words.ts";
import { KnownKeys } from "../commands/known-keys.ts";
import { type Command, keyOf, nameOf, readCommands, selected } from "../commands/read-commands.ts";
import { continuesValue, DigestList, encodeMark, type Mark } from "../marks.ts";
import { NamedKeys } from "../named-keys.ts";
import { beginningOf, type StreamBytes } from "../snapshot.ts";
import { hasMergeStates, MARKED_HEAD, MARKED_STATES_HEAD, readFrames } from "../snapshot-body.ts";
import type { StagedBytes } from "../staged-bytes.ts";
import { TURN_BYTES } from "../turns.ts";
import { filterHeadersIn, placeOf } from "./check-digests.ts";
import { CommandDigest, isDigestible } from "./command-digest.ts";
import { RecordDigest } from "./record-digest.ts";

/** The numbers of keys that have got a digest, and that have got none. */
export interface AddedDigests {
  listed: number;
  unlisted: number;
}

/** Expiries are not applied, so that the receiver's clock decides which keys have expired. */
const NO_TIME = 0;

/** Writes a valid stream with digests to `to`. Resolves to undefined, with nothing written, if it can have none. */
export async function addDigests(
  codec: Codec,
  stream: StreamBytes,
  to: StagedBytes,
): Promise<AddedDigests | undefined> {
  const isRecords = kindOf(await beginningOf(stream)) === "records";
  const counts = await (isRecords ? addToRecords(stream, to) : addToCommands(codec, stream, to));
  await to.settled();
  return counts;
}

/** Writes groups of keys of one database, each followed by its digests. */
class Groups {
  readonly counts: AddedDigests = { listed: 0, unlisted: 0 };
  readonly #to: StagedBytes;
  readonly #encode: (mark: Mark) => Uint8Array;
  readonly #list = new DigestList();
  #database = 0;
  #start = 0;
  #isEmpty = true;

  constructor(to: StagedBytes, encode: (mark: Mark) => Uint8Array) {
    this.#to = to;
    this.#encode = encode;
  }

  /** Must precede the bytes of a key. */
  begin(database: number): void {
    if (database !== this.#database || this.#to.size - this.#start >= TURN_BYTES) this.end();
    this.#database = database;
  }

  /** Must follow the bytes of a key. `digest` is undefined if they create no key. */
  add(key: Uint8Array, digest: KeyDigest | undefined): void {
    if (digest === undefined) return;
    this.#list.add(key, digest);
    this.#isEmpty = false;
    this.counts.listed++;
  }

  end(): void {
    if (!this.#isEmpty) this.#to.add(this.#encode(this.#list.take(this.#database, NO_TIME)));
    this.#isEmpty = true;
    this.#start = this.#to.size;
  }
}

async function addToRecords(stream: StreamBytes, to: StagedBytes) {
  const { changing, inParts } = await irregularValues(stream);
  const anyState = await hasMergeStates(stream);
  // A receiver merges such slices only in a stream without marks (old-files/changing-hashes.ts).
  if (changing.size > 0 && !anyState) return undefined;
  const headers = await filterHeadersIn(stream);
  const groups = new Groups(to, encodeMark);
  let open: { write: WriteFrame; digest: RecordDigest; parts: number } | undefined;
  const close = () => {
    if (open === undefined) return;
    const { write, digest, parts } = open;
    const { database, key } = write;
    if (inParts.has(write)) to.add(encodeMark({ type: "last", database, key, parts }));
    groups.add(key, digest.finish());
    open = undefined;
  };
  to.add((anyState ? MARKED_STATES_HEAD : MARKED_HEAD).slice());
  for await (const frames of readFrames(stream)) {
    for (const frame of frames) {
      const write = writeOf(frame);
      if (!isSameKey(open?.write, write) || !(write!.flags & FRAME_FLAG.object)) close();
      if (write !== undefined && !changing.has(write)) {
        if (open === undefined) {
          const { database, key } = write;
          groups.begin(database);
          if (inParts.has(write))
            to.add(encodeMark({ type: "first", database, key, time: NO_TIME }));
          const header = headers.size === 0 ? undefined : headers.get(placeOf(write));
          open = { write, digest: new RecordDigest(NO_TIME, header), parts: 0 };
        }
        open.digest.add(frame, write);
        open.parts++;
      }
      to.add(frame);
    }
    if (to.isFull) await to.settled();
  }
  close();
  groups.end();
  return { ...groups.counts, unlisted: changing.size };
}

/**
 * Finds the keys whose frames are from different moments or do not follow each other, and the plain
 * values that have several frames.
 */
async function irregularValues(stream: StreamBytes) {
  const [changing, inParts] = [new NamedKeys(), new NamedKeys()];
  const known = newKeySet();
  let previous: WriteFrame | undefined;
  for await (const frames of readFrames(stream)) {
    for (const frame of frames) {
      const write = writeOf(frame);
      if (write !== undefined && !known.add(write.database, write.key)) {
        const isNext = isSameKey(previous, write) && previous!.stamp === write.stamp;
        if (continuesValue(frame)) inParts.add(write);
        else if (!isNext || sliceOf(frame) === undefined) changing.add(write);
      }
      previous = write;
    }
  }
  return { changing, inParts };
}

/** The commands that have no key, and change none. */
const DEFINES = /^(function|ft\.(create|alter|alias\w+|synupdate|dictadd))$/;

async function addToCommands(codec: Codec, stream: StreamBytes, to: StagedBytes) {
  const unlisted = await irregularKeys(codec, stream);
  if (unlisted === undefined) return undefined;
  const groups = new Groups(to, annotationOf);
  let open: (KeyInDatabase & { readonly digest: CommandDigest }) | undefined;
  const close = () => {
    if (open !== undefined) groups.add(open.key, open.digest.finish());
    open = undefined;
  };
  for await (const batch of keyedCommands(codec, stream)) {
    for (const { name, command, place } of batch) {
      if (!isSameKey(open, place)) close();
      if (name === "select") groups.end();
      if (place !== undefined && !unlisted.has(place)) {
        if (open === undefined) groups.begin(place.database);
        open ??= { ...place, digest: new CommandDigest() };
        if (name !== "del") open.digest.add(name, command);
      }
      to.add(codec.writeRequest(command));
    }
    if (to.isFull) await to.settled();
  }
  close();
  groups.end();
  return { ...groups.counts, unlisted: unlisted.size };
}

/**
 * Finds the keys whose commands are not those of a node's snapshot, or do not follow each other.
 * Resolves to undefined if a command may change any key.
 */
async function irregularKeys(codec: Codec, stream: StreamBytes): Promise<NamedKeys | undefined> {
  const irregular = new NamedKeys();
  const known = newKeySet();
  let previous: KeyInDatabase | undefined;
  /** The fields of the last HSET, or the IDs of a stream's entries so far. */
  let elements = new Set<string>();
  for await (const batch of keyedCommands(codec, stream)) {
    for (const { name, command, place } of batch) {
      const isNext = isSameKey(previous, place) && name !== "del" && name !== "set";
      previous = place;
      if (place === undefined) {
        if (name === "select" || DEFINES.test(name)) continue;
        return undefined;
      }
      if (!isNext && elements.size > 0) elements = new Set();
      if (name === "xadd") elements.add(latin1(command[2]!));
      else if (name === "hset") elements = fieldsOf(command);
      const isRepeated = !isNext && !known.add(place.database, place.key);
      // CommandDigest needs the expiry of a field before the next HSET. Release 0.7.0 also claims
      // the pending entries that have been deleted, which has no effect.
      const isStray =
        (name === "hpexpireat" || name === "xclaim") && !elements.has(latin1(command[5]!));
      if (isRepeated || isStray || name === "restore") irregular.add(place);
    }
  }
  return irregular;
}

const fieldsOf = (hset: Command): Set<string> =>
  new Set(hset.filter((_, at) => at >= 2 && at % 2 === 0).map((field) => latin1(field)));

/** Yields the commands with their keys. `place` is undefined unless a command surely writes only that key. */
async function* keyedCommands(codec: Codec, stream: StreamBytes) {
  let database = 0;
  for await (const commands of readCommands(codec, stream)) {
    yield commands.flatMap(withSeparateExpiry).map((command) => {
      const name = nameOf(command);
      if (name === "select") database = selected(command);
      const hasKey = name === "restore" || isDigestible(name, command);
      const key = hasKey ? keyOf(name, command) : undefined;
      return { name, command, place: key && { database, key } };
    });
  }
}

/** Splits SET with PXAT, because receivers compute digests only for the commands of a node's snapshot. */
function withSeparateExpiry(command: Command): Command[] {
  const [, key, , option, time] = command;
  if (command.length !== 5 || nameOf(command) !== "set" || nameOf([option!]) !== "pxat")
    return [command];
  return [command.slice(0, 3), words(["PEXPIREAT", key!, time!])];
}

/** The seed can be fixed, because two keys with the same hash only cost one of them its digest. */
const newKeySet = () => new KnownKeys(1);
