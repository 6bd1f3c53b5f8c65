// Native snapshots that an earlier release has written, or that the previous release imports.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../src/runtime/node/create-node.ts";
import { run, start } from "../system/databases/nodes.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { startNode } from "../system/helpers/harness.ts";
import { temporaryFolder } from "../system/helpers/restartable-server.ts";
import { contentsOf } from "../system/migration/contents.ts";
import { connect, HOST, runSnapshot } from "../system/migration/servers.ts";
import { writeSlicedKeys } from "../system/native-snapshot/sliced-keys.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";
import { restoreFixture } from "./package/stored-fixtures.ts";

const PLAIN = ["--entropy-allow-plain", "yes"];

// A ring of release 0.6.0 writes other keys between the slices of a collection.
it("imports whole collections from the snapshot file of a released ring", async () => {
  const folder = temporaryFolder();
  const path = join(folder, "ring.snapshot");
  restoreFixture("9d506c69", "snapshot", folder);
  const reference = await createNode({ listen: `${HOST}:0` });
  onTestFinished(() => reference.close());
  const expected = connect(reference.address.port);
  await writeSlicedKeys(expected);
  const contents = await contentsOf(expected);

  for (const options of [{}, { strict: "all" }]) {
    const channel = { entropyListen: `${HOST}:0`, entropyAllowPlain: true };
    const node = await createNode({ listen: `${HOST}:0`, ...channel, ...options });
    onTestFinished(() => node.close());
    await node.ready();
    const to = `${HOST}:${node.entropyAddress!.port}`;
    // Each key becomes one record.
    expect(await runSnapshot("import", path, "--to", to, ...PLAIN)).toContain(
      `imported ${Object.keys(contents).length} records`,
    );
    expect(await contentsOf(connect(node.address.port))).toEqual(contents);
  }
});

it("the previous release imports snapshots, which have version 6 only with a higher database", async (context) => {
  const main = releasedMain(context, PREVIOUS.release);
  const channel = { entropyListen: `${HOST}:0`, entropyAllowPlain: true };
  const [source] = await start(1, { ...channel, databases: 256 });
  const to = `${HOST}:${(await freePorts(1))[0]}`;
  const flags = ["--entropy-listen", to, ...PLAIN, "--databases", "256"];
  const old = await startNode({ flags, main });
  for (const [database, version] of [
    [9, 4],
    [201, 6],
  ] as const) {
    const path = join(temporaryFolder(), "records.snapshot");
    await run(source!.address, `select 202; get k; select ${database}; set k value`);
    await runSnapshot("export", path, "--node", `${HOST}:${source!.address.port}`, ...PLAIN);
    expect(readFileSync(path, "latin1")).toContain(`RINGLET${String.fromCharCode(version)}`);
    await runSnapshot("import", path, "--to", to, ...PLAIN);
    expect(await run(old, `select ${database}; get k`)).toEqual(["+OK", "$5 value"]);
  }
});
