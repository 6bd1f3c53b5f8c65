// Entry point of `npm run bench`: runs the benchmarks, prints the results, and writes them to
// build/RESULTS.md.

import { writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { adaptersBench } from "./adapters.ts";
import { applicationBench } from "./application.ts";
import { backupBench } from "./backup.ts";
import { bloomBench } from "./bloom.ts";
import { bucketBench } from "./bucket.ts";
import { bulkBench } from "./bulk/section.ts";
import { cacheBench } from "./cache.ts";
import { oneUrlBench } from "./client-failover/one-url/section.ts";
import { clientFailoverBench } from "./client-failover/section.ts";
import { cliffsBench } from "./cliffs.ts";
import { aesBench } from "./codec-aes.ts";
import { hashBench } from "./codec-hash.ts";
import { codecPeersBench } from "./codec-peers.ts";
import { replyBench, requestBench } from "./codec-resp.ts";
import { cutoverBench } from "./cutover.ts";
import { degradedBench } from "./degraded.ts";
import { durableBench } from "./durable.ts";
import { embeddedBench } from "./embedded.ts";
import { feedsBench } from "./feeds.ts";
import { firstUseBench } from "./first-use.ts";
import { gossipBench } from "./gossip.ts";
import { groupsBench } from "./groups.ts";
import { httpBench } from "./http.ts";
import { idleBench } from "./idle.ts";
import { instanceCallsBench } from "./instance-calls.ts";
import { killedMemberBench } from "./killed-member.ts";
import { largeValuesBench } from "./large-values/section.ts";
import { localStorageBench } from "./local-storage.ts";
import { membersBench } from "./members.ts";
import { memcachedBench } from "./memcached-throughput.ts";
import { movingBench } from "./moving.ts";
import { offlineRebaseBench } from "./offline-rebase.ts";
import {
  type BenchOptions,
  BenchUsageError,
  readOptions,
  type SectionName,
  USAGE,
} from "./options.ts";
import { overviewBench } from "./overview.ts";
import { MissingProgramError, needPrograms, Processes } from "./processes.ts";
import { programsBench } from "./programs.ts";
import { proxyBench } from "./proxy-throughput.ts";
import { publish, publishedTables } from "./published.ts";
import { replicaBench } from "./replica.ts";
import { moment, resultsPage } from "./results.ts";
import { ringRemovalsBench } from "./ring-removals.ts";
import { ringSizeBench } from "./ring-size.ts";
import { ringBench } from "./ring-throughput.ts";
import { roundTripsBench } from "./round-trips.ts";
import { scalingBench } from "./scaling.ts";
import { unlessMissing } from "./search-peers.ts";
import type { BenchSection } from "./section.ts";
import { memoryBench } from "./server-memory.ts";
import { pauseBench } from "./server-pause.ts";
import { throughputBench } from "./server-throughput.ts";
import { soakBench } from "./soak.ts";
import { strictBench } from "./strict.ts";
import { strictAwayBench } from "./strict-away.ts";
import { strictFailoverBench } from "./strict-failover.ts";
import { strictPauseBench } from "./strict-pause.ts";
import { strictRestartBench } from "./strict-restart.ts";
import type { BenchTable } from "./table.ts";
import { textSearchBench } from "./text-search.ts";
import { typesMemoryBench } from "./types-memory.ts";
import { vectorCommandsBench } from "./vector-commands.ts";
import { vectorRecallBench } from "./vector-recall.ts";
import { vectorsBench } from "./vectors.ts";
import { webSocketBench } from "./web-socket.ts";
import { workerStartBench } from "./worker-start.ts";

const ROOT = new URL("../../", import.meta.url);
const RESULTS = "build/RESULTS.md";
const NEEDING_REDIS: ReadonlySet<SectionName> = new Set([
  "overview",
  "throughput",
  "types-memory",
  "programs",
  "memory",
  "pause",
  "bucket",
  "durable",
  "ring",
  "ring-version-1",
  "strict",
  "strict-away",
  "killed",
  "proxy",
]);
/** The load average per core below which the machine counts as idle. */
const QUIET_LOAD = 0.15;

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  const expected = error instanceof BenchUsageError || error instanceof MissingProgramError;
  if (!expected) throw error;
  process.stderr.write(`bench: ${error.message.trimEnd()}\n`);
  process.exitCode = error instanceof BenchUsageError ? 2 : 1;
}

async function main(args: readonly string[]): Promise<number> {
  const options = readOptions(args);
  if (options === "help") {
    process.stdout.write(USAGE);
    return 0;
  }
  if (options.sections.some((name) => NEEDING_REDIS.has(name))) {
    needPrograms("redis-server", "redis-benchmark");
  }
  if (options.sections.includes("memcached")) needPrograms("memcached");
  const processes = new Processes();
  const began = moment();
  const cores = availableParallelism();
  if (began.load[0]! > cores * QUIET_LOAD) {
    say(
      `load average ${began.load[0]!.toFixed(2)} on ${cores} cores: other processes are running, and will affect the results`,
    );
  }
  const sections: BenchSection[] = [];
  for (const name of options.sections) {
    const section = await run(name, processes, options);
    sections.push(section);
    if (!options.publish) continue;
    const published = section.published ?? publishedTables(name, section.tables, options.flags);
    if (published === undefined) say(`${name} was not published: it has no results`);
    else if (!publish(published)) say(`${name} was not published: no page has markers for it`);
  }
  const command = ["npm run bench", ...(args.length > 0 ? ["--", ...args] : [])].join(" ");
  const page = resultsPage(sections, began, moment(), command);
  writeFileSync(fileURLToPath(new URL(RESULTS, ROOT)), page);
  process.stdout.write(page);
  say(`written to ${RESULTS}`);
  return 0;
}

async function run(
  name: SectionName,
  processes: Processes,
  options: BenchOptions,
): Promise<BenchSection> {
  switch (name) {
    case "overview":
      return overviewBench(processes, options, say);
    case "application":
      return unlessMissing(applicationBench(processes, options, say));
    case "throughput":
      return throughputBench(processes, options, say);
    case "types-memory":
      return typesMemoryBench(processes, options, say);
    case "programs":
      return programsBench(processes, options, say);
    case "large-values":
      return largeValuesBench(processes, options, say);
    case "memory":
      return memoryBench(processes, options, say);
    case "pause":
      return pauseBench(processes, options, say);
    case "backup":
      return backupBench(processes, options, say);
    case "bulk":
      return bulkBench(processes, options, say);
    case "bucket":
      return bucketBench(processes, options, say);
    case "durable":
      return durableBench(processes, options, say);
    case "ring":
      return ringBench(processes, options, say, 2);
    case "scaling":
      return scalingBench(processes, options, say);
    case "cliffs":
      return cliffsBench(processes, options, say);
    case "round-trips":
      return roundTripsBench(processes, options, say);
    case "cutover":
      return cutoverBench(processes, options, say);
    case "soak":
      return soakBench(processes, options, say);
    case "idle":
      return idleBench(processes, options, say);
    case "ring-size":
      return ringSizeBench(options, say);
    case "ring-version-1":
      return ringBench(processes, options, say, 1);
    case "strict":
      return strictBench(processes, options, say);
    case "bloom":
      return bloomBench(processes, options, say);
    case "ring-removals":
      return ringRemovalsBench(processes, options, say);
    case "strict-restart":
      return strictRestartBench(processes, options, say);
    case "strict-pause":
      return strictPauseBench(processes, options, say);
    case "strict-away":
      return strictAwayBench(processes, options, say);
    case "strict-failover":
      return strictFailoverBench(processes, options, say);
    case "client-failover":
      return clientFailoverBench(processes, options, say);
    case "one-url":
      return oneUrlBench(processes, options, say);
    case "instance-calls":
      say(name);
      return instanceCallsBench(processes, options);
    case "killed":
      return killedMemberBench(processes, options, say);
    case "moving":
      return movingBench(processes, options, say);
    case "degraded":
      return degradedBench(processes, options, say);
    case "proxy":
      return proxyBench(processes, options, say);
    case "memcached":
      return memcachedBench(processes, options, say);
    case "members":
      return membersBench(processes, options, say);
    case "gossip":
      return gossipBench(options, say);
    case "local-storage":
      say(name);
      return localStorageBench();
    case "feeds":
      say(name);
      return feedsBench(processes, options);
    case "offline-rebase":
      say(name);
      return offlineRebaseBench(options);
    case "text-search":
      say(name);
      return unlessMissing(textSearchBench(processes, options));
    case "vectors":
      say(name);
      return unlessMissing(vectorsBench(options));
    case "vector-recall":
      say(name);
      return unlessMissing(vectorRecallBench(options));
    case "vector-commands":
      say(name);
      return unlessMissing(vectorCommandsBench(processes, options));
    case "embedded":
      say(name);
      return embeddedBench(options);
    case "adapters":
      say(name);
      return adaptersBench(options);
    case "first-use":
      say(name);
      return firstUseBench(options);
    case "http":
      return httpBench(processes, options, say);
    case "replica":
      return replicaBench(processes, options, say);
    case "web-socket":
      return webSocketBench(processes, options, say);
    case "worker-start":
      return workerStartBench(processes, options, say);
    case "groups":
      return groupsBench(processes, options, say);
    case "cache":
      say(name);
      return cacheBench(processes);
    case "codec":
      say(name);
      return unlessMissing(codecPeersBench(options));
    case "resp":
      say(name);
      return codecSection(await requestBench(), await replyBench());
    case "hash":
      say(name);
      return codecSection(await hashBench());
    case "aes":
      say(name);
      return codecSection(await aesBench());
  }
}

function codecSection(...tables: BenchTable[]): BenchSection {
  return { tables, notes: [], goals: [] };
}

function say(line: string): void {
  process.stderr.write(`bench: ${line}\n`);
}
