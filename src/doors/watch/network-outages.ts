/**
 * Notices that this member may have lost its network, and says which input of clients may be old.
 *
 * After an outage, TCP retransmits what the clients sent during it, at intervals that have doubled
 * meanwhile. That input looks new, so only the silence of the other members shows the outage. A cut
 * between the members looks the same, and therefore each connection is doubted only for a short time.
 * All times are in ms of Runtime.monotonic().
 */

/**
 * A command counts as delayed after a stall, an outage or a wait of this many ms. A client that
 * closes its connection earlier may simply not be interested in the replies.
 */
export const DELAY_MS = 1000;

/** The other members are silent if all their pings are overdue by this many ms. */
const OVERDUE_MS = 300;
/** TCP's longest interval between two retransmissions, in ms. */
const MAX_BACKOFF_MS = 120_000;
/**
 * After an outage, a close may follow its input by a round trip and two retransmissions, in ms. A
 * client with a timeout of DELAY_MS can wait this long for its reply.
 */
const CLOSE_AFTER_INPUT_MS = 700;
/**
 * A close that was sent during an outage follows its end within this many ms. After a longer outage
 * it may come later, but then the commands have timed out, and blocked clients have been closed.
 */
const LATE_CLOSE_MS = 1700;
/** A load balancer that tried to connect during an outage succeeds within this many ms after it. */
const LATE_CONNECT_MS = 1500;
/** The operating system gives up an incomplete handshake within this many ms. */
const MAX_HANDSHAKE_MS = 65_000;

export interface OutageSigns {
  /** The interval at which idle members ping each other, in ms. */
  readonly pingMs: number;
  /** Returns when data last arrived from any other member. */
  heardAt(): number;
  /** Returns true if a link is open. A member whose peers have closed their links has a network. */
  isLinked(): boolean;
  /** Resolves to false if no TCP handshake is incomplete, and to true if that is unknown. */
  hasHalfOpenConnections(): Promise<boolean>;
}

/** A time in which neither members nor clients were heard. */
interface Blackout {
  readonly startedAt: number;
  endedAt: number | undefined;
  hasHalfOpenConnections: boolean;
}

export class NetworkOutages {
  /** When an outage was last noticed. The connections that have been quiet since then are in doubt. */
  noticedAt = Number.NEGATIVE_INFINITY;
  /** Called whenever `noticedAt` advances. */
  onNoticed: (() => void) | undefined;
  readonly #signs: OutageSigns;
  #tickedAt = Number.NEGATIVE_INFINITY;
  #isLinked = false;
  #clientHeardAt = Number.NEGATIVE_INFINITY;
  /** When the other members were last heard, while they are silent. */
  #silentSince: number | undefined;
  /** The time of the last tick at which they were silent. */
  #silentAt = Number.NEGATIVE_INFINITY;
  #blackout: Blackout | undefined;

  constructor(signs: OutageSigns) {
    this.#signs = signs;
  }

  /** Must be called several times a second. */
  tick(now: number): void {
    // All sockets have been read since the previous tick, even if the process has been paused.
    const readAt = this.#tickedAt;
    this.#tickedAt = now;
    this.#endSilence();
    if (this.#silentSince === undefined) {
      const heardAt = this.#signs.heardAt();
      const wasLinked = this.#isLinked;
      this.#isLinked = this.#signs.isLinked();
      // A link that has only just opened has had no time to carry data.
      if (!wasLinked || !this.#isLinked || readAt - heardAt < this.#signs.pingMs + OVERDUE_MS)
        return;
      this.#silentSince = heardAt;
      this.#notice(now);
    }
    this.#silentAt = now;
    // Sparse clients would turn a lasting cut into a series of blackouts, so only the first counts.
    const hadBlackout =
      this.#blackout !== undefined && this.#blackout.startedAt >= this.#silentSince;
    if (hadBlackout || readAt - this.#clientHeardAt < DELAY_MS) return;
    this.#notice(now);
    this.#beginBlackout(Math.max(this.#silentSince, this.#clientHeardAt));
  }

  /** Records a new connection or the input of a client, which shows that the network works. */
  noteClient(now: number): void {
    this.#clientHeardAt = now;
    if (this.#blackout !== undefined) this.#blackout.endedAt ??= now;
  }

  /** Returns true if input may be old, given when its connection was last heard. */
  mayHaveDelayed(heardAt: number, now: number): boolean {
    return heardAt < this.noticedAt && now - heardAt >= DELAY_MS;
  }

  /** Returns until when a close may follow old input that arrives now. */
  closeDueAt(now: number): number {
    return now - this.#silentAt < MAX_BACKOFF_MS ? now + CLOSE_AFTER_INPUT_MS : now;
  }

  /**
   * Returns until when old input that arrives now is held. If clients have been heard for a while
   * and the other members have not, this is a cut between members, and the clients must not wait.
   */
  holdsInputUntil(now: number): number {
    if (!this.arePeersSilent()) return this.closeDueAt(now);
    return (this.#blackout?.endedAt ?? Number.NEGATIVE_INFINITY) + CLOSE_AFTER_INPUT_MS;
  }

  /** Is also right between two ticks, when the data of a member releases waiting commands. */
  arePeersSilent(): boolean {
    this.#endSilence();
    return this.#silentSince !== undefined;
  }

  /** Returns true if a connection that was accepted at this time may have been opened much earlier. */
  mayHaveDelayedConnection(acceptedAt: number): boolean {
    const { startedAt, endedAt, hasHalfOpenConnections } = this.#blackout ?? {};
    if (startedAt === undefined || endedAt === undefined || acceptedAt < startedAt) return false;
    // A client whose handshake was interrupted completes it with its next retransmission.
    const retriedAt = Math.min(endedAt + (endedAt - startedAt), startedAt + MAX_HANDSHAKE_MS);
    return acceptedAt < Math.max(endedAt, hasHalfOpenConnections ? retriedAt : 0) + LATE_CONNECT_MS;
  }

  /** Returns until when the close of a connection that was last heard at this time may arrive. */
  lateCloseDueAt(heardAt: number): number {
    const blackout = this.#blackout;
    if (blackout === undefined || heardAt >= this.noticedAt) return Number.NEGATIVE_INFINITY;
    return (blackout.endedAt ?? Number.POSITIVE_INFINITY) + LATE_CLOSE_MS;
  }

  #notice(now: number): void {
    this.noticedAt = now;
    this.onNoticed?.();
  }

  #endSilence(): void {
    if (this.#silentSince === undefined) return;
    const heardAt = this.#signs.heardAt();
    if (heardAt <= this.#silentSince) return;
    this.#silentSince = undefined;
    if (this.#blackout !== undefined) this.#blackout.endedAt ??= heardAt;
  }

  #beginBlackout(startedAt: number): void {
    const blackout: Blackout = { startedAt, endedAt: undefined, hasHalfOpenConnections: true };
    this.#blackout = blackout;
    void this.#signs.hasHalfOpenConnections().then((hasAny) => {
      blackout.hasHalfOpenConnections = hasAny;
    });
  }
}
