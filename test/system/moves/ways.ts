/** Every way of moving data, as the manual describes it, and the modes between which it exists. */
import { execFile } from "node:child_process";
import { copyFileSync, cpSync, mkdtempSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import type { TestContext } from "vitest";
import { requireProgram } from "../helpers/programs.ts";
import { runHere } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { askMigration, FOLLOWING, startMigration } from "../migration/migration.ts";
import { DATABASES, inGroups, listKeys } from "./checker.ts";
import { askOnce, connected, HOST } from "./connection.ts";
import {
  addressOf,
  type Deployment,
  type DeploymentOptions,
  engineOf,
  isServer,
  type Member,
  MODES,
  type Mode,
  PLAIN,
  RINGLET,
  SERVERS,
  STORES,
} from "./deployment.ts";
import type { Feature } from "./samples.ts";

/** A filled source, for targets that store their keys with the same program. */
export interface Backup {
  readonly context: TestContext;
  readonly source: Deployment;
  readonly targets: readonly Mode[];
  /** Returns an empty deployment, which earlier moves may have used. */
  emptyTarget(mode: Mode): Promise<Deployment>;
  /** Runs `work` while the source gets writes. The target must receive all of those writes. */
  withWrites(work: () => Promise<unknown>): Promise<void>;
  /** Like withWrites(), but each key may arrive in any state that it had meanwhile. */
  amidWrites(work: () => Promise<unknown>): Promise<void>;
}

export interface Move extends Backup {
  readonly to: Mode;
  /** The result of Way.backUp(). */
  readonly files: readonly string[];
  newTarget(options: DeploymentOptions): Promise<Deployment>;
}

export interface Way {
  readonly name: string;
  readonly pairs: readonly (readonly [from: Mode, to: Mode])[];
  /** The options of the source. */
  readonly options?: DeploymentOptions;
  /** Returns the features that this way cannot carry, although both modes have them. */
  omits?(to: Mode): readonly Feature[];
  /** True if this way changes its source so much that other ways need a new one. */
  readonly usesUpSource?: boolean;
  /** True if the rows also check the verdict of `ringlet compare` on the source and the target. */
  readonly checksCompare?: boolean;
  /** The step that serves several targets. Returns the files that it has written. */
  backUp?(backup: Backup): Promise<string[]>;
  /** Moves the data, and returns the deployment that has it afterwards. */
  run(move: Move): Promise<Deployment>;
}

/** Returns all pairs in which Ringlet takes part. */
const pairsOf = (sources: readonly Mode[], targets: readonly Mode[]): [Mode, Mode][] =>
  sources.flatMap((from) =>
    targets.filter((to) => !isServer(from) || !isServer(to)).map((to): [Mode, Mode] => [from, to]),
  );

/** Runs a command of `ringlet`, and returns its output. Rejects if it fails. */
export async function ringlet(...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await runHere(words);
  if (code === 0) return stdout;
  throw new Error(`ringlet ${words.join(" ")} exited with ${code}:\n${stdout}${stderr}`);
}

const infoOf = async (server: { port: number }, section: string): Promise<string> =>
  (await askOnce(server, "INFO", section)) as string;

const untilInfo = (server: Deployment, section: string, pattern: RegExp): Promise<void> =>
  until(
    async () => pattern.test(await infoOf(server, section)),
    () => `INFO ${section} never had ${pattern}:\n${server.log}`,
  );

/** Returns a backUp() that runs `write` while the source gets writes. */
const underWrites =
  (write: (backup: Backup) => Promise<string[]>) =>
  async (backup: Backup): Promise<string[]> => {
    let files: string[] = [];
    await backup.amidWrites(async () => (files = await write(backup)));
    return files;
  };

const rdbTarget = ({ targets }: Backup): string =>
  engineOf(targets[0]!) === "valkey" ? "valkey" : "redis";

async function exportRdb(backup: Backup): Promise<string[]> {
  const { folder, address } = backup.source;
  const file = join(folder, "export.rdb");
  await ringlet("snapshot", "export", file, "--node", address, "--target", rdbTarget(backup));
  return [file];
}

async function setRdbTarget(backup: Backup): Promise<void> {
  if (isServer(backup.source.mode)) return;
  await askOnce(backup.source, "CONFIG", "SET", "rdb-target", rdbTarget(backup));
}

async function save(backup: Backup): Promise<string[]> {
  await setRdbTarget(backup);
  await askOnce(backup.source, "SAVE");
  return [join(backup.source.directory, "dump.rdb")];
}

export async function downloadTo({ port }: Deployment, file: string, context: TestContext) {
  const program = requireProgram(context, "redis-cli");
  await promisify(execFile)(program, ["-h", HOST, "-p", String(port), "--rdb", file]);
}

async function download(backup: Backup): Promise<string[]> {
  await setRdbTarget(backup);
  // redis-cli does not truncate an existing file.
  const file = join(mkdtempSync(join(backup.source.folder, "download-")), "dump.rdb");
  await downloadTo(backup.source, file, backup.context);
  return [file];
}

/** Copies the append-only files. Without a rewrite, the keys are in commands, not in the base. */
const copyAppendOnly =
  (rewrites: boolean) =>
  async ({ source, withWrites }: Backup): Promise<string[]> => {
    await withWrites(async () => {
      if (rewrites) await askOnce(source, "BGREWRITEAOF");
      await untilInfo(source, "persistence", /aof_rewrite_in_progress:0\s+aof_rewrite_scheduled:0/);
    });
    const copy = join(mkdtempSync(join(source.folder, "copy-")), "appendonlydir");
    cpSync(join(source.directory, "appendonlydir"), copy, { recursive: true });
    return [copy];
  };

const APPEND_ONLY = { flags: ["--appendonly", "yes", "--auto-aof-rewrite-percentage", "0"] };

/** Starts the target with the file in its directory. */
function startWithFile({ files: [file], newTarget }: Move): Promise<Deployment> {
  const isRdb = file!.endsWith(".rdb");
  return newTarget({
    isSingle: true,
    flags: isRdb ? [] : ["--appendonly", "yes"],
    prepare(directory) {
      if (isRdb) copyFileSync(file!, join(directory, "dump.rdb"));
      else cpSync(file!, join(directory, "appendonlydir"), { recursive: true });
    },
  });
}

async function importFile(move: Move): Promise<Deployment> {
  if (isServer(move.to)) return startWithFile(move);
  const target = await move.emptyTarget(move.to);
  await ringlet("snapshot", "import", move.files[0]!, "--node", target.address);
  return target;
}

/** Exports a native or command snapshot. In a ring of six, each member has a part of the keys. */
export async function exportSnapshots({ source }: Pick<Backup, "source">): Promise<string[]> {
  const nodes = source.isDividedBySlot ? [source.address] : source.firstRack.map(addressOf);
  const files = nodes.map((_, at) => join(source.folder, `${at}.snapshot`));
  for (const [at, node] of nodes.entries()) {
    await ringlet("snapshot", "export", "--node", node, "--file", files[at]!, ...PLAIN);
  }
  return files;
}

/** Returns the channels that must receive a snapshot. One member passes commands to the others. */
async function channelsFor(target: Deployment, hasCommands: boolean): Promise<string[]> {
  return (await target.channels()).slice(0, hasCommands ? 1 : undefined);
}

const importSnapshots =
  (hasCommands: boolean) =>
  async ({ files, to, emptyTarget }: Move): Promise<Deployment> => {
    const target = await emptyTarget(to);
    const destinations = target.isDividedBySlot
      ? [["--node", target.address]]
      : (await channelsFor(target, hasCommands)).map((channel) => ["--to", channel]);
    for (const file of files) {
      for (const destination of destinations) {
        await ringlet("snapshot", "import", "--file", file, ...destination, ...PLAIN);
      }
    }
    return target;
  };

async function importOverChannel({ files, to, emptyTarget }: Move): Promise<Deployment> {
  const target = await emptyTarget(to);
  const [channel] = await target.channels();
  await ringlet("snapshot", "import", files[0]!, "--to", channel!, ...PLAIN);
  return target;
}

/** Returns the sum of a metric of the entropy channel over the processes of a member. */
async function metricOf({ running }: Member, name: string): Promise<number> {
  const text = await (await fetch(`${running!.statsUrl}/metrics`)).text();
  const samples = text.matchAll(new RegExp(`^ringlet_entropy_${name}(?:\\{.*\\})? (\\S+)$`, "gm"));
  return Array.from(samples).reduce((sum, [, value]) => sum + Number(value), 0);
}

/** Restarts the source with --entropy-peers, so that it sends its snapshot once to each target. */
async function sendToPeers({ source, targets, emptyTarget, withWrites }: Backup): Promise<[]> {
  const peers: string[] = [];
  for (const mode of targets) {
    peers.push(...(await channelsFor(await emptyTarget(mode), source.mode === "proxy")));
  }
  await withWrites(() => askOnce(source, "PING"));
  const senders = source.firstRack;
  await source.restart((one) => (senders.includes(one) ? ["--entropy-peers", peers.join()] : []));
  const processes = source.mode === "members" ? 2 : 1;
  for (const sender of senders) {
    // The time limit applies to each stream.
    const isDone = async () => (await metricOf(sender, "cycles_total")) >= processes;
    while (!(await isDone())) {
      const streams = await metricOf(sender, "streams_total");
      await until(async () => (await metricOf(sender, "streams_total")) > streams || isDone());
    }
    const sent = await metricOf(sender, "peers_exchanged_total");
    if (sent < processes * peers.length) throw new Error(`not sent:\n${sender.running!.log()}`);
  }
  return [];
}

/** A ring member passes the snapshot of a peer to the other replicas in the background. */
async function awaitReplicas({ to, emptyTarget }: Move): Promise<Deployment> {
  const target = await emptyTarget(to);
  if (to !== "ring" && to !== "ring of six") return target;
  await until(async () => {
    const racks = new Map<string | undefined, bigint>();
    for (const { rack, running } of target.members) {
      const digests = inGroups((await askOnce(running!, "RINGLET", "DIGEST")) as string[], 2);
      const sum = digests.reduce((all, [, hex]) => all + BigInt(`0x${hex}`), racks.get(rack) ?? 0n);
      racks.set(rack, BigInt.asUintN(64, sum));
    }
    return new Set(racks.values()).size === 1;
  });
  return target;
}

async function migrate({ source, to, emptyTarget, withWrites }: Move): Promise<Deployment> {
  const target = await emptyTarget(to);
  const flags = engineOf(to) === "ringlet" ? [] : ["--target", engineOf(to)];
  const migration = startMigration(source, target, ...flags);
  await withWrites(() => migration.shows(FOLLOWING));
  const result = await askMigration("cutover", target);
  const paused = isServer(source.mode) ? [source] : source.members.map(({ running }) => running!);
  for (const node of paused) await askOnce(node, "CLIENT", "UNPAUSE");
  if (!result.includes("has every write")) throw new Error(`${result}\n${migration.output()}`);
  await migration.result;
  return target;
}

async function replicate({ source, to, emptyTarget, withWrites }: Move): Promise<Deployment> {
  const target = await emptyTarget(to);
  await withWrites(async () => {
    await askOnce(target, "REPLICAOF", HOST, source.port);
    await untilInfo(target, "replication", /master_link_status:up/);
  });
  // WAIT covers only the writes of its own connection.
  await connected(source, (connection) =>
    connection.askAll([
      ["SET", "barrier", 1],
      ["DEL", "barrier"],
      ["WAIT", 1, 0],
    ]),
  );
  await askOnce(target, "REPLICAOF", "NO", "ONE");
  return target;
}

/** Restarts the source with a bucket, which then gets a snapshot and later writes. */
async function backUpToBucket({ source, withWrites }: Backup): Promise<string[]> {
  const bucket = pathToFileURL(join(source.folder, "bucket")).href;
  await source.restart(() => ["--bucket", bucket]);
  await withWrites(() => untilInfo(source, "all", /bucket_health:Healthy/));
  return [bucket];
}

async function restoreToPrefix(move: Move): Promise<Deployment> {
  const restored = `${move.files[0]}-${move.to}`;
  await ringlet("bucket", "restore", move.files[0]!, "--to", restored);
  const target = await move.newTarget({ flags: ["--bucket", restored] });
  await connected(target, (connection) =>
    until(async () => !((await connection.send([["DBSIZE"]]))[0] instanceof Error)),
  );
  return target;
}

async function restoreToFile(move: Move): Promise<Deployment> {
  const file = join(move.source.folder, "restored.rdb");
  await ringlet("bucket", "restore", move.files[0]!, "--to", file);
  return importFile({ ...move, files: [file] });
}

/** Copies each key with DUMP and RESTORE. It reads the expiry afterwards, so it needs idle keys. */
async function dumpAndRestore({ source, to, emptyTarget, withWrites }: Move): Promise<Deployment> {
  const target = await emptyTarget(to);
  await withWrites(() => askOnce(source, "PING"));
  for (let database = 0; database < DATABASES; database++) {
    const commands = await connected(source, async (connection) => {
      await connection.ask("SELECT", database);
      const keys = await listKeys(connection);
      const payloads = await connection.askAll(keys.map((key) => ["DUMP", key]));
      const times = await connection.askAll(keys.map((key) => ["PEXPIRETIME", key]));
      return keys.map((key, at) => {
        const expiry = times[at] === "-1" ? "0" : (times[at] as string);
        return ["RESTORE", key, expiry, payloads[at] as string, "ABSTTL"];
      });
    });
    await connected(target, (connection) => connection.askAll([["SELECT", database], ...commands]));
  }
  return target;
}

/** Replaces every member, so that no replica that is read afterwards is an original. */
async function replaceMembers({ source, withWrites }: Move): Promise<Deployment> {
  const originals = [...source.members];
  // The writers are connected to the first member.
  for (const member of originals.reverse()) {
    const isLast = member === source.members[0];
    await withWrites(() => source.join(member.rack!));
    if (isLast) source.members.reverse();
    await withWrites(() => source.leave(member));
  }
  return source;
}

async function splitShard({ source, withWrites }: Move): Promise<Deployment> {
  for (const { rack } of [...source.members]) await source.join(rack!);
  await withWrites(() => ringlet("shard", "split", "0", "--node", source.address));
  return source;
}

async function addProcess({ source, withWrites }: Move): Promise<Deployment> {
  await source.restart(() => ["--members", "3"]);
  await withWrites(async () => {
    await until(async () => ((await askOnce(source, "RINGLET", "MEMBERS")) as []).length > 2);
    await source.settled();
  });
  return source;
}

/** Redis and Valkey cannot read each other's files, and neither can a proxy's backend. */
const readable = (pairs: readonly (readonly [Mode, Mode])[]) =>
  pairs.filter(([from, to]) => !(from === "redis" && to === "proxy"));

const SAVING = [...STORES, ...SERVERS];
const SINGLE = ["standalone", "strict", "members"] as const;
const WITH_BUCKET = ["standalone", "strict"] as const;

export const WAYS = [
  {
    name: "RDB export",
    checksCompare: true,
    pairs: pairsOf(RINGLET, MODES),
    backUp: underWrites(exportRdb),
    run: importFile,
  },
  {
    name: "SAVE",
    pairs: readable(pairsOf(SAVING, MODES)),
    backUp: underWrites(save),
    run: importFile,
  },
  {
    name: "redis-cli --rdb",
    pairs: pairsOf(STORES, MODES),
    backUp: underWrites(download),
    run: importFile,
  },
  {
    name: "first start",
    pairs: pairsOf(SAVING, SINGLE),
    backUp: underWrites(save),
    run: startWithFile,
  },
  {
    name: "native snapshot",
    pairs: pairsOf(STORES, RINGLET),
    backUp: underWrites(exportSnapshots),
    run: importSnapshots(false),
  },
  {
    name: "command snapshot",
    pairs: pairsOf(RINGLET, RINGLET),
    options: { flags: ["--entropy-format", "commands"] },
    backUp: underWrites(exportSnapshots),
    run: importSnapshots(true),
  },
  {
    name: "--entropy-peers",
    pairs: pairsOf(RINGLET, RINGLET),
    options: { flags: ["--entropy-stream", "256kb"] },
    usesUpSource: true,
    backUp: sendToPeers,
    run: awaitReplicas,
  },
  {
    name: "append-only file",
    checksCompare: true,
    pairs: pairsOf(SERVERS, RINGLET),
    options: APPEND_ONLY,
    backUp: copyAppendOnly(true),
    run: importFile,
  },
  {
    name: "append-only file at the first start",
    pairs: pairsOf(SERVERS, SINGLE),
    options: APPEND_ONLY,
    backUp: copyAppendOnly(false),
    run: startWithFile,
  },
  {
    name: "append-only file over the entropy channel",
    pairs: pairsOf(SERVERS, RINGLET),
    options: APPEND_ONLY,
    backUp: copyAppendOnly(false),
    run: importOverChannel,
  },
  { name: "migrate", pairs: pairsOf(SERVERS, STORES), run: migrate },
  { name: "migrate from Ringlet", pairs: pairsOf(["standalone", "strict"], MODES), run: migrate },
  { name: "REPLICAOF", pairs: pairsOf(SERVERS, ["standalone"]), run: replicate },
  {
    name: "bucket restore",
    pairs: pairsOf(WITH_BUCKET, WITH_BUCKET),
    usesUpSource: true,
    backUp: backUpToBucket,
    run: restoreToPrefix,
  },
  {
    name: "bucket restore to a file",
    pairs: pairsOf(WITH_BUCKET, ["ring", "redis"]),
    usesUpSource: true,
    backUp: backUpToBucket,
    run: restoreToFile,
  },
  {
    name: "DUMP and RESTORE",
    pairs: readable(pairsOf(MODES, MODES)).filter(
      ([from, to]) => from !== "proxy" || to !== "redis",
    ),
    // DUMP writes expiring fields in Valkey's format.
    omits: (to) => (to === "redis" ? ["field expiry"] : []),
    run: dumpAndRestore,
  },
  {
    name: "replacement of all members",
    pairs: (["strict", "shards", "ring", "ring of six"] as const).map((mode) => [mode, mode]),
    usesUpSource: true,
    run: replaceMembers,
  },
  {
    name: "shard split",
    pairs: [["shards", "shards"]],
    options: { perRack: 1 },
    usesUpSource: true,
    run: splitShard,
  },
  { name: "more --members", pairs: [["members", "members"]], usesUpSource: true, run: addProcess },
] as const satisfies readonly Way[];

export type WayName = (typeof WAYS)[number]["name"];
