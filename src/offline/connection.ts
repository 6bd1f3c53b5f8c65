/**
 * The connection of the leading tab. It logs in, runs a Session, detects a dead peer, and reconnects
 * with backoff and with a new ticket.
 */

import { realNowOf } from "../base/application-time.ts";
import { RingletError } from "../base/errors.ts";
import type { Timer } from "../base/runtime.ts";
import type { CommandArgument } from "../client/pipelined-client.ts";
import { replyError } from "../client/plain-reply.ts";
import { StreamClient } from "../client/stream-client.ts";
import type { Tickets } from "../edge/tickets.ts";
import { Backoff } from "../link/backoff.ts";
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

/** The reconnect backoff, in ms: the upper bound of the first delay, and of all delays. */
const RECONNECT_MS = { reconnectMinMs: 250, reconnectMaxMs: 10_000 } as const;
/** The backoff is reset after a connection has been online for this many ms. */
const STABLE_AFTER_MS = 5000;
/** The delay after PREFIX_TOO_LARGE, in ms. Each attempt makes the server scan its keys. */
const TOO_LARGE_MS = 30_000;
/** The timeout for fetching a ticket, connecting and logging in, in ms. */
const OPEN_TIMEOUT_MS = 15_000;
/** The interval between pings, in ms. Proxies close connections that are idle for a minute. */
const PING_MS = 25_000;
/** The first and the longest timeout of a ping, in ms. */
const PING_TIMEOUT_MS = { first: 7000, longest: 112_000 } as const;
const CHECK_MS = 2000;
/** The page's clock was set if it moved this many ms more or less than the monotonic clock. */
const CLOCK_STEP_MS = 1000;

export class Connection {
  readonly #parts: ConnectionParts;
  readonly #backoff = new Backoff(RECONNECT_MS);
  readonly #checks: Timer;
  #client: StreamClient | undefined;
  #session: Session | undefined;
  #address = 0;
  #redial: Timer | undefined;
  /** Ends the connection unless the server answers. */
  #deadline: Timer | undefined;
  /** Doubles after each timeout, because on a slow network a ping waits for large values. */
  #pingTimeoutMs: number = PING_TIMEOUT_MS.first;
  /** These three are in ms of the monotonic clock. */
  #onlineSince: number | undefined;
  #pingedAt = 0;
  #clockOrigin: number;
  /** The last confirmed write at the previous check, if writes were pending. */
  #awaited: number | undefined;
  #isClosed = false;

  constructor(parts: ConnectionParts) {
    this.#parts = parts;
    this.#clockOrigin = realNowOf(parts.runtime) - parts.runtime.monotonic();
    this.#checks = parts.runtime.every(CHECK_MS, () => this.#check());
    this.#connect();
  }

  /** Call it after every change of the ledger. */
  sendWrites(): void {
    this.#session?.sendWrites();
  }

  /** Checks the connection now: pings the server, or reconnects without waiting for the backoff. */
  probe(): void {
    if (this.#redial !== undefined) this.#connect();
    const client = this.#client;
    if (client === undefined || this.#session === undefined || this.#deadline !== undefined) return;
    const { runtime, ledger } = this.#parts;
    this.#pingedAt = runtime.monotonic();
    this.#deadline = runtime.after(this.#pingTimeoutMs, () => {
      this.#pingTimeoutMs = Math.min(2 * this.#pingTimeoutMs, PING_TIMEOUT_MS.longest);
      client.fail(notResponding());
    });
    const isIdle = this.#onlineSince !== undefined && ledger.writes.size === 0;
    client.ping(() => {
      if (client !== this.#client) return;
      this.#cancelDeadline();
      if (isIdle) this.#pingTimeoutMs = PING_TIMEOUT_MS.first;
    }, isIdle);
  }

  close(): void {
    this.#isClosed = true;
    this.#checks.cancel();
    this.#redial?.cancel();
    this.#redial = undefined;
    this.#client?.hangUp();
  }

  #check(): void {
    const { runtime } = this.#parts;
    const monotonic = runtime.monotonic();
    const origin = realNowOf(runtime) - monotonic;
    // The monotonic clock may also have stood still while the computer was asleep.
    const wasSet = Math.abs(origin - this.#clockOrigin) > CLOCK_STEP_MS;
    this.#clockOrigin = origin;
    if (this.#session === undefined) return;
    if (wasSet) this.#session.resync();
    const { confirmed, last } = this.#parts.ledger.facts;
    const isStalled = confirmed === this.#awaited;
    this.#awaited = confirmed === last ? undefined : confirmed;
    if (wasSet || isStalled || monotonic - this.#pingedAt >= PING_MS) this.probe();
  }

  #connect(): void {
    const { runtime, codec, dial, options, tickets } = this.#parts;
    this.#redial?.cancel();
    this.#redial = undefined;
    const ticket = tickets.next();
    const stream = ticket.then(() => dial(options.addresses[this.#address]!));
    const client = new StreamClient(codec, stream, (error) => this.#lost(error));
    this.#client = client;
    this.#deadline = runtime.after(OPEN_TIMEOUT_MS, () => client.fail(notResponding()));
    ticket
      .then(({ password, subject }) => this.#logIn(client, password, subject))
      .catch((error: unknown) => client.fail(asRingletError(error)));
  }

  async #logIn(client: StreamClient, password: string, subject: string | undefined) {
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
    this.#cancelDeadline();
    this.#pingedAt = runtime.monotonic();
    this.#session = new Session({
      runtime,
      client,
      ledger,
      id,
      maxBytes: options.maxBytes,
      changed: (state, error) => {
        if (state === "online") this.#onlineSince ??= runtime.monotonic();
        changed({ state, error });
      },
    });
  }

  #lost(error: RingletError): void {
    const { runtime, options, changed } = this.#parts;
    const since = this.#onlineSince;
    this.#cancelDeadline();
    this.#client = undefined;
    this.#session = undefined;
    this.#onlineSince = undefined;
    if (this.#isClosed) return;
    if (since === undefined) this.#address = (this.#address + 1) % options.addresses.length;
    else if (runtime.monotonic() - since > STABLE_AFTER_MS) this.#backoff.reset();
    const delayMs = error.code === "PREFIX_TOO_LARGE" ? TOO_LARGE_MS : this.#backoff.next(runtime);
    this.#redial = runtime.after(delayMs, () => this.#connect());
    changed({ state: "offline", error: error.code === "CLOSED" ? disconnected(error) : error });
  }

  #cancelDeadline(): void {
    this.#deadline?.cancel();
    this.#deadline = undefined;
  }
}

/** Sends a command that must succeed. An error reply ends the connection with that error. */
const sendChecked = (client: StreamClient, command: readonly CommandArgument[]): Promise<void> =>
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

const notResponding = (): RingletError =>
  new RingletError("DIAL_TIMEOUT", "the server is not responding; pending writes stay stored");

const disconnected = (cause: RingletError): RingletError =>
  new RingletError("CLOSED", "the connection was lost; pending writes stay stored", { cause });
