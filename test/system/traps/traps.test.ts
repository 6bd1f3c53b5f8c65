// After a trap in the kernel a node stops serving, stores nothing more, and reports KERNEL_TRAP.
// Runs alone, because sweep.mjs waits for fixed times.
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { describe, expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { CHILD_FLAGS } from "../../v8-flags.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { senderTo } from "../helpers/full-node.ts";
import { type RunOptions, runRinglet, startNode } from "../helpers/harness.ts";
import { serveInProcess } from "../helpers/in-process.ts";
import { newDirectory } from "../helpers/killed-under-load.ts";

const script = (name: string) => fileURLToPath(new URL(name, import.meta.url));

/** Makes the kernel trap when the export `name` is given the text "poison". */
const trapIn = (name: string): RunOptions => ({
  nodeFlags: ["--import", script("inject.mjs")],
  env: { TRAP_ON: "poison", TRAP_IN: name },
});

it.for([
  { mode: "standalone", runs: breadth(6, 400) },
  { mode: "strict", runs: breadth(2, 400) },
  { mode: "ring", runs: breadth(1, 60) },
])(
  "an embedded $mode node closes wherever its kernel traps, and the process keeps running",
  { timeout: 300_000 },
  async ({ mode, runs }) => {
    const ports = (await freePorts(3)).map(String);
    const args = [script("sweep.mjs"), mode, "1", String(runs), await newDirectory(), ...ports];
    const result = JSON.parse(
      (await promisify(execFile)(process.execPath, [...CHILD_FLAGS, ...args])).stdout,
    );
    expect(result.faults).toEqual([]);
    expect(result.runs).toBeGreaterThanOrEqual(Math.min(runs, 50));
  },
);

describe("ringlet serve", () => {
  it("exits, and stores nothing of the transaction that trapped", async () => {
    const flags = ["--data", await newDirectory(), "--fsync", "always"];
    const node = await startNode({ flags, ...trapIn("hostFind") });
    const send = await senderTo(node);
    await send([["SET", "before", "1"]]);
    await expect(
      send([["MULTI"], ["SET", "during", "1"], ["LCS", "poison", "other"], ["EXEC"]]),
    ).rejects.toThrow();
    const { code, stdout, stderr } = await node.ended;
    expect(code).toBe(1);
    expect(stdout + stderr).toContain("KERNEL_TRAP");
    const read = await senderTo(await serveInProcess({ flags }));
    expect(
      await read([
        ["GET", "before"],
        ["EXISTS", "during"],
      ]),
    ).toEqual(["1", "0"]);
  });

  it("names a stored entry that traps at the start, and skips only that with --accept-data-loss", async () => {
    const flags = ["--data", await newDirectory(), "--fsync", "always"];
    const first = await serveInProcess({ flags });
    const send = await senderTo(first);
    for (const key of ["before", "poison", "after"]) await send([["SET", key, "1"]]);
    await first.stop();
    const run = trapIn("restoreFrames");
    expect(await runRinglet(["serve", "--listen", "127.0.0.1:0", ...flags], run)).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(
        /trapped.*entry at byte \d+ of .*changes-00000001.*--accept-data-loss/s,
      ),
    });
    const read = await senderTo(
      await startNode({ flags: [...flags, "--accept-data-loss", "yes"], ...run }),
    );
    expect(await read([["MGET", "before", "poison", "after"]])).toEqual(["1,,1"]);
  });

  it("names a strict log entry that traps, and skips it permanently after a start with --accept-data-loss", async () => {
    const flags = ["--data", await newDirectory(), "--strict", "all"];
    const first = await serveInProcess({ flags });
    const send = await senderTo(first);
    for (const key of ["before", "poison", "after"]) await send([["SET", key, "1"]]);
    await first.stop();
    const run = trapIn("feed");
    const { code, stdout, stderr } = await runRinglet(
      ["serve", "--listen", "127.0.0.1:0", ...flags],
      run,
    );
    expect(code).toBeGreaterThan(0);
    expect(stdout + stderr).toMatch(/KERNEL_TRAP.*entry \d+ of the strict log.*--accept-data-loss/);
    for (const more of [["--accept-data-loss", "yes"], []]) {
      const node = await startNode({ flags: [...flags, ...more], ...run });
      const read = await senderTo(node);
      expect(await read([["MGET", "before", "after"], ["DBSIZE"]])).toEqual(["1,1", "2"]);
      await node.stop();
    }
  });
});
