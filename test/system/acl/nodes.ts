// Starts nodes in every mode, and connects to them as ACL users.

import { Redis } from "ioredis";
import { onTestFinished } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { linked } from "../helpers/linked.ts";

const HOST = "127.0.0.1";

export async function startOne(options: CreateNodeOptions = {}): Promise<Node> {
  const node = await createNode(orInMemory({ listen: `${HOST}:0`, ...options }));
  onTestFinished(() => node.close());
  return node;
}

/** Returns a function that starts one of three members. If `isSharded`, each key has one owner. */
export async function threeMembers(common: CreateNodeOptions = {}, isSharded = false) {
  const peers = (await freePorts(3)).map((port) => `${HOST}:${port}`);
  const place = (at: number) =>
    isSharded ? { rack: "r0", tokens: String(at * 1431655765) } : { rack: `r${at}`, tokens: "0" };
  const dynSeeds = peers.map((peer, at) => `${peer}:${place(at).rack}:localdc:${place(at).tokens}`);
  const options = { ...ELECTION, ...AT_ONE, reconnectMaxMs: 200, dynSeeds, ...common };
  return (at: number, own: CreateNodeOptions = {}) =>
    startOne({ ...options, ...place(at), dynListen: peers[at], ...own });
}

export async function startAll(start: (at: number) => Promise<Node>): Promise<Node[]> {
  const nodes = await Promise.all([0, 1, 2].map((at) => start(at)));
  await Promise.all(nodes.map((node) => node.ready()));
  await linked(nodes);
  return nodes;
}

export const MODES = {
  "a standalone node": async (options: CreateNodeOptions = {}) => [await startOne(options)],
  "a strict cluster": async (options: CreateNodeOptions = {}) =>
    startAll(await threeMembers({ ...options, strict: "all" })),
  "a sharded ring": async (options: CreateNodeOptions = {}) =>
    startAll(await threeMembers({ ...options, hashTag: "{}" }, true)),
};
export const MODE_NAMES = Object.keys(MODES) as (keyof typeof MODES)[];

/** Returns a client that does not reconnect. `send` resolves to the reply or to the error's text. */
export function connect({ address }: Pick<Node, "address">, username?: string, password?: string) {
  const options = { enableReadyCheck: false, retryStrategy: () => null, disableClientInfo: true };
  const redis = new Redis({ ...address, protocol: 2, ...options, username, password });
  redis.on("error", () => {});
  onTestFinished(() => redis.disconnect());
  const closed = new Promise((resolve) => redis.once("end", resolve));
  const send = (line: string, ...more: string[]) => {
    const [name, ...words] = line.split(" ");
    return redis.call(name!, ...words, ...more).catch((error: Error) => error.message);
  };
  return { redis, send, closed };
}
