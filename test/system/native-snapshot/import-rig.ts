// Starts nodes and rings with an entropy channel, and moves snapshot files between them.

import { join } from "node:path";
import { onTestFinished, vi } from "vitest";
import { SnapshotReader, SnapshotWriter } from "../../../src/cli/snapshot/file.ts";
import { CommandRunner } from "../../../src/native-snapshot/commands/command-runner.ts";
import { type StreamBytes, streamOf } from "../../../src/native-snapshot/snapshot.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { InProcessRing } from "../cluster/in-process-ring.ts";
import type { Place } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { HOST, runSnapshot } from "../migration/servers.ts";
import { plain } from "./channel-nodes.ts";

export const CHANNEL = { entropyListen: `${HOST}:0`, entropyAllowPlain: true };
export const QUORUM = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;
export const PLAIN = ["--entropy-allow-plain", "yes"];

export const range = (length: number) => Array.from({ length }, (_, i) => i);

export const ask = async (node: Node, ...command: (string | number)[]) =>
  plain(await node.execute(command));

export async function startNode(options: CreateNodeOptions = {}): Promise<Node> {
  const node = await createNode(orInMemory({ listen: `${HOST}:0`, ...CHANNEL, ...options }));
  onTestFinished(() => node.close());
  await node.ready();
  return node;
}

export async function startRing(
  places: readonly Place[],
  optionsOf: (index: number) => CreateNodeOptions = () => QUORUM,
): Promise<InProcessRing> {
  const ring = await InProcessRing.start(places, (at) => ({ ...CHANNEL, ...optionsOf(at) }));
  onTestFinished(() => ring.close());
  return ring;
}

const newPath = () => join(temporaryFolder(), "test.snapshot");

/** Returns the path of a new snapshot file. */
export async function exported(node: Node): Promise<string> {
  const path = newPath();
  await runSnapshot("export", path, "--node", `${HOST}:${node.address.port}`, ...PLAIN);
  return path;
}

export const importTo = ({ entropyAddress }: Node, path: string, ...flags: string[]) =>
  runSnapshot("import", path, "--to", `${HOST}:${entropyAddress!.port}`, ...PLAIN, ...flags);

/** Runs `task` when a stream has been applied, and is about to be read back. */
export function beforeReadBack(task: () => Promise<unknown>): void {
  const { ask: send } = CommandRunner.prototype;
  let done: Promise<unknown> | undefined;
  vi.spyOn(CommandRunner.prototype, "ask").mockImplementation(async function (
    this: CommandRunner,
    command,
  ) {
    if (command[1] === "CONSISTENCY") done ??= task();
    await done;
    return send.call(this, command);
  });
}

/** Returns the path of a new snapshot file with a stream for each list of pieces. */
export async function fileOf(...streams: (readonly Uint8Array[])[]): Promise<string> {
  const path = newPath();
  const seal = { cipher: undefined, headerBytes: 1024, bufferBytes: 16_384 };
  const writer = new SnapshotWriter(path, loadCodec(), seal);
  for (const pieces of streams) await writer.append(streamOf(pieces));
  writer.finish();
  return path;
}

/** Converts each stream of a file. */
export async function readFile<T>(path: string, read: (stream: StreamBytes) => Promise<T>) {
  const reader = new SnapshotReader(path, loadCodec(), { allowPlain: true });
  const results: T[] = [];
  try {
    for await (const stream of reader.streams()) results.push(await read(stream));
  } finally {
    reader.close();
  }
  return results;
}

export async function piecesOf(stream: StreamBytes): Promise<Uint8Array[]> {
  const pieces: Uint8Array[] = [];
  for await (const piece of stream.pieces()) pieces.push(piece);
  return pieces;
}
