/** Where servers and embedded nodes store their data if nothing names a directory. */
import { mkdirSync, readdirSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { built, FREE, SECRET } from "../bucket/nodes.ts";
import { freePorts } from "../helpers/free-ports.ts";
import { startNode } from "../helpers/harness.ts";
import { loggerInto } from "../helpers/in-process.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { clientOf } from "../members/machine.ts";

const BOTH_REMEDIES = /--data <path> to store the data elsewhere, or --save "" to hold it/;

async function inNewDirectory() {
  const [port, other] = await freePorts(2);
  const run = { cwd: realpathSync(temporaryFolder()), hasDefaultStorage: true };
  return {
    cwd: run.cwd,
    start: () => startNode({ ...run, flags: ["--listen", `127.0.0.1:${port}`] }),
    refusal: async (...flags: string[]) =>
      (await runInProcess(["serve", "--port", `${other}`, ...flags], run)).stderr,
  };
}

describe("ringlet serve", () => {
  it("has its keys after a restart, and shares its directory with no second server", async () => {
    const { cwd, start, refusal } = await inNewDirectory();
    const first = await start();
    await clientOf(first).mset("order", "paid", "other", "open");
    expect(await refusal()).toMatch(new RegExp(`is in use by .*${BOTH_REMEDIES.source}`));
    await first.stop();
    const second = await start();
    expect(second.stdout).toContain(`data in ${join(cwd, "ringlet")}, 2 keys loaded.`);
    expect(await clientOf(second).get("order")).toBe("paid");
    expect(readdirSync(cwd)).toEqual(["ringlet"]);
  });

  it("points out a dump.rdb that it has not loaded, until it has keys", async () => {
    const { cwd, start } = await inNewDirectory();
    writeFileSync(join(cwd, "dump.rdb"), "");
    const first = await start();
    await clientOf(first).set("order", "paid");
    await first.stop();
    expect(first.stderr).toContain("ringlet snapshot import dump.rdb");
    const second = await start();
    await second.stop();
    expect(second.stderr).not.toContain("dump.rdb");
  });

  it("refuses an empty --join", async () => {
    const { refusal } = await inNewDirectory();
    expect(await refusal("--join", "")).toContain("--join is empty");
  });

  it("names both remedies if it cannot use its directory", async () => {
    const [blocked, foreign] = [await inNewDirectory(), await inNewDirectory()];
    writeFileSync(join(blocked.cwd, "ringlet"), "");
    expect(await blocked.refusal()).toMatch(BOTH_REMEDIES);
    mkdirSync(join(foreign.cwd, "ringlet", "src"), { recursive: true });
    expect(await foreign.refusal()).toMatch(BOTH_REMEDIES);
    expect(await foreign.refusal("--dir", ".")).toContain('or --save "" --appendonly no to hold');
    expect(await foreign.refusal("--data", "ringlet")).not.toContain("--save");
  });
});

describe("an embedded node", () => {
  const member = { listen: false, cluster: { tokens: "0", listen: FREE } } as const;
  const instance = {
    discover: () => [],
    secret: SECRET,
    bootstrap: false,
    dynListen: FREE,
  } as const;

  it("needs a choice of storage in a cluster", async () => {
    const refusal = { code: "BAD_SETTING", message: expect.stringContaining("data: false") };
    await expect(built.createNode(member)).rejects.toMatchObject(refusal);
    await expect(built.joinCluster(instance)).rejects.toMatchObject(refusal);
    for (const choice of [{ data: false }, { save: "" }] as const) {
      await using node = await built.createNode({ ...member, ...choice });
      expect(await node.execute(["INFO", "persistence"], { as: "text" })).toContain(
        "aof_enabled:0",
      );
      await (await built.joinCluster({ ...instance, ...choice })).close({ timeoutMs: 0 });
    }
  });

  const EMPTY = [
    { data: "" },
    { data: undefined },
    { dir: undefined },
    { bucket: "" },
    { bucket: undefined, data: false },
  ] as const;

  it.for(EMPTY)("refuses the missing path or URL in %o", async (options) => {
    const started = built.createNode({ listen: false, ...options });
    await expect(started).rejects.toThrow(/^(data|dir|bucket): .* is empty or undefined/);
  });

  it.for([
    { NEXT_PHASE: "phase-production-build" },
    { NEXT_RUNTIME: "nodejs", NODE_ENV: "development" },
  ])("starts without its path or URL under Next.js with %o", async (variables) => {
    onTestFinished(() => void vi.unstubAllEnvs());
    for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
    for (const options of EMPTY) {
      await using node = await built.createNode({ listen: false, log: loggerInto([]), ...options });
      expect(await node.execute(["INCR", "runs"])).toBe(1);
    }
  });

  it.for([{}, { strict: "all" }])("logs its directory and its keys with %o", async (mode) => {
    const data = temporaryFolder();
    const options = { listen: false, data, diskReserve: "64kb", ...mode } as const;
    // A strict node becomes ready before or after it has applied its last entries.
    for (let keys = 0; keys < 8; keys++) {
      const lines: string[] = [];
      await using node = await built.createNode({ ...options, log: loggerInto(lines) });
      await expect
        .poll(() => lines.map((line) => JSON.parse(line)))
        .toContainEqual({ level: "info", msg: "The data directory is loaded.", data, keys });
      await node.set(`key ${keys}`, "value");
    }
  });
});
