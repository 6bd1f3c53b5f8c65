/**
 * The failure detector for one member. Silence on a stream proves little: a slow command delays all
 * later replies, a script stops the whole member, and a slow network delays everything. The detector
 * therefore probes with new connections, and gives up early only if one of those is answered.
 *
 * Time is counted in ticks, so that a stall of this process is not mistaken for silence.
 */
import { RingletError } from "../base/errors.ts";
import type { MemberStream, StreamLoad } from "./member-stream.ts";

export interface DetectorParts {
  readonly address: string;
  readonly others: readonly string[];
  /**
   * Opens a connection, and calls `answered` on a reply, or `refused` if it cannot be opened.
   * Returns a function that cancels the probe.
   */
  probe(address: string, answered: () => void, refused?: () => void): () => void;
  /** Shared by the detectors of a client, because a detector ends with its streams. */
  readonly slowness: { factor: number };
  /** Called before the member's streams are closed. `next` is an address that has answered. */
  abandoned(next: string | undefined): void;
  /** Called if blocking commands wait, and no other stream can ping the member. */
  blocked(): void;
}

/** The interval between calls of tick(), in ms. */
export const TICK_MS = 250;
/** A stream is pinged after this many ms of silence, if the client waits for the member. */
const PING_MS = 1000;
/** Otherwise, it is pinged after this many ms. Proxies close connections that idle for a minute. */
const KEEP_ALIVE_MS = 25_000;
/** After this many ms of silence, the member is probed, and then the other addresses. */
const PROBE_MS = 1750;
const PROBE_OTHERS_MS = 2250;
/** After this many ms of silence, the client moves to an address that has answered. */
const SILENT_MS = 3000;
/** The same limit while a script is in flight. A ring member aborts a script after 4 s. */
const SCRIPT_SILENT_MS = 4500;
/** The same limit if no address answers. A node replies BUSY or aborts a script within 7 s. */
const UNREACHABLE_MS = 10_000;
/** On a slow network, a large value delays the probes too. The limit doubles up to this factor. */
const MAX_SLOWNESS = 16;
/** How long the member may still reply after another address has answered, in ms. */
const GRACE_MS = 500;
/** The interval between probes of the other addresses while none answers, in ms. */
const PROBE_AGAIN_MS = 2500;

export class FailureDetector {
  readonly streams = new Set<MemberStream>();
  readonly #parts: DetectorParts;
  /** How long the client has waited for the member without hearing from it, in ms. */
  #silentMs = 0;
  #hadScript = false;
  /** True if the member has refused the probe during the present silence. */
  #isRefusing = false;
  #cancelProbes: (() => void)[] = [];
  /** The first other address that has answered during the present silence. */
  #next: string | undefined;
  /** The value of #silentMs at that answer. */
  #answeredAtMs = 0;

  constructor(parts: DetectorParts) {
    this.#parts = parts;
  }

  get isSilent(): boolean {
    return this.#silentMs >= SILENT_MS;
  }

  tick(): void {
    const loads = new Map([...this.streams].map((stream) => [stream, stream.owner.load()]));
    const all = [...loads.values()];
    const hasBlocked = all.some(isBlocked);
    const hasScript = all.some((load) => load.hasScript);
    // The time of a script counts from its start, unless the member was already overdue.
    const isScriptNew = hasScript && !this.#hadScript && this.#silentMs <= PING_MS;
    this.#hadScript = hasScript;
    if (isScriptNew || [...this.streams].some(({ wasHeard }) => wasHeard)) this.reset();
    let isAwaited = false;
    for (const [stream, load] of loads) {
      const awaits = hasBlocked || load.isListening || load.patienceMs > 0 || stream.isPinging;
      isAwaited ||= awaits;
      this.#checkStream(stream, load, awaits);
    }
    if (!isAwaited || this.streams.size === 0) {
      this.reset();
      return;
    }
    this.#silentMs += TICK_MS;
    if (this.#silentMs === PROBE_MS && all.every(isBlocked)) this.#parts.blocked();
    this.#checkMember(hasScript ? SCRIPT_SILENT_MS : SILENT_MS);
  }

  /** Ends the present silence and its probes. */
  reset(): void {
    this.#silentMs = 0;
    this.#answeredAtMs = 0;
    this.#next = undefined;
    this.#isRefusing = false;
    for (const cancel of this.#cancelProbes.splice(0)) cancel();
  }

  /** Pings a stream when that is due, and closes it if only this stream is silent. */
  #checkStream(stream: MemberStream, load: StreamLoad, awaits: boolean): void {
    if (stream.isClosed) return;
    if (stream.wasHeard) stream.idleMs = 0;
    if (stream.wasHeard && load.patienceMs === 0) this.#parts.slowness.factor = 1;
    if (stream.wasHeard || !awaits) stream.overdueMs = 0;
    stream.wasHeard = false;
    stream.idleMs += TICK_MS;
    if (stream.idleMs >= (awaits && !isBlocked(load) ? PING_MS : KEEP_ALIVE_MS)) stream.check();
    if (this.#silentMs < PROBE_MS) stream.overdueMs += TICK_MS;
    const { isPinging } = stream;
    if (stream.overdueMs <= Math.max(SILENT_MS, isPinging ? 0 : load.patienceMs)) return;
    stream.fail(notResponding(stream));
    if (!isPinging) return;
    // The network may have changed, which a stream with a blocking command cannot detect.
    for (const other of [...this.streams]) {
      if (isBlocked(other.owner.load())) other.fail(notResponding(other));
    }
  }

  #checkMember(limitMs: number): void {
    const { address, others, probe, abandoned, slowness } = this.#parts;
    const silentMs = this.#silentMs;
    // Both addresses may lead to one node, or the network may have returned. The member's own
    // reply then follows shortly.
    const movesAtMs = Math.max(limitMs, this.#answeredAtMs + GRACE_MS);
    const wasReached = [...this.streams].some(({ heardAt }) => heardAt !== 0);
    const hasEvidence = this.#next !== undefined || this.#isRefusing;
    if (
      silentMs >= (hasEvidence ? movesAtMs : UNREACHABLE_MS * (wasReached ? slowness.factor : 1))
    ) {
      if (wasReached && !hasEvidence) slowness.factor = Math.min(2 * slowness.factor, MAX_SLOWNESS);
      abandoned(this.#next);
      this.reset();
      for (const stream of [...this.streams]) stream.fail(notResponding(stream));
    } else if (silentMs === PROBE_MS) {
      const refused = () => {
        this.#isRefusing = true;
      };
      this.#cancelProbes.push(probe(address, () => this.reset(), refused));
    } else if (this.#next === undefined && silentMs % PROBE_AGAIN_MS === PROBE_OTHERS_MS) {
      for (const other of others) {
        const answered = () => {
          if (this.#next !== undefined) return;
          this.#next = other;
          this.#answeredAtMs = this.#silentMs;
        };
        this.#cancelProbes.push(probe(other, answered));
      }
    }
  }
}

const isBlocked = ({ patienceMs }: StreamLoad): boolean => patienceMs === Number.POSITIVE_INFINITY;

const notResponding = ({ heardAt }: MemberStream): RingletError =>
  new RingletError(heardAt === 0 ? "DIAL_TIMEOUT" : "CLOSED", "the member is not responding");
