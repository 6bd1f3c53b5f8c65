/**
 * Hinted handoff: what cannot be sent to a member now is kept here, in the frames that it would
 * have got, and brought to it when it takes requests again. It is deleted when the member has
 * acknowledged it. A hint is never an acknowledgement of its write.
 */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { concat } from "../../codec/concat.ts";
import { decodeBatch, decodeWrite, FRAME, FRAME_BYTES } from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { RING_COUNTER } from "../../store/kernel/kernel-ring.ts";
import type { Persistence } from "../../store/persistence.ts";
import type { HintsSince } from "../peers/node-state.ts";
import type { Peer, Peers } from "../peers/peers.ts";
import { memberName, placeName } from "../placement/member.ts";
import type { Placement } from "../placement/placement.ts";
import { indexesIn } from "../placement/topology.ts";
import { HintDelivery } from "./hint-delivery.ts";
import { HintStore } from "./hint-store.ts";
import type { HintCounts, HintsView, WaitingHints } from "./hints-view.ts";

export interface HintsParts {
  readonly runtime: Runtime;
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly log: Logger;
  readonly placement: Placement;
  readonly peers: Peers;
  readonly persistence: Persistence;
  /** Whether the records are this node's own, and not those of a server behind it. */
  readonly isEmbedded: boolean;
  /** Whether the link to a member takes any request. */
  takesAll(link: number): boolean;
  /** A member is not given what has at least this stamp: it must copy that. */
  lacks(link: number, oldest: bigint): void;
  /** Sends a member frames that it is to apply; resolves when it has. */
  send(link: number, frames: Uint8Array): Promise<unknown>;
}

/** In front of each frame that the kernel keeps: assembly/kernel/ring/links/hints.ts. */
const KERNEL_HEADER_BYTES = 8;
/** How often hints that lie in memory alone are written, and looked at for their age, in ms. */
const SAVE_MS = 1000;

export class Hints implements HintsView {
  readonly #parts: HintsParts;
  readonly #hints: HintStore;
  readonly #delivery: HintDelivery;
  readonly #isOn: boolean;
  #saveAt = 0;
  readonly #kept = new Map<number, HintsSince>();
  /** Members of which it has been said that they are refused hints. */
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
      isFree: (link) => peers.of(link)?.session !== undefined && parts.takesAll(link),
      isBusy: () => store.kernel.ringCounter(RING_COUNTER.pendingSlots) > 0,
      bytesPerSecond: () => settings.get("hintBytesPerSecond"),
      send: (link, frames) => parts.send(link, concat([...frames])),
      delivered: (link, hints) =>
        log.info("All hints for a member were delivered.", {
          node: this.#nameOf(link),
          hints,
        }),
    });
  }

  /** Finds the hints of an earlier process, and begins to keep more. */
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
   * A session with a member is over, and the kernel's link with it: what is written for the member
   * from now on is kept.
   */
  closed({ member, state }: Peer): void {
    const { store, placement } = this.#parts;
    const isNear = member.datacenter === placement.topology.self.datacenter;
    // Of what goes to another datacenter, each member gets only its part.
    if (!this.#isOn || !isNear || state === undefined) return;
    this.#kept.set(member.index, { epoch: state.epoch, stamp: store.newestStamp });
  }

  /**
   * Since when a member has lacked nothing of this node but what is kept for it; undefined: it must
   * copy.
   */
  hintsSince(link: number): HintsSince | undefined {
    return this.#kept.get(link);
  }

  /** A stamp that is not above any of what waits for a member; undefined for nothing. */
  oldestOf(link: number): bigint | undefined {
    return this.#hints.oldestOf(link);
  }

  waiting(link: number): WaitingHints {
    return this.#hints.waiting(link);
  }

  /** Takes what the kernel has kept since the last time. */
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
      const frame = at + KERNEL_HEADER_BYTES;
      const frameLength = data.getUint32(frame, true);
      const rangeEnd = intervals[data.getUint32(at + 4, true)]!.end;
      const link = data.getUint32(at, true);
      this.#hints.add(link, rangeEnd, bytes, frame, frameLength, stampMs(data, frame));
      at = frame + frameLength;
    }
    kernel.hintsTaken();
  }

  /**
   * Keeps a WRITE or BATCH of the host for a member; false: it has a session, and must be told to
   * copy what the frame is about.
   */
  keep(link: number, frame: Uint8Array): boolean {
    const { placement, peers } = this.#parts;
    const peer = peers.of(link);
    if (!this.#isOn || peer?.isDynomite === true) return peer?.session === undefined;
    // It goes inside of a request: one that is as long as a frame may be has no room there.
    if (frame.length > this.#parts.settings.get("maxFrameBytes") - FRAME_BYTES.request)
      return false;
    const first = frame[4] === FRAME.batch ? decodeBatch(frame).writes[0] : frame;
    if (first === undefined) return true;
    const data = new DataView(frame.buffer, frame.byteOffset, frame.length);
    const rangeEnd = placement.rangeOf(decodeWrite(first).key).end;
    this.#hints.add(link, rangeEnd, frame, 0, frame.length, stampMs(data, 0));
    return true;
  }

  /** Members have joined or left: for those that are none any more nothing is kept. */
  setMembers(): void {
    const { placement } = this.#parts;
    this.#hints.setOwners(ownersIn(placement));
  }

  /** A member has lost its memory: it copies everything. */
  forget(link: number): void {
    this.#hints.drop(link, "forgotten", false);
  }

  /** The work of every tick. */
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
        "The hint limit for a member was reached (--hint-bytes-per-member, --hint-bytes). The member will copy the remaining writes.",
        { node: this.#nameOf(link) },
      );
    }
  }

  #nameOf(link: number): string {
    return memberName(this.#parts.placement.topology.memberAt(link)!);
  }
}

/** Names of the members by their indexes; "" where there is none. */
function ownersIn({ topology }: Placement): readonly string[] {
  const owners = Array.from({ length: indexesIn(topology) }, () => "");
  for (const member of topology.members) owners[member.index] = placeName(member);
  return owners;
}

/** The time in the stamp of a WRITE or BATCH, in ms. */
function stampMs(data: DataView, frame: number): number {
  return data.getUint32(frame + 12, true) * 0x1_0000 + data.getUint16(frame + 10, true);
}
