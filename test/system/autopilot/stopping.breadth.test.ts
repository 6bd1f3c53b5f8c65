// Repeats the main cases of stopping.test.ts in the other runtimes.
import { describe, expect, it, type TestContext } from "vitest";
import { inBun, inDeno, NODE_RIGHTS, requireNode } from "../../long/package/runtimes.ts";
import type { RunOptions } from "../helpers/harness.ts";
import { expectTakenOver, keepSignalling, newFolder, startPair } from "./stopping-app.ts";

describe.each<[string, (context: TestContext) => RunOptions]>([
  ["Deno", (context) => inDeno(context, newFolder(), NODE_RIGHTS)],
  ["Bun", inBun],
  ["Node.js 26", (context) => ({ node: requireNode(context, 26) })],
])("in %s", (_, runtime) => {
  it("hands over despite repeated signals and a shutdown that hangs", async (context) => {
    const limits = { shutdownTimeoutMs: 1300 };
    const { app, standby } = await startPair({ shutdown: "hangs", limits }, runtime(context));
    expect(await keepSignalling(app)).toMatchObject({ code: 0 });
    await expectTakenOver(standby);
  });

  it("hands over without handleSignals()", async (context) => {
    const { app, standby } = await startPair({ shutdown: "unhandled" }, runtime(context));
    app.process.kill("SIGTERM");
    await app.ended;
    await expectTakenOver(standby);
  });

  it.for(["exits", "own handler"] as const)(
    "reports a missing handover (%s)",
    async (shutdown, context) => {
      const { app } = await startPair({ shutdown }, runtime(context));
      app.process.kill("SIGTERM");
      const { code, stderr } = await app.ended;
      expect(stderr).toContain("exiting without a handover");
      expect(code).not.toBe(0);
    },
  );
});
