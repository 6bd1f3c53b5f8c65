// A bucket has the lowest format that describes its data, by which a release refuses what it cannot read.
import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { EnvelopeSealer } from "../../../src/runtime/node/bucket/envelope-sealer.ts";
import { run } from "../databases/nodes.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { FREE, healthOf, Site } from "./nodes.ts";

/** Commands that name or span higher databases, and store nothing there. */
const UNUSED = "select 201; get k; dbsize; flushall; select 9; set k low";

it.for(["home", "backup"])(
  "a %s and its restored copy get a newer format with the first filter and the first higher database",
  async (role, context) => {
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
    const steps = [UNUSED, "bf.add filter a", "select 201; set k high"];
    for (const [index, script] of steps.entries()) {
      const node = await site.node({ data, listen: FREE, databases: 256 });
      await until(async () => /^Healthy/.test(await healthOf(node)));
      await run(node.address, script);
      await node.close();
      const copy = `copy ${index}`;
      await runInProcess(["bucket", "restore", site.url, "--to", site.urlOf(copy)]);
      expect([await formatOf("my bucket"), await formatOf(copy)]).toEqual([index + 1, index + 1]);
    }
  },
);
