// Every mode stores its data in an installation that has no optional packages and has run no scripts.
import { execFile } from "node:child_process";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { senderTo } from "../system/helpers/full-node.ts";
import { startNode } from "../system/helpers/harness.ts";
import { newDirectory } from "../system/helpers/killed-under-load.ts";
import { type InstalledPackage, installWithoutOptional } from "./package/installed.ts";
import { EXPECTED, READS } from "./package/released-data.ts";
import { restoreFixture } from "./package/stored-fixtures.ts";

let installed: Pick<InstalledPackage, "folder" | "remove">;
beforeAll(() => {
  installed = installWithoutOptional();
});
afterAll(() => installed?.remove());

const MEMBER = ["--datacenter", "dc", "--rack", "r1", "--tokens", "0"];

async function serve(flags: readonly string[]) {
  const peer = flags.includes("--rack") ? ["--dyn-listen", `127.0.0.1:${await freePorts(1)}`] : [];
  const main = join(installed.folder, "node_modules/ringlet/dist/cli/main.js");
  const node = await startNode({ main, flags: [...flags, ...peer] });
  return { send: await senderTo(node), stop: () => node.stop() };
}

it("the installation has no native addon", () => {
  const files = readdirSync(installed.folder, { recursive: true, encoding: "utf8" });
  expect(files.filter((name) => /\.node$|node_modules.lmdb$/.test(name))).toEqual([]);
});

it.for([
  { mode: "a standalone node", flags: [] },
  { mode: "a server with --members", flags: ["--members", "2"] },
])("$mode has its data after a restart", async ({ flags }) => {
  const data = await newDirectory();
  for (const starts of ["1", "2"]) {
    const { send, stop } = await serve(["--data", data, ...flags]);
    expect(await send([["INCR", "starts"]])).toEqual([starts]);
    await stop();
  }
});

it.for([
  { mode: "ring", flags: MEMBER },
  { mode: "strict", flags: [...MEMBER, "--strict", "all"] },
])("a $mode member converts its LMDB database, and accepts writes", async ({ mode, flags }) => {
  const data = await newDirectory();
  restoreFixture("51df7e8f", mode, data);
  const { send } = await serve(["--data", data, ...flags]);
  expect(await send([...READS, ["INCR", "starts"]])).toEqual([...EXPECTED, "1"]);
  expect(readdirSync(data)).toContain("ringlet.records");
});

it("an embedded member has its data after a restart", async () => {
  const program = `
    import { createNode } from "ringlet/node";
    const cluster = { rack: "r1", tokens: "0", listen: "127.0.0.1:0" };
    for (const _ of [1, 2]) {
      const node = await createNode({ cluster, data: "data" });
      await node.ready();
      console.log(String(await node.execute(["INCR", "starts"])));
      await node.close();
    }`;
  const cwd = installed.folder;
  writeFileSync(join(cwd, "embedded.mjs"), program);
  const { stdout } = await promisify(execFile)(process.execPath, ["embedded.mjs"], { cwd });
  expect(stdout).toBe("1\n2\n");
});
