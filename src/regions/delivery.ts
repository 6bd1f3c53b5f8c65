/**
 * Proves that a region has all writes of another region up to a mark.
 *
 * Links deliver in order, so a request follows the writes that its mark covers. If any write may
 * have missed the link, the receiver first copies its differences from the sender, as it does for
 * WAIT. Unlike a repair, that copy includes the ranges that a membership change is moving.
 *
 * The format of REQUEST_KIND.region:
 *   request    u64 the mark   u8 1 if writes may have missed the link since the last response
 *              u8 1 if the sender has evicted unconfirmed writes. Release 0.6.0 omits this field.
 *              or empty, which only keeps the receiver awake
 *   response   empty, once the receiver has the writes
 */
import { RingletError } from "../base/errors.ts";
import { FieldReader, FieldWriter } from "../base/fields.ts";
import { sleep } from "../base/sleep.ts";
import type { Member } from "../cluster/placement/topology.ts";
import { REQUEST_KIND } from "../cluster/ring-api.ts";
import type { LinkSession } from "../link/link.ts";
import type { RingletNode } from "../node-lifecycle/node.ts";
import { PATIENT_MS } from "../ring/catch-up/catch-up-driver.ts";
import type { Ring } from "../ring/ring.ts";
import type { Ledger } from "./ledger.ts";
import { othersIn, regionOf } from "./members.ts";

export interface DeliveryParts {
  readonly node: RingletNode;
  readonly ledger: Ledger;
  /** Called for each request of another region. */
  readonly heard: () => void;
}

/** The sender's state for one session. */
interface Sending {
  hasGap: boolean;
  hasResponse: boolean;
  /** The Runtime.monotonic() time of the request that has no response yet. */
  askedAt: number | undefined;
}

/** The interval at which a receiver checks its copy, in ms. */
const POLL_MS = 20;
/** A region is behind if it takes longer than this to confirm a mark, in ms. */
const BEHIND_MS = 5000;
const NOTHING = new Uint8Array(0);

export class Delivery {
  readonly #parts: DeliveryParts;
  readonly #ring: Ring;
  /** The marks that the other regions have confirmed, by member ID. */
  readonly #confirmed = new Map<string, bigint>();
  readonly #sending = new WeakMap<LinkSession, Sending>();
  /** The value of #losses before the last copy over each session. */
  readonly #copiedAfter = new WeakMap<LinkSession, string>();

  constructor(parts: DeliveryParts) {
    const { node, ledger } = parts;
    this.#parts = parts;
    this.#ring = node.ring!;
    if (!ledger.isPending) {
      for (const { id } of othersIn(this.#ring)) this.#confirmed.set(id, ledger.written);
    }
    this.#ring.onRequest(REQUEST_KIND.region, async ({ link, body }) => {
      parts.heard();
      if (body.length > 0) await this.#receive(link, new FieldReader(body));
      return NOTHING;
    });
  }

  /** True if every other region has confirmed all writes of this one. */
  get isComplete(): boolean {
    const { written } = this.#parts.ledger;
    return othersIn(this.#ring).every((member) => this.confirmedBy(member) >= written);
  }

  confirmedBy({ id }: Member): bigint {
    return this.#confirmed.get(id) ?? 0n;
  }

  /** Delivers again if a member reports a lower mark than it has confirmed. */
  noteReported(member: Member, mark: bigint): void {
    if (mark < this.confirmedBy(member)) this.#confirmed.set(member.id, mark);
  }

  /** Returns true if a member is connected, and confirms marks without delay. */
  isCurrent(member: Member): boolean {
    const now = this.#parts.node.runtime.monotonic();
    const { hasResponse = false, askedAt = now } = this.#sendingTo(member) ?? {};
    return hasResponse && now - askedAt < BEHIND_MS;
  }

  /**
   * Requests the missing confirmations if `maySend` is true. Call it after every tick of the ring,
   * which reports an unsent write for at least one tick.
   */
  tick(maySend: boolean): void {
    for (const member of othersIn(this.#ring)) {
      const sending = this.#sendingTo(member);
      if (sending === undefined) continue;
      sending.hasGap ||= this.#ring.mayOweWrites(member, false);
      const isDue = !sending.hasResponse || this.confirmedBy(member) < this.#parts.ledger.written;
      if (maySend && isDue && sending.askedAt === undefined) void this.#ask(member, sending);
    }
  }

  /** Keeps the connected regions awake. */
  keepAwake(): void {
    for (const member of othersIn(this.#ring)) void this.#request(member, NOTHING);
  }

  #sendingTo(member: Member): Sending | undefined {
    const session = this.#ring.linkTo(member);
    if (session === undefined) return undefined;
    if (!this.#sending.has(session)) {
      this.#sending.set(session, { hasGap: true, hasResponse: false, askedAt: undefined });
    }
    return this.#sending.get(session);
  }

  async #ask(member: Member, sending: Sending): Promise<void> {
    const { node, ledger } = this.#parts;
    const mark = ledger.written;
    const { hasGap } = sending;
    const hasEvicted = ledger.hasEvictedFor(regionOf(member));
    const body = new FieldWriter().u64(mark).u8(Number(hasGap)).u8(Number(hasEvicted)).done();
    sending.hasGap = false;
    sending.askedAt = node.runtime.monotonic();
    sending.hasResponse = await this.#request(member, body);
    sending.askedAt = undefined;
    const hasEvictedDuringCopy = hasGap && !hasEvicted && ledger.hasEvictedFor(regionOf(member));
    if (sending.hasResponse && !hasEvictedDuringCopy) {
      this.#confirmed.set(member.id, mark);
      ledger.noteConfirmed(regionOf(member), mark);
    } else sending.hasGap = true;
  }

  async #request(member: Member, body: Uint8Array): Promise<boolean> {
    try {
      await this.#ring.request(member, REQUEST_KIND.region, body, PATIENT_MS);
      return true;
    } catch (error) {
      if (error instanceof RingletError) return false;
      throw error;
    }
  }

  /** A value that changes whenever this region may have discarded a write that it was sent. */
  get #losses(): string {
    const { missedWrites, version, epoch } = this.#ring;
    return `${missedWrites.refusals.count} ${version} ${epoch}`;
  }

  async #receive(link: number, request: FieldReader): Promise<void> {
    const { node, ledger } = this.#parts;
    const ring = this.#ring;
    const [mark, hasGap] = [request.u64(), request.u8() === 1];
    const hasEvicted = !request.isAtEnd && request.u8() === 1;
    const origin = ring.topology.memberAt(link);
    const session = origin && ring.linkTo(origin);
    if (origin === undefined || session === undefined) throw linkLost();
    const hasValues = (await ring.whenValuesFetched()) !== false;
    if (hasGap || !hasValues || this.#copiedAfter.get(session) !== this.#losses) {
      // No copy can bring an evicted write, so any key here may be outdated.
      if (hasEvicted) await this.#evictAll();
      await this.#copy(origin, session);
    }
    if (ring.isClosed || !(await node.persisted!.sync())) {
      throw new RingletError("DISK_FAILED", "the region has not stored the writes yet");
    }
    ledger.setLacking(regionOf(origin), false);
    ledger.noteReceived(regionOf(origin), mark);
  }

  async #evictAll(): Promise<void> {
    const { changes, databases, kernel } = this.#parts.node.store;
    while (changes.isHeld) await changes.released();
    changes.expect();
    for (const { index } of databases) kernel.evictConfirmed(index);
  }

  /** Resolves when this region has all data that `origin` has now. Rejects if the link closes. */
  async #copy(origin: Member, session: LinkSession): Promise<void> {
    const { node, ledger } = this.#parts;
    const ring = this.#ring;
    const { missedWrites } = ring;
    const pause = async () => {
      await sleep(node.runtime, POLL_MS);
      if (!session.isOpen) throw linkLost();
    };
    // A joining region has no ranges yet, so its copy would be empty.
    while (ring.isFenced || ring.refusal !== undefined) await pause();
    const losses = this.#losses;
    const since = node.runtime.monotonic();
    while (!missedWrites.refusals.hasCopied(origin, since)) {
      const isFull = missedWrites.isOutOfMemory || node.store.refusal !== undefined;
      if (isFull) ledger.setLacking(regionOf(origin), true);
      await pause();
    }
    this.#copiedAfter.set(session, losses);
  }
}

const linkLost = () => new RingletError("LINK_LOST", "the link closed before the writes arrived");
