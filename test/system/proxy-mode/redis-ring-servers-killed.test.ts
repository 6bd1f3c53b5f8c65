// Kills a redis-server backend of a ring under load.
import { expect, it } from "vitest";
import type { ClusterMember } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { becomeEqual, clientOf, startRing } from "./redis-ring.ts";

it("keeps serving at a quorum while a backend is down under load, loses nothing, repairs it, and reports the loss of two", async (context) => {
  const { members, servers } = await startRing(context, "DC_QUORUM");
  const acknowledged = new Map<string, string>();
  let isOver = false;
  const write = async (member: ClusterMember, name: string) => {
    const client = clientOf(member);
    for (let i = 0; !isOver; i++) {
      const key = `${name}:${i % 50}`;
      try {
        await client.set(key, String(i));
        acknowledged.set(key, String(i));
      } catch (error) {
        // It may have been done or not: what is read later must be that or what was there.
        expect(String(error)).toMatch(/unknown|Quorum|ERR/);
        acknowledged.delete(key);
      }
    }
  };
  const writers = members.map((member, i) => write(member, `writer${i}`));
  const grows = async (by: number) => {
    const key = [...acknowledged.values()].map(Number).reduce((sum, value) => sum + value, 0);
    await until(
      () =>
        [...acknowledged.values()].map(Number).reduce((sum, value) => sum + value, 0) > key + by,
      () => "the writers do not get on",
    );
  };
  await grows(200);
  await servers[0]!.kill();
  await grows(200);
  const reader = clientOf(members[0]!);
  for (const [key] of [...acknowledged].slice(0, 5)) expect(await reader.get(key)).not.toBeNull();
  await servers[0]!.run();
  await grows(200);
  isOver = true;
  await Promise.all(writers);
  await members[0]!.ready();
  const client = clientOf(members[0]!);
  for (const [key, value] of acknowledged) expect(await client.get(key)).toBe(value);
  const contents = await becomeEqual(servers);
  for (const key of acknowledged.keys()) expect(contents).toHaveProperty([key]);

  // The third member has its backend and all its links, but no quorum.
  const third = members[2]!;
  await Promise.all([servers[0]!.kill(), servers[1]!.kill()]);
  await expect(clientOf(third).get("key")).rejects.toThrow(/Quorum/);
  await expect.poll(() => third.page("/readyz")).toMatch(/^no quorum: /);
  expect(await third.page("/metrics")).toContain('ringlet_cluster_health{status="unavailable"} 1');
});
