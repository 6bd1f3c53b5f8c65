// Fetches the list of members from a seed provider. It retries for a while, because a whole site
// may be starting at once. Seeds are fetched only when the node starts.

import { messageOf, RingletError } from "../base/errors.ts";
import { formatHostPort } from "../base/host-port.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { sleep } from "../base/sleep.ts";
import { parseSeed, shown } from "../cluster/placement/seed.ts";
import type { SeedSource } from "./seed-source.ts";

/** The lookups that a runtime provides. Both reject if there is no response. */
export interface SeedLookup {
  /** Resolves to the body of a GET response, which must have status 200. */
  http(source: Extract<SeedSource, { kind: "http" }>): Promise<string>;
  /** Resolves to the contents of the TXT records. */
  dns(source: Extract<SeedSource, { kind: "dns" }>): Promise<readonly string[]>;
}

export interface SeedAsking {
  readonly lookup: SeedLookup;
  readonly runtime: Pick<Runtime, "after">;
  readonly log: Logger;
}

/** The delays between attempts. */
const WAITS_MS = [500, 1000, 2000, 4000, 8000] as const;

/**
 * Resolves to the seeds that a source lists. Throws RingletError SEEDS_UNAVAILABLE after six failed
 * attempts, which take about 16 s plus the time of each attempt. Throws BAD_SEED immediately for a
 * malformed response, because retrying would not help.
 */
export async function askSeeds(
  source: SeedSource,
  { lookup, runtime, log }: SeedAsking,
): Promise<string[]> {
  for (let attempt = 0; ; attempt++) {
    try {
      return readSeeds(await ask(source, lookup), source);
    } catch (error) {
      if (error instanceof RingletError && error.code === "BAD_SEED") throw error;
      const reason = messageOf(error);
      const waitMs = WAITS_MS[attempt];
      if (waitMs === undefined) {
        throw new RingletError(
          "SEEDS_UNAVAILABLE",
          `${nameOf(source)} does not name the members (${reason}): correct it, or list them in dyn_seeds with dyn_seed_provider: simple_provider`,
          { cause: error },
        );
      }
      log.warn("The seed provider does not answer yet; this node starts when it does.", {
        source: nameOf(source),
        reason,
        againInMs: waitMs,
      });
      await sleep(runtime, waitMs);
    }
  }
}

async function ask(source: SeedSource, lookup: SeedLookup): Promise<readonly string[]> {
  switch (source.kind) {
    case "http":
      return [await lookup.http(source)];
    case "dns":
      return lookup.dns(source);
  }
}

/** Splits the responses into seeds, which are separated by | or white space, and validates them. */
function readSeeds(texts: readonly string[], source: SeedSource): string[] {
  const seeds = texts.flatMap((text) => text.split(/[|\s]+/)).filter((seed) => seed !== "");
  if (seeds.length === 0) throw new Error("the answer is empty");
  for (const seed of seeds) {
    try {
      parseSeed(seed);
    } catch (error) {
      throw new RingletError(
        "BAD_SEED",
        `${nameOf(source)} answered ${shown(texts.join(" "))}, in which ${shown(seed)} names no member: it must say host:port:rack:datacenter:tokens of each, separated by |`,
        { cause: error },
      );
    }
  }
  return seeds;
}

/** Describes a source for messages. */
function nameOf(source: SeedSource): string {
  switch (source.kind) {
    case "http":
      return `http://${formatHostPort(source.server)}${source.path}`;
    case "dns":
      return source.server === undefined
        ? `the TXT record of ${source.name}`
        : `the TXT record of ${source.name} at ${formatHostPort(source.server)}`;
  }
}
