// Runs a pipeline of kernel commands whose keys have different replicas. The commands of each replica
// set are sent as one run, all runs at once, and the replies are merged in the order of the requests.
// An MGET whose keys have different replicas becomes one MGET in each of those runs.
// assembly/kernel/ring/coordinate/forward.ts decides which commands qualify.

import { GrowingBytes } from "../../../base/growing-bytes.ts";
import { fromLatin1 } from "../../../base/latin1.ts";
import type { ReplicaSet } from "../../../cluster/placement/topology.ts";
import { errorReply, itemEnd } from "../../../engine/encoded-replies.ts";
import {
  type ForwardedRun,
  type LaterReply,
  type LateWrite,
  lateBytes,
} from "../../../engine/kernel-driver.ts";
import type { Origin } from "../../../engine/origin.ts";
import { markRefusal } from "../../../engine/refusals.ts";
import type { EmbeddedStore } from "../../../store/embedded-store.ts";
import { replyTooLong } from "../../../store/reply.ts";
import { runKernelOf } from "./run-kernel.ts";
import { replying, type Unanswered } from "./run-transactions.ts";

/** The group of a run whose commands belong to several groups. */
export const SEVERAL_GROUPS = 0xffff_ffff;

/** The commands of a run that have the same replicas. */
export interface RunPart {
  readonly set: ReplicaSet;
  readonly requests: GrowingBytes;
  commands: number;
  /** The replies to the commands that the executor ran, and the offset of the next one to write. */
  replies: Uint8Array;
  nextReply: number;
  /** The offset of the next request in `requests`. */
  nextRequest: number;
}

/** The request that a command has added to a part. */
interface Piece {
  readonly part: RunPart;
  length: number;
}

/** An MGET with a piece for each replica set. */
interface SplitMget {
  readonly pieces: readonly Piece[];
  /** For each key, the index of its piece. */
  readonly pieceOfKey: readonly number[];
}

/** Marks a split MGET in the kernel's list of groups. The other bits are its number of keys. */
const SPLIT_MGET = 2 ** 31;

export class SplitRun {
  readonly parts: RunPart[] = [];
  readonly #commands: (Piece | SplitMget)[] = [];
  readonly #origin: Origin | undefined;
  readonly #store: EmbeddedStore;
  readonly #runAlone: (request: Uint8Array) => Uint8Array | Promise<Uint8Array>;
  #next = 0;

  /** `returned` runs what an executor has returned, and never rejects. */
  constructor(
    store: EmbeddedStore,
    sets: readonly ReplicaSet[],
    { requests, commands, origin }: ForwardedRun,
    returned: Unanswered<Promise<Uint8Array>>,
  ) {
    this.#store = store;
    this.#origin = origin;
    this.#runAlone = replying(returned);
    const start = requests.byteOffset;
    let list = runKernelOf(store).listRunGroups(start, start + requests.length) >>> 2;
    const { words } = store.memory;
    const byGroup: RunPart[] = [];
    const partOf = (group: number): RunPart =>
      (byGroup[group] ??= this.#addPart(sets[group]!, requests.length));
    for (let i = 0; i < commands; i++, list += 2) {
      const group = words[list]!;
      if (group >= SPLIT_MGET) {
        const parts = [];
        for (let key = 1; key <= group - SPLIT_MGET; key++)
          parts.push(partOf(words[list + 2 * key]!));
        this.#commands.push(splitMget(requests, parts, (key) => words[list + 2 * key + 1]!));
        list += 2 * parts.length;
        continue;
      }
      const part = partOf(group);
      const [from, to] = [i === 0 ? 0 : words[list - 1]!, words[list + 1]!];
      part.requests.addRange(requests, from, to);
      part.commands++;
      this.#commands.push({ part, length: to - from });
    }
  }

  #addPart(set: ReplicaSet, bytes: number): RunPart {
    const requests = new GrowingBytes(bytes);
    const part = { set, requests, commands: 0, replies: NOTHING, nextReply: 0, nextRequest: 0 };
    this.parts.push(part);
    return part;
  }

  /**
   * Returns the next replies, once every part has been answered. A command that the executor did not
   * run, for example because the replies grew too long, runs when the client has read those before.
   */
  async replies(): LaterReply {
    const merged = new GrowingBytes();
    for (; this.#next < this.#commands.length; this.#next++) {
      const command = this.#commands[this.#next]!;
      const hasRun = "part" in command ? hasReply(command) : command.pieces.every(hasReply);
      if (!hasRun && merged.length > 0) return this.#followedByRest(lateBytes(merged.taken));
      if ("part" in command) {
        const { bytes, at, end } = hasRun ? takeReply(command) : await this.#runLate(command);
        merged.addRange(bytes, at, end);
        continue;
      }
      const replies = [];
      for (const piece of command.pieces) {
        replies.push(hasReply(piece) ? takeReply(piece) : await this.#runLate(piece));
      }
      mergeMget(merged, command, replies, this.#store.replyLimitBytes);
    }
    return lateBytes(merged.taken);
  }

  /** Runs a request that the executor has returned. */
  async #runLate({ part, length }: Piece): Promise<Span> {
    const request = part.requests.bytes.subarray(part.nextRequest, part.nextRequest + length);
    part.nextRequest += length;
    const bytes = await this.#runAlone(request);
    markRefusal(this.#origin, bytes);
    return { bytes, at: 0, end: bytes.length };
  }

  /** Appends the remaining commands to a reply that may itself come in parts. */
  #followedByRest(write: LateWrite): LateWrite {
    const { rest } = write;
    const unwritten = this.parts.reduce((sum, one) => sum + one.replies.length - one.nextReply, 0);
    return Object.assign((reply: Parameters<LateWrite>[0]) => write(reply), {
      rest: {
        heldBytes: unwritten + (rest?.heldBytes ?? 0),
        isPressed: false,
        next: () => rest?.next().then((next) => this.#followedByRest(next)) ?? this.replies(),
        abandon: () => {},
      },
    });
  }
}

const NOTHING = new Uint8Array(0);
const LF = 10;
const MINUS = 45;

/** A reply within a buffer. */
interface Span {
  readonly bytes: Uint8Array;
  at: number;
  readonly end: number;
}

const hasReply = ({ part }: Piece): boolean => part.nextReply < part.replies.length;

function takeReply({ part, length }: Piece): Span {
  const at = part.nextReply;
  part.nextReply = itemEnd(part.replies, at);
  part.nextRequest += length;
  return { bytes: part.replies, at, end: part.nextReply };
}

/** Adds an MGET to each of the parts of some keys. `startOf` returns the offset of a key. */
function splitMget(
  requests: Uint8Array,
  partOfKey: readonly RunPart[],
  startOf: (key: number) => number,
): SplitMget {
  const pieces: Piece[] = [];
  const counts: number[] = [];
  const pieceOfKey = partOfKey.map((part) => {
    let index = pieces.findIndex((piece) => piece.part === part);
    if (index === -1) index = pieces.push({ part, length: 0 }) - 1;
    counts[index] = (counts[index] ?? 0) + 1;
    return index;
  });
  for (const [index, piece] of pieces.entries()) {
    const head = fromLatin1(`*${counts[index]! + 1}\r\n$4\r\nMGET\r\n`);
    piece.part.requests.addRange(head, 0, head.length);
    piece.part.commands++;
    piece.length = head.length;
  }
  for (const [key, index] of pieceOfKey.entries()) {
    const piece = pieces[index]!;
    piece.part.requests.addRange(requests, startOf(key), startOf(key + 1));
    piece.length += startOf(key + 1) - startOf(key);
  }
  return { pieces, pieceOfKey };
}

/** Appends the values of an MGET in the order of its keys, or the first error of its pieces. */
function mergeMget(
  merged: GrowingBytes,
  { pieceOfKey }: SplitMget,
  replies: readonly Span[],
  limitBytes: number,
): void {
  const failed = replies.find(({ bytes, at }) => bytes[at] === MINUS);
  if (failed !== undefined) {
    merged.addRange(failed.bytes, failed.at, failed.end);
    return;
  }
  if (replies.reduce((sum, { at, end }) => sum + end - at, 0) > limitBytes) {
    merged.add(errorReply(replyTooLong({ limitBytes })));
    return;
  }
  merged.add(fromLatin1(`*${pieceOfKey.length}\r\n`));
  for (const reply of replies) reply.at = reply.bytes.indexOf(LF, reply.at) + 1;
  for (const index of pieceOfKey) {
    const reply = replies[index]!;
    const end = itemEnd(reply.bytes, reply.at);
    merged.addRange(reply.bytes, reply.at, end);
    reply.at = end;
  }
}
