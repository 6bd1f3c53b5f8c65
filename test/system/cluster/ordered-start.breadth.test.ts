/**
 * Starts members as a Kubernetes StatefulSet starts pods: each only after the previous one reports
 * that it is ready.
 */
import { expect, it, onTestFinished } from "vitest";
import { ClusterMember, freePorts, type Place, places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";

const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];

/** As many members as places, none of which runs. */
async function membersAt(seats: readonly Place[]): Promise<ClusterMember[]> {
  const ports = await freePorts(seats.length * 3);
  const portsOf = (i: number) => ports.slice(i * 3, i * 3 + 3) as [number, number, number];
  const seeds = seats.map(
    ({ rack, datacenter, tokens }, i) =>
      `127.0.0.1:${portsOf(i)[1]}:${rack}:${datacenter}:${tokens}`,
  );
  return seats.map(({ datacenter, rack, tokens }, i) => {
    const [clients, peers, stats] = portsOf(i).map((port) => `127.0.0.1:${port}`);
    const place = ["--datacenter", datacenter, "--rack", rack, "--tokens", tokens];
    const listens = ["--listen", clients!, "--dyn-listen", peers!, "--stats-listen", stats!];
    const flags = [...place, ...listens, "--dyn-seeds", seeds.join(), ...QUORUM];
    return new ClusterMember(portsOf(i)[0], portsOf(i)[1], { flags });
  });
}

const isNext = async (member: ClusterMember) => (await member.status("/readyz/ordered")) === 200;

it.each([
  ["three racks", places(3), 2],
  // A StatefulSet that gives its pods to the racks in turn.
  ["three racks of two", [0, 2, 4, 1, 3, 5].map((i) => places(3, 2)[i]!), 1],
])(
  "%s become ready when their members start one after another, also after a full restart",
  async (_, seats, rounds) => {
    const members = await membersAt(seats);
    onTestFinished(async () => {
      await Promise.all(members.map((member) => member.kill()));
    });
    for (let round = 1; round <= rounds; round++) {
      for (const [i, member] of members.entries()) {
        await member.start();
        if (i === 0) {
          await until(() => isNext(member));
          expect(await member.status("/readyz")).toBe(503);
          expect(await member.page("/readyz/ordered")).toMatch(/^ready for the next member: /);
        }
        await until(
          () => isNext(member),
          () => `member ${i} is not ready in round ${round}; its log:\n${member.log}`,
        );
      }
      for (const member of members) await member.ready();
      expect(await members[0]!.page("/readyz/ordered")).toBe("ready\n");
      if (round < rounds) for (const member of members) await member.kill();
    }
  },
);
