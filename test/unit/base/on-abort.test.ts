// Operations that share an AbortSignal must not make Node.js warn of a memory leak.
import { getEventListeners } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { expect, it, onTestFinished, vi } from "vitest";
import { offAbort, onAbort } from "../../../src/base/on-abort.ts";
import { probeRecovery } from "../../../src/bucket/probe.ts";
import { DirectoryStore } from "../../../src/runtime/node/bucket/directory-store.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";

const listenersOf = (signal: AbortSignal) => getEventListeners(signal, "abort").length;

it("calls the remaining listeners in order, and leaves nothing on an idle signal", () => {
  const controller = new AbortController();
  const { signal } = controller;
  const called: string[] = [];
  const [a, b, c] = ["a", "b", "c"].map((name) => () => void called.push(name));
  onAbort(signal, a!);
  offAbort(signal, a!);
  expect([listenersOf(signal), Object.keys(signal)]).toEqual([0, []]);
  for (const listener of [a, b, c]) onAbort(signal, listener!);
  offAbort(signal, b!);
  controller.abort();
  expect(called).toEqual(["a", "c"]);
});

it("concurrent calls share one listener, and are all aborted", async () => {
  const node = await createNode({ listen: false, logLevel: "error" });
  onTestFinished(() => node.close());
  const controller = new AbortController();
  const { signal } = controller;
  const reads = Array.from({ length: 20 }, () => node.get("key", { signal }));
  expect(listenersOf(signal)).toBeLessThanOrEqual(1);
  await Promise.all(reads);
  expect(listenersOf(signal)).toBe(0);
  const pops = Array.from({ length: 20 }, () => node.execute(["BLPOP", "jobs", 0], { signal }));
  expect(listenersOf(signal)).toBe(1);
  controller.abort();
  const codes = await Promise.all(pops.map((pop) => pop.catch(({ code }) => code)));
  expect(new Set(codes)).toEqual(new Set(["ABORTED"]));
});

it("the requests of a bucket's probe share one listener", async () => {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const { signal } = new AbortController();
  const add = vi.spyOn(signal, "addEventListener");
  const probed = probeRecovery(
    new DirectoryStore({ kind: "directory", url: pathToFileURL(folder).href, path: folder }, false),
    nodeRuntime,
    signal,
  );
  expect(add).toHaveBeenCalledTimes(1);
  expect(await probed).toBeUndefined();
});

it("no code that receives an application's or a bucket's signal adds a listener of its own", () => {
  const root = fileURLToPath(new URL("../../../src", import.meta.url));
  const folders =
    "adapters base bucket client collections edge group local offline runtime/node/bucket";
  const found = folders.split(" ").flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".ts"))
      .filter((name) =>
        readFileSync(join(root, folder, name), "utf8").includes('Listener("abort"'),
      ),
  );
  expect(found).toEqual(["on-abort.ts"]);
});
