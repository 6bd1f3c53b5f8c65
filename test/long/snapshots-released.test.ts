// A ring of release 0.6.0 writes other keys between the slices of a collection in its snapshots.
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../src/runtime/node/create-node.ts";
import { places, startCluster } from "../system/helpers/cluster-harness.ts";
import { temporaryFolder } from "../system/helpers/restartable-server.ts";
import { contentsOf } from "../system/migration/contents.ts";
import { connect, exportFrom, HOST, runSnapshot } from "../system/migration/servers.ts";
import { STREAM_BYTES, writeSlicedKeys } from "../system/native-snapshot/sliced-keys.ts";
import { releasedMain } from "./package/released.ts";
import { storeAs } from "./package/stored-fixtures.ts";

const PLAIN = ["--entropy-allow-plain", "yes"];

it("imports whole collections from the snapshot file of a released ring", async (context) => {
  const folder = temporaryFolder();
  const path = join(folder, "ring.snapshot");
  await storeAs("9d506c69", "snapshot", folder, async () => {
    const main = releasedMain(context, "9d506c69");
    const cluster = await startCluster({
      places: places(2),
      flags: [...PLAIN, "--entropy-listen", `${HOST}:0`, "--entropy-stream", `${STREAM_BYTES}`],
      runOf: () => ({ main }),
    });
    await cluster.ready();
    const source = connect(cluster.members[0]!.port);
    await writeSlicedKeys(source);
    await cluster.equal();
    await exportFrom(source, path, ...PLAIN);
  });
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
