/** A migration or an export is exact, or says that it is not. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished, vi } from "vitest";
import { KeyTally } from "../../../src/backup/rdb/key-tally.ts";
import { FreeSpace } from "../../../src/backup/save/free-space.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { Pause } from "../../../src/server/pause.ts";
import { breadth } from "../../breadth.ts";
import { startInProcess } from "../cluster/in-process.ts";
import { compare } from "../compare/data.ts";
import { places } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { replace } from "../moves/faults.ts";
import { askMigration, FOLLOWING, runMigrate, startMigration, startSource } from "./migration.ts";
import { expectEqual, follow, VERIFIED } from "./outbound.ts";
import { connect, type Endpoint, HOST, runLines, runSnapshot, startStandalone } from "./servers.ts";

const REFUSAL = /^READONLY .*ringlet migrate cutover/;

const flagsOf = ({ client }: Endpoint, ...keys: string[]) =>
  client.call("RINGLET", "GET-FLAGS", ...keys);

async function startCluster(...flags: string[]): Promise<Endpoint[]> {
  const started = await startInProcess({ places: places(3), flags });
  await started.ready();
  return started.members.map(({ port }) => connect(port));
}

it("a target refuses other writes until the cut-over or the end of the migration", async (context) => {
  const [source, target] = [await startSource(context, "valkey-9.1"), await startStandalone()];
  await runLines(source, "RPUSH jobs a");
  const worker = connect(target.port).client.blpop("jobs", 0).catch(String);
  await until(async () => /blocked_clients:1/.test(await target.client.info("clients")));
  const first = startMigration(source, target);
  await first.shows(FOLLOWING);
  expect(await worker).toContain("UNBLOCKED");
  for (const line of ["SET new 1", "FLUSHALL", "FUNCTION FLUSH", "LPOP jobs"]) {
    const [name, ...args] = line.split(" ");
    await expect(target.client.call(name!, ...args), line).rejects.toThrow(REFUSAL);
  }
  expect(await target.client.lrange("jobs", 0, -1)).toEqual(["a"]);
  first.interrupt();
  await first.result;
  await runLines(target, "SET new 1");
  await startMigration(source, target, "--replace").shows(FOLLOWING);
  expect(await askMigration("cutover", target)).toMatch(VERIFIED);
  await runLines(target, "SET new 1");
});

it("the refusal ends soon after the connection of its migration", async () => {
  const target = await startStandalone();
  const { client } = connect(target.port);
  await client.call("RINGLET", "MIGRATION", "HOLD");
  await expect(target.client.set("key", 1)).rejects.toThrow(REFUSAL);
  client.disconnect();
  await until(() => target.client.set("key", 1).then(Boolean, () => false));
});

it.for(
  breadth(
    [["--strict", "no"]],
    [
      ["--strict", "no"],
      ["--strict", "all"],
      ["--strict-shards", "--strict", "all"],
    ],
  ),
)(
  "every member of a target with %s %s refuses writes, and gets the memcached flags",
  async (flags) => {
    const [source, members] = [await startStandalone(), await startCluster(...flags)];
    const [target] = members as [Endpoint];
    await runLines(source, "RINGLET SET-WITH-FLAGS cart 2 a other 4294967295 b", "EXPIRE cart 999");
    await follow(source, target);
    for (const { client } of members) await expect(client.set("new", 1)).rejects.toThrow(REFUSAL);
    await runLines(source, "RINGLET SET-WITH-FLAGS late 3 c", "SET other plain");
    expect(await askMigration("cutover", target)).toMatch(VERIFIED);
    for (const member of members) {
      expect(await flagsOf(member, "cart", "other", "late")).toEqual(["2", "0", "3"]);
      await runLines(member, "DEL new");
    }
    expect(await compare(source, target)).toMatchObject({ code: 0 });
    expect(await target.client.call("RINGLET", "COUNT-FLAGS")).toBe("2");
    await runLines(target, "RINGLET SET-WITH-FLAGS late 4 c");
    expect((await compare(source, target)).listed).toEqual(["value late"]);
  },
);

it("a write of a client to another server cancels the cut-over, and stays", async (context) => {
  const [source, target] = [await startStandalone(), await startSource(context, "valkey-9.1")];
  await runLines(source, "SET old 1", "RINGLET SET-WITH-FLAGS cart 2 a");
  await follow(source, target, "--target", "valkey");
  await runLines(target, "SET new 1", "SET old 2");
  expect(await askMigration("cutover", target)).toMatch(/^failed: .*a client .* 2 keys differ/);
  expect(await target.client.mget("new", "old")).toEqual(["1", "2"]);
  await runLines(target, "DEL new old");
  expect(await askMigration("cutover", target)).toMatch(
    /copied again.*"old".*cannot store the memcached flags of 1 key/,
  );
  expect(await compare(source, target)).toMatchObject({
    code: 0,
    notes: [expect.stringContaining("memcached flags of 1 key")],
  });
});

it("a target needs only database 0, the documented rules and short arguments", async (context) => {
  const source = await startStandalone();
  const target = await startSource(context, "valkey-9.1", "--proto-max-bulk-len", "1mb");
  await source.client.hset(
    "hash",
    Array.from({ length: 4000 }, (_, at) => [at, randomText()]).flat(),
  );
  await runLines(target, "ACL SETUSER mover on >pw ~* +@read +@write +@connection +info db=0");
  await runLines(target, "SET old 1", "SELECT 1", "SET tenant 1");
  const node = ["--node", `redis://mover:pw@${HOST}:${target.port}`];
  const run = runMigrate(["--from", `${source.port}`, ...node, "--target", "valkey", "--replace"]);
  await run.shows(FOLLOWING);
  expect(await runMigrate(["cutover", ...node]).result).toMatch(VERIFIED);
  expect(await run.result).not.toContain("could not be updated");
  expect(await target.client.get("tenant")).toBe("1");
  await expectEqual(source, target, 1);
});

const randomText = () => Buffer.from(crypto.getRandomValues(new Uint8Array(300)));

/** Starts a node whose accounts add up to 0, and a client that moves amounts between them. */
async function busyAccounts() {
  const node = await startStandalone();
  const names = Array.from({ length: 5000 }, (_, at) => `account:${at}`);
  await node.client.mset(names.flatMap((name) => [name, 0]));
  await runLines(node, "RINGLET SET-WITH-FLAGS cart 2 a");
  const pick = () => names[Math.floor(Math.random() * names.length)]!;
  const transfer = () => node.client.multi().decrby(pick(), 7).incrby(pick(), 7).exec();
  let isRunning = true;
  onTestFinished(() => void (isRunning = false));
  // The transfers begin when the export has read its first keys.
  let start!: () => void;
  const started = new Promise<void>((resolve) => (start = resolve));
  replace(KeyTally, "add", (add, ...args) => {
    start();
    return add(...args);
  });
  void (async () => {
    for (await started; isRunning;) await transfer();
  })().catch(() => {});
  return { node, names, file: join(temporaryFolder(), "backup.rdb") };
}

it("an export has no part of a transaction, also for a user who may only read", async () => {
  const { node, names, file } = await busyAccounts();
  await runLines(
    node,
    "ACL SETUSER reader on >pw ~* +@read +@connection +info +function|dump +ft._dump",
  );
  const summary = await runSnapshot(
    "export",
    file,
    "--node",
    `redis://reader:pw@${HOST}:${node.port}`,
  );
  expect(summary).toMatch(/verified 5001 keys.*cannot store the memcached flags of 1 key/);
  expect(summary).not.toContain("point in time");
  const copy = await startStandalone();
  await runSnapshot("import", file, "--node", `${copy.port}`);
  const amounts = (await copy.client.mget(names)).map(Number);
  expect(amounts.some(Boolean)).toBe(true);
  expect(amounts.reduce((sum, amount) => sum + amount)).toBe(0);
  await runLines(node, "ACL SETUSER reader resetkeys ~account:*");
  const { client } = connect(node.port);
  await client.auth("reader", "pw");
  await expect(client.call("RINGLET", "EXPORT", "START")).rejects.toThrow("NOPERM");
});

it("the summary says that an export is not a point in time if the node cannot write a file", async () => {
  const { node, file } = await busyAccounts();
  replace(FreeSpace, "require", () => {
    throw new Error("the disk is full");
  });
  expect(await runSnapshot("export", file, "--node", `${node.port}`)).toMatch(
    /not a point in time.*the disk is full/,
  );
});

it("an embedded source refuses its application's writes instead of blocking them for a day", async () => {
  const node = await createNode({ listen: `${HOST}:0` });
  onTestFinished(() => node.close());
  const { client } = connect(node.address!.port);
  await client.call("CLIENT", "PAUSE", "86400000", "WRITE");
  const writes = [1, 2].map(() => node.execute(["INCR", "visits"]).catch(({ code }) => code));
  // A pause counts as long after ten seconds.
  const long = { mode: "write", endsAt: 0, isLong: true } as const;
  const spy = vi.spyOn(Pause.prototype, "description", "get").mockReturnValue(long);
  onTestFinished(() => spy.mockRestore());
  expect(await Promise.all(writes)).toEqual(["READONLY", "READONLY"]);
  await client.call("CLIENT", "UNPAUSE");
  expect(await node.execute(["GET", "visits"])).toBe(null);
});

it("a node that closes during a pause leaves no timer that keeps the process alive", async () => {
  const script = `
    import { createNode } from ${JSON.stringify(new URL("../../../dist/lib/node.js", import.meta.url))};
    import { connect } from "node:net";
    import { once } from "node:events";
    const node = await createNode({ listen: "127.0.0.1:0" });
    const socket = connect(node.address.port, "127.0.0.1");
    socket.write("CLIENT PAUSE 86400000 WRITE\\r\\n");
    console.log(String(await once(socket, "data")).trim());
    socket.destroy();
    await node.close();`;
  const args = ["--input-type=module", "-e", script];
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 20_000 });
  expect(stdout).toBe("+OK\n");
});
