/** Issues tickets with a widely used JWT library. */
import { exportJWK, generateKeyPair, type JWK, type JWTPayload, SignJWT } from "jose";

/** The secret of HS256 in tests. */
export const SECRET = "a-secret-of-at-least-32-characters";

export interface Issuer {
  /** The public part of its key, or the key itself where there is only one. */
  readonly jwk: JWK;
  /** Signs claims as they are; `head` changes what the head says. */
  sign(claims: JWTPayload, head?: { alg?: string; kid?: string }): Promise<string>;
}

export async function issuerOf(alg: "HS256" | "ES256" | "EdDSA" | "ES384"): Promise<Issuer> {
  if (alg === "HS256") {
    const secret = new TextEncoder().encode(SECRET);
    return { jwk: { ...(await exportJWK(secret)), kid: alg }, sign: signWith(secret, alg) };
  }
  const { publicKey, privateKey } = await generateKeyPair(alg, { extractable: true });
  return { jwk: { ...(await exportJWK(publicKey)), kid: alg }, sign: signWith(privateKey, alg) };
}

function signWith(key: CryptoKey | Uint8Array, alg: string): Issuer["sign"] {
  return (claims, head = {}) => new SignJWT(claims).setProtectedHeader({ alg, ...head }).sign(key);
}
