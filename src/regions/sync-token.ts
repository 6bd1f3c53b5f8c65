/**
 * The sync token, with which a client reads its own writes in any region. It has a mark for each
 * region in which the client has written, with the most recent last: "enam.1f4_weur.2a". A region
 * that has received another region's writes up to its mark has all that the client wrote there.
 */
import { REGION_NAMES, type RegionName } from "./places.ts";

export type SyncToken = ReadonlyMap<RegionName, bigint>;

/** The header that @upstash/redis copies from each response into its next request. */
export const SYNC_TOKEN_HEADER = "upstash-sync-token";

/** A mark that stands for all writes of a region, until a later request learns their real mark. */
export const ALL_WRITES = 2n ** 64n - 1n;

/** Parses a token. It ignores all other parts, such as a serial number or a token from Upstash itself. */
export function readToken(text: string | null | undefined): SyncToken {
  const token = new Map<RegionName, bigint>();
  for (const part of (text ?? "").split("_", REGION_NAMES.length)) {
    const [, name, mark] = /^([a-z-]+)\.([\da-f]{1,16})$/.exec(part) ?? [];
    const region = REGION_NAMES.find((known) => known === name);
    if (region !== undefined) token.set(region, BigInt(`0x${mark}`));
  }
  return token;
}

export const tokenText = (token: SyncToken): string =>
  [...token]
    .filter(([, mark]) => mark > 0n)
    .map(([region, mark]) => `${region}.${mark.toString(16)}`)
    .join("_");

/** Returns a token that covers the writes of both tokens. */
export function mergeTokens(older: SyncToken, newer: SyncToken): SyncToken {
  const merged = new Map(older);
  for (const [region, mark] of newer) {
    const known = merged.get(region) ?? 0n;
    merged.delete(region);
    merged.set(region, mark > known ? mark : known);
  }
  return merged;
}
