// Nodes with more than 16 databases, and data for them.
import { expect, onTestFinished } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { RawClient } from "../differential/raw-client.ts";
import { type Contents, differences, readContents } from "../moves/checker.ts";
import { ALL_TYPES, adding, COLLECTIONS, range, writeSamples } from "../moves/samples.ts";
import { type StrictOptions, startNodes } from "../strict/targets.ts";

interface Server {
  readonly port: number;
}

export async function start(members: number, options: StrictOptions): Promise<Node[]> {
  const nodes = await startNodes(members, options);
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  return nodes;
}

/** Sends commands that are separated by semicolons, and returns each reply on one line. */
export async function run({ port }: Server, script: string): Promise<string[]> {
  const client = await RawClient.connect({ host: "127.0.0.1", port, noDelay: true });
  const wordsOf = (line: string) =>
    line.match(/"[^"]*"|\S+/g)!.map((word) => word.replaceAll('"', ""));
  try {
    const replies = await client.send(script.split("; ").map(wordsOf));
    return replies.map((reply) => reply.replaceAll("\r\n", " ").trim());
  } finally {
    client.close();
  }
}

/** 201 has the lower four bits of 9, and 96 looks like the flags of a staging key. */
const USED = [0, 9, 16, 96, 201, 255];

export const contentsOf = (server: Server): Promise<Contents> => readContents(server, USED);

/** Writes all types to database 201, and keys with the same names to others. Returns the contents. */
export async function fill(server: Server): Promise<Contents> {
  const elements = range(600).map(String);
  const large = COLLECTIONS.map((type) => ({ key: type, commands: adding(type, type, elements) }));
  const high = [...ALL_TYPES.filter(({ database }) => database === 0), ...large];
  const others = USED.flatMap((database) =>
    ["list", "string"].map((key) => ({ database, key, commands: [["SET", key, database]] })),
  );
  const names = await writeSamples(server, [
    ...others.filter(({ database }) => database !== 201),
    ...high.map((sample) => ({ ...sample, database: 201 })),
  ]);
  const contents = await contentsOf(server);
  expect([...contents.keys()].sort()).toEqual(names.sort());
  return contents;
}

export async function expectContents(server: Server, expected: Contents): Promise<void> {
  expect(differences(expected, await contentsOf(server))).toEqual({});
}
