/** Gets a client's password or ticket from the application, and renews a ticket before it expires. */
import { realNowOf } from "../base/application-time.ts";
import { decodeBase64Url } from "../base/base64.ts";
import { RingletError } from "../base/errors.ts";
import type { Runtime } from "../base/runtime.ts";
import { typeName } from "../base/type-name.ts";

/** Returns a password or a ticket (JWT), or an empty string if there is none. */
export type PasswordSource = () => string | Promise<string>;

export type TicketRuntime = Pick<Runtime, "now" | "monotonic" | "after" | "application">;

export interface ClientTicket {
  readonly password: string;
  /** The "sub" claim. It is not verified: it only keeps users of one browser apart. */
  readonly subject: string | undefined;
  /** When the ticket expires, in ms of this machine's clock. Infinity for a password. */
  readonly expiresAt: number;
}

/** A ticket from first() is used for a connection within this many ms. */
const FRESH_MS = 2000;
/** The timeout of the password function, in ms. */
const FETCH_TIMEOUT_MS = 10_000;
/** The assumed lifetime of a ticket that this machine's clock considers expired, in ms. */
const UNKNOWN_LIFETIME_MS = 60_000;

/** The tickets of one client. */
export class Tickets {
  readonly #password: PasswordSource;
  readonly #runtime: TicketRuntime;
  #unused: { readonly ticket: Promise<ClientTicket>; readonly at: number } | undefined;
  /** The call of the password function that is in progress. Connections share its result. */
  #fetching: Promise<ClientTicket> | undefined;
  /** When the next renewal is due, in ms of this machine's clock. */
  #renewAt = Number.POSITIVE_INFINITY;

  constructor(password: PasswordSource, runtime: TicketRuntime) {
    this.#password = password;
    this.#runtime = runtime;
  }

  /** Fetches a ticket that the next connection can use too. */
  first(): Promise<ClientTicket> {
    this.#unused = { ticket: this.#fetch(), at: this.#runtime.monotonic() };
    return this.#unused.ticket;
  }

  /** Returns the ticket for a new connection. Rejects with NO_PASSWORD. */
  next(): Promise<ClientTicket> {
    const unused = this.#unused;
    this.#unused = undefined;
    const isFresh = unused !== undefined && this.#runtime.monotonic() - unused.at < FRESH_MS;
    return isFresh ? unused.ticket : this.#fetch();
  }

  /**
   * Fetches a ticket if half the lifetime of an earlier ticket has passed, and passes it to
   * `renewed`. Call this method periodically. After a failure, a later call tries again.
   */
  renewIfDue(renewed: (ticket: ClientTicket) => void, oldestExpiry: () => number): void {
    const now = realNowOf(this.#runtime);
    if (now < this.#renewAt) return;
    this.#renewAt = Number.POSITIVE_INFINITY;
    this.#fetch().then(renewed, () => this.#renewBefore(oldestExpiry()));
  }

  #fetch(): Promise<ClientTicket> {
    this.#fetching ??= fetchTicket(this.#password, this.#runtime)
      .then((ticket) => {
        this.#renewBefore(ticket.expiresAt);
        return ticket;
      })
      .finally(() => {
        this.#fetching = undefined;
      });
    return this.#fetching;
  }

  #renewBefore(expiresAt: number): void {
    const now = realNowOf(this.#runtime);
    if (expiresAt > now) this.#renewAt = Math.min(this.#renewAt, (now + expiresAt) / 2);
  }
}

/** Calls the password function once. Rejects with NO_PASSWORD. */
export async function fetchTicket(
  source: PasswordSource,
  runtime: TicketRuntime,
): Promise<ClientTicket> {
  const password = await new Promise<unknown>((resolve, reject) => {
    const timer = runtime.after(FETCH_TIMEOUT_MS, () =>
      reject(noPassword(`did not finish within ${FETCH_TIMEOUT_MS} ms`)),
    );
    void (async () => source())()
      .then(resolve, (cause) => reject(noPassword(`failed (${String(cause)})`, { cause })))
      .then(() => timer.cancel());
  });
  if (typeof password !== "string") throw noPassword(`returned ${typeName(password)}`);
  const { sub, exp, iat } = claimsOf(password);
  const now = realNowOf(runtime);
  const subject = typeof sub === "string" ? sub : undefined;
  if (typeof exp !== "number") return { password, subject, expiresAt: Number.POSITIVE_INFINITY };
  // This machine's clock may be wrong, and the ticket may come from a cache. Use the shorter time.
  const lifetimes = [exp * 1000 - now, (exp - Number(iat)) * 1000].filter((ms) => ms > 0);
  const lifetimeMs = lifetimes.length === 0 ? UNKNOWN_LIFETIME_MS : Math.min(...lifetimes);
  return { password, subject, expiresAt: now + lifetimeMs };
}

function claimsOf(password: string): Record<string, unknown> {
  try {
    return JSON.parse(new TextDecoder().decode(decodeBase64Url(password.split(".")[1]!))) ?? {};
  } catch {
    return {};
  }
}

const noPassword = (what: string, options?: ErrorOptions): RingletError =>
  new RingletError(
    "NO_PASSWORD",
    `the password function must return a string, but it ${what}. Nothing was sent, and the function is called again for the next connection`,
    options,
  );
