/** Gets the page's password or ticket from the application, and reads whose ticket it is. */
import { decodeBase64Url } from "../base/base64.ts";
import { RingletError } from "../base/errors.ts";
import { typeName } from "../base/type-name.ts";
import type { PageOptions } from "./page-options.ts";
import type { PagePlatform } from "./platform.ts";

export interface PageTicket {
  readonly password: string;
  /** The "sub" claim. It is not verified: it only keeps users of one browser apart. */
  readonly subject: string | undefined;
}

/** A ticket that was fetched when the page opened is used for a connection within this many ms. */
const FRESH_MS = 2000;

export class Tickets {
  readonly #password: PageOptions["password"];
  readonly #runtime: PagePlatform["runtime"];
  #unused: { readonly ticket: Promise<PageTicket>; readonly at: number } | undefined;

  constructor(password: PageOptions["password"], runtime: PagePlatform["runtime"]) {
    this.#password = password;
    this.#runtime = runtime;
  }

  /** Fetches a ticket that the next connection can use too. */
  first(): Promise<PageTicket> {
    this.#unused = { ticket: this.#fetch(), at: this.#runtime.monotonic() };
    return this.#unused.ticket;
  }

  /** Returns the ticket for a new connection. Rejects with NO_PASSWORD. */
  next(): Promise<PageTicket> {
    const unused = this.#unused;
    this.#unused = undefined;
    const isFresh = unused !== undefined && this.#runtime.monotonic() - unused.at < FRESH_MS;
    return isFresh ? unused.ticket : this.#fetch();
  }

  async #fetch(): Promise<PageTicket> {
    let password: unknown;
    try {
      password = await this.#password();
    } catch (cause) {
      throw noPassword(`failed (${String(cause)})`, { cause });
    }
    if (typeof password !== "string") throw noPassword(`returned ${typeName(password)}`);
    return { password, subject: subjectOf(password) };
  }
}

function subjectOf(password: string): string | undefined {
  try {
    const { sub } = JSON.parse(new TextDecoder().decode(decodeBase64Url(password.split(".")[1]!)));
    return typeof sub === "string" ? sub : undefined;
  } catch {
    return undefined;
  }
}

const noPassword = (what: string, options?: ErrorOptions): RingletError =>
  new RingletError(
    "NO_PASSWORD",
    `the password function must return a string, but it ${what}. The page will call it again, and pending writes stay stored`,
    options,
  );
