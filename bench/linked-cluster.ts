// Starts a cluster whose members reach each other through the relays of `ringlet dev`, which delay,
// cut and count their traffic. Each datacenter has three racks with one member each.

import { Redis } from "ioredis";
import type { DatacenterLink } from "../dist/cli/dev/datacenter-link.js";
import type { Processes } from "./processes.ts";
import { ready, untilLatestFormat } from "./ring-servers.ts";
import { freePort, type Server, startRinglet } from "./servers.ts";
import { load } from "./unexported.ts";

type Relays = typeof import("../dist/cli/dev/datacenter-link.js");

interface LinkedShape {
  /** The number of founding members. */
  readonly members: 3 | 6;
  /** The link runs between datacenters, or between the racks of one. */
  readonly between: "datacenter" | "rack";
  readonly delayMs?: number;
  /** Additional flags for every member. */
  readonly flags?: readonly string[];
}

/** Starts the founders, waits until they are ready, runs `work`, and stops all members. */
export async function withLinkedCluster<T>(
  processes: Processes,
  shape: LinkedShape,
  work: (cluster: LinkedCluster) => Promise<T>,
): Promise<T> {
  const relays = await load<Relays>("cli/dev/datacenter-link.js");
  const link = new relays.DatacenterLink(shape.between);
  link.delayMs = shape.delayMs ?? 0;
  const cluster = new LinkedCluster(processes, shape, link);
  try {
    await cluster.found();
    return await work(cluster);
  } finally {
    await cluster.stop();
  }
}

export class LinkedCluster {
  readonly members: Server[] = [];
  readonly link: DatacenterLink;
  readonly #processes: Processes;
  readonly #shape: LinkedShape;
  readonly #places: Record<"datacenter" | "rack" | "listen" | "relay", string>[] = [];
  readonly #clients: Redis[] = [];

  constructor(processes: Processes, shape: LinkedShape, link: DatacenterLink) {
    this.#processes = processes;
    this.#shape = shape;
    this.link = link;
  }

  async found(): Promise<void> {
    while (this.#places.length < this.#shape.members) await this.#addPlace();
    for (const index of this.#places.keys()) await this.#start(index);
    await untilLatestFormat(this.members);
    for (const member of this.members) await ready(member);
  }

  /** Adds the next member, and waits until it serves clients. */
  async join(): Promise<void> {
    await this.#addPlace();
    await this.#start(this.members.length);
    await untilLatestFormat(this.members);
  }

  /** Kills a member, and starts it again without data. */
  async wipe(index: number): Promise<void> {
    const member = this.members[index]!;
    process.kill(member.pid, "SIGKILL");
    await member.stop();
    await this.#start(index);
  }

  /** Delays one member on a link between racks. Returns a function that removes the delay. */
  delayMember(member: Server, delayMs: number): () => void {
    this.link.onlyDelayed = this.#places[this.members.indexOf(member)]!.rack;
    this.link.delayMs = delayMs;
    return () => {
      this.link.delayMs = 0;
    };
  }

  /** Returns a client that never retries, so that every failure shows. */
  connect({ port }: Server): Redis {
    const client = new Redis(port, "127.0.0.1", { retryStrategy: () => null });
    this.#clients.push(client);
    return client;
  }

  async stop(): Promise<void> {
    for (const client of this.#clients) client.disconnect();
    await Promise.all(this.members.map((member) => member.stop()));
  }

  async #addPlace(): Promise<void> {
    const index = this.#places.length;
    const names = { datacenter: `dc${Math.floor(index / 3) + 1}`, rack: `r${(index % 3) + 1}` };
    const port = await freePort();
    const relay = await this.link.relay(names[this.#shape.between], port);
    this.#places.push({ ...names, listen: `127.0.0.1:${port}`, relay: `127.0.0.1:${relay}` });
  }

  async #start(index: number): Promise<void> {
    const { datacenter, rack, listen, relay } = this.#places[index]!;
    const founders = this.#places.slice(0, this.#shape.members);
    const seeds = founders.map((one) => `${one.relay}:${one.rack}:${one.datacenter}:0`);
    this.members[index] = await startRinglet(this.#processes, `member ${index + 1}`, [
      ...["--cluster-name", "bench", "--datacenter", datacenter, "--rack", rack],
      ...["--dyn-listen", listen, "--dyn-advertise", relay, "--log-level", "error"],
      ...["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"],
      ...(index < founders.length
        ? ["--tokens", "0", "--dyn-seeds", seeds.join()]
        : ["--join", founders[0]!.relay]),
      ...(this.#shape.flags ?? []),
    ]);
  }
}
