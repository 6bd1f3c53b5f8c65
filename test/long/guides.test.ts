// Runs the code blocks of the guides for BullMQ, sessions, buckets and bundlers against the real packages.
import { readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { expect, it, type TestContext } from "vitest";
import { breadth } from "../breadth.ts";
import { blocksOf, PageShell } from "../system/helpers/page-shell.ts";
import { requirePackages, requireProgram } from "../system/helpers/programs.ts";
import { until } from "../system/helpers/until.ts";

/** Returns a shell in an empty project that has Ringlet and test/packages/<name>. */
function projectWith(context: TestContext, name: string): PageShell {
  const packages = join(requirePackages(context, name), "node_modules");
  const shell = new PageShell(requireProgram(context, "redis-cli"));
  const installed = join(shell.folder, "node_modules");
  const present = readdirSync(installed);
  for (const entry of readdirSync(packages).filter((entry) => !present.includes(entry))) {
    symlinkSync(join(packages, entry), join(installed, entry));
  }
  return shell;
}

/** Runs an example, and checks that it prints exactly what the comments after console.log() say. */
async function expectDocumentedOutput(shell: PageShell, example: string): Promise<void> {
  const lines = [...example.matchAll(/^console\.log.*; \/\/ (.*)$/gm)].map(([, line]) => line);
  expect(lines).not.toEqual([]);
  expect((await shell.program(example)).trimEnd().split("\n")).toEqual(lines);
}

it("docs/features/bullmq.md: a worker completes a job on an embedded node", async (context) => {
  const [example] = blocksOf("docs/features/bullmq.md", "A queue on an embedded node");
  await expectDocumentedOutput(projectWith(context, "redis-libraries"), example!.text);
});

it("docs/features/bullmq.md: BullMQ finds the leader through Sentinel, with a password", async (context) => {
  const shell = projectWith(context, "redis-libraries");
  const [start, example] = blocksOf("docs/features/bullmq.md", "With Sentinel");
  shell.set("RINGLET_REQUIREPASS", "secret");
  shell.set("REDIS_PASSWORD", "secret");
  // A busy machine must not cause an election, because BullMQ would print the reconnection.
  shell.set("RINGLET_GROUP_ELECTION", "2000");
  const output = await shell.start(`${start!.text.trim()} --port ${await shell.port(8102)}`);
  await until(() => output().includes("Connect:"), output);
  expect(await shell.run("redis-cli -p 8102 GET key")).toContain("NOAUTH");
  for (const port of [8102, 8103, 8104]) {
    const write = `REDISCLI_AUTH=secret redis-cli -p ${port} SET key value`;
    await until(async () => (await shell.run(write)) === "OK\n");
  }
  await expectDocumentedOutput(shell, example!.text);
});

it("docs/features/sessions.md: sessions and rate limits are stored in the node", async (context) => {
  const shell = projectWith(context, "redis-libraries");
  const block = (heading: string) => blocksOf("docs/features/sessions.md", heading)[0]!.text;
  const output = await shell.start(block("Sessions and rate limits"));
  await until(() => output().includes("ready on"), output);

  shell.set("SESSION_SECRET", "a secret for this test");
  shell.set("PORT", "0");
  const visit = `
    await new Promise((resolve) => server.once("listening", resolve));
    const url = "http://127.0.0.1:" + server.address().port;
    const first = await fetch(url);
    process.stdout.write(await first.text());
    const cookie = first.headers.get("set-cookie").split(";")[0];
    process.stdout.write(await (await fetch(url, { headers: { cookie } })).text());
    process.stdout.write(await (await fetch(url)).text());
    console.log((await client.keys("sess:*")).length, "sessions");
    await client.configSet("maxmemory", "1");
    console.log((await fetch(url)).status, "if the session is not saved");
    await client.configSet("maxmemory", "0");
    server.close();
    server.closeAllConnections();
    await client.close();`;
  expect(await shell.program(block("Sessions with express-session"), "", visit)).toBe(
    "Visit 1\nVisit 2\nVisit 1\n2 sessions\n503 if the session is not saved\n",
  );

  await expectDocumentedOutput(shell, block("Rate limits with rate-limiter-flexible"));
  await expectDocumentedOutput(shell, block("Rate limits over HTTP with @upstash/ratelimit"));
});

/** A user of the bucket guide's application. Requests may get 503, but acknowledged visits must count. */
class User {
  visits = 0;
  readonly jobs: string[] = [];
  readonly #url: string;
  #cookie = "";

  constructor(url: string) {
    this.#url = url;
  }

  async browse(): Promise<void> {
    const visit = await this.#request("GET");
    if (visit !== undefined) {
      expect(Number(visit)).toBeGreaterThan(this.visits);
      this.visits = Number(visit);
    }
    const job = await this.#request("POST");
    if (job !== undefined) this.jobs.push(job);
  }

  /** Resolves to the number or ID in the reply, or to undefined after a 503. */
  async #request(method: string): Promise<string | undefined> {
    const response = await fetch(this.#url, { method, headers: { cookie: this.#cookie } });
    expect([200, 503]).toContain(response.status);
    this.#cookie = response.headers.getSetCookie()[0]?.split(";")[0] ?? this.#cookie;
    return (await response.text()).trim().split(" ")[1];
  }
}

it("docs/operations/bucket.md: sessions and jobs continue when the owner stops or dies", async (context) => {
  const shell = projectWith(context, "redis-libraries");
  const [application] = blocksOf("docs/operations/bucket.md", "Several instances");
  writeFileSync(join(shell.folder, "app.mjs"), application!.text);
  shell.set("BUCKET", pathToFileURL(join(shell.folder, "bucket")).href);
  shell.set("HOST", "127.0.0.1");
  for (const name of ["CLUSTER_SECRET", "SESSION_SECRET"])
    shell.set(name, "a secret for this test");
  const start = async (onPage: number) => {
    const port = await shell.port(onPage);
    const output = await shell.start(
      `PORT=${port} node app.mjs & echo $! > ${onPage}.pid; wait $!; echo "exit code $?"`,
    );
    const url = `http://127.0.0.1:${port}`;
    await until(async () => (await fetch(`${url}/readyz`).catch(() => {}))?.ok === true, output);
    return { url, output };
  };
  const owner = await start(3001);
  const standby = await start(3002);
  const first = await fetch(owner.url);
  expect(await first.text()).toBe("Visit 1\n");
  const headers = { cookie: first.headers.getSetCookie()[0]!.split(";")[0]! };
  const visit = async () => (await fetch(standby.url, { headers })).text();
  expect(await visit()).toBe("Visit 2\n");

  await shell.run("kill $(cat 3001.pid)");
  await until(() => owner.output().includes("exit code"), owner.output);
  expect(owner.output()).toContain("exit code 0");
  expect(await visit()).toBe("Visit 3\n");
  const queued = await (await fetch(standby.url, { method: "POST" })).text();
  expect(queued).toMatch(/^Queued /);
  await until(() => standby.output().includes(queued.replace("Queued", "sent")), standby.output);

  const survivor = await start(3003);
  const users = [1, 2, 3, 4].map(() => new User(survivor.url));
  await Promise.all(users.map((user) => user.browse()));
  let isCrashing = true;
  const traffic = users.map(async (user) => {
    while (isCrashing) await user.browse();
  });
  await until(() => users.every(({ visits }) => visits > 2), survivor.output);
  // A frozen owner dies with commands in flight, including the save of a new session.
  await shell.run("kill -STOP $(cat 3002.pid)");
  const newcomer = new User(survivor.url);
  traffic.push(newcomer.browse());
  await sleep(1000);
  await shell.run("kill -KILL $(cat 3002.pid)");
  isCrashing = false;
  await Promise.all(traffic);
  for (const user of [...users, newcomer]) {
    const { visits } = user;
    await until(() => user.browse().then(() => user.visits > visits), survivor.output);
  }
  const isUnsent = (id: string) => !(standby.output() + survivor.output()).includes(`sent ${id}`);
  const jobs = users.flatMap(({ jobs }) => jobs);
  // BullMQ needs up to a minute to retry the one job that each worker may have been fetching.
  const stalled = breadth(2, 0);
  await expect
    .poll(() => jobs.filter(isUnsent).length, { timeout: 100_000 })
    .toBeLessThanOrEqual(stalled);
  expect(survivor.output()).not.toContain("exit code");
});

it("docs/library/bundlers.md: esbuild bundles an application with an embedded node", async (context) => {
  const shell = projectWith(context, "bundlers");
  const [application, session] = blocksOf("docs/library/bundlers.md", "Bundling for Node.js");
  writeFileSync(join(shell.folder, "server.mjs"), application!.text);
  shell.set("PATH", `${join(shell.folder, "node_modules/.bin")}:${process.env.PATH}`);
  expect(await shell.session(session!.text)).toBe(session!.text);
});

it("docs/library/bundlers.md: a reloaded module reuses its node", async (context) => {
  const shell = new PageShell(requireProgram(context, "redis-cli"));
  const [module] = blocksOf("docs/library/bundlers.md", "One node per process");
  writeFileSync(join(shell.folder, "node.mjs"), module!.text);
  const reload = `
    const first = await (await import("./node.mjs?first")).getNode();
    const second = await (await import("./node.mjs?second")).getNode();
    console.log(first === second); // true
    await first.close();`;
  await expectDocumentedOutput(shell, reload.replace(/^ +/gm, ""));
});

it("docs/library/bundlers.md: the workers of node:cluster share the node of their primary", async (context) => {
  const [example] = blocksOf("docs/library/bundlers.md", "Several processes");
  expect(await projectWith(context, "redis-libraries").program(example!.text)).toBe("3\n");
});

it("docs/library/embedding.md: the command examples print the documented output", async (context) => {
  const shell = new PageShell(requireProgram(context, "redis-cli"));
  for (const heading of ["Text and JSON", "Transactions"]) {
    await expectDocumentedOutput(shell, blocksOf("docs/library/embedding.md", heading)[0]!.text);
  }
});
