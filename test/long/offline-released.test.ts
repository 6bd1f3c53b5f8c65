/** Offline pages and servers of the previous release work with those of this build, in virtual time. */
import { pathToFileURL } from "node:url";
import { expect, it, type TestContext } from "vitest";
import { type Build, read, Stage, THIS_BUILD } from "../unit/offline/stage.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";

async function previousBuild(context: TestContext): Promise<Build> {
  const main = pathToFileURL(releasedMain(context, PREVIOUS.release));
  const load = (path: string) => import(new URL(`../${path}.js`, main).href);
  const { loadModule } = await load("runtime/node/wasm/wasm-file");
  const paths = [
    "doors/served-node",
    "node-lifecycle/node",
    "runtime/node/all-commands",
    "offline/page",
    "offline/page-options",
  ];
  const modules = await Promise.all(paths.map(load));
  return Object.assign({ newKernel: () => loadModule("types") }, ...modules);
}

it.for(["server", "page"])(
  "a page follows large collections with a previous %s",
  async (old, context) => {
    const previous = await previousBuild(context);
    const stage = new Stage({}, old === "server" ? previous : THIS_BUILD);
    const browser = stage.browser();
    const items = Array.from({ length: 4000 }, (_, at) => `item-${at}`);
    stage.server("RPUSH", "a:list", ...items);
    stage.server("HSET", "a:hash", ...items);
    // The tabs share one store, so each also reads what the other release has written.
    const builds = old === "page" ? [previous, THIS_BUILD, previous] : [THIS_BUILD, THIS_BUILD];
    for (const [round, build] of builds.entries()) {
      stage.pageBuild = build;
      const { page } = await stage.online(browser);
      stage.server("LPUSH", "a:list", `theirs-${round}`);
      stage.server("HINCRBY", "a:hash", "counter", 1);
      await stage.run(page.execute(["RPUSH", "a:list", `mine-${round}`]));
      await stage.run(page.synced());
      expect(read(page, "LRANGE", "a:list", "0", "-1")).toEqual(
        stage.server("LRANGE", "a:list", 0, -1),
      );
      expect([read(page, "HGET", "a:hash", "counter"), read(page, "DBSIZE")]).toEqual([
        `${round + 1}`,
        2,
      ]);
      await stage.run(page.close());
    }
    expect(stage.dials).toBe(builds.length);
  },
);
