/**
 * Tickets: what clients show in the place of the password. A ticket is a JSON Web Token (RFC 7519) in its compact form (RFC 7515, 3.1),
 * signed with one of the node's keys, that says until when it holds and what it allows (see grant.ts).
 */
import { decodeBase64Url } from "../../base/base64.ts";
import { RingletError } from "../../base/errors.ts";
import { type Grant, readGrant } from "./grant.ts";
import { readTicketKeys, type TicketAlgorithm, type TicketKey } from "./keys.ts";

/** A ticket that holds. */
export interface Ticket {
  /** Whom it was made for, where it says so. */
  readonly subject: string | undefined;
  /** When it ends, in ms since the epoch. */
  readonly expiresAt: number;
  readonly grant: Grant;
  /** The key that it was signed with. */
  readonly print: string;
}

/** Longest ticket that is looked at, in bytes. */
export const MAX_TICKET_BYTES = 8192;
/** How far the clock of who makes tickets may be ahead of the node's, in ms. */
export const CLOCK_LEAD_MS = 10_000;

const TEXT = new TextEncoder();
const UTF8 = new TextDecoder("utf-8", { fatal: true });

/** How each algorithm is checked; signatures of ES256 are the two numbers, as WebCrypto has them. */
const CHECKS = {
  HS256: { name: "HMAC" },
  ES256: { name: "ECDSA", hash: "SHA-256" },
  EdDSA: { name: "Ed25519" },
} as const satisfies Readonly<Record<TicketAlgorithm, object>>;

export interface TicketsParts {
  readonly subtle: SubtleCrypto;
  /** Names that a ticket may be for, if it says whom it is for. */
  readonly audiences: readonly string[];
}

export class Tickets {
  readonly #parts: TicketsParts;
  #keys: readonly TicketKey[] = [];

  constructor(parts: TicketsParts) {
    this.#parts = parts;
  }

  /**
   * Reads keys (see readTicketKeys()) and uses them in the place of those before; resolves to why some are not. Rejects with
   * RingletError TICKET_KEYS_BAD.
   */
  async useKeys(text: string): Promise<readonly string[]> {
    const { keys, passedOver } = await readTicketKeys(text, this.#parts.subtle);
    this.#keys = keys;
    return passedOver;
  }

  /** Whether a ticket still holds: its time is not over, and its key is still one of the node's. */
  holds({ expiresAt, print }: Ticket, now: number): boolean {
    return now < expiresAt && this.#keys.some((key) => key.print === print);
  }

  /** Reads a ticket; `now` in ms since the epoch. Rejects with RingletError TICKET_BAD, TICKET_EXPIRED or TICKET_EARLY. */
  async read(token: string, now: number): Promise<Ticket> {
    if (token.length > MAX_TICKET_BYTES) throw bad(`it is longer than ${MAX_TICKET_BYTES} bytes`);
    const [head, body, signature, ...more] = token.split(".");
    const given = signature === undefined ? undefined : decodeBase64Url(signature);
    if (given === undefined || more.length !== 0) throw bad("it is not a JSON Web Token");
    // What it says counts for nothing before the signature is found to be right; of its head, only what helps to find the key.
    const key = await this.#signer(readPart(head!), TEXT.encode(`${head}.${body}`), given);
    if (key === undefined) throw bad("none of the node's keys has signed it");
    return this.#check(readPart(body!), key, now);
  }

  /** The key that has signed `text`. */
  async #signer(
    { alg, kid, crit }: Claims,
    text: Uint8Array<ArrayBuffer>,
    signature: Uint8Array<ArrayBuffer>,
  ): Promise<TicketKey | undefined> {
    if (crit !== undefined) throw bad("it needs extensions that are not known here");
    // RFC 9864 has a name for each curve, and RFC 8037 one for all.
    const algorithm = alg === "Ed25519" ? "EdDSA" : alg;
    for (const key of this.#keys) {
      if (key.algorithm !== algorithm) continue;
      if (kid !== undefined && key.id !== undefined && kid !== key.id) continue;
      const check = CHECKS[key.algorithm];
      if (await this.#parts.subtle.verify(check, key.key, signature, text)) return key;
    }
    return undefined;
  }

  #check({ exp, nbf, aud, sub, ringlet }: Claims, { print }: TicketKey, now: number): Ticket {
    if (typeof exp !== "number" || !Number.isFinite(exp)) throw bad('it has no end ("exp")');
    const expiresAt = exp * 1000;
    if (now >= expiresAt) throw new RingletError("TICKET_EXPIRED", "the ticket has expired");
    if (nbf !== undefined && !(typeof nbf === "number" && nbf * 1000 <= now + CLOCK_LEAD_MS)) {
      throw new RingletError("TICKET_EARLY", "the ticket is not valid yet");
    }
    const { audiences } = this.#parts;
    const wanted = Array.isArray(aud) ? aud : [aud];
    if (aud !== undefined && !wanted.some((name) => audiences.includes(name))) {
      throw bad(`it is for others ("aud"), and this is ${audiences.join(" or ")}`);
    }
    const grant = readGrant(ringlet);
    if (typeof grant === "string") throw bad(grant);
    return { subject: typeof sub === "string" ? sub : undefined, expiresAt, grant, print };
  }
}

/** Whether a secret that a client shows can be a ticket: three parts, the first of which is a JSON object. */
export function looksLikeTicket(secret: string): boolean {
  return /^ey[^.]*\.[^.]*\.[^.]*$/.test(secret);
}

type Claims = Readonly<Record<string, unknown>>;

function readPart(part: string): Claims {
  const bytes = decodeBase64Url(part);
  try {
    const value: unknown = bytes && JSON.parse(UTF8.decode(bytes));
    if (typeof value === "object" && value !== null) return value as Claims;
  } catch {
    // What cannot be read is no part of a ticket.
  }
  throw bad("it is not a JSON Web Token");
}

function bad(reason: string): RingletError {
  return new RingletError("TICKET_BAD", `the ticket is refused: ${reason}`);
}
