/**
 * Hinted handoff. A write that cannot be sent to a member is stored as a hint, which consists of
 * the frames that the member would have received. Hints are delivered when the member accepts
 * requests again, and deleted when it has acknowledged them. A hint never counts as an
 * acknowledgement of its write.
 */

import { FRAME_AT } from "../../base/layouts/frames.ts";
import { HINT_AT } from "../../base/layouts/ring.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { HintsSince } from "../../cluster/peers/node-state.ts";
import type { Peer, Peers } from "../../cluster/peers/peers.ts";
import { memberName, placeName } from "../../cluster/placement/member.ts";
import type { Placement } from "../../cluster/placement/placement.ts";
import { indexesIn } from "../../cluster/placement/topology.ts";
import type { HintCounts, HintsView, WaitingHints } from "../../cluster/report/hints-view.ts";
import { concat } from "../../codec/concat.ts";
import { decodeBatch, decodeWrite, FRAME, FRAME_BYTES } from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { RING_COUNTER } from "../../store/kernel/kernel-ring.ts";
import type { Persistence } from "../../store/persistence.ts";
import type { WindowOf } from "../transfer/page-windows.ts";
import { HintDelivery } from "./hint-delivery.ts";
import { HintStore } from "./hint-store.ts";

export interface HintsParts {
  readonly runtime: Runtime;
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly log: Logger;
  readonly placement: Placement;
  readonly peers: Peers;
  readonly windowOf: WindowOf;
  readonly persistence: Persistence;
  /** True if this node stores the records itself, and false in proxy mode. */
  readonly isEmbedded: boolean;
  /** Returns true if the link to a member accepts all kinds of requests. */
  takesAll(link: number): boolean;
  /** Reports that a member has missed writes from stamp `oldest` onwards and must copy them. */
  lacks(link: number, oldest: bigint): void;
  /** Sends frames to a member, and resolves when the member has applied them. */
  send(link: number, frames: Uint8Array): Promise<unknown>;
}

/** The interval at which unsaved hints are persisted and old hints expire, in ms. */
const SAVE_MS = 1000;

export class Hints implements HintsView {
  readonly #parts: HintsParts;
  readonly #hints: HintStore;
  readonly #delivery: HintDelivery;
  readonly #isOn: boolean;
  #saveAt = 0;
  readonly #kept = new Map<number, HintsSince>();
  /** The members for which the warning about the hint limit has been logged. */
  readonly #told = new Set<number>();

  constructor(parts: HintsParts) {
    const { runtime, store, settings, log, placement, peers, persistence } = parts;
    this.#parts = parts;
    this.#isOn = parts.isEmbedded && settings.get("hintBytes") > 0;
    this.#hints = new HintStore({
      persistence,
      now: () => runtime.now(),
      limits: () => ({
        memberBytes: settings.get("hintBytesPerMember"),
        totalBytes: settings.get("hintBytes"),
        windowMs: settings.get("hintWindowMs"),
      }),
      owners: ownersIn(placement),
      lacks: (link, oldest) => parts.lacks(link, oldest),
    });
    this.#delivery = new HintDelivery({
      runtime,
      log,
      hints: this.#hints,
      windowOf: parts.windowOf,
      isFree: (link) => peers.of(link)?.session !== undefined && parts.takesAll(link),
      isBusy: () => store.kernel.ringCounter(RING_COUNTER.pendingSlots) > 0,
      bytesPerSecond: () => settings.get("hintBytesPerSecond"),
      send: (link, frames) => parts.send(link, concat([...frames])),
      nameOf: (link) => this.#nameOf(link),
      delivered: (link, hints) =>
        log.info("All hints for a member were delivered.", {
          node: this.#nameOf(link),
          hints,
        }),
    });
  }

  /** Loads the hints of an earlier process and starts collecting new hints. */
  async start(): Promise<void> {
    if (!this.#isOn) return;
    await this.#hints.load();
    if (this.#parts.store.kernel.hintsKeep() === 0) throw this.#parts.store.outOfMemory();
  }

  stop(): void {
    this.#delivery.stop();
    this.#hints.save();
  }

  get counts(): HintCounts {
    const { kept, delivered, dropped } = this.#hints;
    return { kept, delivered, dropped };
  }

  /**
   * Called after a member's session and its link in the kernel have closed. From now on, writes for
   * the member are stored as hints.
   */
  closed({ member, state }: Peer): void {
    const { store, placement } = this.#parts;
    const isNear = member.datacenter === placement.topology.self.datacenter;
    // Hints are incomplete for members of other datacenters, because each of those members is sent
    // only part of the writes.
    if (!this.#isOn || !isNear || state === undefined) return;
    this.#kept.set(member.index, { epoch: state.epoch, stamp: store.newestStamp });
  }

  /**
   * Returns the point since which the hints cover all of this node's writes that a member has
   * missed. Returns undefined if the member must copy the writes instead.
   */
  hintsSince(link: number): HintsSince | undefined {
    return this.#kept.get(link);
  }

  /** Returns a lower bound for the stamps of a member's hints, or undefined if it has none. */
  oldestOf(link: number): bigint | undefined {
    return this.#hints.oldestOf(link);
  }

  waiting(link: number): WaitingHints {
    return this.#hints.waiting(link);
  }

  /** Moves the hints that the kernel has buffered into the hint store. */
  take(): void {
    const { kernel, memory } = this.#parts.store;
    const length = kernel.hintsLength() >>> 0;
    if (length === 0) return;
    const { intervals } = this.#parts.placement;
    const bytes = memory.bytes;
    const data = new DataView(bytes.buffer);
    let at = kernel.hintsAddress() >>> 0;
    const end = at + length;
    while (at < end) {
      const frame = at + HINT_AT.frame;
      const frameLength = data.getUint32(frame, true);
      const rangeEnd = intervals[data.getUint32(at + HINT_AT.interval, true)]!.end;
      const link = data.getUint32(at, true);
      this.#hints.add(link, rangeEnd, bytes, frame, frameLength, stampMs(data, frame));
      at = frame + frameLength;
    }
    kernel.hintsTaken();
  }

  /**
   * Stores a WRITE or BATCH frame from the host as a hint. Returns false if the frame was not
   * stored. The caller must then notify the member, which copies the write.
   */
  keep(link: number, frame: Uint8Array): boolean {
    const { placement, peers } = this.#parts;
    const peer = peers.of(link);
    if (!this.#isOn || peer?.isDynomite === true) return peer?.session === undefined;
    // Hints are delivered inside a request, so the frame must leave space for the request's header.
    if (frame.length > this.#parts.settings.get("maxFrameBytes") - FRAME_BYTES.request)
      return false;
    const first = frame[FRAME_AT.type] === FRAME.batch ? decodeBatch(frame).writes[0] : frame;
    if (first === undefined) return true;
    const data = new DataView(frame.buffer, frame.byteOffset, frame.length);
    const rangeEnd = placement.rangeOf(decodeWrite(first).key).end;
    this.#hints.add(link, rangeEnd, frame, 0, frame.length, stampMs(data, 0));
    return true;
  }

  /** Updates the members after a membership change, and drops the hints of those that left. */
  setMembers(): void {
    const { placement } = this.#parts;
    this.#hints.setOwners(ownersIn(placement));
  }

  /** Drops the hints for a member that has lost its data, because it will copy everything. */
  forget(link: number): void {
    this.#hints.drop(link, "forgotten", false);
  }

  /** Collects, delivers, persists and expires hints. Called on every tick. */
  tick(): void {
    const { runtime, peers, log } = this.#parts;
    this.take();
    for (const { member } of peers.open) this.#delivery.consider(member.index);
    if (runtime.monotonic() < this.#saveAt) return;
    this.#saveAt = runtime.monotonic() + SAVE_MS;
    this.#hints.save();
    for (const link of this.#hints.expire()) {
      log.warn(
        "A member has been down too long for hinted handoff. It will copy the writes that it missed.",
        {
          node: this.#nameOf(link),
        },
      );
    }
    for (const { member } of peers.all) this.#tellOfRoom(member.index);
  }

  #tellOfRoom(link: number): void {
    const isFull = this.#hints.isFull(link);
    if (isFull === this.#told.has(link)) return;
    if (!isFull) this.#told.delete(link);
    else {
      this.#told.add(link);
      this.#parts.log.warn(
        "The hint limit for a member was reached (settings hint-bytes-per-member and hint-bytes). The member will copy the remaining writes.",
        { node: this.#nameOf(link) },
      );
    }
  }

  #nameOf(link: number): string {
    return memberName(this.#parts.placement.topology.memberAt(link)!);
  }
}

/** Returns the member names by index, with "" for unused indexes. */
function ownersIn({ topology }: Placement): readonly string[] {
  const owners = Array.from({ length: indexesIn(topology) }, () => "");
  for (const member of topology.members) owners[member.index] = placeName(member);
  return owners;
}

/** Returns the time in the stamp of a WRITE or BATCH frame, in ms. */
function stampMs(data: DataView, frame: number): number {
  const time = frame + FRAME_AT.stampTime;
  return data.getUint32(time + 2, true) * 0x1_0000 + data.getUint16(time, true);
}
