// Three machines on a bridge, each in its own network namespace, and the faults of their network.
// The clients and HAProxy use the bridge's own addresses. No address exists outside the namespace
// of the test.
import { spawn } from "node:child_process";
import { readFileSync, readlinkSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { sh } from "./shell.ts";

export const HOSTS = ["10.63.0.1", "10.63.0.2", "10.63.0.3"] as const;
const CLIENT_HOST = "10.63.0.254";
/** A second address for clients, which can vanish by itself. */
export const SECOND_CLIENT_HOST = "10.63.0.253";

/** The states FIN_WAIT1, LAST_ACK and CLOSING in /proc/net/tcp. */
const CLOSE_IS_UNACKNOWLEDGED = ["04", "09", "0B"];

/** Selects packets by their addresses. A missing address matches all. */
export interface Direction {
  readonly from?: string;
  readonly to?: string;
}

export class Network {
  /** For each machine, the words before a command that runs on it. */
  readonly prefixes: string[][] = [];
  readonly #losses = new Set<readonly Direction[]>();
  #applied: Promise<unknown> = Promise.resolve();

  static async create(): Promise<Network> {
    const network = new Network();
    await sh(`ip link set lo up; ip link add br0 type bridge; ip link set br0 up
      ip addr add ${CLIENT_HOST}/24 dev br0; ip addr add ${SECOND_CLIENT_HOST}/24 dev br0
      ip link set br0 address 02:00:00:00:00:fe`);
    const namespaceOf = (pid: number | "self") => readlinkSync(`/proc/${pid}/ns/net`);
    for (const [index, host] of HOSTS.entries()) {
      const pid = spawn("unshare", ["--net", "sleep", "infinity"], { stdio: "ignore" }).pid!;
      while (namespaceOf(pid) === namespaceOf("self")) await sleep(10);
      const prefix = ["nsenter", "--target", `${pid}`, "--net"];
      await sh(`ip link add port${index} type veth peer name eth0 netns ${pid}
        ip link set port${index} master br0 up`);
      await sh(`ip link set lo up; ip addr add ${host}/24 dev eth0; ip link set eth0 up`, prefix);
      network.prefixes.push(prefix);
    }
    return network;
  }

  /** Drops packets in the bridge, so that the sender gets no error. Resolves to the repair. */
  async drop(directions: readonly Direction[]): Promise<() => Promise<unknown>> {
    this.#losses.add(directions);
    await this.#applyLosses();
    return () => {
      this.#losses.delete(directions);
      return this.#applyLosses();
    };
  }

  #applyLosses(): Promise<unknown> {
    const rules = [...this.#losses]
      .flat()
      .map(
        ({ from, to }) => `${from ? `ip saddr ${from}` : ""} ${to ? `ip daddr ${to}` : ""} drop`,
      );
    const chains = ["prerouting", "output"].map(
      (hook) => `chain on_${hook} { type filter hook ${hook} priority 0\n${rules.join("\n")}\n}`,
    );
    const script = `flush ruleset\ntable bridge faults {\n${chains.join("\n")}\n}`;
    this.#applied = this.#applied.then(() => sh(`echo '${script}' | nft -f -`));
    return this.#applied;
  }

  /** Limits the links between a machine and its peers in both directions. Resolves to the repair. */
  async throttle(
    machine: number,
    peers: readonly number[],
    kbitPerSecond: number,
  ): Promise<() => Promise<unknown>> {
    const limit = (to: number, senders: readonly number[]) => [
      `tc qdisc add dev port${to} root handle 1: htb`,
      `tc class add dev port${to} parent 1: classid 1:1 htb rate ${kbitPerSecond}kbit`,
      ...senders.map(
        (from) =>
          `tc filter add dev port${to} parent 1: protocol ip u32 match ip src ${HOSTS[from]} flowid 1:1`,
      ),
    ];
    const commands = [...limit(machine, peers), ...peers.flatMap((peer) => limit(peer, [machine]))];
    await sh(commands.join("\n"));
    return () => sh([machine, ...peers].map((to) => `tc qdisc del dev port${to} root`).join("\n"));
  }

  /** Resolves to the longest queue of a throttled link, in bytes. */
  async longestQueue(): Promise<number> {
    const queues: { kind: string; backlog: number }[] = JSON.parse(await sh("tc -s -j qdisc show"));
    return Math.max(
      0,
      ...queues.filter(({ kind }) => kind === "htb").map(({ backlog }) => backlog),
    );
  }

  /** Returns true while TCP may still deliver what a client has sent before it closed. */
  hasUndeliveredCloses(port: number): boolean {
    const ending = `:${port.toString(16).toUpperCase().padStart(4, "0")}`;
    return readFileSync("/proc/self/net/tcp", "latin1")
      .split("\n")
      .map((line) => line.trim().split(/\s+/))
      .some(
        ([, , remote, state, queues]) =>
          remote?.endsWith(ending) &&
          CLOSE_IS_UNACKNOWLEDGED.includes(state!) &&
          // The close itself counts as one byte.
          Number.parseInt(queues!, 16) > 1,
      );
  }
}
