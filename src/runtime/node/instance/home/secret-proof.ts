/**
 * The text in a home's records with which an instance compares its secret while no owner answers. It
 * is a salted scrypt hash, so each guess costs a reader of the bucket 32 MiB and about 0.1 s.
 */
import { randomBytes, scryptSync } from "node:crypto";
import type { RecordHeader } from "../../../../bucket/format.ts";

/** The label stands for the costs, which are therefore part of the stored format. */
const LABEL = "scrypt1";
const COSTS = { N: 2 ** 15, r: 8, p: 1, maxmem: 64 * 1024 * 1024 };

export class SecretProof {
  readonly #secret: string;
  #own: string | undefined;
  #foreign: string | undefined;

  constructor(secret: string) {
    this.#secret = secret;
  }

  /** A successor keeps the salt of its predecessor, so that a process computes only one hash. */
  get text(): string {
    this.#own ??= this.#withSalt(randomBytes(16).toString("hex"));
    return this.#own;
  }

  /** Returns true if the record's writer had this secret, or none. */
  matches({ writer: { proof } }: RecordHeader): boolean {
    if (proof === undefined || proof === this.#own) return true;
    if (proof === this.#foreign) return false;
    const isOwn = proof === this.#withSalt(proof.split(":")[1] ?? "");
    if (isOwn) this.#own = proof;
    else this.#foreign = proof;
    return isOwn;
  }

  #withSalt(salt: string): string {
    return `${LABEL}:${salt}:${scryptSync(this.#secret, salt, 32, COSTS).toString("hex")}`;
  }
}
