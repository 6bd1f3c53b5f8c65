/**
 * The text in a home's records with which an instance compares its secret while no owner answers. It
 * is a salted scrypt hash, so each guess costs a reader of the bucket 32 MiB and about 0.1 s.
 *
 *   one secret    scrypt1:<salt>:<hash>
 *   two secrets   scrypt1:<salt>+<hash of the new secret>:<hash of the previous secret>
 *
 * The salt of the last hash is all the text between the colons. A release that knows only the first
 * form therefore recognizes the previous secret in the second.
 */
import { randomBytes, scryptSync } from "node:crypto";
import type { RecordHeader } from "../../../../bucket/format.ts";

/** The label stands for the costs, which are therefore part of the stored format. */
const LABEL = "scrypt1";
const COSTS = { N: 2 ** 15, r: 8, p: 1, maxmem: 64 * 1024 * 1024 };

export class SecretProof {
  readonly #secret: string;
  readonly #previous: string | undefined;
  /** The salt and hash of `#secret`. A successor keeps those of its predecessor, to save a hash. */
  #own: Hashed | undefined;
  #text: string | undefined;
  #checked: { readonly proof: string; readonly isMatch: boolean } | undefined;

  constructor(secret: string, previous?: string) {
    this.#secret = secret;
    this.#previous = previous || undefined;
  }

  get text(): string {
    if (this.#text !== undefined) return this.#text;
    const own = this.#own ?? hashed(this.#secret, randomBytes(16).toString("hex"));
    const last = this.#previous ? hashed(this.#previous, `${own.salt}+${own.hash}`) : own;
    this.#text = `${LABEL}:${last.salt}:${last.hash}`;
    return this.#text;
  }

  /** Returns true if the record's writer had one of this instance's secrets, or none. */
  matches({ writer: { proof } }: RecordHeader): boolean {
    if (proof === undefined || proof === this.#text) return true;
    if (proof !== this.#checked?.proof) this.#checked = { proof, isMatch: this.#check(proof) };
    return this.#checked.isMatch;
  }

  #check(proof: string): boolean {
    const all = hashesIn(proof);
    const find = (secret: string) =>
      all.find(({ salt, hash }) => hashed(secret, salt).hash === hash);
    const own = find(this.#secret);
    if (own === undefined)
      return this.#previous !== undefined && find(this.#previous) !== undefined;
    // The salt of a second hash would keep another secret valid.
    if (own === all[0]) this.#own = own;
    return true;
  }
}

interface Hashed {
  readonly salt: string;
  readonly hash: string;
}

function hashed(secret: string, salt: string): Hashed {
  return { salt, hash: scryptSync(secret, salt, 32, COSTS).toString("hex") };
}

/** Returns the hashes in a proof, with that of the new secret first. */
function hashesIn(proof: string): Hashed[] {
  const [label, salt = "", hash = ""] = proof.split(":");
  if (label !== LABEL) return [];
  const [firstSalt = "", firstHash] = salt.split("+");
  const last = { salt, hash };
  return firstHash === undefined ? [last] : [{ salt: firstSalt, hash: firstHash }, last];
}
