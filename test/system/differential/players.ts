/**
 * Runs scripted steps with several clients and records what each client receives at each step, so
 * that two servers can be compared.
 */
import type { NetConnectOpts } from "node:net";
import { expect } from "vitest";
import { startNode } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";
import { startNodes } from "../strict/targets.ts";
import { RawClient } from "./raw-client.ts";
import { RedisServer } from "./redis-server.ts";

/** Nodes that hold the same data. The clients of a script are assigned to them in turn. */
interface Nodes {
  readonly addresses: readonly NetConnectOpts[];
  stop(): Promise<unknown>;
}

/** Ringlet nodes and a redis-server to compare them with. */
export class Players {
  readonly #nodes: Nodes;
  readonly #redis: RedisServer;

  /** Omit `nodes` to use a standalone node. */
  static async start(nodes?: Nodes): Promise<Players> {
    return new Players(nodes ?? (await alone()), await RedisServer.start());
  }

  /** Connects each client of a script to another member of a strict cluster. */
  static async atStrictMembers(): Promise<Players> {
    const nodes = await startNodes(3, { strict: "all" });
    return Players.start({
      addresses: nodes.map(({ address }) => ({ ...address, noDelay: true })),
      stop: () => Promise.all(nodes.map((node) => node.close())),
    });
  }

  private constructor(nodes: Nodes, redis: RedisServer) {
    this.#nodes = nodes;
    this.#redis = redis;
  }

  async stop(): Promise<void> {
    await this.#nodes.stop();
    await this.#redis.stop();
  }

  /**
   * Runs a script on both sides and compares the results. Each line is a step of the client named
   * by its first letter:
   * - "a?": the command must block.
   * - "a!": a reply or message must arrive now. "a!3" expects three.
   * - "a:3": the command has three replies.
   * - After any other command, its reply is read.
   */
  async compare(script: string): Promise<void> {
    const [ours, theirs] = await Promise.all([
      play(this.#nodes.addresses, script),
      play([{ path: this.#redis.path }], script),
    ]);
    expect(ours).toEqual(theirs);
  }
}

async function alone(): Promise<Nodes> {
  const node = await startNode({ keep: true });
  return { addresses: [{ host: node.host, port: node.port }], stop: () => node.stop() };
}

async function countWaiting(observers: readonly RawClient[]): Promise<number> {
  const pages = await Promise.all(observers.map((one) => one.send([["INFO", "clients"]])));
  return pages.reduce((sum, [page]) => sum + Number(/blocked_clients:(\d+)/.exec(page!)![1]), 0);
}

async function play(addresses: readonly NetConnectOpts[], script: string): Promise<string[]> {
  const clients = new Map<string, RawClient>();
  const observers = await Promise.all(addresses.map((one) => RawClient.connect(one)));
  await observers[0]!.send([["FLUSHALL"]]);
  const heard: string[] = [];
  let waiting = 0;
  for (const line of script.trim().split(/\s*\n\s*/)) {
    const [who = "", ...command] = line.split(" ");
    const name = who[0]!;
    let client = clients.get(name);
    if (client === undefined) {
      client = await RawClient.connect(addresses[clients.size % addresses.length]!);
      clients.set(name, client);
    }
    if (command.length !== 0) client.begin([command]);
    if (who.endsWith("?")) {
      waiting++;
      const isWaiting = async () => (await countWaiting(observers)) === waiting;
      await until(isWaiting, () => `nobody waits in ${line}`);
      continue;
    }
    if (who[1] === "!") waiting = Math.max(0, waiting - 1);
    const replies = await client.receive(Number(who.slice(2)) || 1);
    // The HELLO reply identifies the server and the client, so it is not compared.
    if (command[0] !== "HELLO") heard.push(`${line} → ${replies.join("")}`);
  }
  // Unlike closing the socket, QUIT ends the subscriptions before the next script starts.
  if (/subscribe/i.test(script)) await Promise.all([...clients.values()].map((one) => one.quit()));
  for (const client of [...clients.values(), ...observers]) client.close();
  return heard;
}
