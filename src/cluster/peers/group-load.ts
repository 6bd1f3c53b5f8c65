/** Reports the large transfers and long commands of the ring's members to Raft groups. */
import type { Runtime } from "../../base/runtime.ts";
import type { LinkLoad } from "../../group/links/links.ts";
import { LONG_FRAME_BYTES } from "../../link/requests.ts";
import { LARGE_ENTRY_BYTES } from "../../raft/limits.ts";
import type { Member } from "../placement/member.ts";
import type { PartReceiver, PartSender } from "./group-parts.ts";
import { COPY_MS_PER_BYTE, LONG_COPY_BYTES } from "./long-commands.ts";
import type { RingLinks } from "./ring-links.ts";

/** The large transfers with one member. */
export interface Transfers {
  readonly member: Member;
  sender: PartSender | undefined;
  readonly receiver: PartReceiver;
}

export interface GroupLoadParts {
  readonly ring: Pick<RingLinks, "arrivingAt" | "awaitedBytes" | "linkTo" | "longCommands">;
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  /** The transfers by member name. */
  readonly transfers: ReadonlyMap<string, Transfers>;
}

/** The longest wait for empty links, and the interval at which they are checked. In ms. */
const MAX_CLEARING_MS = 100;
const CHECK_MS = 1;
/** With a pre-vote, one member that misses keep-alive frames cannot cause an election. */
const TOLERATED_LINKS = 1;
/** On a slow link, a frame of this size can delay the heartbeats after it. */
const SLOW_FRAME_BYTES = 16 * 1024;
/** The sender of a long frame encrypts and queues it for the other members too. */
const SENDER_COPIES = 2;
const NEVER = Number.NEGATIVE_INFINITY;

export class GroupLoad implements LinkLoad {
  readonly #parts: GroupLoadParts;
  /** The number of tasks that wait for empty links. */
  #clearing = 0;
  /** The senders that may have frames. */
  readonly #senders = new Set<PartSender>();

  constructor(parts: GroupLoadParts) {
    this.#parts = parts;
  }

  get own(): LinkLoad["own"] {
    return this.#parts.ring.longCommands;
  }

  /** Whether no part of a large packet may be sent now. */
  get holdsParts(): boolean {
    return this.#clearing !== 0;
  }

  /** Records that a sender has been given a frame. */
  sending(sender: PartSender): void {
    this.#senders.add(sender);
  }

  busyAt(name: string): number {
    const { ring, runtime, transfers } = this.#parts;
    const one = transfers.get(name);
    const session = one && ring.linkTo(one.member);
    if (one === undefined || session === undefined) return NEVER;
    if (session.isPeerBusy) return runtime.monotonic();
    // A member cannot announce a silence in the middle of a frame, so the frame's length implies one.
    const bytes = ring.awaitedBytes(one.member);
    const silentMs = bytes > LONG_COPY_BYTES ? SENDER_COPIES * bytes * COPY_MS_PER_BYTE : 0;
    const sendsUntil = this.#arrivingAt(one, SLOW_FRAME_BYTES) + silentMs;
    return Math.max(session.keptAliveAt, Math.min(sendsUntil, runtime.monotonic()));
  }

  isDelaying(name: string, since: number): boolean {
    const { ring, transfers } = this.#parts;
    const one = transfers.get(name);
    const session = one && ring.linkTo(one.member);
    if (one === undefined || session === undefined) return false;
    if (session.workedAt > since || one.sender?.isUnderWay() === true) return true;
    return this.#arrivingAt(one, LONG_FRAME_BYTES) > since;
  }

  isSending(name: string): boolean {
    return this.#parts.transfers.get(name)?.sender?.isBusy === true;
  }

  /** Returns when data of a large packet, or of a frame of at least `minBytes`, last arrived. */
  #arrivingAt({ member, receiver }: Transfers, minBytes: number): number {
    return this.#parts.ring.arrivingAt(member, receiver.isBusy ? 0 : minBytes) ?? NEVER;
  }

  beforeCopy(bytes: number): void {
    if (bytes > LARGE_ENTRY_BYTES) this.#parts.ring.longCommands.progress(bytes);
  }

  clearFor(task: () => void, isLarge: boolean): boolean {
    if (!isLarge && this.#senders.size <= TOLERATED_LINKS) return false;
    const { runtime } = this.#parts;
    const areClear = () => (isLarge ? this.#areAllEmpty() : this.#fullLinks() <= TOLERATED_LINKS);
    if (areClear()) return false;
    const deadline = runtime.monotonic() + MAX_CLEARING_MS;
    const check = (): void => {
      if (!areClear() && runtime.monotonic() < deadline) {
        runtime.after(CHECK_MS, check);
        return;
      }
      this.#clearing--;
      for (const sender of this.#senders) sender.wake();
      task();
    };
    this.#clearing++;
    runtime.after(CHECK_MS, check);
    return true;
  }

  #areAllEmpty(): boolean {
    const { ring, transfers } = this.#parts;
    return [...transfers.values()].every(({ member }) => !ring.linkTo(member)?.bufferedBytes);
  }

  /** Returns the number of links on which large packets have left unsent bytes. */
  #fullLinks(): number {
    let count = 0;
    for (const sender of this.#senders) {
      if (sender.session.isOpen && sender.session.bufferedBytes !== 0) count++;
      else if (!sender.isBusy) this.#senders.delete(sender);
    }
    return count;
  }
}
