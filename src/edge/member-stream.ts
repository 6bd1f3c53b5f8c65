/** One stream to a member, with the state that the failure detector needs. */
import { realNowOf } from "../base/application-time.ts";
import type { RingletError } from "../base/errors.ts";
import { StreamClient } from "../client/stream-client.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import type { ByteStream } from "../transport/stream.ts";
import type { ClientTicket, TicketRuntime } from "./tickets.ts";

/** The pending requests and subscriptions of a stream, which determine its timeouts. */
export interface StreamLoad {
  /**
   * The reply timeout for the requests in flight, in ms. It is 0 if no request is in flight, and
   * Infinity for a blocking command.
   */
  readonly patienceMs: number;
  /** True if the owner expects pushes, so that a silent member matters without a request. */
  readonly isListening: boolean;
  /** True if a script is in flight, during which the member may answer nobody. */
  readonly hasScript?: boolean;
}

/** The owner of a stream. */
export interface StreamOwner {
  /** Performs the handshake. The stream queues the commands until it has connected. */
  logIn(stream: MemberStream, ticket: ClientTicket): void;
  load(): StreamLoad;
  /** Called with a new ticket before the stream's ticket expires. See MemberStream.renew(). */
  renew(stream: MemberStream, ticket: ClientTicket): void;
  /** Called once when the stream has closed, or could not be opened. */
  closed(error: RingletError): void;
}

/**
 * The maximum number of pings after a blocking command. A member stops reading from a blocked
 * client after 64 KiB, and would then not notice that the client has cancelled the command.
 */
const MAX_BLOCKED_PINGS = 4000;

export class MemberStream extends StreamClient {
  readonly owner: StreamOwner;
  readonly #runtime: TicketRuntime;
  /** Undefined until the password function has returned. */
  address: string | undefined;
  ticket: ClientTicket | undefined;
  /** When the owner declared the stream usable, in ms of Runtime.monotonic(). */
  onlineSince: number | undefined;
  /** When the member last sent something, in ms of the wall clock. */
  heardAt = 0;
  /** True if the member has sent something since the failure detector reset this flag. */
  wasHeard = false;
  /** How long the member has sent nothing on this stream although it was reachable, in ms. */
  overdueMs = 0;
  /** The time since the last ping or reply, in ms. */
  idleMs = 0;
  /** True while a ping is unanswered that no other request precedes. */
  isPinging = false;
  /** True if the owner has closed the stream, which says nothing about the member. */
  isCancelled = false;
  #blockedPings = 0;

  constructor(
    { codec, runtime }: { readonly codec: ClientCodec; readonly runtime: TicketRuntime },
    stream: Promise<ByteStream>,
    owner: StreamOwner,
    closed: (error: RingletError) => void,
  ) {
    super(codec, stream, closed);
    this.owner = owner;
    this.#runtime = runtime;
  }

  /** True if the member owes the reply to a request. */
  get hasRequests(): boolean {
    return this.nextWaiter !== undefined;
  }

  cancel(): void {
    this.isCancelled = true;
    this.hangUp();
  }

  override received(bytes: Uint8Array): void {
    this.#heard();
    super.received(bytes);
  }

  /**
   * Pings the member, unless the reply to a request is due anyway. A ping after a blocking command
   * is answered only after that command, but it keeps proxies from closing the stream.
   */
  check(): void {
    const { patienceMs } = this.owner.load();
    this.idleMs = 0;
    if (patienceMs === Number.POSITIVE_INFINITY) {
      if (this.#blockedPings === MAX_BLOCKED_PINGS) return;
      this.#blockedPings++;
      const ended = () => this.#blockedPings--;
      this.send(["PING"], ended, ended);
    } else if (patienceMs === 0 && !this.isPinging) {
      this.isPinging = true;
      this.ping(() => {
        this.isPinging = false;
        this.#heard();
      });
    }
  }

  /**
   * Logs in again, and calls `accepted` on success. A member that refuses a ticket closes the
   * stream, so the next handshake reports the error.
   */
  renew(ticket: ClientTicket, accepted: () => void): void {
    this.ticket = ticket;
    this.send(
      ["AUTH", ticket.password],
      (value) => {
        if (value.type !== "error") accepted();
      },
      () => {},
    );
  }

  #heard(): void {
    this.wasHeard = true;
    this.heardAt = realNowOf(this.#runtime);
  }
}
