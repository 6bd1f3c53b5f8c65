/**
 * Resolves host names with the system resolver, which can be slower than a caller's timeout: it
 * waits 5 s for a dead name server before it asks the next one. A lookup cannot be cancelled, and
 * waits in libuv's thread pool with those of the application, so a retry must not start another.
 */

import type { LookupAddress, LookupOptions } from "node:dns";
import { isIP, type LookupFunction } from "node:net";
import { performance } from "../real-time.ts";

/** The option of node:net that replaces its own lookup. */
export interface LookupOption {
  readonly lookup?: LookupFunction;
}

/** How long the answer of a slow lookup is used while the next lookup runs, in ms. */
const SLOW_ANSWER_MS = 30_000;

/** Runs at most one lookup for each name, and stores a slow answer for the caller's next attempt. */
export class NameLookups {
  readonly #running = new Map<string, Promise<LookupAddress[]>>();
  readonly #slow = new Map<string, { readonly found: LookupAddress[]; readonly at: number }>();

  /** Rejects like lookUp(). The caller enforces `timeoutMs`, and half of it counts as slow. */
  async addressesOf(host: string, timeoutMs: number, options?: LookupOptions) {
    let running = this.#running.get(host);
    if (running === undefined) {
      running = this.#run(host, timeoutMs / 2, options);
      this.#running.set(host, running);
      running.catch(() => this.#slow.delete(host));
    }
    const slow = this.#slow.get(host);
    return slow && performance.now() - slow.at < SLOW_ANSWER_MS ? slow.found : running;
  }

  /**
   * Calls `open`, which connects to `host` within `timeoutMs`. Rejects with lookupTimeout() if the
   * time ran out during the lookup.
   */
  async connect<T>(host: string, timeoutMs: number, open: (option: LookupOption) => Promise<T>) {
    if (isIP(host) !== 0) return open({});
    let isResolving = false;
    const lookup = lookupFunction((options) => {
      isResolving = true;
      return this.addressesOf(host, timeoutMs, options).finally(() => {
        isResolving = false;
      });
    });
    return open({ lookup }).catch((error: unknown) => {
      throw isResolving ? lookupTimeout(host, timeoutMs) : error;
    });
  }

  async #run(host: string, slowMs: number, options?: LookupOptions): Promise<LookupAddress[]> {
    const startedAt = performance.now();
    const found = await lookUp(host, options).finally(() => this.#running.delete(host));
    const at = performance.now();
    if (at - startedAt > slowMs) this.#slow.set(host, { found, at });
    else this.#slow.delete(host);
    return found;
  }
}

/** Resolves a name without a timeout of its own. Rejects with the error code of node:dns. */
export async function lookUp(host: string, options?: LookupOptions): Promise<LookupAddress[]> {
  const { lookup } = await import("node:dns/promises");
  return lookup(host, { ...options, all: true }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "EAI_AGAIN") {
      error.message = `the DNS lookup of ${host} timed out, or the name server failed (EAI_AGAIN)`;
    }
    throw error;
  });
}

/** Resolves a name before a request starts, so that its timeout does not include the lookup. */
export async function lookUpAhead(host: string): Promise<LookupOption> {
  if (isIP(host) !== 0) return {};
  const found = await lookUp(host);
  return { lookup: lookupFunction(async () => found) };
}

export function lookupTimeout(host: string, timeoutMs: number): Error {
  const text = `the DNS lookup of ${host} timed out after ${timeoutMs} ms`;
  return Object.assign(new Error(text), { code: "ETIMEDOUT", syscall: "getaddrinfo" });
}

/** Adapts `resolve` to the option `lookup` of node:net. */
export const lookupFunction =
  (resolve: (options: LookupOptions) => Promise<LookupAddress[]>): LookupFunction =>
  (_, options, done) => {
    resolve(options).then(
      (found) =>
        options.all ? done(null, found) : done(null, found[0]!.address, found[0]!.family),
      (error) => done(error, ""),
    );
  };
