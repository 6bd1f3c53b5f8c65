/** Nodes of each mode in this process, with ioredis clients, for tests that run in every mode. */
import { Redis } from "ioredis";
import { afterAll, beforeAll, onTestFinished } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { type StrictOptions, startNodes } from "../strict/targets.ts";
import { until } from "./until.ts";

export type Mode = "standalone" | "strict" | "ring";

/**
 * Starts nodes for the enclosing `describe`. Returns a function that connects a client to a member
 * for the duration of a test.
 */
export function useMode(
  mode: Mode,
  options: StrictOptions = {},
  members = mode === "standalone" ? 1 : 3,
): (member?: number) => Redis {
  let nodes: Node[] = [];
  const open = (member: number) =>
    new Redis({ ...nodes[member % nodes.length]!.address, password: options.requirepass ?? "" });
  beforeAll(async () => {
    const strict = mode === "strict" ? { strict: "all" } : {};
    nodes = await startNodes(members, { ...options, ...strict });
    for (const member of nodes.keys()) {
      const client = open(member);
      await until(async () => (await client.del("ready").catch(() => undefined)) === 0);
      client.disconnect();
    }
  });
  afterAll(() => Promise.all(nodes.map((node) => node.close())));
  return (member = 0) => {
    const client = open(member);
    onTestFinished(() => client.disconnect());
    return client;
  };
}
