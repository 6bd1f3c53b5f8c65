// A bucket is always written in format 3, which releases before 0.9.0 refuse.
import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { EnvelopeSealer } from "../../../src/runtime/node/bucket/envelope-sealer.ts";
import { run } from "../databases/nodes.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { FREE, healthOf, Site } from "./nodes.ts";

it.for(["home", "backup"])("a %s and its restored copy have format 3", async (role, context) => {
  const site = new Site(context);
  const data = role === "backup" ? site.path("data") : undefined;
  /** Returns the format of the newest record, with which its contents begin. */
  const formatOf = async (bucket: string) => {
    const name = `log/${readdirSync(site.path(`${bucket}/log`))
      .sort()
      .at(-1)}`;
    const sealed = readFileSync(site.path(`${bucket}/${name}`));
    const contents = await new EnvelopeSealer(site.url, undefined).open(name, sealed);
    return Buffer.from(contents).readUInt16LE(0);
  };
  const node = await site.node({ data, listen: FREE });
  await until(async () => /^Healthy/.test(await healthOf(node)));
  await run(node.address, "set k v");
  await node.close();
  await runInProcess(["bucket", "restore", site.url, "--to", site.urlOf("copy")]);
  expect([await formatOf("my bucket"), await formatOf("copy")]).toEqual([3, 3]);
});
