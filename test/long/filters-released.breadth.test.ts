// Release 0.6.0 has no Bloom filters, and must refuse directories and buckets that contain one.
import { expect, it } from "vitest";
import { healthOf, Site } from "../system/bucket/nodes.ts";
import { senderTo } from "../system/helpers/full-node.ts";
import { runRinglet, startNode } from "../system/helpers/harness.ts";
import { newDirectory } from "../system/helpers/killed-under-load.ts";
import { runInProcess } from "../system/helpers/run-in-process.ts";
import { until } from "../system/helpers/until.ts";
import { REFUSES_DIRECTORY, releasedMain } from "./package/released.ts";

const RELEASE = "9d506c69";
const SERVE = ["serve", "--listen", "127.0.0.1:0"];

it("opens a standalone directory that it has created, until its first filter", async (context) => {
  const main = releasedMain(context, RELEASE);
  const flags = ["--data", await newDirectory()];
  async function runAndKill(command: string[], program?: string) {
    const node = await startNode({ flags, main: program });
    const [reply] = await (await senderTo(node))([command]);
    await node.stop("SIGKILL");
    return reply;
  }
  await runAndKill(["PING"], main);
  await runAndKill(["JSON.SET", "json", "$", "7"]);
  expect(await runAndKill(["JSON.GET", "json"], main)).toBe("7");
  await runAndKill(["BF.ADD", "filter", "a"]);
  expect((await runRinglet([...SERVE, ...flags], { main })).stderr).toMatch(REFUSES_DIRECTORY);
  expect(await runAndKill(["BF.EXISTS", "filter", "a"])).toBe("1");
});

it.for(["home", "backup"])(
  "refuses a %s with a filter, and its restored copy",
  async (role, context) => {
    const main = releasedMain(context, RELEASE);
    const site = new Site(context);
    const node = await site.node({ data: role === "backup" ? site.path("data") : undefined });
    await until(async () => /^Healthy/.test(await healthOf(node)));
    await node.execute(["BF.ADD", "filter", "a"]);
    await node.close();
    const copy = site.urlOf("copy");
    const restore = ["bucket", "restore", site.url, "--to", copy];
    const expectRefused = async (args: string[]) =>
      expect((await runRinglet(args, { main })).stderr).toMatch(/later release.*in format 2/);

    await expectRefused(role === "home" ? [...SERVE, "--bucket", site.url] : restore);
    expect(await runInProcess(restore)).toMatchObject({ code: 0 });
    await expectRefused([...SERVE, "--bucket", copy]);
    expect(await (await site.node({ bucket: copy })).execute(["BF.CARD", "filter"])).toBe(1);
  },
);
