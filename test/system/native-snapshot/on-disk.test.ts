// Tests that a node with a data directory has stored a snapshot when it acknowledges it.
import { cpSync, lstatSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { channelNode } from "./channel-nodes.ts";

it("writes a snapshot to the data directory before it acknowledges it", async () => {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-snapshot-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const [data, afterKill] = [join(folder, "data"), join(folder, "copy")];
  const [sender, receiver] = [await channelNode(), await channelNode({ data })];
  await sender.ask("SET", "k", "v");
  expect(await sender.send(receiver.entropyPort)).toMatchObject({ applied: 1 });
  cpSync(data, afterKill, { recursive: true, filter: (path) => !lstatSync(path).isSocket() });
  expect(await (await channelNode({ data: afterKill })).text("k")).toBe("v");
});
