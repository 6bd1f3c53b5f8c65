// Release 0.8.0 would fold the databases above 15 into lower ones, so it must refuse data with one.
import { join } from "node:path";
import { expect, it } from "vitest";
import { breadth } from "../breadth.ts";
import { healthOf, Site } from "../system/bucket/nodes.ts";
import { run, start } from "../system/databases/nodes.ts";
import { places, planMembers } from "../system/helpers/cluster-harness.ts";
import { runRinglet, startNode } from "../system/helpers/harness.ts";
import { temporaryFolder } from "../system/helpers/restartable-server.ts";
import { until } from "../system/helpers/until.ts";
import { runSnapshot } from "../system/migration/servers.ts";
import { REFUSES_DIRECTORY, releasedMain } from "./package/released.ts";

const RELEASE = "23ea5052";
const SERVE = ["serve", "--listen", "127.0.0.1:0"];
const MORE = ["--databases", "256"];
const PLAIN = ["--entropy-allow-plain", "yes"];
/** Commands that name or span higher databases, and store nothing there. */
const UNUSED = "select 201; get k; dbsize; flushall; select 9; set k low";

it("opens a directory until the first use of a higher database", async (context) => {
  const main = releasedMain(context, RELEASE);
  const data = ["--data", temporaryFolder()];
  async function runAndKill(script: string, program?: string) {
    const node = await startNode({ flags: [...data, ...MORE], main: program });
    const replies = await run(node, script);
    await node.stop("SIGKILL");
    return replies.at(-1);
  }
  await runAndKill(UNUSED);
  expect(await runAndKill("select 9; get k", main)).toBe("$3 low");
  await runAndKill("select 201; flushdb");
  expect((await runRinglet([...SERVE, ...data], { main })).stderr).toMatch(REFUSES_DIRECTORY);
});

it.for(breadth(["home"], ["home", "backup"]))(
  "reads a %s until the first use of a higher database",
  async (role, context) => {
    const main = releasedMain(context, RELEASE);
    const site = new Site(context);
    const data = role === "backup" ? site.path("data") : undefined;
    async function restoreAfter(script: string) {
      const node = await site.node({ data, listen: "127.0.0.1:0", databases: 256 });
      await until(async () => /^Healthy/.test(await healthOf(node)));
      await run(node.address, script);
      await node.close();
      const copy = site.urlOf(`copy ${script.length}`);
      return await runRinglet(["bucket", "restore", site.url, "--to", copy], { main });
    }
    expect((await restoreAfter(UNUSED)).stdout).toMatch(/Restored 1 key .*Verified against/s);
    expect((await restoreAfter("select 201; set k high")).stderr).toMatch(/release.*in format 3/);
  },
);

it("imports a snapshot unless it has a higher database", async (context) => {
  const main = releasedMain(context, RELEASE);
  const channel = { entropyListen: "127.0.0.1:0", entropyAllowPlain: true };
  const [source] = await start(1, { ...channel, databases: 256 });
  const [{ peers }] = (await planMembers({ places: places(1) })) as [{ peers: number }];
  const to = `127.0.0.1:${peers}`;
  const old = await startNode({ flags: ["--entropy-listen", to, ...PLAIN], main });
  async function exportAfter(script: string) {
    const path = join(temporaryFolder(), "records.snapshot");
    await run(source!.address, script);
    await runSnapshot("export", path, "--node", `127.0.0.1:${source!.address.port}`, ...PLAIN);
    return ["import", path, "--to", to, ...PLAIN];
  }
  const withHigh = await exportAfter("set other v; select 201; set k high");
  expect((await runRinglet(["snapshot", ...withHigh], { main })).code).not.toBe(0);
  await expect(runSnapshot(...withHigh)).rejects.toThrow();
  expect((await run(old, "info keyspace"))[0]).not.toContain("keys=");
  const withoutHigh = await exportAfter(UNUSED);
  expect((await runRinglet(["snapshot", ...withoutHigh], { main })).code).toBe(0);
  expect(await run(old, "select 9; get k")).toEqual(["+OK", "$3 low"]);
});
