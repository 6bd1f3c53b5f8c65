// Fails the file calls of shards, a home, a new node and embedded members.
// Runs alone, because it kills processes.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { freePorts } from "../helpers/cluster-harness.ts";
import { startRinglet } from "../helpers/harness.ts";
import { Machines } from "./machines.ts";
import { except, testUnderLoad } from "./scenarios.ts";

testUnderLoad("shards", ["descriptors", "sync"]);
testUnderLoad("home", except("readdir", "stat"));

it("a failed write during the very first start leaves a usable directory", async () => {
  let skip = 0;
  for (let isHit = true; isHit; skip++) {
    const machines = await Machines.plan("sole strict");
    isHit = await machines.failAtStart({ kinds: ["write"], code: "EIO", skip });
    await machines.kill();
  }
  expect(skip).toBeGreaterThan(3);
});

it("embedded members keep serving while their application has used up all descriptors", async () => {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-leak-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const application = startRinglet([folder, ...(await freePorts(3)).map(String)], {
    node: "sh",
    nodeFlags: ["-c", 'ulimit -n 1024; exec "$0" "$@"', process.execPath],
    main: fileURLToPath(new URL("leaking-application.mjs", import.meta.url)),
  });
  onTestFinished(() => void application.process.kill("SIGKILL"));
  const { code, stdout, stderr } = await application.ended;
  expect(code, stderr).toBe(0);
  const { written, found } = JSON.parse(stdout);
  expect(found).toEqual([written, written, written]);
});
