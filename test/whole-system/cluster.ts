// Three members behind deploy/haproxy.cfg.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { findHaproxy, haproxyConfig } from "../../bench/client-failover/one-url/haproxy.ts";
import { CLIENT_PORT, Member, type MemberSetup, STATS_PORT } from "./member.ts";
import { HOSTS, type Network } from "./network.ts";
import type { Mode } from "./plan.ts";

export const BALANCER_PORT = 8100;
const START_TIMEOUT_MS = 90_000;
const REQUEST_TIMEOUT_MS = 2000;

export interface ClusterSetup extends MemberSetup {
  /** The checkout whose deploy/haproxy.cfg is used. */
  readonly checkout: string;
}

export class Cluster {
  readonly mode: Mode;
  readonly hasDisks: boolean;
  readonly root: string;
  readonly network: Network;
  readonly members: readonly Member[];
  readonly #setup: ClusterSetup;
  readonly #balancerLog: string;
  #balancer: ChildProcess | undefined;

  constructor(setup: ClusterSetup, network: Network) {
    this.#setup = setup;
    this.#balancerLog = join(setup.folder, "haproxy.log");
    this.mode = setup.mode;
    this.hasDisks = setup.hasDisks;
    this.root = setup.root;
    this.network = network;
    this.members = network.prefixes.map((prefix, index) => new Member(setup, index, prefix));
  }

  async start(): Promise<void> {
    const { folder, checkout } = this.#setup;
    mkdirSync(folder);
    for (const member of this.members) {
      await member.volume.mount();
      member.start();
    }
    const members = HOSTS.map((host) => ({ host, port: CLIENT_PORT, statsPort: STATS_PORT }));
    const file = join(folder, "haproxy.cfg");
    writeFileSync(file, haproxyConfig(checkout, { port: BALANCER_PORT, members }));
    const log = openSync(this.#balancerLog, "a");
    this.#balancer = spawn(findHaproxy()!, ["-db", "-f", file], { stdio: ["ignore", log, log] });
    closeSync(log);
  }

  /** Waits until all members are ready and Healthy. Resolves to them, with a strict leader first. */
  async untilHealthy(): Promise<Member[]> {
    const deadline = performance.now() + START_TIMEOUT_MS;
    for (; performance.now() < deadline; await sleep(250)) {
      const states = await Promise.all(this.members.map(stateOf));
      if (!states.every(({ isReady, health }) => isReady && health === "healthy")) continue;
      if (this.mode === "ring") return [...this.members];
      const leader = this.members.find(({ index }) => states[index]!.leads);
      if (leader) return [leader, ...this.members.filter((member) => member !== leader)];
    }
    throw new Error(`the cluster was not Healthy after ${START_TIMEOUT_MS / 1000} s`);
  }

  /** Returns the name and the text of each log. */
  logs(): { name: string; text: string }[] {
    return [
      ...this.members.map(({ index, logFile }) => [`member ${index + 1}`, logFile] as const),
      ["HAProxy", this.#balancerLog] as const,
    ].map(([name, file]) => ({ name, text: readFileSync(file, "utf8") }));
  }

  async remove(): Promise<void> {
    if (this.#balancer?.kill("SIGKILL")) await once(this.#balancer, "exit");
    for (const member of this.members) {
      await member.kill();
      await member.volume.unmount();
    }
    rmSync(this.#setup.folder, { recursive: true });
  }
}

async function stateOf(member: Member) {
  const isReady = (await member.request("/readyz", REQUEST_TIMEOUT_MS))?.status === 200;
  return { isReady, ...(await readMetrics(member)) };
}

/** Reads the verdict of a member's status, and whether it leads. Both are undefined if it is silent. */
export async function readMetrics(member: Member) {
  const text = (await member.request("/metrics", REQUEST_TIMEOUT_MS))?.text;
  if (text === undefined) return { health: undefined, leads: undefined };
  const health = /^ringlet_cluster_health\{status="([\w-]+)"\} 1/m.exec(text)?.[1];
  return { health, leads: /^ringlet_strict_leads\S* 1/m.test(text) };
}
