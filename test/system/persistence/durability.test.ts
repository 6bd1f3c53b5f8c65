// Tests persistence: restarts, a full disk, and directories that a node must not modify.
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { RawClient } from "../differential/raw-client.ts";
import { startNode } from "../helpers/harness.ts";
import { serveInProcess } from "../helpers/in-process.ts";
import { connect, newDirectory } from "../helpers/killed-under-load.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";

/** Whether this user may make a small file system. */
function canMount(): boolean {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-mount-"));
  try {
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=1m", "tmpfs", folder], { stdio: "ignore" });
    execFileSync("umount", [folder]);
    return true;
  } catch {
    return false;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

describe("a node with --data", () => {
  it("exits on SHUTDOWN SAVE, and has its data after a restart", async () => {
    const flags = ["--data", await newDirectory()];
    const node = await startNode({ flags });
    const client = await connect(node);
    const closed = new Promise((resolve) => node.process.once("exit", resolve));
    await client.send([["SET", "k", "v"]]);
    client.send([["SHUTDOWN", "SAVE"]]).catch(() => undefined);
    await closed;
    const [value] = await (await connect(await serveInProcess({ flags }))).send([["GET", "k"]]);
    expect(decodeReply(value!)).toBe("v");
  });

  it("refuses a directory that is in use, belongs to something else, or is damaged", async () => {
    const data = await newDirectory();
    const node = await startNode({ flags: ["--data", data] });
    const client = await connect(node);
    const start = () => runInProcess(["serve", "--listen", "127.0.0.1:0", "--data", data]);
    expect(await start()).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(`process ${node.process.pid}`),
    });
    for (let i = 0; i < 30; i++) {
      await client.send([["SET", `key${i}`, "value"]]);
      await new Promise((done) => setTimeout(done, 50));
    }
    await node.stop();

    const [name] = readdirSync(data).filter((file) => file.startsWith("changes-"));
    const file = join(data, name!);
    const whole = readFileSync(file);
    const damaged = Buffer.from(whole);
    damaged[400]! ^= 1;
    writeFileSync(file, damaged);
    expect(await start()).toMatchObject({ code: 2, stderr: expect.stringContaining("is damaged") });
    expect(readFileSync(file)).toEqual(damaged);

    writeFileSync(file, "something else, written by somebody else");
    expect(await start()).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("is not a file"),
    });

    writeFileSync(file, whole);
    const again = await connect(await serveInProcess({ flags: ["--data", data] }));
    expect(decodeReply((await again.send([["DBSIZE"]]))[0]!)).toBe(30);
  });

  it.runIf(canMount())(
    "refuses writes while its disk is full, and keeps every acknowledged write",
    async () => {
      const disk = await mkdtemp(join(tmpdir(), "ringlet-disk-"));
      execFileSync("mount", ["-t", "tmpfs", "-o", "size=6m", "tmpfs", disk]);
      onTestFinished(() => {
        execFileSync("umount", ["-l", disk]);
        return rm(disk, { recursive: true, force: true });
      });
      const flags = ["--data", join(disk, "data"), "--disk-reserve", "2mb"];
      const node = await startNode({ flags });
      const client = await connect(node);
      const value = "x".repeat(1000);
      let answered = 0;
      for (let refused = false; !refused;) {
        const commands = Array.from({ length: 50 }, (_, i) => ["SET", `key${answered + i}`, value]);
        const replies = await client.send(commands);
        const ok = replies.filter((reply) => reply === "+OK\r\n").length;
        answered += ok;
        refused = ok < commands.length;
        if (refused) expect(replies.at(-1)).toMatch(/^-MISCONF /);
      }
      expect(answered).toBeGreaterThan(1000);
      expect(decodeReply((await client.send([["GET", "key0"]]))[0]!)).toBe(value);

      await node.stop("SIGKILL");
      const again = await connect(await serveInProcess({ flags }));
      expect(decodeReply((await again.send([["DBSIZE"]]))[0]!)).toBe(answered);
      execFileSync("mount", ["-o", "remount,size=60m", disk]);
      await until(async () => (await again.send([["SET", "more", "1"]]))[0] === "+OK\r\n");
    },
  );

  it.runIf(existsSync("/proc/self"))(
    "exits with an error if the directory cannot be created",
    async () => {
      const data = "/proc/nothing/data";
      const { code, stderr } = await runInProcess([
        "serve",
        "--listen",
        "127.0.0.1:0",
        "--data",
        data,
      ]);
      expect({ code, stderr }).toEqual({
        code: 2,
        stderr: expect.stringContaining("cannot be used"),
      });
    },
  );

  it("refuses a directory with truncated, empty or missing files, unless the data loss is accepted", async () => {
    const data = await newDirectory();
    const node = await serveInProcess({ flags: ["--data", data] });
    const keys = Array.from({ length: 100 }, (_, i) => `key${i}`);
    const writer = await connect(node);
    for (const key of keys) await writer.send([["SET", key, "value"]]);
    writer.close();
    await node.stop();
    const file = join(data, "changes-00000001");
    const whole = readFileSync(file);
    const start = () => runInProcess(["serve", "--listen", "127.0.0.1:0", "--data", data]);
    for (const left of [whole.subarray(0, whole.length >> 1), Buffer.alloc(0), undefined]) {
      if (left === undefined) rmSync(file);
      else writeFileSync(file, left);
      const { code, stderr } = await start();
      expect(code).toBe(2);
      expect(stderr).toMatch(/changes-00000001 (is missing|has \d+ bytes, and had \d+); nothing/);
      expect(stderr).toContain("--accept-data-loss yes");
    }

    writeFileSync(file, whole.subarray(0, whole.length >> 1));
    const flags = ["--data", data, "--accept-data-loss", "yes"];
    const without = await serveInProcess({ flags });
    const client = await connect(without);
    const left = Number(decodeReply((await client.send([["DBSIZE"]]))[0]!));
    expect(left).toBeGreaterThan(30);
    expect(left).toBeLessThan(70);
    expect(without.stderr).toContain("continues with the part that can be read");
    // The next start needs no such word.
    await until(async () => readdirSync(data).some((name) => /^table-\d+$/.test(name)));
    await without.stop();
    const again = await connect(await serveInProcess({ flags: ["--data", data] }));
    expect(decodeReply((await again.send([["DBSIZE"]]))[0]!)).toBe(left);
  });

  it("refuses a directory that contains foreign files", async () => {
    const data = await mkdtemp(join(tmpdir(), "ringlet-data-"));
    onTestFinished(() => rm(data, { recursive: true, force: true }));
    writeFileSync(join(data, "dump.rdb"), "REDIS0011");
    const { code, stderr } = await runInProcess([
      "serve",
      "--listen",
      "127.0.0.1:0",
      "--data",
      data,
    ]);
    expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining("dump.rdb") });
    expect(readdirSync(data)).toEqual(["dump.rdb"]);
  });
});

it("WAITAOF answers when the writes are synced", async () => {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-waitaof-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const kept = await serveInProcess({ flags: ["--data", folder, "--fsync", "no"] });
  const client = await RawClient.connect({ host: kept.host, port: kept.port });
  const replies = await client.send([
    ["SET", "a", "b"],
    ["WAITAOF", 1, 0, 0],
    ["WAITAOF", 1, 1, 10],
    ["WAITAOF", 2, 0, 0],
  ]);
  expect(replies.slice(1, 3)).toEqual(["*2\r\n:1\r\n:0\r\n", "*2\r\n:1\r\n:0\r\n"]);
  expect(replies[3]).toMatch(/^-ERR value is out of range/);
  client.close();
  const alone = await serveInProcess();
  const other = await RawClient.connect({ host: alone.host, port: alone.port });
  expect((await other.send([["WAITAOF", 1, 0, 0]]))[0]).toMatch(/appendonly is disabled/);
  other.close();
});
