// The entry points with the variables that Next.js sets. frameworks.breadth.test.ts runs Next.js itself.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { built, TEXT } from "../bucket/nodes.ts";
import { runRinglet } from "../helpers/harness.ts";
import { newFolder, pairOptions, startReady } from "./stopping-app.ts";

const SERVER = { NEXT_RUNTIME: "nodejs", NODE_ENV: "production" };

/** Runs a module that has the entry points and `options`. */
function run(code: string, options: object, env: Record<string, string>) {
  const main = `import { createNode, joinCluster, sharedNode } from "ringlet/node";
    const options = ${JSON.stringify(options)};
    ${code}`;
  return runRinglet([], { nodeFlags: ["--input-type=module", "--eval"], main, env });
}

it.for<[string, Record<string, string>, object]>([
  ["a build", { NEXT_PHASE: "phase-production-build" }, { secret: undefined }],
  ["a helper of next dev", { IS_NEXT_WORKER: "true", NODE_ENV: "development" }, {}],
  ["next dev without discover", { ...SERVER, NODE_ENV: "development" }, { discover: undefined }],
])("%s gets an empty node, and joins no cluster", async ([, env, changed]) => {
  const [first, second] = await pairOptions();
  await (await startReady(first)).set("key", "value");
  const data = join(newFolder(), "data");
  const code = `const node = await joinCluster(options);
    node.handleSignals();
    await node.ready();
    console.log(await node.get("key"), process.listenerCount("SIGTERM"));
    await node.close();`;
  const ending = await run(code, { ...second, data, ...changed }, env);
  expect(ending).toMatchObject({ code: 0, stdout: "undefined 0\n", stderr: "" });
  expect(existsSync(data)).toBe(false);
});

const MANUAL = { ...SERVER, NEXT_MANUAL_SIG_HANDLE: "true" };

it("a reload gets the same instance", async () => {
  const code = `const [node, again] = await Promise.all([1, 2].map(() => joinCluster({ ...options })));
    console.log(node === again, await joinCluster({ ...options, replicas: 5 }).catch(String));
    await node.close();`;
  const { stdout } = await run(code, (await pairOptions())[1], MANUAL);
  expect(stdout).toMatch(/^true .*replicas.*restart Next.js/);
});

it("without NEXT_MANUAL_SIG_HANDLE, only a production server with a handover is refused", async () => {
  const code = `const start = (one) =>
      joinCluster(one).then((node) => node.close()).then(() => "started", ({ code }) => code);
    for (const one of options) console.log(await start(one));
    process.env.NODE_ENV = "development";
    console.log(await start({ ...options[0], dynListen: "127.0.0.1:0" }));`;
  const [, cluster] = await pairOptions();
  const home = { bucket: pathToFileURL(newFolder()).href, secret: cluster.secret };
  const { stdout } = await run(code, [cluster, home, { data: newFolder() }], SERVER);
  expect(stdout).toBe("NEXT_SIGNALS\nNEXT_SIGNALS\nstarted\nstarted\n");
});

/** Gets SIGTERM during a request, which then writes to `node`. */
const STOPPED_REQUEST = `import { createServer } from "node:http";
    import { setTimeout as sleep } from "node:timers/promises";
    const server = createServer(async (_, response) => {
      process.kill(process.pid, "SIGTERM");
      while (server.listening) await sleep(10);
      await sleep(200);
      console.log(await node.execute(["INCR", "visits"]));
      response.end();
    });
    server.listen(0, "127.0.0.1", () => fetch("http://127.0.0.1:" + server.address().port));`;

it("with NEXT_MANUAL_SIG_HANDLE, an open request finishes before the instance closes", async () => {
  const code = `const node = await joinCluster(options);
    node.handleSignals(undefined, { timeoutMs: 60000, shutdownTimeoutMs: 40000 });
    ${STOPPED_REQUEST}`;
  const ending = await run(code, { data: newFolder() }, MANUAL);
  expect(ending).toMatchObject({ code: 0, stdout: "1\n", stderr: "" });
});

const withBucket = () =>
  ({ listen: false, logLevel: "error", bucket: pathToFileURL(newFolder()).href }) as const;

it("with NEXT_MANUAL_SIG_HANDLE, a standalone home stores the write of an open request", async () => {
  const options = { ...withBucket(), bucketSync: "everysec" } as const;
  const code = `const node = await createNode(options); ${STOPPED_REQUEST}`;
  expect(await run(code, options, MANUAL)).toMatchObject({ stdout: "1\n", stderr: "" });
  const next = await built.createNode(options);
  expect(await next.get("visits", TEXT).finally(next.close)).toBe("1");
});

it("a home and a backup each warn once without NEXT_MANUAL_SIG_HANDLE", async () => {
  const code = `const { home, backup } = options;
    const nodes = await Promise.all([createNode(home), createNode(home), sharedNode(backup)]);
    for (const node of nodes) await node.close();`;
  const options = { home: withBucket(), backup: { ...withBucket(), data: newFolder() } };
  const { stderr } = await run(code, options, SERVER);
  expect(stderr.match(/Set NEXT_MANUAL_SIG_HANDLE=true/g)).toHaveLength(2);
});

it("only a production server needs the bucket of createNode()", async () => {
  const code = `for (const env of [{}, { NODE_ENV: "development" }, { NODE_ENV: "production", NEXT_PHASE: "phase-production-build" }]) {
      Object.assign(process.env, env);
      await createNode(options).then((node) => node.close()).then(() => "started", ({ code }) => code).then(console.log);
    }`;
  const { stdout } = await run(code, { listen: false, bucketSync: "always" }, SERVER);
  expect(stdout).toBe("BAD_SETTING\nstarted\nstarted\n");
});
