/** Loads the RSA key of Dynomite's `pem_key_file` setting. */
import {
  constants,
  createHash,
  createPublicKey,
  type KeyObject,
  privateDecrypt,
  publicEncrypt,
} from "node:crypto";
import { RingletError } from "../../../base/errors.ts";
import { BITS_OF_C, type PeerKey, SESSION_KEY_BYTES } from "../../../link/dnode/peer-key.ts";
import { readNamedFile } from "./named-file.ts";
import { privateKeyIn } from "./pem.ts";

const OAEP = { padding: constants.RSA_PKCS1_OAEP_PADDING, oaepHash: "sha1" } as const;

/**
 * Loads an RSA private key of at least 1024 bits from a PEM file. Throws RingletError
 * PEM_KEY_UNREADABLE or PEM_BAD_KEY.
 */
export function loadPemKey(path: string): PeerKey {
  const key = parseKey(path, readNamedFile(path, "PEM_KEY_UNREADABLE", "pem_key_file: the file"));
  const bits = key.asymmetricKeyDetails?.modulusLength ?? 0;
  if (key.asymmetricKeyType !== "rsa" || bits < BITS_OF_C) {
    throw badKey(path, `it is not an RSA key of ${BITS_OF_C} bits or more`);
  }
  const publicKey = createPublicKey(key);
  return {
    bits,
    wrap: (sessionKey) => bytesOf(publicEncrypt({ ...OAEP, key: publicKey }, sessionKey)),
    unwrap: (wrapped) => {
      try {
        const sessionKey = bytesOf(privateDecrypt({ ...OAEP, key }, wrapped));
        return sessionKey.length === SESSION_KEY_BYTES ? sessionKey : undefined;
      } catch {
        return undefined;
      }
    },
    secret: secretOf(key),
  };
}

/**
 * Derives the cluster secret from the key's DER form, because two PEM files can encode the same key
 * differently.
 */
function secretOf(key: KeyObject): string {
  const der = key.export({ type: "pkcs1", format: "der" });
  return createHash("sha256")
    .update("ringlet cluster secret of a peer key\n")
    .update(der)
    .digest("hex");
}

function parseKey(path: string, pem: string): KeyObject {
  try {
    return privateKeyIn(pem).key;
  } catch (error) {
    throw badKey(path, (error as Error).message, error);
  }
}

function badKey(path: string, reason: string, cause?: unknown): RingletError {
  return new RingletError(
    "PEM_BAD_KEY",
    `pem_key_file: ${path} cannot be used: ${reason}; use the RSA private key that all nodes share, in PEM format without a passphrase`,
    { cause },
  );
}

function bytesOf(buffer: Buffer): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.length);
}
