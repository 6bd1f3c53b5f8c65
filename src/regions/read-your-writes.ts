/** Makes a region wait for the writes in a client's sync token, and computes the next token. */
import { RingletError } from "../base/errors.ts";
import type { Runtime } from "../base/runtime.ts";
import type { RegionName } from "./places.ts";
import type { RequestKind } from "./request-kind.ts";
import { ALL_WRITES, mergeTokens, type SyncToken, tokenText } from "./sync-token.ts";
import { withTimeout } from "./timeout.ts";

/** The replication progress of one region. */
export interface Progress {
  /** The mark of the region's own writes. */
  readonly written: bigint;
  /** Returns the mark up to which the region has all writes of `origin`. */
  received(origin: RegionName): bigint;
  /** Fetches the writes of `origin` up to a mark. Resolves to false if that is not possible. */
  catchUp(origin: RegionName, mark: bigint): Promise<boolean>;
}

/** How long a request waits for the writes in its token, in ms. */
const CATCH_UP_MS = 3000;

export class ReadYourWrites {
  readonly #name: RegionName;
  readonly #progress: Progress;
  readonly #runtime: Pick<Runtime, "after">;
  /** The waits in progress, by token. Requests share them, and so stay in their order. */
  readonly #waits = new Map<string, Promise<unknown>>();

  constructor(name: RegionName, progress: Progress, runtime: Pick<Runtime, "after">) {
    this.#name = name;
    this.#progress = progress;
    this.#runtime = runtime;
  }

  /**
   * Waits until this region has the writes of a token. Resolves to the token without marks that no
   * write has reached, so that a forged token waits only once. Rejects with REGION_BEHIND.
   */
  async wait(token: SyncToken, isAuthenticated: () => Promise<boolean>): Promise<SyncToken> {
    const missing = [...token].filter(
      ([origin, mark]) => origin !== this.#name && mark > this.#markOf(origin),
    );
    const text = tokenText(token);
    if (missing.length > 0 || this.#waits.has(text)) {
      if (!(await isAuthenticated())) return token;
      if (!this.#waits.has(text)) {
        const arrivals = missing.map(([origin, mark]) => this.#catchUp(origin, mark));
        const wait = Promise.all(arrivals).finally(() => this.#waits.delete(text));
        this.#waits.set(text, wait);
      }
      await this.#waits.get(text);
    }
    return new Map([...token].map(([origin, mark]) => [origin, min(mark, this.#markOf(origin))]));
  }

  /** Returns the token for the response to a request that has run in this region. */
  next(token: SyncToken, { writes, blocks }: RequestKind): SyncToken {
    if (!writes) return token;
    // The response to a blocking command can begin before the command removes its element.
    const mark = blocks ? ALL_WRITES : this.#progress.written;
    return mergeTokens(token, new Map([[this.#name, mark]]));
  }

  #markOf(origin: RegionName): bigint {
    return origin === this.#name ? this.#progress.written : this.#progress.received(origin);
  }

  async #catchUp(origin: RegionName, mark: bigint): Promise<void> {
    const arrival = this.#progress.catchUp(origin, mark);
    if (await withTimeout(this.#runtime, CATCH_UP_MS, arrival).catch(() => false)) return;
    throw new RingletError(
      "REGION_BEHIND",
      `nothing was run: the writes that this client made in ${origin} have not reached ${this.#name}. Try again, or accept older data by sending no sync token (readYourWrites: false)`,
    );
  }
}

const min = (one: bigint, other: bigint): bigint => (one < other ? one : other);
