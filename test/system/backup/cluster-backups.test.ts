/** Backup jobs at the members of a cluster and at standbys, with the built package. */
import { execFile } from "node:child_process";
import { cpSync, existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { requireProgram } from "../helpers/programs.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { startMachine } from "../members/machine.ts";
import { connect, HOST, runLines, startStandalone } from "../migration/servers.ts";

const { createNode, joinCluster }: typeof import("../../../src/runtime/node/exports.ts") =
  await import(join(import.meta.dirname, "../../../dist/lib/node.js"));

async function keysOf(file: string): Promise<string[]> {
  const dir = temporaryFolder();
  cpSync(file, join(dir, "dump.rdb"));
  const { client } = await startStandalone({ dir, appendonly: false, save: "" });
  return (await client.keys("*")).sort();
}

function collectWarnings() {
  const warnings: string[] = [];
  const ignore = () => {};
  const warn = (line: string) => void warnings.push(line);
  return { warnings, log: { debug: ignore, info: ignore, warn, error: ignore } };
}

it("the backups of a Redis Cluster work with --members", async (context) => {
  const dir = temporaryFolder();
  const machine = await startMachine([
    "--members",
    "2",
    "--cluster-redirects",
    "yes",
    "--dir",
    dir,
  ]);
  const { client } = connect(machine.port);
  const keys = Array.from({ length: 100 }, (_, n) => `key:${n}`).sort();
  await Promise.all(keys.map((key) => client.set(key, 1)));
  const slots = (await client.call("CLUSTER", "SLOTS")) as [number, number, [string, number]][];
  const ports = [...new Set(slots.map((range) => range[2][1]))];
  const masters = ports.map((port) => connect(port).client);
  await Promise.all(masters.map((master) => master.ping()));
  expect(await Promise.all(masters.map((master) => master.bgsave()))).toEqual(
    Array(2).fill("Background saving started"),
  );
  await until(async () => (await client.info()).includes("rdb_bgsave_in_progress:0"));
  expect(await keysOf(join(dir, "dump.rdb"))).toEqual(keys);

  const out = temporaryFolder();
  const args = ["--cluster", "backup", `${HOST}:${ports[0]}`, out];
  await promisify(execFile)(requireProgram(context, "redis-cli"), args);
  const files = readdirSync(out).filter((name) => name.endsWith(".rdb"));
  expect(await Promise.all(files.map((name) => keysOf(join(out, name))))).toEqual([keys, keys]);
});

it("a standby renames the file that it saved as an owner, until it saves again", async () => {
  const discover = (await freePorts(2)).map((port) => `${HOST}:${port}`);
  const dirs = [temporaryFolder(), temporaryFolder()];
  const { warnings, log } = collectWarnings();
  const start = async (at: number, isFirst = false) => {
    const instance = await joinCluster({
      discover: isFirst ? discover.slice(0, 1) : discover,
      dynListen: discover[at],
      secret: "a secret of the test cluster",
      bootstrap: isFirst && { claim: () => true },
      replicas: 1,
      data: join(dirs[at]!, "ringlet"),
      redisFiles: { dir: dirs[at] },
      log,
    });
    onTestFinished(() => instance.close({ timeoutMs: 0 }).catch(() => {}));
    await instance.ready();
    return instance;
  };
  const dump = join(dirs[0]!, "dump.rdb");
  const first = await start(0, true);
  const second = await start(1);
  await first.set("old", "1");
  await first.execute(["SAVE"]);
  const saved = readFileSync(dump);
  await first.close();
  expect(existsSync(dump)).toBe(true);

  const standby = await start(0);
  await standby.set("new", "1");
  expect(await standby.execute(["SAVE"])).toBe("OK");
  expect([existsSync(dump), readFileSync(`${dump}.stale`)]).toEqual([false, saved]);
  expect(warnings).toContainEqual(expect.stringMatching(/is a standby.*redis-cli --rdb/));

  await second.close();
  await until(async () => (await standby.execute(["SAVE"])) === "OK" && existsSync(dump));
  expect([await keysOf(dump), existsSync(`${dump}.stale`)]).toEqual([["new", "old"], false]);
});

it("SHUTDOWN SAVE stops the last strict member, and leaves no outdated file", async () => {
  const ports = await freePorts(3);
  const dir = temporaryFolder();
  const { warnings, log } = collectWarnings();
  const [last, ...others] = await Promise.all(
    ports.map(async (port, at) => {
      const node = await createNode({
        ...ELECTION,
        listen: `${HOST}:0`,
        dir: at === 0 ? dir : temporaryFolder(),
        strict: "all",
        shutdown: () => void node.close(),
        cluster: {
          datacenter: "dc1",
          rack: `rack${at}`,
          tokens: "0",
          listen: `${HOST}:${port}`,
          seeds: ports.map((seed, index) => `${HOST}:${seed}:rack${index}:dc1:0`),
        },
        log,
      });
      onTestFinished(() => node.close());
      await node.ready();
      return node;
    }),
  );
  const server = connect(last!.address.port);
  await runLines(server, "SET a 1", "SAVE", "SET b 1");
  await Promise.all(others.map((other) => other.close()));
  // A leader can still read until its lease ends.
  await until(() =>
    server.client.get("a").then(
      () => false,
      () => true,
    ),
  );
  server.client.shutdown("SAVE").catch(() => {});
  await last!.closed;
  expect(existsSync(join(dir, "dump.rdb"))).toBe(false);
  expect(await keysOf(join(dir, "dump.rdb.stale"))).toEqual(["a"]);
  expect(warnings).toContainEqual(expect.stringContaining("stops without a current RDB file"));
});
