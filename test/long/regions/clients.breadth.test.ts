// The commands of @upstash/redis from a moving client, and sync tokens on regions that sleep.
import { Redis } from "@upstash/redis";
import { afterAll, expect, it } from "vitest";
import { walk } from "../../system/adapters/upstash-calls.ts";
import { PASSWORD, REGIONS, type Rig, startRegions, stopRegions } from "./rig.ts";

afterAll(stopRegions);

/** Returns a client that sends each request from the next region. */
function movingClient(rig: Rig): Redis {
  const redis = new Redis({ url: rig.url("enam"), token: PASSWORD, retry: false });
  const client = Reflect.get(redis, "client");
  const send = client.request.bind(client);
  let requests = 0;
  client.request = (request: unknown) => {
    client.baseUrl = rig.url(REGIONS[requests++ % REGIONS.length]!);
    return send(request);
  };
  return redis;
}

it.for(["primary", "nearest"])(
  "serves a moving client with writes: %s",
  { timeout: 600_000 },
  async (writes, context) => {
    const rig = await startRegions(context, { delayMs: 5, options: { writes } });
    await rig.formed();
    const redis = movingClient(rig);
    // Five replies show the ID that XADD has generated, which in a ring identifies its member.
    expect(await walk(redis)).toEqual(Array(5).fill(expect.stringMatching(/"2-[1-3]000000"/)));

    await rig.restart({ options: { writes, idleMs: 300 } });
    for (let count = 1; count <= 3; count++) {
      expect(await redis.incr("restarted")).toBe(count);
      await rig.restart();
      expect(await redis.get("restarted")).toBe(count);
    }

    // Once all writes are delivered, the token needs no other region, even after a restart.
    await expect.poll(() => Promise.all(REGIONS.map(rig.alarmOf))).toEqual([null, null, null]);
    await rig.restart({ cut: REGIONS, hangs: true });
    for (const _ of REGIONS) expect(await redis.get("restarted")).toBe(3);
    // The primary and each replica ask each other once whether their storage was restored.
    expect((await rig.counters()).calls).toBe(2 * (REGIONS.length - 1));
    await rig.zero();
    const headers = { authorization: "", "upstash-sync-token": "enam.fffffffffffffff0" };
    expect((await rig.post("apac", ["GET", "restarted"], headers)).status).toBe(401);
    expect((await rig.counters()).calls).toBe(0);
    await rig.stop();
  },
);
