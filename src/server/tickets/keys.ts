/**
 * The keys that tickets are signed with, as an operator gives them: a JSON Web Key Set (RFC 7517) or one key of it, or a secret that is
 * the text itself. A key has one algorithm, which its type decides and no ticket can choose.
 */
import { decodeBase64Url } from "../../base/base64.ts";
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";

/** The algorithms of tickets (RFC 7518, 3.1, and RFC 8037, 3.1). */
export type TicketAlgorithm = "HS256" | "ES256" | "EdDSA";

export interface TicketKey {
  readonly algorithm: TicketAlgorithm;
  /** Its name in a key set, with which a ticket may say that this key is meant. */
  readonly id: string | undefined;
  /** The same for the same key, whatever it is called and whenever it was read. */
  readonly print: string;
  readonly key: CryptoKey;
}

/** Fewest bytes of a secret: as many as its signatures have (RFC 7518, 3.2). */
export const MIN_SECRET_BYTES = 32;
/** Keys of a set: a ticket without a name of its key is compared with all. */
export const MAX_KEYS = 64;

const HMAC = { name: "HMAC", hash: "SHA-256" };
const P256 = { name: "ECDSA", namedCurve: "P-256" };
const ED25519 = { name: "Ed25519" };

/** What a file of keys has come to. */
export interface TicketKeys {
  readonly keys: readonly TicketKey[];
  /** Why others of its set are not used, one sentence for each. */
  readonly passedOver: readonly string[];
}

/**
 * Reads keys. A set may have keys for other programs, or of kinds that are not known here: they are passed over (RFC 7517, 5). Rejects
 * with RingletError TICKET_KEYS_BAD when there is none that can be used.
 */
export async function readTicketKeys(text: string, subtle: SubtleCrypto): Promise<TicketKeys> {
  const written = text.trim();
  if (!/^[[{]/.test(written)) return { keys: [await readSecret(written, subtle)], passedOver: [] };
  const given = parseJson(written);
  const list = Array.isArray(given) ? given : (given as Jwk).keys;
  if (list === undefined) return { keys: [await readKey(given, subtle)], passedOver: [] };
  if (!Array.isArray(list) || list.length === 0) {
    throw bad(`"keys" must be a list of 1 to ${MAX_KEYS} keys`);
  }
  const keys: TicketKey[] = [];
  const passedOver: string[] = [];
  for (const [i, one] of list.entries()) {
    try {
      keys.push(await readKey(one, subtle));
    } catch (error) {
      if (!(error instanceof KeyFault)) throw error;
      passedOver.push(`${nameOf(one) ?? `number ${i + 1}`}: ${error.reason}`);
    }
  }
  if (keys.length > MAX_KEYS) throw bad(`${keys.length} can be used, and at most ${MAX_KEYS} may`);
  if (keys.length !== 0) return { keys, passedOver };
  throw bad(`none of the set can be: ${passedOver.slice(0, SHOWN_FAULTS).join("; ")}`);
}

/** Tells an operator of the keys that are not used. */
export function sayPassedOver(reasons: readonly string[], log: Logger): void {
  if (reasons.length === 0) return;
  log.info("Some keys of the set cannot verify tickets here; the node ignores them.", {
    keys: reasons.join("; "),
  });
}

/** Keys of a set of which none can be used, of which is said why. */
const SHOWN_FAULTS = 5;

/** How public keys begin that are written without the lines of PEM: RSA, P-256, Ed25519. */
const PUBLIC_KEY =
  /^(?:MII...ANBgkqhkiG9w0BAQE|MIGfMA0GCSqGSIb3DQEBAQ|MFkwEwYHKoZIzj0|MCowBQYDK2Vw)/;

/** A secret stands alone on its line: what has more lines or words is something else, perhaps a key that everybody may know. */
function readSecret(text: string, subtle: SubtleCrypto): Promise<TicketKey> {
  if (/\s/.test(text)) {
    throw bad("it is neither a JSON Web Key Set nor a secret, which is one word");
  }
  if (PUBLIC_KEY.test(text)) {
    throw bad("it is a public key, not a secret: give it as a JSON Web Key");
  }
  return importSecret(new TextEncoder().encode(text), undefined, subtle);
}

async function importSecret(
  secret: Uint8Array<ArrayBuffer>,
  id: string | undefined,
  subtle: SubtleCrypto,
): Promise<TicketKey> {
  if (secret.length < MIN_SECRET_BYTES) {
    throw bad(`a secret must have at least ${MIN_SECRET_BYTES} bytes`);
  }
  const key = await subtle.importKey("raw", secret, HMAC, false, ["verify"]);
  return { algorithm: "HS256", id, print: `HS256 ${secret.join()}`, key };
}

/** Members of a key, as strings; others are not looked at. */
type Jwk = Readonly<Record<string, unknown>>;

async function readKey(given: unknown, subtle: SubtleCrypto): Promise<TicketKey> {
  if (typeof given !== "object" || given === null) throw bad("a key is a JSON object");
  const jwk = given as Jwk;
  const id = nameOf(jwk);
  const kind = `${jwk.kty ?? "unknown"} ${jwk.crv ?? ""}`.trim();
  switch (kind) {
    case "oct":
      requireAlgorithm(jwk, "HS256");
      return importSecret(decoded(jwk, "k"), id, subtle);
    case "EC P-256":
      requireAlgorithm(jwk, "ES256");
      return importPublic(jwk, ["x", "y"], { algorithm: "ES256", id, means: P256 }, subtle);
    case "OKP Ed25519":
      requireAlgorithm(jwk, "EdDSA", "Ed25519");
      return importPublic(jwk, ["x"], { algorithm: "EdDSA", id, means: ED25519 }, subtle);
    default:
      throw bad(`a key of the type ${kind} cannot be used: give oct, EC P-256 or OKP Ed25519`);
  }
}

/** Imports what is public of a key, whether the file has its private part too or not. */
async function importPublic(
  jwk: Jwk,
  coordinates: readonly string[],
  facts: Pick<TicketKey, "algorithm" | "id"> & { readonly means: { readonly name: string } },
  subtle: SubtleCrypto,
): Promise<TicketKey> {
  const { algorithm, id, means } = facts;
  const point = Object.fromEntries(
    coordinates.map((name) => {
      decoded(jwk, name);
      return [name, jwk[name] as string];
    }),
  );
  const data = { kty: jwk.kty, crv: jwk.crv, ...point } as JsonWebKey;
  try {
    const key = await subtle.importKey("jwk", data, means, false, ["verify"]);
    return { algorithm, id, print: `${algorithm} ${Object.values(point).join(" ")}`, key };
  } catch (cause) {
    throw bad(`a key for ${algorithm} is invalid`, cause);
  }
}

/** A key may say what it is for, by one of the names of that. */
function requireAlgorithm({ alg }: Jwk, ...names: readonly string[]): void {
  if (alg === undefined || alg === null || names.includes(alg as string)) return;
  throw bad(`a key for ${names[0]} by its type says that it is for ${alg}`);
}

function nameOf(jwk: unknown): string | undefined {
  const id = (jwk as Jwk | null)?.kid;
  return typeof id === "string" ? id : undefined;
}

function decoded(jwk: Jwk, name: string): Uint8Array<ArrayBuffer> {
  const text = jwk[name];
  const bytes = typeof text === "string" ? decodeBase64Url(text) : undefined;
  if (bytes === undefined) throw bad(`"${name}" of a key must be text in base64url`);
  return bytes;
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw bad("it is not JSON", cause);
  }
}

/** Why a key, or a file of them, cannot be used. */
class KeyFault extends RingletError {
  readonly reason: string;

  constructor(reason: string, cause: unknown) {
    const options = cause === undefined ? undefined : { cause };
    super("TICKET_KEYS_BAD", `the keys of tickets cannot be used: ${reason}`, options);
    this.reason = reason;
  }
}

function bad(reason: string, cause?: unknown): KeyFault {
  return new KeyFault(reason, cause);
}
