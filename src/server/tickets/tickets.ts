/**
 * Verifies tickets, which clients present instead of the password. A ticket is a JSON Web Token
 * (RFC 7519) in compact form (RFC 7515, 3.1), signed with one of the node's keys. It carries an
 * expiration time and permissions (see grant.ts).
 */
import { decodeProtectedHeader } from "jose/decode/protected_header";
import { compactVerify } from "jose/jws/compact/verify";
import { decodeJwt } from "jose/jwt/decode";
import { RingletError } from "../../base/errors.ts";
import { type Grant, readGrant } from "../../engine/permissions/grant.ts";
import { readTicketKeys, type TicketKey } from "./keys.ts";

/** A verified ticket. */
export interface Ticket {
  /** The "sub" claim, if present. */
  readonly subject: string | undefined;
  /** The expiration time, in ms since the epoch. */
  readonly expiresAt: number;
  readonly grant: Grant;
  /** The fingerprint of the signing key. */
  readonly print: string;
}

/** The maximum length of a ticket, in bytes. */
export const MAX_TICKET_BYTES = 8192;
/** How far the issuer's clock may be ahead of the node's clock, in ms. */
export const CLOCK_LEAD_MS = 10_000;

/** The number of tickets whose verification is cached. */
const MAX_VERIFIED = 256;

/** Matches three parts in base64url. jose would also accept padding and whitespace. */
const COMPACT_FORM = /^[\w-]*\.[\w-]*\.[\w-]*$/;

export interface TicketsParts {
  /** The accepted values of the optional "aud" claim. */
  readonly audiences: readonly string[];
}

export class Tickets {
  readonly #parts: TicketsParts;
  #keys: readonly TicketKey[] = [];
  /** The tickets that were verified last, by their text. HTTP clients send one with each request. */
  readonly #verified = new Map<string, Ticket>();

  constructor(parts: TicketsParts) {
    this.#parts = parts;
  }

  /**
   * Replaces the keys with those in `text` (see readTicketKeys()). Resolves to the reasons for any
   * skipped keys. Rejects with RingletError TICKET_KEYS_BAD.
   */
  async useKeys(text: string): Promise<readonly string[]> {
    const { keys, passedOver } = await readTicketKeys(text);
    this.#keys = keys;
    this.#verified.clear();
    return passedOver;
  }

  /** The fingerprints of the keys. */
  get prints(): readonly string[] {
    return this.#keys.map((key) => key.print);
  }

  /** Returns true if a ticket has not expired and its signing key is still configured. */
  holds({ expiresAt, print }: Ticket, now: number): boolean {
    return now < expiresAt && this.#keys.some((key) => key.print === print);
  }

  /**
   * Verifies a ticket. `now` is in ms since the epoch. Rejects with RingletError TICKET_BAD,
   * TICKET_EXPIRED or TICKET_EARLY.
   */
  async read(token: string, now: number): Promise<Ticket> {
    const known = this.#verified.get(token);
    if (known !== undefined && this.holds(known, now)) return known;
    const ticket = await this.#verify(token, now);
    if (this.#verified.size >= MAX_VERIFIED) this.#verified.clear();
    this.#verified.set(token, ticket);
    return ticket;
  }

  async #verify(token: string, now: number): Promise<Ticket> {
    if (token.length > MAX_TICKET_BYTES) throw bad(`it is longer than ${MAX_TICKET_BYTES} bytes`);
    if (!COMPACT_FORM.test(token)) throw malformed();
    // Trust no claim until the signature is verified. The header is used only to select the key.
    const key = await this.#signer(token, readPart(token, decodeProtectedHeader));
    if (key === undefined) throw bad("none of the node's keys has signed it");
    return this.#check(readPart(token, decodeJwt), key, now);
  }

  /** Returns the key that signed `token`, if any. */
  async #signer(token: string, { alg, kid, crit }: Claims): Promise<TicketKey | undefined> {
    if (crit !== undefined) throw bad("it requires unsupported extensions");
    // RFC 9864 names the algorithm after its curve, while RFC 8037 uses "EdDSA" for all curves.
    const algorithm = alg === "Ed25519" ? "EdDSA" : alg;
    for (const key of this.#keys) {
      if (key.algorithm !== algorithm) continue;
      if (kid !== undefined && key.id !== undefined && kid !== key.id) continue;
      if (await isSignedBy(token, key)) return key;
    }
    return undefined;
  }

  /** jwtVerify() would allow the same clock difference for "exp" as for "nbf", and require "aud". */
  #check({ exp, nbf, aud, sub, ringlet }: Claims, { print }: TicketKey, now: number): Ticket {
    if (typeof exp !== "number" || !Number.isFinite(exp))
      throw bad('it has no expiration time ("exp")');
    const expiresAt = exp * 1000;
    if (now >= expiresAt) throw new RingletError("TICKET_EXPIRED", "the ticket has expired");
    if (nbf !== undefined && !(typeof nbf === "number" && nbf * 1000 <= now + CLOCK_LEAD_MS)) {
      throw new RingletError("TICKET_EARLY", "the ticket is not valid yet");
    }
    const { audiences } = this.#parts;
    const wanted = Array.isArray(aud) ? aud : [aud];
    if (aud !== undefined && !wanted.some((name) => audiences.includes(name))) {
      throw bad(`its audience ("aud") does not include ${audiences.join(" or ")}`);
    }
    const grant = readGrant(ringlet);
    if (typeof grant === "string") throw bad(grant);
    return { subject: typeof sub === "string" ? sub : undefined, expiresAt, grant, print };
  }
}

type Claims = Readonly<Record<string, unknown>>;

async function isSignedBy(token: string, { key }: TicketKey): Promise<boolean> {
  try {
    await compactVerify(token, key);
    return true;
  } catch (error) {
    const { code } = error as { code?: string };
    if (code === "ERR_JWS_SIGNATURE_VERIFICATION_FAILED") return false;
    throw code === "ERR_JWS_INVALID" ? malformed() : error;
  }
}

function readPart(token: string, decode: (token: string) => object): Claims {
  try {
    return decode(token) as Claims;
  } catch {
    throw malformed();
  }
}

const malformed = (): RingletError => bad("it is not a JSON Web Token");

function bad(reason: string): RingletError {
  return new RingletError("TICKET_BAD", `the ticket is refused: ${reason}`);
}
