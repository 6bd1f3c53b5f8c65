/**
 * The session key of an encrypted Dynomite connection, implemented from the protocol description:
 * RSA-OAEP, and AES-128-CBC in chunks.
 */
import {
  constants,
  createCipheriv,
  createDecipheriv,
  createPublicKey,
  privateDecrypt,
  publicEncrypt,
  randomBytes,
} from "node:crypto";
import { encodeRequest } from "../../unit/store/harness.ts";
import { REQ } from "./dnode-client.ts";

const latin1 = (bytes: Buffer) => bytes.toString("latin1");

export class SessionKey {
  readonly #bytes: Buffer;
  readonly #wrapped: string;
  readonly #chunkBytes: number;
  #isSent = false;

  readonly #iv: Buffer;

  /**
   * `pem` is the key that the nodes share. `mbufBytes` is the buffer size that determines the
   * chunks, or "whole" for a cipher without chunks that uses the second half of the key as its IV.
   */
  constructor(pem: string, mbufBytes: number | "whole" = 16_384, bytes = randomBytes(32)) {
    this.#bytes = bytes;
    this.#iv = mbufBytes === "whole" ? bytes.subarray(16) : bytes.subarray(0, 16);
    const key = createPublicKey(pem);
    const padding = constants.RSA_PKCS1_OAEP_PADDING;
    this.#wrapped = latin1(publicEncrypt({ key, padding, oaepHash: "sha1" }, this.#bytes));
    this.#chunkBytes = mbufBytes === "whole" ? 2 ** 30 : mbufBytes - 64;
  }

  /** Decrypts the key that a peer sent in a data field. Throws if it is invalid. */
  static unwrap(pem: string, wrapped: string): SessionKey {
    const padding = constants.RSA_PKCS1_OAEP_PADDING;
    const bytes = privateDecrypt(
      { key: pem, padding, oaepHash: "sha1" },
      Buffer.from(wrapped, "latin1"),
    );
    return new SessionKey(pem, undefined, bytes);
  }

  /** Encodes a request. The first request carries the session key in its data field. */
  request(id: number, args: readonly string[], type = REQ): string {
    const data = this.#isSent ? "d" : this.#wrapped;
    this.#isSent = true;
    return this.frame(id, this.seal(encodeRequest(args)), data, type);
  }

  /** Encodes a frame whose payload is marked as encrypted. */
  frame(id: number, payload: string, data = this.#wrapped, type = REQ): string {
    return `   $2014$ ${id} ${type} 1 1 1 *${data.length} ${data} *${payload.length}\r\n${payload}`;
  }

  /** Decrypts the payload of an answer. */
  readonly open = (payload: string): string => {
    const bytes = Buffer.from(payload, "latin1");
    const parts: Buffer[] = [];
    for (let at = 0; at < bytes.length; at += this.#chunkBytes + 16) {
      const key = this.#bytes.subarray(0, 16);
      const cipher = createDecipheriv("aes-128-cbc", key, this.#iv);
      const chunk = bytes.subarray(at, at + this.#chunkBytes + 16);
      parts.push(cipher.update(chunk), cipher.final());
    }
    return latin1(Buffer.concat(parts));
  };

  /** Encrypts a payload. */
  seal(payload: string): string {
    const bytes = Buffer.from(payload, "latin1");
    const parts: Buffer[] = [];
    for (let at = 0; at < bytes.length; at += this.#chunkBytes) {
      const key = this.#bytes.subarray(0, 16);
      const cipher = createCipheriv("aes-128-cbc", key, this.#iv);
      parts.push(cipher.update(bytes.subarray(at, at + this.#chunkBytes)), cipher.final());
    }
    return latin1(Buffer.concat(parts));
  }
}
