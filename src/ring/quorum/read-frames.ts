/**
 * READ frames of the host: asking the other replicas of a key whether they hold something newer,
 * answering them, and repairing who holds less. Where a command looks at some fields of a hash,
 * only these are asked about, told and repaired: what differs in others has nothing to do with it,
 * and is found when replicas are compared.
 */

import { areEqualBytes } from "../../base/compare-bytes.ts";
import { RingletError } from "../../base/errors.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import {
  decodeRead,
  decodeWrite,
  encodeOlder,
  encodeRead,
  encodeWrite,
  type FloorFrame,
  FRAME,
  FRAME_FLAG,
  type ReadFrame,
  type WriteFrame,
} from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { digestOfState } from "../../store/objects/hash-digest.ts";
import { decodeHashState } from "../../store/objects/hash-state.ts";
import { recordFrames, recordStamp } from "../../store/replication/apply.ts";
import { factsOf, knownFields, partFrame, partOf } from "../../store/replication/parts.ts";
import { compareStamps, stampFrom } from "../../store/replication/stamp.ts";
import type { Member } from "../placement/topology.ts";
import { floorIn } from "../stamps/floors.ts";
import { FAIL_INTERNAL, type FrameAnswers } from "./frame-answers.ts";
import type { Outboxes } from "./outboxes.ts";

/** What is held where nothing is, and no floor. */
export const NOTHING_HELD = { stamp: 0n, node: 0 };
const NO_VALUE = new Uint8Array(0);
/** Fields that a replica may not have told of and is sent all the same: it may lack them. */
const UNTOLD_FIELDS = 512;

export class ReadFrames {
  readonly #store: EmbeddedStore;
  readonly #outboxes: Outboxes;
  readonly #answers: FrameAnswers;

  readonly #needsFacts: (link: number, key: Uint8Array) => boolean;

  /**
   * `needsFacts`: whether the member with a link keeps no copy of a key, and is told of a hash
   * there only that there is one.
   */
  constructor(
    store: EmbeddedStore,
    outboxes: Outboxes,
    answers: FrameAnswers,
    needsFacts: (link: number, key: Uint8Array) => boolean,
  ) {
    this.#store = store;
    this.#outboxes = outboxes;
    this.#answers = answers;
    this.#needsFacts = needsFacts;
  }

  /**
   * The frame that asks a member for what is newer than what this node holds of a key; of the
   * fields `elements` alone where there is a hash and `knowsParts` says so.
   */
  ask(
    database: number,
    key: Uint8Array,
    elements: ReadonlySet<string> | undefined,
    knowsParts: (member: Member) => boolean,
  ): (member: Member) => Uint8Array {
    const held = recordStamp(this.#store, database, key);
    // Of what is not here only what is above the floor is newer.
    const { stamp, node } = held ?? floorIn(this.#store, database) ?? NOTHING_HELD;
    const about = { database, flags: 0, key, stamp, node };
    const whole = encodeRead({ ...about, digest: held?.digest ?? 0n });
    const part = elements && partOf(this.#store, database, key, elements);
    if (part === undefined) return () => whole;
    const asked = { elements: [...elements!].map(fromLatin1), digest: digestOfState(part) };
    const ofPart = encodeRead({ ...about, ...asked });
    return (member) => (knowsParts(member) ? ofPart : whole);
  }

  /** Answers a READ. */
  read(link: number, frame: Uint8Array): void {
    const asked = readOf(frame);
    if (asked === undefined) {
      this.#answers.fail(link, FAIL_INTERNAL);
      return;
    }
    const { database, key, elements } = asked;
    const part = elements && partOf(this.#store, database, key, elements.map(textOf));
    if (part !== undefined) {
      if (digestOfState(part) === asked.digest) this.#answers.acknowledge(link);
      else this.#answers.answer(link, asNewer(partFrame(database, key, part)));
      return;
    }
    const held = recordStamp(this.#store, database, key);
    if (held === undefined) {
      this.#readMissing(link, asked);
      return;
    }
    const isKernels = asked.digest === undefined;
    const facts =
      isKernels && this.#needsFacts(link, key) ? factsOf(this.#store, database, key) : undefined;
    if (facts !== undefined) {
      this.#answers.answer(link, asNewer(facts));
      return;
    }
    const isSame = held.stamp === asked.stamp && held.node === asked.node;
    if (isSame && (asked.digest === undefined || held.digest === asked.digest)) {
      this.#answers.acknowledge(link);
      return;
    }
    const isOlder =
      held.stamp < asked.stamp || (held.stamp === asked.stamp && held.node < asked.node);
    // An older object may still have elements that the asker lacks.
    const [first, ...others] =
      isOlder && held.digest === 0n ? [] : recordFrames(this.#store, database, key);
    if (first === undefined) {
      this.#answers.answer(link, encodeOlder({ ...asked, stamp: held.stamp, node: held.node }));
      return;
    }
    for (const part of others) this.#outboxes.repair(link, part);
    this.#answers.answer(link, asNewer(first));
  }

  /**
   * Answers a READ of a key that is not here; the floor may know that what the asker, or another
   * replica, holds is gone.
   */
  #readMissing(link: number, asked: ReadFrame): void {
    const floor = floorIn(this.#store, asked.database) ?? NOTHING_HELD;
    const order = compareStamps(
      stampFrom(floor.stamp, floor.node),
      stampFrom(asked.stamp, asked.node),
    );
    if (order === 0) this.#answers.acknowledge(link);
    else if (order < 0) this.#answers.answer(link, encodeOlder({ ...asked, ...NOTHING_HELD }));
    else {
      const gone = goneBy({ ...floor, database: asked.database }, asked.key);
      this.#answers.answer(link, asNewer(gone));
    }
  }

  /** Sends a replica what it lacks of what it has told, a WRITE that is merged here. */
  repairTeller(link: number, frame: Uint8Array): void {
    const write = decodeWrite(frame);
    const { database, key } = write;
    const parts = this.#untold(write) ?? recordFrames(this.#store, database, key);
    if (parts.length === 1 && areEqualBytes(parts[0]!, frame)) return;
    for (const part of parts) this.#outboxes.repair(link, part);
  }

  /** Sends a replica that holds less all that is held here. */
  repairAsked(link: number, frame: Uint8Array): void {
    const { database, key } = decodeRead(frame);
    for (const part of recordFrames(this.#store, database, key)) this.#outboxes.repair(link, part);
  }

  /**
   * What is held here of the fields that a replica has told, where it may well hold the many
   * others; undefined: all is to be sent.
   */
  #untold({
    database,
    key,
    flags,
    stamp,
    node,
    expiry,
    value,
  }: WriteFrame): Uint8Array[] | undefined {
    if ((flags & FRAME_FLAG.object) === 0) return undefined;
    const told = decodeHashState(value, stampFrom(stamp, node), Number(expiry)).fields;
    const known = knownFields(this.#store, database, key);
    if (known <= 2 * told.length + UNTOLD_FIELDS) return undefined;
    const names = told.map(({ field }) => field);
    const part = partOf(this.#store, database, key, names);
    return part === undefined ? undefined : [partFrame(database, key, part)];
  }
}

/** The tombstone of a key that a flush has removed, or would have. */
export function goneBy(floor: FloorFrame, key: Uint8Array): Uint8Array {
  return encodeWrite({ ...floor, flags: FRAME_FLAG.tombstone, expiry: 0n, key, value: NO_VALUE });
}

/** Undefined for a list of elements that cannot be read: all else the kernel has looked at. */
function readOf(frame: Uint8Array): ReadFrame | undefined {
  try {
    return decodeRead(frame);
  } catch (error) {
    if (error instanceof RingletError) return undefined;
    throw error;
  }
}

function asNewer(write: Uint8Array): Uint8Array {
  write[4] = FRAME.newer;
  return write;
}

const textOf = (element: Uint8Array): string => latin1(element);
