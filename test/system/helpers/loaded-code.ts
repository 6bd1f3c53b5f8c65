// Starts a standalone node from the built package, and reports which code it loads.
import { execFile } from "node:child_process";
import { promisify } from "node:util";

const LIB = new URL("../../../dist/lib/", import.meta.url);

export interface LoadedFile {
  readonly url: string;
  readonly characters: number;
}

export interface LoadedCode {
  /** The files of this package and of others that are loaded when the node is ready. */
  readonly atStart: readonly LoadedFile[];
  /** The files of this package that clients add when they connect and run common commands. */
  readonly byClients: readonly LoadedFile[];
  /** The files of this package that a less common command adds. */
  readonly byRareCommand: readonly LoadedFile[];
}

export async function loadedCode(): Promise<LoadedCode> {
  const args = ["--input-type=module", "--eval", PROGRAM];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: LIB });
  return JSON.parse(stdout);
}

export function charactersOf(files: readonly LoadedFile[]): number {
  return files.reduce((sum, { characters }) => sum + characters, 0);
}

const PROGRAM = `
  import { Session } from "node:inspector";
  const session = new Session();
  session.connect();
  session.post("Debugger.enable");
  const files = [];
  session.on("Debugger.scriptParsed", ({ params }) => {
    files.push({ url: params.url, characters: params.length });
  });
  const take = (prefix) => files.splice(0).filter(({ url }) => url.startsWith(prefix));
  const { createNode } = await import("${LIB}node.js");
  const node = await createNode({ listen: "127.0.0.1:0" });
  const atStart = take("file:");
  const { createClient } = await import("redis");
  const client = await createClient({ url: node.url }).connect();
  await client.flushAll();
  await client.set("a", "b");
  const { Redis } = await import("ioredis");
  const other = new Redis(node.url);
  await other.get("a");
  const byClients = take("${LIB}");
  await client.lcs("a", "none");
  console.log(JSON.stringify({ atStart, byClients, byRareCommand: take("${LIB}") }));
  other.disconnect();
  await client.close();
  await node.close();
`;
