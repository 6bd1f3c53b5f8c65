/** Starts a server or a cluster in each mode. Ringlet runs in this process wherever it can. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "vitest";
import { atLevel } from "../../../src/base/logger.ts";
import { readInvocation } from "../../../src/cli/arguments/options.ts";
import type { RingDescription } from "../../../src/cluster/report/view.ts";
import type { OwnersReport } from "../../../src/server/clustering/key-owners.ts";
import { freePorts, places, planMembers } from "../helpers/cluster-harness.ts";
import { startNode } from "../helpers/harness.ts";
import { inMemory } from "../helpers/in-memory.ts";
import { loggerInto, startWith } from "../helpers/in-process.ts";
import { requireServer } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";
import { askOnce, HOST } from "./connection.ts";

/** The modes in which Ringlet stores the keys. */
export const STORES = ["standalone", "strict", "shards", "ring", "ring of six", "members"] as const;
export const RINGLET = [...STORES, "proxy"] as const;
export const SERVERS = ["redis", "valkey"] as const;
export const MODES = [...RINGLET, ...SERVERS] as const;

export type Mode = (typeof MODES)[number];

/** Returns the program that stores the keys in a mode. */
export function engineOf(mode: Mode): "ringlet" | "redis" | "valkey" {
  if (mode === "proxy") return "valkey";
  return mode === "redis" || mode === "valkey" ? mode : "ringlet";
}

export const isServer = (mode: Mode): boolean => mode === "redis" || mode === "valkey";

/** Returns the path of the server that a mode needs. Skips the test if it is not installed. */
export function programOf(context: TestContext, mode: Mode): string {
  const engine = engineOf(mode);
  if (engine === "ringlet") return "";
  return requireServer(context, engine === "redis" ? "redis-8.8" : "valkey-9.1");
}

export const PLAIN = ["--entropy-allow-plain", "yes"];
const STRICT = ["--strict", "all"];
const ANY_PORT = `${HOST}:0`;

/** The members of one process stall together, which must not look like a failure. */
const PATIENT = [
  ...["--group-election", "2000", "--group-timeout", "60000"],
  ...["--request-timeout-ms", "60000", "--link-timeout-ms", "30000"],
];

const CLUSTERS: Partial<Record<Mode, { perRack: number; flags: readonly string[] }>> = {
  strict: { perRack: 1, flags: STRICT },
  shards: { perRack: 2, flags: [...STRICT, "--strict-shards"] },
  ring: { perRack: 1, flags: ["--hash-tag", "{}"] },
  "ring of six": { perRack: 2, flags: ["--hash-tag", "{}"] },
};

export interface DeploymentOptions {
  /** Further flags of every node or server. */
  readonly flags?: readonly string[];
  /** Fills the directory of the first node before it starts. */
  readonly prepare?: (directory: string) => void;
  /** Starts strict databases on a single node instead of a cluster. */
  readonly isSingle?: boolean;
  /** Overrides the number of members in each of the three racks. */
  readonly perRack?: number;
}

export interface Member {
  readonly flags: readonly string[];
  readonly directory: string;
  readonly channel: string;
  readonly rack?: string | undefined;
  readonly peerAddress?: string;
  running?: Running | undefined;
}

interface Running {
  readonly port: number;
  readonly statsUrl: string;
  log(): string;
  stop(): Promise<unknown>;
  leave?(): Promise<unknown>;
}

export class Deployment {
  readonly mode: Mode;
  /** A folder for files, which is deleted with the deployment. */
  readonly folder = mkdtempSync(join(tmpdir(), "ringlet-moves-"));
  readonly members: Member[] = [];
  #server: Running | undefined;
  #directories = 0;
  readonly #flags: readonly string[];

  static async start(
    context: TestContext,
    mode: Mode,
    options: DeploymentOptions = {},
  ): Promise<Deployment> {
    const program = programOf(context, mode);
    const deployment = new Deployment(mode, options.flags ?? []);
    try {
      await deployment.#start(program, options);
    } catch (error) {
      await deployment.stop();
      throw error;
    }
    return deployment;
  }

  private constructor(mode: Mode, flags: readonly string[]) {
    this.mode = mode;
    this.#flags = flags;
  }

  /** The client port of the first member, or of the server. */
  get port(): number {
    return (this.members[0]?.running ?? this.#server)!.port;
  }

  get address(): string {
    return `${HOST}:${this.port}`;
  }

  /** The directory of the first member, or of the server. */
  get directory(): string {
    return join(this.folder, "0");
  }

  get log(): string {
    return this.members.map(({ running }) => running?.log() ?? "").join("\n");
  }

  /** The members that together have a copy of every key. */
  get firstRack(): Member[] {
    return this.members.filter(({ rack }) => rack === this.members[0]!.rack);
  }

  /** True if `ringlet snapshot` finds the members and their entropy channels through one member. */
  get isDividedBySlot(): boolean {
    return this.mode === "shards" || this.mode === "members";
  }

  /** Returns the entropy channels of members that together store every key. */
  async channels(): Promise<string[]> {
    if (!this.isDividedBySlot) return this.firstRack.map(({ channel }) => channel);
    const { groups } = await ownersAt(this.address);
    const addresses = groups.map(({ members }) => members.find((one) => one.address)!.address!);
    return Promise.all([...new Set(addresses)].map(async (one) => (await ownersAt(one)).channel!));
  }

  /** Restarts all members with their data, and with the flags that `flagsOf` adds. */
  async restart(flagsOf: (member: Member) => readonly string[]): Promise<void> {
    await Promise.all(this.members.map(stopMember));
    await Promise.all(this.members.map((member) => startMember(member, flagsOf(member))));
    await this.settled();
  }

  /** Starts a member that joins a rack, and waits until it has its keys. */
  async join(rack: string): Promise<void> {
    await this.startJoining(rack);
    await this.settled();
  }

  async startJoining(rack: string): Promise<Member> {
    const [peerPort] = await freePorts(1);
    const peerAddress = `${HOST}:${peerPort}`;
    const flags = [
      ...["--listen", ANY_PORT, "--stats-listen", ANY_PORT, "--dyn-listen", peerAddress],
      ...["--join", this.members[0]!.peerAddress!, "--cluster-name", "tested"],
      ...["--datacenter", "dc1", "--rack", rack, ...CLUSTERS[this.mode]!.flags],
      ...this.#flags,
    ];
    const member = await this.#add(flags, { rack, peerAddress });
    await startMember(member);
    return member;
  }

  /** Stops a member whose joining has been cancelled. */
  async forget(member: Member): Promise<void> {
    this.members.splice(this.members.indexOf(member), 1);
    await stopMember(member);
  }

  /** Makes a member in this process hand over its keys, and waits until the change has ended. */
  async leave(member: Member): Promise<void> {
    await member.running!.leave!();
    this.members.splice(this.members.indexOf(member), 1);
    await this.settled();
  }

  /** Waits until all members are ready and up, use the latest format, and accept writes. */
  async settled(): Promise<void> {
    const complaint = () => `the ${this.mode} deployment did not settle:\n${this.log}`;
    for (const { running, peerAddress } of this.members) {
      const page = async (path: string) => (await fetch(running!.statsUrl + path)).text();
      await until(async () => (await page("/readyz")) === "ready\n", complaint);
      if (peerAddress === undefined && this.mode !== "members") continue;
      await until(async () => {
        const { members, format, change }: RingDescription = JSON.parse(await page("/ring"));
        const isComplete = this.mode === "members" || members.length === this.members.length;
        const areUp = members.every(({ state }) => state === "up");
        return isComplete && areUp && !change && format?.current === format?.latest;
      }, complaint);
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map(stopMember));
    await this.#server?.stop();
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 10 });
  }

  async #start(program: string, options: DeploymentOptions): Promise<void> {
    const { mode } = this;
    const { flags = [], prepare } = options;
    mkdirSync(this.directory);
    prepare?.(this.directory);
    if (program !== "") {
      this.#server = await startServer(program, this.directory, isServer(mode) ? flags : []);
      if (isServer(mode)) return;
    }
    const cluster = options.isSingle ? undefined : CLUSTERS[mode];
    if (cluster === undefined) {
      const own = [
        "--listen",
        ANY_PORT,
        "--stats-listen",
        ANY_PORT,
        ...(await this.#flagsOfNode()),
      ];
      await this.#add([...own, ...flags]);
    } else {
      const all = places(3, options.perRack ?? cluster.perRack);
      const plans = await planMembers({ places: all, flags: [...cluster.flags, ...flags] });
      for (const [at, { node, peers }] of plans.entries()) {
        await this.#add(node.flags, {
          rack: all[at]!.rack,
          peerAddress: `${HOST}:${peers}`,
        });
      }
    }
    await Promise.all(this.members.map((member) => startMember(member)));
    await this.settled();
  }

  async #flagsOfNode(): Promise<string[]> {
    if (this.mode === "members") return ["--members", "2"];
    if (this.mode !== "proxy") return this.mode === "strict" ? STRICT : [];
    const path = join(this.folder, "proxy.yml");
    const [peerPort] = await freePorts(1);
    const lines = [
      ...[`listen: ${HOST}:8102`, `dyn_listen: ${HOST}:${peerPort}`, "tokens: 0"],
      ...["data_store: 0", "servers:", `- ${HOST}:${this.#server!.port}:1`],
    ];
    writeFileSync(path, `dyn_o_mite:\n${lines.map((line) => `  ${line}\n`).join("")}`);
    return ["--conf-file", path];
  }

  async #add(
    flags: readonly string[],
    more: Pick<Member, "rack" | "peerAddress"> = {},
  ): Promise<Member> {
    const channel = this.mode === "members" ? ANY_PORT : `${HOST}:${await freePorts(1)}`;
    const directory = join(this.folder, String(this.#directories++));
    mkdirSync(directory, { recursive: true });
    const storage = this.mode === "proxy" ? [] : ["--dir", directory];
    const common = [...storage, "--entropy-listen", channel, ...PLAIN, ...PATIENT];
    const member = { ...more, directory, channel, flags: [...common, ...flags] };
    this.members.push(member);
    return member;
  }
}

export const addressOf = (member: Member): string => `${HOST}:${member.running!.port}`;

async function ownersAt(address: string): Promise<OwnersReport> {
  const port = Number(address.split(":")[1]);
  return JSON.parse((await askOnce({ port }, "RINGLET", "MEMBERS", "OWNERS")) as string);
}

async function startMember(member: Member, more: readonly string[] = []): Promise<void> {
  const flags = [...member.flags, ...more];
  if (flags.includes("--members")) {
    const node = await startNode({ flags, keep: true });
    const { port, statsUrl } = node;
    member.running = { port, statsUrl, log: () => node.stderr, stop: () => node.stop() };
    return;
  }
  const invocation = readInvocation(inMemory(["serve", ...flags]), {});
  if (invocation.command !== "serve") throw new Error("the flags do not start a node");
  const lines: string[] = [];
  const node = await startWith(invocation.options, atLevel(loggerInto(lines), "info"));
  member.running = {
    port: node.address.port,
    statsUrl: `http://${HOST}:${node.statsAddress!.port}`,
    log: () => lines.join(""),
    stop: () => node.close(),
    leave: () => node.leave().then(() => node.closed),
  };
}

async function stopMember(member: Member): Promise<void> {
  const { running } = member;
  member.running = undefined;
  await running?.stop();
}

async function startServer(
  program: string,
  directory: string,
  flags: readonly string[],
): Promise<Running> {
  const [port] = (await freePorts(1)) as [number];
  const place = ["--bind", HOST, "--port", String(port), "--dir", directory];
  const settings = ["--save", "", "--repl-diskless-sync-delay", "0", ...flags];
  const child = spawn(program, [...place, ...settings], { stdio: ["ignore", "pipe", "ignore"] });
  const exited = once(child, "close");
  let log = "";
  child.stdout.on("data", (chunk) => (log += chunk));
  const hasExited = () => child.exitCode !== null || child.signalCode !== null;
  await until(() => hasExited() || log.includes("Ready to accept connections"));
  if (hasExited()) throw new Error(`${program} did not start:\n${log}`);
  const stop = async () => {
    child.kill("SIGKILL");
    await exited;
  };
  return { port, statsUrl: "", log: () => log, stop };
}
