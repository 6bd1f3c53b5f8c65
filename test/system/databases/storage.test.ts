// Databases above 15 in data directories and buckets.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { healthOf, Site } from "../bucket/nodes.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { expectContents, fill, run, start } from "./nodes.ts";

const listen = "127.0.0.1:0";

it("a new directory has version 9, which allows every database", async () => {
  const data = temporaryFolder();
  await start(1, { data });
  expect(readFileSync(join(data, "manifest"), "utf8")).toContain('"version":9');
});

it.each([{}, { strict: "all" }])("a node with %j restarts with all types", async (options) => {
  const given = { ...options, data: temporaryFolder(), databases: 256 };
  const [first] = await start(1, given);
  const contents = await fill(first!.address);
  await run(first!.address, "select 96; ft.create i schema t tag; swapdb 9 201; swapdb 201 9");
  await first!.close();
  const [second] = await start(1, given);
  await expectContents(second!.address, contents);
  await run(second!.address, "bgrewriteaof");
  await until(async () =>
    /aof_rewrite_in_progress:0/.test((await run(second!.address, "info"))[0]!),
  );
  await second!.close();
  const [third] = await start(1, given);
  await expectContents(third!.address, contents);
  expect(await run(third!.address, "select 96; ft._list")).toEqual(["+OK", "*1 $1 i"]);
});

it.each(["set k v", "ft.create i schema t tag"])(
  "a start with too few databases fails until they are empty: %s",
  async (use) => {
    const data = temporaryFolder();
    const [first] = await start(1, { data, databases: 64 });
    await run(first!.address, `set low v; select 40; ${use}`);
    await first!.close();
    await expect(createNode({ listen, data, databases: 40 })).rejects.toMatchObject({
      code: "DATA_DATABASES",
      message: expect.stringMatching(/uses database 40.*at least 41/),
    });
    const [second] = await start(1, { data, databases: 41 });
    await run(second!.address, "select 40; flushdb");
    await second!.close();
    const [third] = await start(1, { data });
    expect(await run(third!.address, "get low; select 16")).toEqual([
      "$1 v",
      expect.stringMatching(/out of range/),
    ]);
  },
);

it.for([
  { role: "home", options: {} },
  { role: "strict backup", options: { strict: "all", data: "data" } },
])("a $role is restored with all types", async ({ options }, context) => {
  const site = new Site(context);
  const data = options.data && site.path(options.data);
  const node = await site.node({ ...options, data, listen, databases: 256 });
  await until(async () => /^Healthy/.test(await healthOf(node)));
  const contents = await fill(node.address);
  await node.close();
  const copy = site.urlOf("copy");
  const restored = await runInProcess(["bucket", "restore", site.url, "--to", copy]);
  expect(restored.stdout).toContain("Verified against the writer's digest");
  await expect(site.node({ bucket: copy })).rejects.toMatchObject({ code: "DATA_DATABASES" });
  await expectContents(
    (await site.node({ bucket: copy, listen, databases: 256 })).address,
    contents,
  );
});
