// The protocol with real tables, a directory and encryption, in real time.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { Backup } from "../../../src/bucket/backup.ts";
import { Bucket } from "../../../src/bucket/bucket.ts";
import { openHome } from "../../../src/bucket/home.ts";
import { inspectBucket } from "../../../src/bucket/inspect.ts";
import { loadAt, writeRestored } from "../../../src/bucket/restore.ts";
import { archiveOfLoaded, type LoadedData } from "../../../src/bucket/table/table-loader.ts";
import { ServedNode } from "../../../src/doors/served-node.ts";
import { RingletNode } from "../../../src/node-lifecycle/node.ts";
import { nodeCommands } from "../../../src/runtime/node/all-commands.ts";
import { openBucket } from "../../../src/runtime/node/bucket/open-bucket.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { PROCESS_FACTS } from "../../../src/runtime/node/process-facts.ts";
import { archiveOf } from "../../../src/server/archived-values.ts";
import { TestClient } from "../server/node-under-test.ts";
import { loaderOf } from "./table/archived-node.ts";

const runtime = nodeRuntime;
const common = { writer: { description: "test" }, retentionMs: 86_400_000 };

async function bucketAt(path: string, key = "a key that is long enough for a bucket") {
  const url = pathToFileURL(path).href;
  return new Bucket({ ...(await openBucket({ url, key, environment: {} })), runtime });
}

function serve(loaded: LoadedData) {
  const node = new RingletNode({
    runtime,
    kernel: loaded.kernel,
    log: SILENT,
    settings: {},
    loaded,
  });
  const served = new ServedNode({ node, facts: PROCESS_FACTS, commands: nodeCommands });
  onTestFinished(() => served.close());
  const client = new TestClient("127.0.0.1:50000");
  served.accept(client, true);
  const run = async (line: string, reply: string) => {
    client.send(line.split(" "));
    let received = "";
    await expect.poll(() => (received += client.take()), { interval: 1 }).toBe(reply);
  };
  return { run, archive: () => archiveOf(served.dispatcher) };
}

async function homeIn(bucket: Bucket) {
  const loader = loaderOf(runtime);
  let node!: ReturnType<typeof serve>;
  const archive = () => (node = serve(loader.finish())).archive();
  const home = await openHome(bucket, { ...common, loaded: loader, archive, isSynchronous: true });
  onTestFinished(() => home.close());
  return { home, run: node.run };
}

it("undoes a flush in a backup, and continues with the restored data in a home", async () => {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-bucket-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const [source, target] = [await bucketAt(join(folder, "a")), await bucketAt(join(folder, "b"))];

  const { run, archive } = serve(loaderOf(runtime).finish());
  await run("RPUSH list a", ":1\r\n");
  const backup = new Backup(source, { ...common, dataset: "data", archive });
  onTestFinished(() => backup.close());
  await expect.poll(() => backup.state).toBe("current");
  await run("RPUSH list b", ":2\r\n");
  const marked = backup.markRestorePoint();
  await run("FLUSHALL", "+OK\r\n");
  expect(await backup.release()).toBe(true);
  expect(await inspectBucket(source)).toMatchObject({ isCurrent: true, damagedObjects: [] });

  const latest = loaderOf(runtime);
  await loadAt(source, latest);
  await serve(latest.finish()).run("DBSIZE", ":0\r\n");
  const loader = loaderOf(runtime);
  await loadAt(source, loader, { at: await marked });
  await writeRestored(target, archiveOfLoaded(loader.finish(), runtime).pages(), common);

  const first = await homeIn(target);
  await first.run("RPUSH list c", ":3\r\n");
  expect(await first.home.whenStored()).toBe(true);
  await first.run("RPUSH list d", ":4\r\n");
  expect(await first.home.release()).toBe("released");
  const wrongKey = await bucketAt(join(folder, "b"), "another key that is long enough for it");
  await expect(homeIn(wrongKey)).rejects.toMatchObject({ code: "BUCKET_KEY" });
  await (await homeIn(target)).run("LLEN list", ":4\r\n");
});
