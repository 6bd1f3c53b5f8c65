// Backups of Durable Objects in workerd: ring members, TLS, and data near the limits.
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, connect } from "node:net";
import { createServer } from "node:tls";
import { afterAll, expect, it, onTestFinished, type TestContext } from "vitest";
import { Authority, testDirectory } from "../system/helpers/certificates.ts";
import {
  addAllData,
  contentsOfFile,
  exported,
  newFile,
  run,
  snapshot,
  startWorker,
  status,
  stopWorkers,
} from "./object-backup/worker.ts";

afterAll(stopWorkers);

let shared: ReturnType<typeof startWorker> | undefined;
const worker = (context: TestContext) => (shared ??= startWorker(context));

it("a ring member imports, exports and reports its status", async (context) => {
  const url = `${(await worker(context)).origin}/member/0`;
  await expect.poll(() => run(url, ["DBSIZE"])).toBe(0);
  const { file, contents } = await exported(addAllData);
  expect(await snapshot("import", file, url)).toContain("created 1 of 1 search indexes");
  const backup = newFile();
  await snapshot("export", backup, url);
  expect(await contentsOfFile(backup)).toEqual(contents);
  await expect.poll(() => status([url])).toMatch(/^At risk: .* only one copy.*MEMBER/s);
});

it("https:// and wss:// verify the certificate of a proxy", async (context) => {
  const { port } = await worker(context);
  const authority = new Authority(testDirectory(), "ca");
  const { cert, key } = authority.issue("proxy");
  const proxy = createServer({ cert: readFileSync(cert), key: readFileSync(key) }, (outer) => {
    const inner = connect(port, "127.0.0.1");
    outer.on("error", () => inner.destroy());
    inner.on("error", () => outer.destroy());
    outer.pipe(inner).pipe(outer);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void proxy.close());
  await once(proxy, "listening");
  const place = `127.0.0.1:${(proxy.address() as AddressInfo).port}/secure/2`;
  const trust = ["--cacert", authority.file];
  const { file, contents } = await exported(addAllData);
  await expect(snapshot("import", file, `https://${place}`)).rejects.toThrow(
    /not trusted.*--cacert/,
  );
  await expect(status([`http://${place}`])).rejects.toThrow("If it uses TLS, use https://");
  await snapshot("import", file, `https://${place}`, ...trust);
  const backup = newFile();
  await snapshot("export", backup, `wss://${place}/client`, ...trust);
  expect(await contentsOfFile(backup)).toEqual(contents);
});

it("a value that is larger than a request body or a WebSocket message survives", async (context) => {
  const url = `${(await worker(context)).origin}/large/2`;
  const value = randomBytes(17 * 2 ** 20);
  const { file } = await exported(({ client }) => client.set("large", value));
  await snapshot("import", file, url);
  const backup = newFile();
  await snapshot("export", backup, url);
  expect(readFileSync(backup).includes(value)).toBe(true);
});

it("the export of a full object warns, and can be restored as it advises", async (context) => {
  const { origin } = await worker(context);
  const url = `${origin}/full/0`;
  await expect(async () => {
    for (let key = 0; ; key++) await run(url, ["SETRANGE", key, 200_000, "x"]);
  }).rejects.toThrow("OOM");
  expect(await status([url])).toMatch(/^Degraded.*nearly\sfull/s);
  const backup = newFile();
  expect(await snapshot("export", backup, url)).toContain("more shards or a higher ceilingBytes");
  await expect(snapshot("import", backup, `${origin}/same/0`)).rejects.toThrow(
    /ceilingBytes to at least "7\dmb"/,
  );
  for (const copy of [`${origin}/roomy/0`, `${origin}/copy/2`]) {
    await snapshot("import", backup, copy);
    expect(await run(copy, ["DBSIZE"])).toBe(await run(url, ["DBSIZE"]));
  }
});

it("an import writes nothing if the shards do not fit into their isolate", async (context) => {
  const url = `${(await startWorker(context, "48mb")).origin}/isolate/3`;
  const { file } = await exported(async ({ client }) => {
    for (let i = 0; i < 500; i++) await client.set(`key${i}`, Buffer.alloc(100_000));
  });
  await expect(snapshot("import", file, url)).rejects.toThrow(/DOES_NOT_FIT.*isolateMemoryBytes/);
  expect(await run(url, ["DBSIZE"])).toBe(0);
});
