// A strict cluster imports restored data by its own time, and not by the clock of its leader.
import { expect, it } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { runRinglet } from "../helpers/harness.ts";
import { Site } from "./nodes.ts";

it("imports live keys and fields although the leader's clock is an hour ahead", async (context) => {
  const site = new Site(context);
  const first = await site.node();
  const fill = "for i = 1, 1001 do redis.call('XADD', KEYS[1], '*', 'f', i) end";
  await first.execute(["EVAL", fill, 1, "stream"]);
  for (const command of [
    "EXPIRE stream 600",
    "SET lock 1 EX 600",
    "HSET hash field 1",
    "HEXPIRE hash 600 FIELDS 1 field",
  ]) {
    await first.execute(command.split(" "));
  }
  await first.close();
  const bucket = site.urlOf("new");
  expect((await runRinglet(["bucket", "restore", site.url, "--to", bucket])).code).toBe(0);

  const realNow = Date.now;
  context.onTestFinished(() => {
    Date.now = realNow;
  });
  const info = (text: string) => {
    if (text.startsWith("The bucket holds restored data")) Date.now = () => realNow() + 3_600_000;
  };
  const log = { ...SILENT, info };
  const node = await site.node({ strict: "all", data: site.path("data"), bucket, log });
  await node.ready();
  expect(Date.now).not.toBe(realNow);
  expect(await node.execute(["EXISTS", "lock", "hash", "stream"])).toBe(3);
});
