// Compares search results with brute force while members fail, join and leave.
import { describe, expect, it, vi } from "vitest";
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import { REQUEST_KIND } from "../../../../src/cluster/ring-api.ts";
import type { Ring } from "../../../../src/ring/ring.ts";
import { type NodePlace, PEER_PORT, type SimNode } from "../../../../src/sim/cluster.ts";
import { Random } from "../../../../src/sim/random.ts";
import { breadth } from "../../../breadth.ts";
import { SEED } from "../../../seed.ts";
import { QUORUM, SIX, type SimulatedRing, THREE } from "../simulated-ring.ts";
import { senderTo, startSearchRing } from "./searching-ring.ts";
import { Workload } from "./workload.ts";

/** Starts a fault, and returns the function that ends it. */
type Fault = (ring: SimulatedRing, victim: SimNode, other: SimNode) => () => void;

const FAULTS = {
  kill(_, victim) {
    victim.crash("process");
    return () => victim.start();
  },
  loseDisk(_, victim) {
    victim.crash("power");
    victim.empty();
    return () => victim.start();
  },
  pause(_, victim) {
    victim.pause();
    return () => victim.resume();
  },
  isolate(ring, victim) {
    ring.partition("block", victim);
    return () => ring.partition("unblock", victim);
  },
  cutOneLink({ network }, victim, other) {
    network.block(victim.host, other.host);
    return () => network.unblock(victim.host, other.host);
  },
} satisfies Record<string, Fault>;

/** Delivers hints slowly, so that queries meet replicas that are catching up. */
const SLOW_HINTS = { hintBytesPerSecond: 1024 };
/** The time after which the links of a failed member have timed out. */
const CUT_MS = breadth(5000, 12_000);
const SEEDS = Array.from({ length: breadth(1, 2) }, (_, run) => `${SEED}/${run}`);

async function filled(ring: SimulatedRing, seed: string): Promise<Workload> {
  const workload = new Workload(seed, breadth(5, 1));
  const send = await senderTo(ring, ring.nodes[0]!);
  await workload.write(send, 60);
  await workload.createIndex(send);
  return workload;
}

async function runFaults(ring: SimulatedRing, seed: string, faults: readonly Fault[]) {
  const random = new Random(`faults ${seed}`);
  const workload = await filled(ring, seed);
  for (const fault of random.shuffled(faults)) {
    const [victim, writer, reader] = random.shuffled(ring.nodes) as [SimNode, SimNode, SimNode];
    const [write, read] = [await senderTo(ring, writer), await senderTo(ring, reader)];
    // The fault begins in the middle of a query.
    let end = () => {};
    ring.world.schedule(random.fraction(), "fault", () => {
      end = fault(ring, victim, writer);
    });
    await workload.check(read);
    for (const pauseMs of [0, CUT_MS]) {
      await ring.settle(pauseMs);
      await workload.write(write, 10);
      await workload.check(write);
      await workload.check(read);
      if (victim.isRunning && !victim.isPaused)
        await workload.check(await senderTo(ring, victim), true);
    }
    end();
    await ring.until(() => victim.served?.node.ring?.peers.some(({ session }) => session) === true);
    const returned = await senderTo(ring, victim);
    for (let round = 0; round < breadth(1, 3); round++) {
      await workload.check(returned, true);
      await workload.check(read);
      await ring.settle(random.below(300));
    }
    await ring.whole();
    await workload.check(returned);
  }
}

describe.each(SEEDS)("with seed %s", (seed) => {
  it.each([...breadth([], [["full replicas", THREE]]), ["a sharded ring", SIX]])(
    "results on %s are exact while one member fails",
    async (_, shape) => {
      const ring = await startSearchRing(shape, { ...QUORUM, ...SLOW_HINTS }, { disks: true });
      await runFaults(ring, seed, Object.values(FAULTS));
    },
  );

  it("results at DC_ONE are exact while one member stops and returns", async () => {
    const ring = await startSearchRing(SIX, {}, { disks: true });
    await runFaults(ring, seed, [FAULTS.kill, FAULTS.loseDisk, FAULTS.pause]);
  });

  it("results are exact if a member fails while ranges move", async () => {
    const ring = await startSearchRing(THREE, QUORUM, { disks: true, areChanging: true });
    const { cluster } = ring;
    const random = new Random(`moving ${seed}`);
    const workload = await filled(ring, seed);
    const [entry, ...others] = random.shuffled(ring.nodes);
    const client = await senderTo(ring, entry!);
    const joined = cluster.join({ ...entry!.place, host: "10.0.8.1" });
    const step = random.pick(["writing", "copying", "reading"]);
    await ring.until(() => cluster.document!.change?.step === step);
    const end = random.pick([FAULTS.kill, FAULTS.pause])(ring, random.pick([joined, ...others]));
    for (let round = 0; round < 12 || !cluster.isWhole; round++) {
      if (round === 8) end();
      await workload.check(client);
      await workload.write(client, 3);
      await ring.settle(random.below(1000));
    }
    await workload.check(await senderTo(ring, joined));
  });

  it.each([...breadth([], [["DC_ONE", {}]]), ["DC_QUORUM", QUORUM]])(
    "results at %s are exact while members join and leave",
    async (_, levels) => {
      const ring = await startSearchRing(THREE, levels, { areChanging: true });
      const { cluster } = ring;
      const random = new Random(`changes ${seed}`);
      const workload = await filled(ring, seed);
      const [leaving, ...staying] = ring.nodes as [SimNode, SimNode, SimNode];
      const clients = [await senderTo(ring, staying[0]), await senderTo(ring, staying[1])];
      const steps = new Set<string | undefined>();
      const workUntil = async (isDone: () => boolean) => {
        while (!isDone()) {
          const { version, change } = cluster.document!;
          steps.add(change?.step);
          await workload.write(random.pick(clients), 2);
          await workload.check(random.pick(clients));
          await ring.world.until(() => cluster.document!.version !== version, 400);
        }
      };
      for (const [i, { place }] of [leaving, ...staying].entries()) {
        const joined = cluster.join({ ...place, host: `10.0.8.${i + 1}` });
        await workUntil(() => cluster.isWhole);
        clients.push(await senderTo(ring, joined));
        await workload.check(clients.at(-1)!);
      }
      await ring.settle(3000);
      await clients[0]!(["RINGLET", "MEMBER", "LEAVE", `${leaving.host}:${PEER_PORT}`]);
      await workUntil(() => cluster.document!.change?.step === "settling");
      void leaving.served!.node.ring!.keeper.letGo().then(() => cluster.letGo(leaving));
      await workUntil(() => leaving.hasLeft && cluster.isWhole);
      for (const client of clients) await workload.check(client);
      expect([...steps]).toEqual(expect.arrayContaining(["copying", "reading"]));
    },
  );
});

it.each(["kill", "isolate"] as const)(
  "results are exact after the fault '%s' has interrupted the delivery of hints",
  async (fault) => {
    const ring = await startSearchRing(THREE, { ...QUORUM, ...SLOW_HINTS });
    const workload = await filled(ring, "hints");
    const [executor, lagging] = ring.executorFirst("p:0");
    const heal = FAULTS.isolate(ring, lagging);
    await ring.settle(CUT_MS);
    await workload.write(await senderTo(ring, executor), 100);
    heal();
    await ring.whole();
    FAULTS[fault](ring, executor);
    await workload.check(await senderTo(ring, lagging));
  },
);

describe("a quorum write that has not reached a replica", () => {
  const count = "FT.SEARCH docs * LIMIT 0 0";

  /** Writes a document `lostForMs` after its executor's link to one replica has failed. */
  async function writeAround(shape: readonly NodePlace[], lostForMs: number) {
    const ring = await startSearchRing(shape, QUORUM);
    const [writer] = ring.executorFirst("doc");
    const { local } = writer.served!.node.ring!.replicasOf(fromLatin1("doc"));
    const [lagging, holder] = local
      .map(({ address }) => ring.cluster.node(address.host))
      .filter((node) => node !== writer) as [SimNode, SimNode];
    const client = await ring.connect(writer);
    await client.run("FT.CREATE docs SCHEMA n NUMERIC");
    ring.network.block(writer.host, lagging.host);
    await ring.settle(lostForMs);
    expect(await client.run("HSET doc n 1")).toBe(1);
    // In a sharded ring, the query enters through the other member of the lagging replica's rack.
    const neighbor = ring.nodes.find(
      (node) => node !== lagging && node.place.rack === lagging.place.rack,
    );
    return { ring, writer, holder, lagging, reader: await ring.connect(neighbor ?? lagging) };
  }

  it.each([
    ["pause", 0, THREE],
    ["pause", 0, SIX],
    ["kill", 30_000, THREE],
    ["kill", 30_000, SIX],
  ] as const)("is found after a %s of its writer (%#)", async (fault, lostForMs, shape) => {
    const { ring, writer, lagging, reader } = await writeAround(shape, lostForMs);
    FAULTS[fault](ring, writer);
    // The others suspect the writer by now, but the links of a paused writer are still open.
    await ring.settle(3000);
    expect(await reader.run(count)).toEqual([1]);
    // The write is copied once, and not for each query.
    await ring.settle(15_000);
    await reader.run(count);
    const request = vi.spyOn(lagging.served!.node.ring!, "request");
    expect(await reader.run(count)).toEqual([1]);
    const kinds = request.mock.calls.map(([, kind]) => kind);
    expect(kinds).toContain(REQUEST_KIND.searchSurvey);
    expect(kinds).not.toContain(REQUEST_KIND.copy);
  });

  it("causes an error while its only remaining copy is unreachable", async () => {
    const { ring, writer, holder, reader } = await writeAround(THREE, 30_000);
    writer.pause();
    FAULTS.loseDisk(ring, holder)();
    await ring.settle(5000);
    expect(await reader.run(count)).toEqual({ error: expect.stringContaining("incomplete") });
  });
});

it("negative control: the check finds a wrong result if members do not report missed writes", async () => {
  const hideLag = (ring: Ring) => {
    ring.owesWrites = () => false;
    ring.missedWrites.hurry = () => false;
    ring.missedWrites.copyFrom = () => {};
  };
  const ring = await startSearchRing(
    THREE,
    { ...QUORUM, ...SLOW_HINTS },
    { sabotage: { ring: hideLag } },
  );
  const faults = [FAULTS.pause, FAULTS.isolate, FAULTS.cutOneLink];
  await expect(runFaults(ring, "control", faults)).rejects.toThrow("wrong result");
});
