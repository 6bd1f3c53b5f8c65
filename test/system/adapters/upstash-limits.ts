// Uses every algorithm and feature of @upstash/ratelimit, on Node.js and inside a Worker.
import type { Redis } from "@upstash/redis";

// biome-ignore lint/suspicious/noExplicitAny: the package is not a dependency of this project.
type Package = any;

/** The windows are so long that no test crosses the end of one. */
const WINDOW = "100000 d";

/** Returns what each limiter has reported. `prefix` begins the names of all keys. */
export async function useLimits(
  { Ratelimit, MultiRegionRatelimit }: Package,
  redis: Redis,
  prefix: string,
): Promise<Record<string, unknown>> {
  const create = (name: string, limiter: unknown, more = {}, Class = Ratelimit) =>
    new Class({ redis, limiter, prefix: `${prefix}:${name}`, timeout: 0, ...more });
  const request = async (limit: Package, id: string) => {
    const result = await limit.limit(id);
    await result.pending;
    return result;
  };
  const seen: Record<string, unknown> = {};
  const regions = { redis: [redis] };
  const limits = {
    fixed: create("fixed", Ratelimit.fixedWindow(2, WINDOW)),
    sliding: create("sliding", Ratelimit.slidingWindow(2, WINDOW)),
    bucket: create("bucket", Ratelimit.tokenBucket(2, WINDOW, 2)),
    cached: create("cached", Ratelimit.cachedFixedWindow(2, WINDOW), { ephemeralCache: new Map() }),
    regionFixed: create(
      "rf",
      MultiRegionRatelimit.fixedWindow(2, WINDOW),
      regions,
      MultiRegionRatelimit,
    ),
    regionSliding: create(
      "rs",
      MultiRegionRatelimit.slidingWindow(2, WINDOW),
      regions,
      MultiRegionRatelimit,
    ),
  };
  for (const [name, limit] of Object.entries(limits)) {
    const results: unknown[] = [];
    for (let i = 0; i < 3; i++) results.push((await request(limit, "ada")).success);
    results.push((await limit.getRemaining("grace")).remaining);
    await limit.resetUsedTokens("ada");
    results.push((await request(limit, "ada")).success);
    seen[name] = results;
  }

  const dynamic = create("dynamic", Ratelimit.slidingWindow(2, WINDOW), { dynamicLimits: true });
  await dynamic.setDynamicLimit({ limit: 7 });
  seen.dynamic = (await request(dynamic, "ada")).remaining;

  // Without this key, the package would download a list of IP addresses.
  await redis.set(`${prefix}:guarded:ipDenyListStatus`, "disabled");
  await redis.sadd(`${prefix}:guarded:denyList:all`, "mallory");
  const features = { analytics: true, enableProtection: true, ephemeralCache: false };
  const guarded = create("guarded", Ratelimit.fixedWindow(1, WINDOW), features);
  const reasons: unknown[] = [];
  for (const id of ["ada", "ada", "mallory"]) {
    const { success, reason } = await request(guarded, id);
    reasons.push(reason ?? success);
  }
  seen.guarded = reasons;
  const usage = await guarded.analytics.getUsage(Date.now() - 2 * 3_600_000);
  seen.usage = usage.ada;
  seen.denied = (await guarded.analytics.getMostAllowedBlocked(2, 5, 100)).denied;
  return seen;
}

const LIMITED = [true, true, false, 2, true];

export const LIMITS_SEEN = {
  fixed: LIMITED,
  sliding: LIMITED,
  bucket: LIMITED,
  cached: LIMITED,
  regionFixed: LIMITED,
  regionSliding: LIMITED,
  dynamic: 6,
  guarded: [true, false, "denyList"],
  usage: { success: 1, blocked: 1 },
  denied: [{ identifier: "mallory", count: 1 }],
};
