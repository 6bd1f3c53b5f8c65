// Tests that a data directory from the release before manifests and checksums opens completely, and
// is checksummed from then on.
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, it, onTestFinished } from "vitest";
import { defineCell, defineMap } from "../../../src/collections/collections.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";

const FIXTURE = new URL("../../fixtures/data-folder-4dfb69c.json", import.meta.url);

/** The directory as it was. */
async function oldFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "ringlet-old-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const { files } = JSON.parse(readFileSync(FIXTURE, "utf8")) as { files: Record<string, string> };
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(folder, name), gunzipSync(Buffer.from(text, "base64")));
  }
  return folder;
}

async function start(dataFolder: string): Promise<Node> {
  const node = await createNode({ listen: { host: "127.0.0.1", port: 0 }, data: dataFolder });
  onTestFinished(() => node.close());
  return node;
}

async function contentOf(node: Node) {
  const text = (bytes: Uint8Array | undefined) => bytes && new TextDecoder().decode(bytes);
  const map = await defineMap<string, number>({ name: "map", type: "t" }).reader(node);
  const cell = await defineCell<string>({ name: "cell", type: "t" }).reader(node);
  return {
    keys: await node.execute(["DBSIZE"]),
    some: await Promise.all(
      ["key0", "key1", "key39"].map(async (key) => text(await node.get(key))),
    ),
    hash: await node.execute(["HLEN", "hash"]),
    map: Array.from({ length: 10 }, (_, i) => map.get(`k${i}`)),
    cell: cell.value,
  };
}

const CONTENT = {
  keys: 40,
  some: ["changed", undefined, "value39"],
  hash: 2,
  cell: "last",
  map: Array.from({ length: 10 }, (_, i) => 110 + i),
};

it("a directory of release 4dfb69c opens repeatedly with all its data, and later damage is detected", async () => {
  const folder = await oldFolder();
  for (let time = 0; time < 2; time++) {
    const node = await start(folder);
    expect(await contentOf(node)).toEqual(CONTENT);
    await node.close();
  }
  const [last] = readdirSync(folder)
    .filter((name) => /^changes-\d+$/.test(name))
    .sort()
    .reverse();
  writeFileSync(join(folder, last!), "");
  await expect(start(folder)).rejects.toMatchObject({ code: "DATA_CORRUPT" });
});
