// Several processes want the same home. test/unit/bucket/precedence.test.ts has the variants.
import { setTimeout as sleep } from "node:timers/promises";
import { describe, it } from "vitest";
import { until } from "../helpers/until.ts";
import { Site, TEXT } from "./nodes.ts";

describe.concurrent("a home", () => {
  it("returns to a new deployment that was paused", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const old = await site.node({ bucketTakeover: true });
    const next = site.serve(["--bucket-takeover", "yes"]);
    await next.port();
    next.process.kill("SIGSTOP");
    await old.ready();
    await old.set("key", "value");
    next.process.kill("SIGCONT");
    await next.find(/has taken over the bucket.*is now the writer/s);
    expect(await (await next.client()).get("key")).toBe("value");
    await expect(old.get("key")).rejects.toMatchObject({ code: "NOT_READY" });
  });

  it("is not taken by a node without the secret while its instance restarts", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const production = await site.instance();
    await production.set("key", "value");
    const [lines, cancel] = [[] as string[], new AbortController()];
    const laptop = site.node({ signal: cancel.signal }, lines);
    await until(() => lines.join().includes("is in use by"));
    await production.close();
    // A waiting node reads the log twice a second.
    expect(await Promise.race([laptop, sleep(2000, "waits")])).toBe("waits");
    expect(await (await site.instance()).get("key", TEXT)).toBe("value");
    expect(lines.filter((line) => line.includes("This node has no secret"))).toHaveLength(1);
    cancel.abort(new Error("cancelled"));
    await expect(laptop).rejects.toThrow("cancelled");
  });
});
