/** The backup of a nearly full node fits into an empty one, or its export names a restore that works. */

import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { breadth } from "../../breadth.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { connect, exportFrom, HOST, importInto, runSnapshot } from "../migration/servers.ts";

const MIB = 2 ** 20;
const CEILING_BYTES = 40 * MIB;
const PLAIN = ["--entropy-allow-plain", "yes"];

async function start(options: CreateNodeOptions) {
  const node = await createNode(
    orInMemory({
      listen: `${HOST}:0`,
      entropyListen: `${HOST}:0`,
      entropyAllowPlain: true,
      ceilingBytes: CEILING_BYTES,
      ...options,
    }),
  );
  onTestFinished(() => node.close());
  await node.ready();
  const endpoint = connect(node.address.port);
  const to = `${HOST}:${node.entropyAddress!.port}`;
  const take = (path: string) =>
    path.endsWith(".rdb")
      ? importInto(endpoint, path)
      : runSnapshot("import", path, "--to", to, ...PLAIN);
  return { ...endpoint, take };
}

/** Returns the number of values that were written, which is lower if the node is full. */
async function fill({ client }: Awaited<ReturnType<typeof start>>, count: number, bytes: number) {
  const value = Buffer.alloc(bytes, "v");
  for (let at = 0; at < count; at++) {
    if ((await client.set(`key:${at}`, value).catch(String)) !== "OK") return at;
  }
  return count;
}

describe.each([
  ["an RDB file", "dump.rdb", [], {}],
  ["a native snapshot", "all.snapshot", PLAIN, {}],
  ...breadth([], [["a command snapshot", "all.snapshot", PLAIN, { entropyFormat: "commands" }]]),
] as [string, string, string[], CreateNodeOptions][])("%s", (_, name, flags, format) => {
  const modes: [string, CreateNodeOptions, number][] = [
    ["a strict node", { strict: "all" }, 25],
    ["a standalone node", {}, 29],
  ];
  const some = breadth([modes[name === "dump.rdb" ? 0 : 1]!], modes);

  it.each(some)("of %s above 80% of its capacity fits", async (_, mode, mebibytes) => {
    const options = { ...mode, ...format };
    const [source, target] = [await start(options), await start(options)];
    const path = join(temporaryFolder(), name);
    const count = await fill(source, mebibytes * 8, 130_000);
    expect(await exportFrom(source, path, ...flags)).not.toContain("warning");
    await target.take(path);
    expect([count, await target.client.dbsize()]).toEqual([mebibytes * 8, String(count)]);
  });

  it("with values that waste pages is refused before any write, and fits the advised ceiling", async () => {
    const [source, target] = [await start(format), await start(format)];
    const path = join(temporaryFolder(), name);
    const count = await fill(source, 1000, 265_000);
    const summary = await exportFrom(source, path, ...flags);
    await expect(target.take(path)).rejects.toThrow(/higher --memory-ceiling/);
    expect(await target.client.dbsize()).toBe("0");
    const advised = /warning: .* Restore it into nodes with --memory-ceiling (\d+)mb/.exec(summary);
    const larger = await start({ ceilingBytes: Number(advised![1]) * MIB });
    await larger.take(path);
    expect(await larger.client.dbsize()).toBe(String(count));
  });
});

it("the export of a node at --maxmemory advises a limit that fits", async () => {
  const source = await start({ maxMemoryBytes: 4 * MIB });
  const path = join(temporaryFolder(), "dump.rdb");
  const count = await fill(source, 1000, 20_000);
  const advised = /Restore it into nodes with --maxmemory (\d+)mb$/.exec(
    await exportFrom(source, path),
  );
  const target = await start({ maxMemoryBytes: Number(advised![1]) * MIB });
  await importInto(target, path);
  expect(await target.client.dbsize()).toBe(String(count));
});
