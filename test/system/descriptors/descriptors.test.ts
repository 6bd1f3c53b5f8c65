// A node survives leaked connections, a shortage of file descriptors, and failures of accept(), of
// name lookups and of its output. descriptors.breadth.test.ts has the other modes and runtimes.
import { expect, it } from "vitest";
import { requireNode } from "../../long/package/runtimes.ts";
import { startNode } from "../helpers/harness.ts";
import { serveInProcess } from "../helpers/in-process.ts";
import {
  accepts,
  blockLog,
  exhaustApplication,
  exhaustServer,
  failLookups,
  leakToEveryListener,
  serveExplicitMaximum,
} from "./scenarios.ts";

it("a server lowers maxclients, and keeps descriptors for files and probes", () =>
  leakToEveryListener());

it("a server shrinks its reserves for an explicit maxclients", () => serveExplicitMaximum());

it("a server works without free descriptors, and after a failed accept()", async () => {
  const node = await exhaustServer();
  await node.inject("accept ENOBUFS 1");
  expect([await accepts(node.port), await accepts(node.port)]).toEqual([false, true]);
});

it("an embedded node loads its code after a shortage, although Node.js 20 caches failed imports", (context) =>
  exhaustApplication({ node: requireNode(context, 20), nodeFlags: [] }));

it("a server serves while its log is blocked or closed", async () =>
  blockLog(await startNode(), "stderr", "closed"));

it("a proxy reserves descriptors for its backend, and reconnects after a failed lookup", async () => {
  const node = await failLookups((await serveInProcess()).port, ["EAI_AGAIN"], 1);
  expect(node.stderr).toContain("maxclients was lowered from 10000 to 64");
});
