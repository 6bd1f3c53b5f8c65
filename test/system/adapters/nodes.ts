// Starts nodes for the tests of the adapters. The nodes come from the built package, while the tests
// import the adapters from src/, so the two share no classes, as in a Next.js application.
import { createRequire } from "node:module";
import { join } from "node:path";
import { onTestFinished, type TestContext } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { requirePackages } from "../helpers/programs.ts";

const LIBRARY = new URL("../../../dist/lib/node.js", import.meta.url).href;

/** Has characters that neither a URL nor a header can hold as they are. */
export const PASSWORD = "open sésame/%";

export async function startEmbedded(options: CreateNodeOptions = {}): Promise<Node> {
  const { createNode } = await import(/* @vite-ignore */ LIBRARY);
  const node: Node = await createNode(
    orInMemory({ listen: false, requirepass: PASSWORD, ...options }),
  );
  onTestFinished(() => node.close());
  await node.ready();
  return node;
}

export const WAYS = ["in memory", "over the network"] as const;

/** Starts a node with a password, and returns it with the target for an adapter. */
export async function startTarget(way: (typeof WAYS)[number], options: CreateNodeOptions = {}) {
  if (way === "in memory") {
    const node = await startEmbedded(options);
    return { node, target: node };
  }
  const node = await startEmbedded({ webListen: "127.0.0.1:0", ...options });
  return { node, target: urlOf(node.webAddress!.port) };
}

export const urlOf = (port: number, password = PASSWORD): string =>
  `ws://:${encodeURIComponent(password)}@127.0.0.1:${port}`;

/** Loads a package from test/packages/redis-libraries. */
export const loadPackage = (context: TestContext, name: string) =>
  createRequire(join(requirePackages(context, "redis-libraries"), "package.json"))(name);
