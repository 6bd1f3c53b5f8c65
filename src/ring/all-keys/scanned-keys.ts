// Counts, scans and samples the keys of a Redis server using SCAN, DBSIZE and TYPE. The server is the
// backend of this node or of a Dynomite node.

import { RingletError } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import { contentOf, integerOf, isError, itemsOf } from "../../engine/encoded-replies.ts";
import type { ToldKeys } from "./assigned-keys.ts";
import type { MissingRequest, ScanRequest, ScanStep } from "./gather-request.ts";
import type { KeyTeller } from "./gather-server.ts";

export interface ScannedKeysParts {
  /** Runs a command on the server and returns the reply in RESP 2. */
  readonly ask: (args: readonly Uint8Array[]) => Promise<Uint8Array>;
  /** True if DBSIZE can be used. Otherwise keys are counted with SCAN. */
  readonly knowsSize: boolean;
  readonly randomBelow: (limit: number) => number;
}

/** The COUNT argument of SCAN when counting or sampling keys. */
const STEP_KEYS = "1000";
/** The number of keys whose types are requested at a time. */
const TYPES_AT_ONCE = 500;
const MAX_CURSOR = 0xffff_ffff;

export class ScannedKeys implements KeyTeller {
  readonly #parts: ScannedKeysParts;

  constructor(parts: ScannedKeysParts) {
    this.#parts = parts;
  }

  async count(_database: number, told: ToldKeys): Promise<number> {
    if (told.all && this.#parts.knowsSize) return integerOf(await this.#ask(["DBSIZE"]));
    let count = 0;
    let next = 0;
    do {
      const step = await this.#scan(next, ["COUNT", STEP_KEYS], told);
      count += step.keys.length;
      next = step.next;
    } while (next !== 0);
    return count;
  }

  scan({ cursor, count, pattern, type }: ScanRequest, told: ToldKeys): Promise<ScanStep> {
    const options: (Uint8Array | string)[] = ["COUNT", String(count)];
    if (pattern !== undefined) options.push("MATCH", pattern);
    if (type !== undefined) options.push("TYPE", type);
    return this.#scan(cursor, options, told);
  }

  /** Scans from a random cursor, and returns a random key from the first non-empty page. */
  async random(_database: number, told: ToldKeys): Promise<Uint8Array | undefined> {
    let next = this.#parts.randomBelow(MAX_CURSOR);
    for (let hasWrapped = false; ;) {
      const step = await this.#scan(next, ["COUNT", STEP_KEYS], told);
      const { length } = step.keys;
      if (length !== 0) return step.keys[this.#parts.randomBelow(length)];
      next = step.next;
      if (next !== 0) continue;
      if (hasWrapped) return undefined;
      hasWrapped = true;
    }
  }

  async missing({ keys, type }: MissingRequest): Promise<readonly Uint8Array[]> {
    const missing: Uint8Array[] = [];
    for (let at = 0; at < keys.length; at += TYPES_AT_ONCE) {
      const some = keys.slice(at, at + TYPES_AT_ONCE);
      const replies = await Promise.all(some.map((key) => this.#ask(["TYPE", key])));
      for (const [index, reply] of replies.entries()) {
        const found = latin1(reply, 1, reply.length - 3);
        if (found === "none" || found !== (type ?? found)) missing.push(some[index]!);
      }
    }
    return missing;
  }

  async #scan(
    cursor: number,
    options: readonly (Uint8Array | string)[],
    told: ToldKeys,
  ): Promise<ScanStep> {
    const reply = await this.#ask(["SCAN", String(cursor), ...options]);
    const [next, keys] = itemsOf(reply) as [Uint8Array, Uint8Array];
    const place = contentOf(next);
    const number = Number(latin1(place));
    if (number > MAX_CURSOR) {
      throw new RingletError("BAD_CURSOR", "the backend has too many keys to list");
    }
    const found = itemsOf(keys).map(contentOf);
    return { next: number, keys: found.filter((key) => told.has(key)) };
  }

  async #ask(args: readonly (Uint8Array | string)[]): Promise<Uint8Array> {
    const reply = await this.#parts.ask(
      args.map((one) => (typeof one === "string" ? TEXT.encode(one) : one)),
    );
    if (!isError(reply)) return reply;
    throw new RingletError("SERVER_SCAN", latin1(reply, 1, reply.length - 3));
  }
}

const TEXT = new TextEncoder();
