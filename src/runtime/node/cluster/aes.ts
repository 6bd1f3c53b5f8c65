/** AES-128-CBC implemented with node:crypto. */
import { createCipheriv, createDecipheriv, createSecretKey } from "node:crypto";
import type { AesProvider } from "../../../codec/aes.ts";

const ALGORITHM = "aes-128-cbc";

/**
 * The input size from which node:crypto is faster than the kernel. The measured break-even point
 * for encryption and decryption is 512 to 768 bytes on Node.js 20, 22 and 26. It is higher on
 * Node.js 24, where creating a cipher object takes longer.
 */
const FROM_BYTES = 768;
const FROM_BYTES_NODE_24 = 4096;

const IS_NODE_24 = process.versions.node.startsWith("24.");

/** Node.js 24 throws and catches two errors for a key in bytes, which costs more than a key object. */
const keyOf = (key: Uint8Array) => (IS_NODE_24 ? createSecretKey(key) : key);

export const nodeAes: AesProvider = {
  fromBytes: IS_NODE_24 ? FROM_BYTES_NODE_24 : FROM_BYTES,
  encrypt(key, iv, bytes) {
    const cipher = createCipheriv(ALGORITHM, keyOf(key), iv);
    return joined(cipher.update(bytes), cipher.final());
  },
  decrypt(key, iv, bytes) {
    const decipher = createDecipheriv(ALGORITHM, keyOf(key), iv);
    return joined(decipher.update(bytes), decipher.final());
  },
};

function joined(body: Uint8Array, tail: Uint8Array): Uint8Array {
  if (tail.length === 0) return new Uint8Array(body.buffer, body.byteOffset, body.length);
  const whole = new Uint8Array(body.length + tail.length);
  whole.set(body);
  whole.set(tail, body.length);
  return whole;
}
