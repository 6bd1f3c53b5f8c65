// Nodes in the test's process that write to a real bucket, for the tests of `ringlet bucket`.
import { onTestFinished } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { Backup } from "../../../src/bucket/backup.ts";
import { Bucket, type BucketParts } from "../../../src/bucket/bucket.ts";
import { openHome } from "../../../src/bucket/home.ts";
import type { LoadedData } from "../../../src/bucket/table/table-loader.ts";
import { ServedNode } from "../../../src/doors/served-node.ts";
import { RingletNode } from "../../../src/node-lifecycle/node.ts";
import { nodeCommands, redisValues } from "../../../src/runtime/node/all-commands.ts";
import { openBucket } from "../../../src/runtime/node/bucket/open-bucket.ts";
import { tcpTransport } from "../../../src/runtime/node/net/tcp-transport.ts";
import { nodeRuntime as runtime } from "../../../src/runtime/node/node-runtime.ts";
import { PROCESS_FACTS } from "../../../src/runtime/node/process-facts.ts";
import { archiveOf, restoreValues } from "../../../src/server/archived-values.ts";
import { usersOf } from "../../../src/server/users/users.ts";
import { loaderOf } from "../../unit/bucket/table/archived-node.ts";
import { clientOf } from "../proxy-mode/redis-ring.ts";
import { ENVIRONMENT } from "./s3-servers.ts";

const COMMON = { writer: { description: "web-1 (pid 7)" }, retentionMs: 86_400_000 };

export async function bucketAt(url: string, key?: string, sizes?: BucketParts["sizes"]) {
  const opened = await openBucket({ url, key, environment: ENVIRONMENT });
  onTestFinished(() => opened.close());
  return new Bucket({ ...opened, runtime, sizes });
}

async function serve(loaded: LoadedData) {
  const { kernel, values } = loaded;
  const node = new RingletNode({ runtime, kernel, log: SILENT, settings: {}, loaded });
  node.store.valueFormat = redisValues;
  const served = new ServedNode({ node, facts: PROCESS_FACTS, commands: nodeCommands });
  onTestFinished(() => served.close());
  const { dispatcher } = served;
  await usersOf(dispatcher).open(await restoreValues(dispatcher, values));
  const address = { host: "127.0.0.1", port: 0 };
  const listener = await served.listen((accept) => tcpTransport().listen(address, accept));
  return { client: clientOf(listener), archive: () => archiveOf(dispatcher, values) };
}

/** Starts a node whose home is the bucket. It uploads each change at once. */
export async function homeIn(bucket: Bucket) {
  const loader = loaderOf(runtime);
  let node!: Awaited<ReturnType<typeof serve>>;
  const archive = async () => (node = await serve(loader.finish())).archive();
  const home = await openHome(bucket, { ...COMMON, loaded: loader, archive, isSynchronous: true });
  onTestFinished(() => home.close());
  return { home, client: node.client };
}

/** Starts an empty node, and returns a function that begins a term of its backup. */
export async function backedUpIn(bucket: Bucket) {
  const { client, archive } = await serve(loaderOf(runtime).finish());
  const begin = () => {
    const backup = new Backup(bucket, { ...COMMON, dataset: "data", archive });
    onTestFinished(() => backup.close());
    return backup;
  };
  return { client, begin };
}
