// Tests a node whose data directory is deleted, moved or replaced while it runs.
import { cpSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";

const contentsOf = (folder: string) =>
  readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), "hex")]);

describe.each([{}, { strict: "all" }])("a standalone node with %j", (options) => {
  async function start() {
    const root = mkdtempSync(join(tmpdir(), "ringlet-lost-"));
    const [data, other] = [join(root, "data"), join(root, "other")];
    const listen = `127.0.0.1:${(await freePorts(1))[0]}`;
    const errors: string[] = [];
    const log = { debug() {}, info() {}, warn() {}, error: (text: string) => errors.push(text) };
    const node = await createNode({ ...options, data, log, listen, diskReserve: "64kb" });
    onTestFinished(async () => {
      await node.close();
      rmSync(root, { recursive: true, force: true });
    });
    const run = (line: string) => node.execute(line.split(" "), { as: "text" }).catch(String);
    expect([await run("SET key value"), await run("SAVE")]).toEqual(["OK", "OK"]);
    return { node, data, other, listen, errors, run };
  }

  it("confirms nothing after the deletion, and lets the operator export the data", async () => {
    const { node, data, other, listen, errors, run } = await start();
    rmSync(data, { recursive: true });
    expect(await run("WAITAOF 1 0 0")).toEqual([0, 0]);
    expect(await run("SAVE")).toContain("writing to the disk failed");
    await expect.poll(() => errors.join()).toContain("ringlet snapshot export");
    expect((await node.health()).status).toBe("degraded");
    for (const write of ["SET key new", "DEL key", "EVAL redis.call('SET','key',1) 0"]) {
      expect(await run(write)).toContain("deleted, moved or replaced");
    }
    expect(await run("GET key")).toBe("value");
    await runRinglet(["snapshot", "export", other, "--node", listen]);
    expect(readFileSync(other, "latin1")).toContain("value");
    await node.close();
    expect(errors.at(-1)).toContain("stops without its data directory");
  });

  it("leaves a copy that has replaced the directory unchanged", async () => {
    const { node, data, other, run } = await start();
    cpSync(data, other, { recursive: true, filter: (path) => !/\.lock-|\.sock$/.test(path) });
    const before = contentsOf(other);
    rmSync(data, { recursive: true });
    renameSync(other, data);
    expect(await run("SAVE")).toContain("writing to the disk failed");
    await run("BGREWRITEAOF");
    await node.close();
    expect(contentsOf(data)).toEqual(before);
  });

  it("notices a move while idle, and accepts writes when the directory is back", async () => {
    const { node, data, other, errors, run } = await start();
    renameSync(data, other);
    await expect.poll(() => errors.join()).toContain("move it back");
    renameSync(other, data);
    await expect.poll(async () => (await node.health()).status).toBe("healthy");
    expect([await run("SET key new"), await run("SAVE")]).toEqual(["OK", "OK"]);
  });
});
