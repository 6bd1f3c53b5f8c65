/** RDB files of clusters, and saves that meet a full disk, a kill or a shutdown. */

import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { runRinglet, startNode } from "../helpers/harness.ts";
import { freePort } from "../helpers/other-servers.ts";
import { requireProgram } from "../helpers/programs.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { DIVISIONS, KEYS, startDivided } from "../migration/divided-cluster.ts";
import { connect, HOST, runLines, startStandalone } from "../migration/servers.ts";

const IN_MEMORY = ["--appendonly", "no", "--save", ""];
const keysIn = async (dir: string) =>
  (await (await startStandalone({ dir, appendonly: false, save: "" })).client.keys("*")).sort();

it.for(DIVISIONS)("redis-cli --rdb downloads all keys of %s", async ([, options], context) => {
  const { first } = await startDivided(options);
  await runLines(first, ...KEYS.map((key) => `SET ${key} 1`));
  const dir = temporaryFolder();
  const args = ["-h", HOST, "-p", `${first.port}`, "--rdb", join(dir, "dump.rdb")];
  await promisify(execFile)(requireProgram(context, "redis-cli"), args);
  expect(await keysIn(dir)).toEqual(KEYS.toSorted());
});

it("a wiped member starts beside its RDB file, and reports a failed save", async () => {
  const dir = temporaryFolder();
  const peer = `${HOST}:${await freePort()}`;
  const cluster = { datacenter: "dc1", rack: "rack1", tokens: "0", listen: peer };
  const start = async () => {
    const node = await createNode({ listen: false, dir, cluster });
    onTestFinished(() => node.close());
    await node.ready();
    expect(await node.execute(["SAVE"])).toBe("OK");
    return node;
  };
  await (await start()).close();
  rmSync(join(dir, "ringlet"), { recursive: true });
  const node = await start();
  mkdirSync(join(dir, "dump.rdb.part"));
  await expect(node.execute(["SAVE"])).rejects.toThrow("the RDB file was not written");
  expect((await node.health()).summary).toMatch(/^Degraded.*RDB file/);
});

it("a full disk leaves the previous file, and shows in INFO, the log and status", async () => {
  const dir = temporaryFolder();
  const node = await startNode({
    node: "sh",
    nodeFlags: ["-c", `trap '' XFSZ; ulimit -f 4096; exec "$0" "$@"`, process.execPath],
    flags: ["--dir", dir, ...IN_MEMORY],
  });
  const server = connect(node.port);
  await runLines(server, "SET a 1", "SAVE");
  await server.client.set("large", randomBytes(9_000_000));
  await expect(server.client.shutdown("SAVE")).rejects.toThrow(/free space.*keeps running/);
  expect(await server.client.info()).toContain("rdb_last_bgsave_status:err");
  await until(() => node.stderr.includes("The RDB file was not saved"));
  const { stdout } = await runRinglet(["status", "--node", `${HOST}:${node.port}`]);
  expect(stdout).toMatch(/^Degraded.*RDB/);
  expect(existsSync(join(dir, "dump.rdb.part"))).toBe(false);
  expect(await keysIn(dir)).toEqual(["a"]);
});

it("a kill during a save leaves the previous file, and SHUTDOWN SAVE replaces it", async () => {
  const dir = temporaryFolder();
  const start = (...nodeFlags: string[]) => startNode({ flags: ["--dir", dir], nodeFlags });
  const killed = await start("--import", new URL("stalled-save.mjs", import.meta.url).href);
  const first = connect(killed.port);
  await runLines(first, "SET a 1", "SAVE", "SET b 1");
  const before = readFileSync(join(dir, "dump.rdb"));
  await first.client.bgsave();
  await until(() => existsSync(join(dir, "dump.rdb.part")));
  await killed.stop("SIGKILL");
  expect(readFileSync(join(dir, "dump.rdb"))).toEqual(before);

  const node = await start();
  connect(node.port)
    .client.shutdown("SAVE")
    .catch(() => {});
  expect((await node.ended).code).toBe(0);
  expect(await keysIn(dir)).toEqual(["a", "b"]);
});
