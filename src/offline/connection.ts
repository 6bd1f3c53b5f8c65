/**
 * The connection of the leading tab. It logs in, runs a Session, and reconnects with backoff. The
 * dialer chooses the member, detects a dead peer and renews the ticket.
 */

import { realNowOf } from "../base/application-time.ts";
import { RingletError } from "../base/errors.ts";
import type { Timer } from "../base/runtime.ts";
import type { CommandArgument } from "../client/pipelined-client.ts";
import { replyError } from "../client/plain-reply.ts";
import { Dialer } from "../edge/dialer.ts";
import type { MemberStream } from "../edge/member-stream.ts";
import { PATIENCE_MS } from "../edge/requests.ts";
import type { ClientTicket, Tickets } from "../edge/tickets.ts";
import type { Ledger } from "./ledger.ts";
import type { PageOptions } from "./page-options.ts";
import type { PagePlatform } from "./platform.ts";
import { asRingletError, Session } from "./session.ts";

/** The state of the connection, which the leading tab reports to all tabs. */
export interface ConnectionStatus {
  readonly state: "offline" | "syncing" | "online";
  readonly error?: RingletError | undefined;
}

export interface ConnectionParts extends Pick<PagePlatform, "runtime" | "codec" | "dial"> {
  readonly options: PageOptions;
  readonly ledger: Ledger;
  readonly tickets: Tickets;
  readonly newId: () => string;
  /** Called for each change of the status, and after each failed attempt. */
  readonly changed: (status: ConnectionStatus) => void;
}

/** The delay after PREFIX_TOO_LARGE, in ms. Each attempt makes the server scan its keys. */
const TOO_LARGE_MS = 30_000;
/** The interval between checks of the page's clock, in ms. */
const CHECK_MS = 2000;
/** The page's clock was set if it moved this many ms more or less than the monotonic clock. */
const CLOCK_STEP_MS = 1000;

export class Connection {
  readonly #parts: ConnectionParts;
  readonly #dialer: Dialer;
  readonly #delayAfter: (closed: MemberStream) => number;
  readonly #checks: Timer;
  #client: MemberStream | undefined;
  #session: Session | undefined;
  #redial: Timer | undefined;
  /** The wall clock's time at the origin of the monotonic clock, in ms. */
  #clockOrigin: number;
  #isClosed = false;

  constructor(parts: ConnectionParts) {
    this.#parts = parts;
    this.#dialer = new Dialer({ ...parts, addresses: parts.options.addresses });
    this.#delayAfter = this.#dialer.backoff();
    this.#clockOrigin = realNowOf(parts.runtime) - parts.runtime.monotonic();
    this.#checks = parts.runtime.every(CHECK_MS, () => this.#checkClock());
    this.#connect();
  }

  /** Call it after every change of the ledger. */
  sendWrites(): void {
    this.#session?.sendWrites();
  }

  /** Checks the connection now: pings the server, or reconnects without waiting for the backoff. */
  probe(): void {
    if (this.#redial !== undefined) this.#connect();
    else this.#client?.check();
  }

  close(): void {
    this.#isClosed = true;
    this.#checks.cancel();
    this.#redial?.cancel();
    this.#redial = undefined;
    this.#client?.cancel();
  }

  #checkClock(): void {
    const { runtime } = this.#parts;
    const origin = realNowOf(runtime) - runtime.monotonic();
    // The monotonic clock may also have stood still while the computer was asleep.
    const wasSet = Math.abs(origin - this.#clockOrigin) > CLOCK_STEP_MS;
    this.#clockOrigin = origin;
    if (!wasSet || this.#session === undefined) return;
    this.#session.resync();
    this.probe();
  }

  #connect(): void {
    this.#redial?.cancel();
    this.#redial = undefined;
    const client: MemberStream = this.#dialer.open({
      logIn: (_, ticket) => {
        this.#logIn(client, ticket).catch((error: unknown) => client.fail(asRingletError(error)));
      },
      load: () => ({
        patienceMs: client.hasRequests ? PATIENCE_MS.other : 0,
        // Frequent pings cost battery, and only pay off if the page can move to another member.
        isListening: this.#dialer.addressCount > 1,
      }),
      renew: (_, ticket) => this.#renew(client, ticket),
      closed: (error) => this.#lost(client, error),
    });
    this.#client = client;
  }

  #renew(client: MemberStream, ticket: ClientTicket): void {
    // The handshake decides whether another user may use the store.
    if (ticket.subject !== client.ticket?.subject) client.hangUp();
    else client.renew(ticket, () => this.#session?.resync());
  }

  async #logIn(client: MemberStream, { password, subject }: ClientTicket) {
    const { runtime, ledger, options, newId, changed } = this.#parts;
    ledger.checkSubject(subject);
    const commands: CommandArgument[][] = password === "" ? [] : [["AUTH", password]];
    commands.push(["HELLO", 3]);
    if (options.database !== 0) commands.push(["SELECT", options.database]);
    await Promise.all(commands.map((command) => sendChecked(client, command)));
    if (client.isClosed) return;
    const id = newId();
    await ledger.claim(id, subject);
    if (client.isClosed) return;
    this.#session = new Session({
      runtime,
      client,
      ledger,
      id,
      maxBytes: options.maxBytes,
      changed: (state, error) => {
        if (state === "online") client.onlineSince ??= runtime.monotonic();
        changed({ state, error });
      },
    });
  }

  #lost(client: MemberStream, error: RingletError): void {
    const { runtime, changed } = this.#parts;
    this.#client = undefined;
    this.#session = undefined;
    if (this.#isClosed) return;
    // Another member may support offline pages, or accept the ticket.
    if (client.onlineSince === undefined) this.#dialer.leave(client.address);
    const delayMs = error.code === "PREFIX_TOO_LARGE" ? TOO_LARGE_MS : this.#delayAfter(client);
    this.#redial = runtime.after(delayMs, () => this.#connect());
    changed({ state: "offline", error: error.code === "CLOSED" ? disconnected(error) : error });
  }
}

/** Sends a command that must succeed. An error reply ends the connection with that error. */
const sendChecked = (client: MemberStream, command: readonly CommandArgument[]): Promise<void> =>
  new Promise((resolve, reject) => {
    client.send(
      command,
      (value) => {
        if (value.type === "error") client.fail(replyError(value.text));
        resolve();
      },
      reject,
    );
  });

const disconnected = (cause: RingletError): RingletError =>
  new RingletError("CLOSED", "the connection was lost; pending writes stay stored", { cause });
