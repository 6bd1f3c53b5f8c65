// Starts in-process nodes with an entropy channel, and creates the key files.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import type { PeerKey } from "../../reference/entropy-peer.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { until } from "../helpers/until.ts";

export const HOST = "127.0.0.1";

export const KEY: PeerKey = {
  key: Buffer.from("0123456789012345"),
  iv: Buffer.from("fedcba9876543210"),
};

/**
 * Creates the key files: a text with a line ending, and a PEM block. Both are longer than the part
 * that is used.
 */
export function keyFiles(): { readonly reconKeyFile: string; readonly reconIvFile: string } {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-entropy-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const [reconKeyFile, reconIvFile] = [join(folder, "key"), join(folder, "iv")];
  writeFileSync(reconKeyFile, `${KEY.key}6\n`);
  const block = Buffer.concat([KEY.iv, Buffer.from("more")]).toString("base64");
  writeFileSync(reconIvFile, `-----BEGIN IV-----\n${block}\n-----END IV-----\n`);
  return { reconKeyFile, reconIvFile };
}

export interface ChannelNode extends Node {
  /** The port that receives snapshots. */
  readonly entropyPort: number;
  /** Returns the value of a key as text. */
  text(key: string): Promise<string | undefined>;
  /** Runs a command and returns its reply, with bytes as text. */
  ask(...command: (string | number)[]): Promise<unknown>;
  /** Makes the node send its snapshot, and returns its report. */
  send(port: number): Promise<Record<string, unknown>>;
}

/** Starts a node that accepts snapshots. It is closed when the test finishes. */
export async function channelNode(options: CreateNodeOptions = {}): Promise<ChannelNode> {
  const node = await createNode(
    orInMemory({
      listen: `${HOST}:0`,
      entropyListen: `${HOST}:0`,
      ...keyFiles(),
      ...options,
    }),
  );
  onTestFinished(() => node.close());
  const ask = async (...command: (string | number)[]) => plain(await node.execute(command));
  return Object.assign(node, {
    ask,
    entropyPort: node.entropyAddress!.port,
    text: async (key: string) => (await ask("GET", key)) as string | undefined,
    send: async (port: number) => {
      const reply = await node.execute(["RINGLET", "SNAPSHOT", "SEND", `${HOST}:${port}`]);
      return Object.fromEntries(reply as ReadonlyMap<string, unknown>);
    },
  });
}

/** Recursively converts bytes to text. */
export function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("latin1");
  if (Array.isArray(value)) return value.map(plain);
  return value instanceof Map
    ? Object.fromEntries([...value].map(([k, v]) => [k, plain(v)]))
    : value;
}

export { until };
