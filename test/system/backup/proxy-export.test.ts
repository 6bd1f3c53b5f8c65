/** The RDB export of a node in proxy mode, whose backend has neither digests nor DUMPPART. */

import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, type TestContext, vi } from "vitest";
import { NodeConnection } from "../../../src/backup/rdb/node-connection.ts";
import { RdbWriter } from "../../../src/backup/rdb/rdb-writer.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { relayTo, replacingOnce } from "../migration/relay.ts";
import { exportFrom, HOST, runLines, startServer, startStandalone } from "../migration/servers.ts";

const MIB = 1024 * 1024;
const EXPIRY = "4000000000123";

async function startProxy(context: TestContext) {
  const backend = await startServer(context, "redis-server", temporaryFolder());
  const node = await startStandalone({ backend: { address: `${HOST}:${backend.port}` } });
  const dir = temporaryFolder();
  onTestFinished(() => void vi.restoreAllMocks());
  return { backend, node, dir, path: join(dir, "dump.rdb") };
}

it("writes a large value as it arrives, and says that nothing is verified", async (context) => {
  const { backend, node, dir, path } = await startProxy(context);
  const value = randomBytes(5 * MIB);
  await backend.client.set("large", value, "PXAT", EXPIRY);
  await backend.client.xadd("stream", "1-1", "field", value);
  await runLines(backend, "SET small 1");
  const whole = vi.spyOn(RdbWriter.prototype, "largeKey");
  expect(await exportFrom(node, path)).toMatch(
    /^exported 3 keys .*; not verified: the keys are in a backend$/,
  );
  // A stream is examined as a whole.
  expect(whole.mock.calls.map(([, key]) => Buffer.from(key).toString())).toEqual(["stream"]);
  const { client } = await startServer(context, "redis-server", dir);
  expect((await client.getBuffer("large"))!.equals(value)).toBe(true);
  expect(await client.pexpiretime("large")).toBe(EXPIRY);
  expect((await client.xrangeBuffer("stream", "-", "+"))[0]![1][1]!.equals(value)).toBe(true);
});

it("fails if a large value arrives damaged", async (context) => {
  const { backend, node, path } = await startProxy(context);
  await backend.client.set("large", Buffer.concat([Buffer.from("value-1"), randomBytes(5 * MIB)]));
  const relay = await relayTo(node, { replies: replacingOnce("value-1", "value-2") });
  await expect(exportFrom(relay, path)).rejects.toThrow("nothing was written");
  expect(existsSync(path)).toBe(false);
});

it("fails if the node falls silent", async (context) => {
  const { backend, node, path } = await startProxy(context);
  await runLines(backend, "SET a value-1");
  vi.spyOn(NodeConnection.prototype, "maxSilenceMs", "get").mockReturnValue(600);
  const relay = await relayTo(node, { replies: (text) => (text.includes("value-1") ? "" : text) });
  await expect(exportFrom(relay, path)).rejects.toThrow("it has sent nothing for 0.6 seconds");
  expect([existsSync(path), existsSync(`${path}.part`)]).toEqual([false, false]);
});
