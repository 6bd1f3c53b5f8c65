/** Third-party Redis Cluster and Sentinel clients. Each increments its own key on the leader. */
import { Cluster, Redis } from "ioredis";
import { createCluster, createSentinel } from "redis";
import { onTestFinished } from "vitest";
import { until } from "../helpers/until.ts";

export interface Address {
  readonly host: string;
  readonly port: number;
}

const ignore = () => {};

/**
 * For each client library, a function that connects to the members and returns an increment
 * function.
 */
const CLIENTS: Readonly<
  Record<string, (nodes: readonly Address[]) => Promise<() => Promise<number>>>
> = {
  "ioredis, Cluster": async (nodes) => {
    const client = new Cluster([...nodes]);
    client.on("error", ignore);
    onTestFinished(() => client.disconnect());
    return () => client.incr("ioredis");
  },
  "node-redis, createCluster": async (nodes) => {
    const client = createCluster({
      rootNodes: [...nodes].map((socket) => ({ socket })),
      topologyRefreshOnReconnectionAttemptStrategy: 100,
    });
    for (const event of ["error", "node-error"]) client.on(event, ignore);
    await client.connect();
    onTestFinished(() => client.destroy());
    return () => client.incr("node-redis");
  },
  "ioredis, sentinels": async (nodes) => {
    const client = new Redis({
      sentinels: [...nodes],
      name: "any",
      sentinelRetryStrategy: () => 50,
    });
    client.on("error", ignore);
    onTestFinished(() => client.disconnect());
    return () => client.incr("ioredis sentinels");
  },
  "node-redis, createSentinel": async (nodes) => {
    const client = createSentinel({ name: "any", sentinelRootNodes: [...nodes] });
    for (const event of ["error", "client-error"]) client.on(event, ignore);
    await client.connect();
    onTestFinished(() => client.destroy());
    return () => client.incr("node-redis sentinels");
  },
};

/** Clients that increment their keys until end() is called. */
export class CountingClients {
  readonly #counted: Record<string, number> = {};
  #isOver = false;
  #running: Promise<unknown> = Promise.resolve();

  async begin(nodes: readonly Address[]): Promise<void> {
    const loops = await Promise.all(
      Object.entries(CLIENTS).map(async ([name, connect]) => {
        const increment = await connect(nodes);
        this.#counted[name] = await increment();
        return () => this.#count(name, increment);
      }),
    );
    this.#running = Promise.all(loops.map((loop) => loop()));
  }

  async #count(name: string, increment: () => Promise<number>): Promise<void> {
    while (!this.#isOver) {
      try {
        this.#counted[name] = await increment();
      } catch {
        // The command was in flight when the leader died.
      }
      // Leave some CPU time for the members.
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }

  /** Resolves when all clients have made further progress. */
  async goOn(): Promise<void> {
    const before = { ...this.#counted };
    await until(
      () => Object.keys(before).every((name) => this.#counted[name]! > before[name]! + 20),
      () => `they stand still: ${JSON.stringify([before, this.#counted])}`,
    );
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await this.#running;
  }
}
