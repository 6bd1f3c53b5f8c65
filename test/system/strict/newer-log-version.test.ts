// A data directory whose strict databases have switched to a log version of a later release.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { expect, it } from "vitest";
import { LATEST_LOG_VERSION } from "../../../src/base/log-version.ts";
import { SILENT } from "../../../src/base/logger.ts";
import { HEAD } from "../../../src/strict/disk/records.ts";
import { encodeVersion } from "../../../src/strict/log/entry.ts";
import { built } from "../bucket/nodes.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";

/** Rewrites the version entries in a log file, and the checksums of its records. */
function changeVersion(path: string, from: number, to: number): void {
  const file = readFileSync(path);
  const entry = encodeVersion(0, { index: 0, digest: 0 }, from);
  const start = Buffer.of(entry.length, 0, 0, 0, entry[0]!);
  for (let at = HEAD.length; at + 8 <= file.length && file.readUInt32LE(at) > 0;) {
    const body = file.subarray(at + 8, at + 8 + file.readUInt32LE(at));
    const found = body.indexOf(start);
    if (found !== -1 && body[found + entry.length] === from) body[found + entry.length] = to;
    file.writeUInt32LE(crc32(body), at + 4);
    at += 8 + body.length;
  }
  writeFileSync(path, file);
}

it("stops the start with DATA_NEWER, and keeps the data", async () => {
  const data = temporaryFolder();
  const start = (more = {}) =>
    built.createNode({ data, strict: "all", listen: false, log: SILENT, ...more });
  const first = await start();
  await first.set("key", "value");
  await first.close();
  const log = join(data, readdirSync(data).find((name) => name.startsWith("strict-log-"))!);

  changeVersion(log, LATEST_LOG_VERSION, LATEST_LOG_VERSION + 1);
  for (const acceptDataLoss of [false, true]) {
    await expect(start({ acceptDataLoss }).then((node) => node.close())).rejects.toMatchObject({
      code: "DATA_NEWER",
      message: expect.stringContaining(`log version ${LATEST_LOG_VERSION + 1}`),
    });
  }
  changeVersion(log, LATEST_LOG_VERSION + 1, LATEST_LOG_VERSION);
  const last = await start();
  expect(await last.get("key", { as: "text" }).finally(last.close)).toBe("value");
});
