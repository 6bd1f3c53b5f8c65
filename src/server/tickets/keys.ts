/**
 * Reads the keys that verify tickets. The input is a JSON Web Key Set (RFC 7517), a single JSON Web
 * Key, or a plain-text secret. The type of a key determines its algorithm, so a ticket cannot
 * choose one.
 */
import { importJWK } from "jose/key/import";
import { decodeBase64Url } from "../../base/base64.ts";
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";

/** The supported signature algorithms (RFC 7518, 3.1, and RFC 8037, 3.1). */
export type TicketAlgorithm = "HS256" | "ES256" | "EdDSA";

export interface TicketKey {
  readonly algorithm: TicketAlgorithm;
  /** The key ID ("kid"), which a ticket may use to select the key. */
  readonly id: string | undefined;
  /** A fingerprint that depends only on the key material, not on its ID or when it was read. */
  readonly print: string;
  readonly key: CryptoKey | Uint8Array;
}

/** The minimum length of a secret, which is the length of its signatures (RFC 7518, 3.2). */
export const MIN_SECRET_BYTES = 32;
/**
 * The maximum number of keys in a set. A ticket without a key ID is checked against all of them.
 */
export const MAX_KEYS = 64;

/** The result of reading a key file. */
export interface TicketKeys {
  readonly keys: readonly TicketKey[];
  /** The reason for each key of the set that was skipped. */
  readonly passedOver: readonly string[];
}

/**
 * Reads the keys in `text`. Keys in a set that are for other uses or of unknown types are skipped
 * (RFC 7517, 5). Rejects with RingletError TICKET_KEYS_BAD if no key is usable.
 */
export async function readTicketKeys(text: string): Promise<TicketKeys> {
  const written = text.trim();
  if (!/^[[{]/.test(written)) return { keys: [readSecret(written)], passedOver: [] };
  const given = parseJson(written);
  const list = Array.isArray(given) ? given : (given as Jwk).keys;
  if (list === undefined) return { keys: [await readKey(given)], passedOver: [] };
  if (!Array.isArray(list) || list.length === 0) {
    throw bad(`"keys" must be a list of 1 to ${MAX_KEYS} keys`);
  }
  const keys: TicketKey[] = [];
  const passedOver: string[] = [];
  for (const [i, one] of list.entries()) {
    try {
      keys.push(await readKey(one));
    } catch (error) {
      if (!(error instanceof KeyFault)) throw error;
      passedOver.push(`${nameOf(one) ?? `number ${i + 1}`}: ${error.reason}`);
    }
  }
  if (keys.length > MAX_KEYS)
    throw bad(`the set has ${keys.length} usable keys, and the limit is ${MAX_KEYS}`);
  if (keys.length !== 0) return { keys, passedOver };
  throw bad(`the set has no usable key: ${passedOver.slice(0, SHOWN_FAULTS).join("; ")}`);
}

/** Logs the keys that were skipped. */
export function logSkippedKeys(reasons: readonly string[], log: Logger): void {
  if (reasons.length === 0) return;
  log.info("Some keys in the key set cannot be used to verify tickets, and are ignored.", {
    keys: reasons.join("; "),
  });
}

/** The maximum number of reasons in the error for a set without usable keys. */
const SHOWN_FAULTS = 5;

/** Matches the start of RSA, P-256 and Ed25519 public keys without their PEM header. */
const PUBLIC_KEY =
  /^(?:MII...ANBgkqhkiG9w0BAQE|MIGfMA0GCSqGSIb3DQEBAQ|MFkwEwYHKoZIzj0|MCowBQYDK2Vw)/;

/**
 * Reads a secret, which must be a single word. Longer text might be a public key, which would let
 * anyone sign tickets.
 */
function readSecret(text: string): TicketKey {
  if (text === "")
    throw bad(`it is empty: give JSON Web Keys, or a secret of at least ${MIN_SECRET_BYTES} bytes`);
  if (/\s/.test(text)) {
    const fix = text.includes("-----BEGIN")
      ? "convert a PEM key to a JSON Web Key"
      : "remove any other text";
    throw bad(`it is neither a JSON Web Key Set nor a secret, which must be a single word: ${fix}`);
  }
  if (PUBLIC_KEY.test(text)) {
    throw bad("it is a public key, not a secret: give it as a JSON Web Key");
  }
  return secretKey(new TextEncoder().encode(text), undefined);
}

function secretKey(secret: Uint8Array, id: string | undefined): TicketKey {
  if (secret.length < MIN_SECRET_BYTES) {
    throw bad(`a secret must have at least ${MIN_SECRET_BYTES} bytes`);
  }
  return { algorithm: "HS256", id, print: `HS256 ${secret.join()}`, key: secret };
}

/** A JSON Web Key. Only its string members are used. */
type Jwk = Readonly<Record<string, unknown>>;

async function readKey(given: unknown): Promise<TicketKey> {
  if (typeof given !== "object" || given === null) throw bad("a key must be a JSON object");
  const jwk = given as Jwk;
  const kind = `${jwk.kty ?? "unknown"} ${jwk.crv ?? ""}`.trim();
  switch (kind) {
    case "oct":
      requireAlgorithm(jwk, "HS256");
      return secretKey(decoded(jwk, "k"), nameOf(jwk));
    case "EC P-256":
      requireAlgorithm(jwk, "ES256");
      return importPublic(jwk, ["x", "y"], "ES256");
    case "OKP Ed25519":
      requireAlgorithm(jwk, "EdDSA", "Ed25519");
      return importPublic(jwk, ["x"], "EdDSA");
    default:
      throw bad(`the key type ${kind} is not supported: use oct, EC P-256 or OKP Ed25519`);
  }
}

/** Imports only the public part of a key, even if the file also has the private part. */
async function importPublic(
  jwk: Jwk,
  coordinates: readonly string[],
  algorithm: TicketAlgorithm,
): Promise<TicketKey> {
  const point = Object.fromEntries(
    coordinates.map((name) => {
      decoded(jwk, name);
      return [name, jwk[name] as string];
    }),
  );
  const print = `${algorithm} ${Object.values(point).join(" ")}`;
  try {
    const key = await importJWK({ kty: jwk.kty, crv: jwk.crv, ...point } as JsonWebKey, algorithm);
    return { algorithm, id: nameOf(jwk), print, key };
  } catch (cause) {
    throw bad(`a key for ${algorithm} is invalid`, cause);
  }
}

/** Throws if the key declares an "alg" that is not one of `names`. */
function requireAlgorithm({ alg }: Jwk, ...names: readonly string[]): void {
  if (alg === undefined || alg === null || names.includes(alg as string)) return;
  throw bad(`the key type requires ${names[0]}, but "alg" is ${alg}`);
}

function nameOf(jwk: unknown): string | undefined {
  const id = (jwk as Jwk | null)?.kid;
  return typeof id === "string" ? id : undefined;
}

function decoded(jwk: Jwk, name: string): Uint8Array<ArrayBuffer> {
  const text = jwk[name];
  const bytes = typeof text === "string" ? decodeBase64Url(text) : undefined;
  if (bytes === undefined) throw bad(`"${name}" of a key must be a base64url string`);
  return bytes;
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The parser's error quotes the text, which can have secrets.
    throw bad("it is not JSON: check that it is complete, and has no comments or trailing commas");
  }
}

/** The error for an unusable key or key file. */
class KeyFault extends RingletError {
  readonly reason: string;

  constructor(reason: string, cause: unknown) {
    const options = cause === undefined ? undefined : { cause };
    super("TICKET_KEYS_BAD", `the ticket keys cannot be used: ${reason}`, options);
    this.reason = reason;
  }
}

function bad(reason: string, cause?: unknown): KeyFault {
  return new KeyFault(reason, cause);
}
