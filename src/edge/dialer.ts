/**
 * Opens the streams of a client, an edge node or an offline page. The dialer chooses the member,
 * fetches and renews the ticket, and closes the streams of a member that has fallen silent. It has
 * no timer and no listener while no stream is open.
 */
import { realNowOf } from "../base/application-time.ts";
import type { RingletError } from "../base/errors.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import { isPermanent, StreamClient } from "../client/stream-client.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import { Backoff } from "../link/backoff.ts";
import { CLOSINGS } from "../transport/closing.ts";
import type { ByteStream } from "../transport/stream.ts";
import { FailureDetector, TICK_MS } from "./failure-detector.ts";
import { MemberStream, type StreamOwner } from "./member-stream.ts";
import type { ClientTicket, TicketRuntime, Tickets } from "./tickets.ts";

export interface DialerParts {
  readonly runtime: TicketRuntime & Pick<Runtime, "randomBytes" | "every">;
  readonly codec: ClientCodec;
  /** The addresses of members. There is at least one. */
  readonly addresses: readonly string[];
  /** Opens a stream, or rejects with a RingletError. */
  readonly dial: (address: string) => Promise<ByteStream>;
  readonly tickets: Tickets;
  /** See DetectorParts.blocked(). */
  readonly blocked?: () => void;
}

/** The reconnect backoff, in ms: the upper bound of the first delay, and of all delays. */
const RECONNECT_MS = { reconnectMinMs: 250, reconnectMaxMs: 10_000 } as const;
/** The delay before an address is tried that has not failed yet, in ms. */
const NEXT_ADDRESS_MS = 20;
/** Pushes count as overdue after this many ms of the wall clock without a sign of the member. */
const STALE_MS = 4000;
/** If a tick is late by more than this many ms, the application was probably suspended. */
const LATE_MS = 2000;

export class Dialer {
  readonly #parts: DialerParts;
  readonly #streams = new Set<MemberStream>();
  readonly #detectors = new Map<string, FailureDetector>();
  /** The index of the address for new streams. */
  #current = 0;
  readonly #slowness = { factor: 1 };
  #timer: Timer | undefined;
  #tickedAt = 0;

  constructor(parts: DialerParts) {
    this.#parts = parts;
  }

  get addressCount(): number {
    return this.#parts.addresses.length;
  }

  /** True if a member is silent, so that pushes may be missing although their stream is open. */
  get isSilent(): boolean {
    const since = realNowOf(this.#parts.runtime) - STALE_MS;
    for (const detector of this.#detectors.values()) if (detector.isSilent) return true;
    for (const { heardAt, onlineSince, owner } of this.#streams) {
      if (heardAt < since && onlineSince !== undefined && owner.load().isListening) return true;
    }
    return false;
  }

  /** Opens a stream to the current member. No method of `owner` is called before this returns. */
  open(owner: StreamOwner): MemberStream {
    const { runtime, addresses, dial, tickets } = this.#parts;
    const opened = tickets.next().then((ticket) => {
      if (stream.isClosed) throw new Error("the stream was closed");
      const address = addresses[this.#current]!;
      stream.address = address;
      stream.ticket = ticket;
      this.#detectorOf(address).streams.add(stream);
      owner.logIn(stream, ticket);
      return dial(address);
    });
    const closed = (error: RingletError) => this.#closed(stream, error);
    const stream: MemberStream = new MemberStream(this.#parts, opened, owner, closed);
    this.#streams.add(stream);
    if (this.#timer === undefined) {
      this.#tickedAt = realNowOf(runtime);
      this.#timer = runtime.every(TICK_MS, () => this.#tick());
    }
    return stream;
  }

  /** Returns a function that computes the delay in ms after each closed stream of one owner. */
  backoff(): (closed: MemberStream) => number {
    const { runtime } = this.#parts;
    const backoff = new Backoff(RECONNECT_MS);
    let failures = 0;
    return ({ onlineSince }) => {
      const onlineMs = onlineSince === undefined ? 0 : runtime.monotonic() - onlineSince;
      if (backoff.resetIfStable(onlineMs)) failures = 0;
      return ++failures % this.addressCount === 0 ? backoff.next(runtime) : NEXT_ADDRESS_MS;
    };
  }

  /** Makes new streams go to another address than `address`. `next` defaults to its successor. */
  leave(address: string | undefined, next?: string): void {
    const { addresses } = this.#parts;
    if (next !== undefined) this.#current = addresses.indexOf(next);
    else if (address === addresses[this.#current]) {
      this.#current = (this.#current + 1) % addresses.length;
    }
  }

  #closed(stream: MemberStream, error: RingletError): void {
    const { address } = stream;
    this.#streams.delete(stream);
    const detector = this.#detectors.get(address!);
    detector?.streams.delete(stream);
    if (detector?.streams.size === 0) {
      detector.reset();
      this.#detectors.delete(address!);
    }
    if (this.#streams.size === 0) {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
    // After an established stream, the same member is tried first: it knows the resent writes.
    if (stream.onlineSince === undefined && !stream.isCancelled && !isPermanent(error)) {
      this.leave(address);
    }
    if (error.message.includes(CLOSINGS.cutOff.text)) this.leave(address);
    stream.owner.closed(error);
  }

  #detectorOf(address: string): FailureDetector {
    const { addresses, blocked = () => {} } = this.#parts;
    const detector =
      this.#detectors.get(address) ??
      new FailureDetector({
        address,
        others: addresses.filter((other) => other !== address),
        probe: this.#probe.bind(this),
        slowness: this.#slowness,
        abandoned: (next) => this.leave(address, next),
        blocked,
      });
    this.#detectors.set(address, detector);
    return detector;
  }

  /** The probe does not log in, because an error reply also shows that the member is running. */
  #probe(address: string, answered: () => void, refused?: () => void): () => void {
    const { codec, dial } = this.#parts;
    const client = new StreamClient(codec, (async () => dial(address))());
    const replied = () => {
      client.hangUp();
      answered();
    };
    client.send(["PING"], replied, ({ code }) => {
      if (code === "DIAL_FAILED") refused?.();
    });
    return () => client.hangUp();
  }

  #tick(): void {
    const { runtime, tickets } = this.#parts;
    const now = realNowOf(runtime);
    const hasSlept = now - this.#tickedAt > LATE_MS;
    this.#tickedAt = now;
    if (hasSlept) for (const stream of this.#streams) stream.check();
    for (const detector of [...this.#detectors.values()]) detector.tick();
    tickets.renewIfDue(
      (ticket) => this.#renew(ticket),
      () => Math.min(...[...this.#streams].map(({ ticket }) => ticket?.expiresAt ?? Infinity)),
    );
  }

  #renew(ticket: ClientTicket): void {
    for (const stream of [...this.#streams]) {
      if (stream.ticket === undefined || stream.ticket.password === ticket.password) continue;
      stream.owner.renew(stream, ticket);
    }
  }
}
