// Tests racing quorum writes over TLS and on synced disks, in a ring with the previous release.
import { expect, it } from "vitest";
import { Authority, testDirectory } from "../system/helpers/certificates.ts";
import { type ClusterMember, places, startCluster } from "../system/helpers/cluster-harness.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";

async function ask(member: ClusterMember, ...command: string[]): Promise<number | string> {
  const [reply] = await member.send(command);
  return reply!.startsWith("-") ? reply! : Number(/(\d+)\r\n$/.exec(reply!)?.[1]);
}

it.for([
  ["executor", 0],
  ["sender", 2],
] as const)(
  "writes keep their order with an old %s",
  { timeout: 120_000 },
  async ([, old], context) => {
    const main = releasedMain(context, PREVIOUS.release);
    const authority = new Authority(testDirectory(), "ca");
    const { cert, key } = authority.issue("member");
    const cluster = await startCluster({
      places: places(3),
      flags: [
        ...["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"],
        ...["--peer-tls-cert-file", cert, "--peer-tls-key-file", key],
        ...["--peer-tls-ca-cert-file", authority.file, "--fsync", "always"],
      ],
      flagsOf: () => ["--data", testDirectory()],
      runOf: (index) => (index === old ? { main } : {}),
    });
    await cluster.ready();
    const [executor, second, third] = cluster.members as [
      ClusterMember,
      ClusterMember,
      ClusterMember,
    ];
    for (const member of cluster.members)
      await expect.poll(() => ask(member, "SADD", "s", "a")).toBe(0);

    const counts = new Set<number>();
    const errors: string[] = [];
    const race = (members: readonly ClusterMember[], fault?: () => unknown) =>
      Promise.all(
        [...members, ...members].map(async (member, client) => {
          for (let i = 0; i < 20; i++) {
            if (client === 0 && i === 10) await fault?.();
            const count = await ask(member, "INCR", "n");
            if (typeof count === "string") {
              errors.push(count);
              continue;
            }
            expect(counts).not.toContain(count);
            counts.add(count);
            expect(await ask(members[i % members.length]!, "GET", "n")).toBeGreaterThanOrEqual(
              count,
            );
          }
        }),
      );
    await race(cluster.members);
    expect(errors).toEqual([]);
    expect(Math.max(...counts)).toBe(counts.size);

    await second.send(["CONFIG", "SET", "maxmemory", "1"]);
    expect(await ask(second, "APPEND", "once", "x".repeat(5000))).toBe(5000);
    expect(await ask(executor, "STRLEN", "once")).toBe(5000);
    await second.send(["CONFIG", "SET", "maxmemory", "100mb"]);

    await race([second, third], () => executor.pause());
    executor.goOn();
    await cluster.ready();
    await race([second, third], () => executor.kill());
    expect(counts.size).toBeGreaterThan(250);
    expect(await ask(second, "GET", "n")).toBeLessThanOrEqual(counts.size + errors.length);
  },
);
