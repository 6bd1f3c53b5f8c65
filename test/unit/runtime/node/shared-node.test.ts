/** sharedNode() across reloads of modules, and in the helper processes of Next.js. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { createNode, sharedNode } from "../../../../src/runtime/node/exports.ts";

afterEach(() => void vi.unstubAllEnvs());

it("returns one node per name, also to a reloaded copy of the module", async () => {
  const options = () => ({ listen: { port: 0 }, maxmemory: "10mb", shutdown: () => {} });
  const [first, concurrent] = await Promise.all([sharedNode(options()), sharedNode(options())]);
  onTestFinished(first.close);
  expect(concurrent).toBe(first);
  const reloaded = await import("../../../../src/runtime/node/shared-node.ts?reloaded");
  expect(reloaded.sharedNode).not.toBe(sharedNode);
  expect(await reloaded.sharedNode(options())).toBe(first);
  await using other = await sharedNode(options(), "other");
  expect(other).not.toBe(first);
});

it("reports options that differ from those of the running node", async () => {
  await using _node = await sharedNode({ listen: false, maxmemory: "10mb" });
  for (const changed of [{ maxmemory: "20mb" }, {}]) {
    await expect(sharedNode({ listen: false, ...changed })).rejects.toThrow(
      /^maxmemory: the shared node "default" is already running .* restart the process/,
    );
  }
});

it("starts a new node after a failed start, and after close()", async () => {
  await expect(sharedNode({ maxmemory: "lots" })).rejects.toMatchObject({ code: "BAD_SETTING" });
  const first = await sharedNode({ listen: false });
  await first.close();
  await using second = await sharedNode({ listen: false });
  expect(await second.execute(["PING"])).toBe("PONG");
});

it("leaves the data directory to the server in the helper processes of Next.js", async () => {
  const data = mkdtempSync(join(tmpdir(), "ringlet-shared-"));
  onTestFinished(() => rmSync(data, { recursive: true }));
  const options = { listen: false, data } as const;
  await using server = await createNode(options);
  await server.set("key", "value");
  vi.stubEnv("IS_NEXT_WORKER", "true");
  await expect(sharedNode(options)).rejects.toMatchObject({ code: "DATA_IN_USE" });
  await expect(createNode(options)).rejects.toThrow("use sharedNode() instead of createNode()");
  for (const [name, value] of [
    ["NEXT_PHASE", "phase-production-build"],
    ["NODE_ENV", "development"],
  ] as const) {
    vi.stubEnv("NEXT_PHASE", undefined);
    vi.stubEnv(name, value);
    await using helper = await sharedNode({ ...options, as: "text" });
    expect(await helper.get("key")).toBeUndefined();
    expect(await helper.execute(["ECHO", "text"])).toBe("text");
  }
});
