// Tests what createNode() does unless the application asks for something else.
import { existsSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished, vi } from "vitest";
import { built, FREE, PACKAGE, SECRET, Site, TEXT } from "../bucket/nodes.ts";
import { freePorts } from "../helpers/cluster-harness.ts";

it("opens no client port unless an option asks for one", async (context) => {
  const site = new Site(context);
  const member = { tokens: "0", dynListen: FREE, data: false } as const;
  for (const options of [{}, { dir: site.folder, diskReserve: "64kb" } as const, member]) {
    await using node = await built.createNode(options);
    expect(() => node.url).toThrow(expect.objectContaining({ code: "NOT_LISTENING" }));
  }
  await using node = await built.createNode({ port: 0 });
  expect(node.address.port).not.toBe(0);
});

it("lets an idle process exit, after it has stored the data", async (context) => {
  const site = new Site(context);
  const [main, options] = [site.path("app.mjs"), { data: site.path("data"), fsync: "no" } as const];
  writeFileSync(
    main,
    `import { createNode } from "${PACKAGE}";
    const node = await createNode(${JSON.stringify(options)});
    await node.execute(["BLPOP", "list", 0.05]);
    await node.set("last", "write");`,
  );
  const app = site.spawn([], { main });
  expect([(await app.ended).code, app.stdout, app.stderr]).toEqual([0, "", ""]);
  await using next = await built.createNode(options);
  expect(await next.get("last", TEXT)).toBe("write");
});

it("prints warnings to standard error, unless it has a logger or is silent", async () => {
  const printed = vi.spyOn(console, "error").mockReturnValue();
  const emitted = vi.spyOn(process, "emitWarning").mockReturnValue();
  onTestFinished(() => void vi.restoreAllMocks());
  const warn = vi.fn();
  const log = { debug() {}, info() {}, warn, error() {} };
  const outputs: number[] = [];
  for (const options of [{ logLevel: "silent" } as const, { log }, {}]) {
    await using node = await built.createNode({ ...options, statsToken: "unused" });
    await node.execute(["CONFIG", "SET", "list-compress-depth", "1"]);
    outputs.push(printed.mock.calls.length + emitted.mock.calls.length);
  }
  expect(outputs).toEqual([0, 0, 2]);
  expect(warn).toHaveBeenCalledTimes(2);
  expect(printed).toHaveBeenCalledWith(expect.stringMatching(/^Ringlet: .*list-compress-depth/));
});

it("refuses an undefined bucketKey before it writes to the bucket", async (context) => {
  const options = { bucket: new Site(context).urlOf("new"), bucketKey: undefined };
  const cluster = { discover: "127.0.0.1", bootstrap: false, data: false } as const;
  for (const start of [
    () => built.createNode(options),
    () => built.sharedNode(options),
    () => built.joinCluster({ ...options, secret: SECRET }),
    () => built.joinCluster({ ...options, ...cluster, secret: SECRET }),
  ]) {
    await expect(start()).rejects.toThrow("bucketKey: the key is undefined");
  }
  expect(existsSync(fileURLToPath(options.bucket))).toBe(false);
});

it("prints no warning when a member leaves its cluster", async () => {
  const printed = vi.spyOn(console, "error").mockReturnValue();
  onTestFinished(() => printed.mockRestore());
  const peers = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const start = (dynListen: string) =>
    built.createNode({ peers, dynListen, replicas: 1, strict: false, data: false });
  const [staying, leaving] = await Promise.all([start(peers[0]!), start(peers[1]!)]);
  onTestFinished(() => staying.close());
  await Promise.all([staying.ready(), leaving.ready()]);
  await leaving.leave();
  await expect.poll(() => staying.served.node.ring!.hub.sessions()).toEqual([]);
  expect(printed.mock.calls.join()).not.toContain("is down");
});
