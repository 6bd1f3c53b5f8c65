/** Starts rings whose members run in the test's process, and can be restarted. */

import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { RawClient } from "../differential/raw-client.ts";
import { freePorts, type Place } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { linked } from "../helpers/linked.ts";
import { until } from "../helpers/until.ts";

export type Words = readonly (string | number)[];

export class InProcessRing {
  readonly #nodes: (Node | undefined)[] = [];
  readonly #options: readonly CreateNodeOptions[];
  readonly #racks: readonly string[];

  private constructor(options: readonly CreateNodeOptions[], racks: readonly string[]) {
    this.#options = options;
    this.#racks = racks;
  }

  static async start(
    places: readonly Place[],
    optionsOf: (index: number) => CreateNodeOptions = () => ({}),
  ): Promise<InProcessRing> {
    const ports = await freePorts(places.length);
    const seeds = places.map(
      ({ rack, datacenter, tokens }, i) => `127.0.0.1:${ports[i]}:${rack}:${datacenter}:${tokens}`,
    );
    const options = places.map((place, i) => ({
      ...place,
      listen: "127.0.0.1:0",
      clusterName: "in-process",
      dynListen: `127.0.0.1:${ports[i]}`,
      dynSeeds: seeds.filter((_, other) => other !== i),
      hashTag: "{}",
      ...AT_ONE,
      ...optionsOf(i),
    }));
    const ring = new InProcessRing(
      options,
      places.map(({ rack }) => rack),
    );
    await Promise.all(places.map((_, i) => ring.startMember(i)));
    await ring.ready();
    return ring;
  }

  get indexes(): number[] {
    return [...this.#options.keys()];
  }

  node(index: number): Node {
    return this.#nodes[index]!;
  }

  async startMember(index: number): Promise<void> {
    this.#nodes[index] = await createNode(orInMemory(this.#options[index]!));
  }

  async stopMember(index: number): Promise<void> {
    const node = this.#nodes[index];
    this.#nodes[index] = undefined;
    await node?.close();
  }

  /** Waits until all members are linked and accept every type. */
  async ready(): Promise<void> {
    const nodes = this.indexes.map((index) => this.node(index));
    await Promise.all(nodes.map((node) => node.ready()));
    await linked(nodes);
    for (const index of this.indexes) {
      // With clusterRedirects, only the owner of the key runs the command.
      await until(async () => /^(:0|-MOVED)/.test((await this.send(index, ["LLEN", "ready"]))[0]!));
    }
  }

  /** Sends commands on a new connection and returns the raw replies. */
  send(index: number, ...commands: readonly Words[]): Promise<string[]> {
    return sendTo(this.node(index), commands);
  }

  /** Waits until all racks hold the same data. */
  async converged(): Promise<void> {
    let digests: string[] = [];
    await until(
      async () => {
        digests = await Promise.all([...new Set(this.#racks)].map((rack) => this.#digestOf(rack)));
        return digests.every((digest) => digest === digests[0]);
      },
      () => `the racks differ: ${digests.join(" ")}`,
    );
  }

  async #digestOf(rack: string): Promise<string> {
    const sums = new Array<bigint>(16).fill(0n);
    for (const index of this.indexes.filter((i) => this.#racks[i] === rack)) {
      const [reply] = await this.send(index, ["RINGLET", "DIGEST"]);
      for (const [, database, hex] of reply!.matchAll(/:(\d+)\r\n\$\d+\r\n(\w+)/g)) {
        sums[Number(database)] = BigInt.asUintN(64, sums[Number(database)]! + BigInt(`0x${hex}`));
      }
    }
    return sums.join();
  }

  async close(): Promise<void> {
    await Promise.all(this.indexes.map((index) => this.stopMember(index)));
  }
}

/** Sends commands to a node on a new connection and returns the raw replies. */
export async function sendTo(node: Node, commands: readonly Words[]): Promise<string[]> {
  const client = await RawClient.connect({ ...node.address, noDelay: true });
  try {
    return await client.send(commands);
  } finally {
    client.close();
  }
}
