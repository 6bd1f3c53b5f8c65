// Applications look for a module or a command before they use it, so a cluster that has not switched
// to its newest format must announce only what it runs.
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { freePorts } from "../helpers/cluster-harness.ts";
import { serveInProcess } from "../helpers/in-process.ts";
import { until } from "../helpers/until.ts";

const FEATURES = ["bf.add", "json.set", "ft.create", "digest", "mdigest"];

async function announced(client: Redis) {
  const namesOf = (modules: unknown) => (modules as string[][]).map(([, name]) => name);
  const known = (rows: unknown) =>
    FEATURES.filter((name) => JSON.stringify(rows).includes(`"${name}"`));
  const modules = namesOf(await client.call("MODULE", "LIST"));
  const hello = (await client.call("HELLO")) as unknown[];
  expect(namesOf(hello.at(-1))).toEqual(modules);
  expect((await client.info("modules")).match(/(?<=name=)\w+/g) ?? []).toEqual(modules);
  const commands = known(await client.call("COMMAND", "INFO", ...FEATURES));
  const listed = (await client.call("COMMAND", "LIST")) as string[];
  expect(known(listed)).toEqual(commands);
  expect(listed).toContain("get");
  expect(known(await client.call("COMMAND", "DOCS", ...FEATURES))).toEqual(commands);
  const version = hello[hello.indexOf("version") + 1];
  expect(await client.info("server")).toContain(`redis_version:${version}\r\n`);
  return [version, ...modules, ...commands];
}

/** Starts the first member of a cluster of `size` members, and connects to it. */
async function startFirst(size: number, ...flags: string[]): Promise<Redis> {
  const peers = (await freePorts(size)).map((port) => `127.0.0.1:${port}`);
  const { port } = await serveInProcess({
    flags: ["--dyn-listen", peers[0]!, "--peers", peers.join(), "--redis-version", "8.4", ...flags],
  });
  const client = new Redis({ host: "127.0.0.1", port, enableReadyCheck: false });
  onTestFinished(() => client.disconnect());
  return client;
}

const EVERYTHING = ["8.4.0", "ReJSON", "search", "bf", ...FEATURES];

it("a ring announces modules and commands only after a postponed switch", async () => {
  const client = await startFirst(1, "--format-upgrade", "postpone", "--strict", "no");
  await until(async () => (await client.del("ready").catch(() => undefined)) === 0);
  await expect(client.call("BF.ADD", "seen", "a")).rejects.toThrow("ring format");
  await expect(client.call("MDIGEST", "seen")).rejects.toThrow("ring format");
  expect(await announced(client)).toEqual(["7.4.0"]);
  await client.config("SET", "format-upgrade", "auto");
  await expect.poll(() => client.call("BF.ADD", "seen", "a")).toBe(1);
  expect(await announced(client)).toEqual(EVERYTHING);
});

it("a new strict cluster has all commands, even with --format-upgrade postpone", async () => {
  const client = await startFirst(1, "--format-upgrade", "postpone", "--strict", "all");
  await until(async () => (await client.del("ready").catch(() => undefined)) === 0);
  expect(await client.call("BF.ADD", "seen", "a")).toBe(1);
  expect(await announced(client)).toEqual(EVERYTHING);
});

it.each([
  ["ring", ["--strict", "no"]],
  ["strict cluster", ["--strict", "all"]],
])("a new %s announces everything while it waits for its members", async (_, flags) => {
  expect(await announced(await startFirst(3, ...flags))).toEqual(EVERYTHING);
});

it("reports the version of redis-version to clients, but not to scripts", async () => {
  const client = new Redis({ host: "127.0.0.1", port: (await serveInProcess({})).port });
  onTestFinished(() => client.disconnect());
  expect(await announced(client)).toContain("7.4.0");
  await client.config("SET", "redis-version", " 8.2.1 ");
  expect(await announced(client)).toContain("8.2.1");
  const script = "return {redis.REDIS_VERSION, redis.call('INFO'):match('redis_version:([%d.]+)')}";
  expect(await client.eval(script, 0)).toEqual(["7.4.0", "7.4.0"]);
  for (const wrong of ["", "latest", "8.4.0.1", "8.4\r\nrole:slave"]) {
    await expect(client.config("SET", "redis-version", wrong)).rejects.toThrow("such as 8.4.0");
  }
});
