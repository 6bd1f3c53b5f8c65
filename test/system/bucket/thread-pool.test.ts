// Uploads while the application occupies every thread of libuv's pool.
import { createHook } from "node:async_hooks";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, read, writeSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { openBucket } from "../../../src/runtime/node/bucket/open-bucket.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { ENVIRONMENT } from "./s3-servers.ts";

function fillThreadPool(): void {
  const path = join(testDirectory(), "pipe");
  execFileSync("mkfifo", [path]);
  const pipe = openSync(path, "r+");
  const length = Number(process.env.UV_THREADPOOL_SIZE ?? 4);
  const reads = Array.from({ length }, () => promisify(read)(pipe, Buffer.alloc(1), 0, 1, null));
  onTestFinished(async () => {
    writeSync(pipe, Buffer.alloc(length));
    await Promise.all(reads);
    closeSync(pipe);
  });
}

it("compresses, signs and connects with a full thread pool, and queues one lookup", async () => {
  const server = createServer((request, response) => {
    request
      .resume()
      .on("end", () => response.writeHead(200, { etag: "1", connection: "close" }).end());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const url = `s3://shop?endpoint=http://localhost:${(server.address() as AddressInfo).port}`;
  const { store, sealer } = await openBucket({ url, environment: ENVIRONMENT });
  await store.put("first", new Uint8Array(1));

  fillThreadPool();
  const started: string[] = [];
  const hook = createHook({ init: (_, type) => started.push(type) }).enable();
  onTestFinished(() => void hook.disable());
  const sealed = await sealer.seal("a", [new Uint8Array(100_000)]);
  expect(sealed.length).toBeLessThan(10_000);
  const long = await sealer.seal("b", [new Uint8Array(2_000_000)]);
  expect((await sealer.open("b", long)).length).toBe(2_000_000);
  await Promise.all(Array.from({ length: 8 }, () => store.put("a", sealed)));
  expect(started.filter((type) => type === "GETADDRINFOREQWRAP")).toHaveLength(1);
});
