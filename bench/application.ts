// Replays an application's traffic on every mode and on Valkey, after a start and when the servers
// are warm. application-report.ts compares the results.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import {
  ANNOUNCED_WRITES,
  applicationSection,
  FIRST_WARM_PASS,
  type Sample,
  SIDES,
  type Side,
} from "./application-report.ts";
import { applicationTraffic, type Batch } from "./application-traffic.ts";
import type { BenchOptions } from "./options.ts";
import { PipelinedClients, pipelineOf, type Words } from "./pipelined-clients.ts";
import { threadsCpuMicroseconds } from "./process-figures.ts";
import { MissingProgramError, type Processes } from "./processes.ts";
import { untilLatestFormat, withRing } from "./ring-servers.ts";
import type { BenchSection } from "./section.ts";
import { type Server, startRedis, startRinglet, withReplicatedRedis } from "./servers.ts";
import { leaderFirst, STRICT_RACKS } from "./strict-members.ts";
import { sum } from "./sum.ts";
import { findValkey } from "./valkey-cluster.ts";

/** The servers of a side. The client connects to the first. */
interface Running {
  readonly side: Side;
  readonly servers: readonly Server[];
}

/** Without a timeout, WAIT replies only once a replica has the writes. */
const WAIT = ["WAIT", "1", "0"];
const WAIT_REPLY_BYTES = ":1\r\n".length;
/** Processor time counts for this long after a pass, so that it includes the last sync. */
const SYNC_MS = 1100;
const PUBLISH_ROUND_MS = 100;

export async function applicationBench(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const { fills, repetitions, modes } = options;
  const ours = SIDES.filter(({ mode }) => mode !== undefined && modes.includes(mode));
  const sides = SIDES.filter((side) => ours.some((one) => [one, ...one.peers].includes(side)));
  const samples: Sample[] = [];
  for (let start = 1; start <= fills; start++) {
    say(`application: start ${start} of ${fills}`);
    await withSides(processes, sides, async (running) => {
      samples.push(...(await measurePass(running, 1, "cold")));
      if (start < fills) return;
      for (let pass = 2; pass < FIRST_WARM_PASS + fills; pass++) {
        say(`application: pass ${pass}`);
        const measured = await measurePass(running, pass, "warm");
        if (pass >= FIRST_WARM_PASS) samples.push(...measured);
      }
      for (const one of running.filter(({ side }) => ours.includes(side))) {
        samples.push(...(await measurePublish(one, repetitions)));
      }
    });
  }
  return applicationSection(samples, options);
}

/** Sends the same batches to each side in turn. Throws if the sizes of the replies differ. */
async function measurePass(
  running: readonly Running[],
  pass: number,
  kind: Sample["kind"],
): Promise<Sample[]> {
  const batches = await applicationTraffic(pass);
  const samples: Promise<Sample>[] = [];
  let expectedBytes: number | undefined;
  for (const { side, servers } of running) {
    const usedMs = () => sum(servers.map(({ pid }) => threadsCpuMicroseconds(pid))) / 1000;
    const before = usedMs();
    const bytes = await replay(servers[0]!, batches, side.waits);
    expectedBytes ??= bytes;
    if (bytes !== expectedBytes) {
      throw new Error(`${side.name} replied with ${bytes} bytes, and Valkey with ${expectedBytes}`);
    }
    samples.push(setTimeout(SYNC_MS).then(() => ({ side, kind, value: usedMs() - before })));
  }
  return Promise.all(samples);
}

/** Resolves to the size of the replies, without those of WAIT. Rejects with ReplyError. */
export async function replay(
  server: Pick<Server, "port">,
  batches: readonly Batch[],
  waits = false,
): Promise<number> {
  const needsWait = ({ writes }: Batch) => waits && writes;
  const pipelines = batches.map((batch) =>
    pipelineOf(needsWait(batch) ? [...batch.commands, WAIT] : batch.commands),
  );
  const client = await PipelinedClients.plain(server, 1);
  try {
    await client.run([pipelines]);
    return client.receivedBytes - batches.filter(needsWait).length * WAIT_REPLY_BYTES;
  } finally {
    client.close();
  }
}

/** Compares a pipeline that publishes after each write with one that publishes at its end. */
async function measurePublish({ side, servers }: Running, rounds: number): Promise<Sample[]> {
  const keys = Array.from({ length: ANNOUNCED_WRITES }, (_, i) => `item:${i}`);
  const write = (key: string) => ["HINCRBY", key, "version", "1"];
  const publish = (key: string) => ["PUBLISH", "changed", key];
  const client = await PipelinedClients.plain(servers[0]!, 1);
  const costOf = async (commands: readonly Words[]) =>
    sum(await client.measure(servers, [[pipelineOf(commands)]], PUBLISH_ROUND_MS));
  const samples: Sample[] = [];
  try {
    while (samples.length < rounds) {
      const inTurn = await costOf(keys.flatMap((key) => [write(key), publish(key)]));
      const grouped = await costOf([...keys.map(write), ...keys.map(publish)]);
      samples.push({ side, kind: "publish", value: inTurn / grouped });
    }
    return samples;
  } finally {
    client.close();
  }
}

/** Starts the servers of all sides with empty directories, runs `work`, and stops them. */
async function withSides(
  processes: Processes,
  [side, ...rest]: readonly Side[],
  work: (running: readonly Running[]) => Promise<void>,
): Promise<void> {
  if (side === undefined) return work([]);
  const folder = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
  try {
    await (side.mode === undefined ? withValkey : withRinglet)(processes, side, folder, (servers) =>
      withSides(processes, rest, (others) => work([{ side, servers }, ...others])),
    );
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

type Work = (servers: readonly Server[]) => Promise<void>;

async function withValkey(processes: Processes, side: Side, folder: string, work: Work) {
  const program = findValkey();
  if (program === undefined) {
    throw new MissingProgramError("application needs valkey-server on the PATH");
  }
  const flags = ["--appendonly", "yes", "--appendfsync", "everysec"];
  if (side.hasReplicas) return withReplicatedRedis(processes, work, program, flags);
  const server = await startRedis(processes, program, [...flags, "--dir", folder]);
  return work([server]).finally(() => server.stop());
}

async function withRinglet(processes: Processes, side: Side, folder: string, work: Work) {
  const { mode, member = 0 } = side;
  const flags = ["--fsync", "everysec", ...(mode === "strict" ? ["--strict", "all"] : [])];
  if (mode === "standalone") {
    const server = await startRinglet(processes, side.name, [...flags, "--data", folder]);
    return work([server]).finally(() => server.stop());
  }
  const dataOf = (node: number) => join(folder, `${node}`);
  const shape = { racks: STRICT_RACKS, level: "dc_quorum", flags, dataOf };
  return withRing(processes, shape, async (nodes) => {
    await untilLatestFormat(nodes);
    // In a ring of three, executorOrder() begins with the first rack.
    const members = mode === "strict" ? await leaderFirst(nodes) : nodes;
    await work([members[member]!, ...members.toSpliced(member, 1)]);
  });
}
