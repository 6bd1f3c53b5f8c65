// Starts in-process nodes with the `peers` option, each of which is known by its number.
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { until } from "../helpers/until.ts";

/**
 * Reserves addresses for `count` nodes. With `isDurable`, each node has a data directory. The nodes
 * form a ring, unless `all` has the key `strict`.
 */
export async function peersCluster(count: number, isDurable: boolean, all: CreateNodeOptions = {}) {
  const addresses = (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
  const root = mkdtempSync(join(tmpdir(), "ringlet-peers-"));
  const started: Node[] = [];
  const logs = addresses.map((): string[] => []);
  onTestFinished(async () => {
    await stop(started);
    rmSync(root, { recursive: true });
  });
  const folderOf = (n: number) => join(root, String(n));
  const start = async (n: number, listed: readonly number[], own: CreateNodeOptions = {}) => {
    const record = (text: string, fields?: object) =>
      void logs[n]!.push(`${text} ${JSON.stringify(fields ?? {})}`);
    const node = await createNode(
      orInMemory({
        listen: "127.0.0.1:0",
        dynListen: addresses[n],
        peers: listed.map((i) => addresses[i]!),
        ...(isDurable && { data: folderOf(n) }),
        log: { ...SILENT, warn: record, error: record },
        strict: false,
        ...all,
        ...own,
      }),
    );
    started.push(node);
    return node;
  };
  return {
    addresses,
    start,
    folderOf,
    /** Starts the listed nodes at the same time, and waits until they are ready. */
    startAll: async (listed: readonly number[]) => {
      const nodes = await Promise.all(listed.map((n) => start(n, listed)));
      await ready(nodes);
      return nodes;
    },
    logOf: (n: number) => logs[n]!.join("\n"),
    copyDisk(from: number, to: number) {
      rmSync(folderOf(to), { recursive: true, force: true });
      cpSync(folderOf(from), folderOf(to), { recursive: true });
    },
    emptyDisk: (n: number) => rmSync(folderOf(n), { recursive: true }),
  };
}

export const ready = (nodes: readonly Node[]) => Promise.all(nodes.map((node) => node.ready()));
export const stop = (nodes: readonly Node[]) => Promise.all(nodes.map((node) => node.close()));

/** Waits until each node sees exactly `nodes` as the members, all up, and no change is running. */
export async function settled(nodes: readonly Node[]): Promise<void> {
  await ready(nodes);
  const isSettled = (node: Node) => {
    const ring = node.served.node.ring!;
    const { members, change } = ring.keeper.document;
    const isUp = ring.peers.every(({ member }) => ring.isUp(member));
    // A founder can serve a moment before it has stored that the cluster has formed.
    return members.length === nodes.length && change === undefined && isUp && !ring.isFounding;
  };
  await until(
    () => nodes.every(isSettled),
    () => JSON.stringify(nodes.map((node) => node.served.node.ring!.keeper.document)),
  );
}

/** Returns the number of members in each rack, in ascending order. */
export const rackSizes = (node: Node): number[] =>
  node.served.node
    .ring!.topology.datacenters.flatMap(({ racks }) => racks.map(({ members }) => members.length))
    .sort();

const KEYS = Array.from({ length: 20 }, (_, i) => `key${i}`);

export async function writeKeys(node: Node): Promise<void> {
  await Promise.all(KEYS.map((key) => node.set(key, key)));
}

export async function expectKeys(node: Node): Promise<void> {
  const values = await Promise.all(KEYS.map((key) => node.get(key)));
  expect(values.map((value) => value && Buffer.from(value).toString())).toEqual(KEYS);
}
