/** A node that follows Redis keeps a complete copy, whatever clients, Sentinel and the primary do. */
import { spawn } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { describe, expect, it, onTestFinished, type TestContext } from "vitest";
import { breadth } from "../../breadth.ts";
import { startNode } from "../helpers/harness.ts";
import { freePort } from "../helpers/other-servers.ts";
import { requireProgram } from "../helpers/programs.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { askMigration, FOLLOWING, startMigration, startSource } from "./migration.ts";
import { connect, type Endpoint, HOST, runLines, startServer, startStandalone } from "./servers.ts";

const shows = ({ client }: Endpoint, text: string) =>
  until(async () => (await client.info("replication")).includes(text));

async function follow(node: Endpoint, source: Pick<Endpoint, "port">): Promise<void> {
  await node.client.replicaof(HOST, source.port);
  await shows(node, "master_link_status:up");
}

async function startBuilt(...flags: string[]) {
  const { port, stop } = await startNode({ flags });
  return { ...connect(port), stop };
}

async function sourceWith(context: TestContext, keys: number, bytes = 10) {
  const source = await startSource(context, "redis-server", "--enable-debug-command", "yes");
  await source.client.call("DEBUG", "POPULATE", keys, "key", bytes);
  return source;
}

/** Starts a primary that sends `body` as a snapshot of `size` bytes, and then closes. */
async function startBrokenPrimary(body: Uint8Array, size: number) {
  const primary = { port: 0, transfers: 0 };
  const server = createServer((socket) => {
    socket.on("error", () => {});
    socket.on("data", (request) => {
      if (socket.writableEnded) return;
      if (!request.includes("PSYNC")) return void socket.write("+OK\r\n");
      primary.transfers++;
      socket.write(`+FULLRESYNC ${"a".repeat(40)} 0\r\n$${size}\r\n`);
      socket.end(body);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
  onTestFinished(() => void server.close());
  primary.port = (server.address() as AddressInfo).port;
  return primary;
}

describe("a replica", () => {
  it("follows through every limit on clients, and keeps its copy when it stops", async (context) => {
    const source = await sourceWith(context, 100);
    const flags = ["--data", temporaryFolder(), "--disable-commands", "flushall,incr"];
    const node = await startBuilt(...flags);
    await runLines(node, "CONFIG SET maxclients 1", "CONFIG SET client-query-buffer-limit 1mb");
    await node.client.config("SET", "client-output-buffer-limit", "normal 64kb 0 0");
    await follow(node, source);
    expect(
      String(await node.client.client("LIST"))
        .trim()
        .split("\n"),
    ).toHaveLength(1);
    expect(await node.client.info("clients")).toContain("connected_clients:1\r");
    const id = Number(await node.client.client("ID"));
    for (const filter of ["TYPE normal", "USER default", "NAME replication", `ID ${id + 1}`]) {
      expect(await node.client.call("CLIENT", "KILL", ...filter.split(" ")), filter).toBe("0");
    }
    await expect(node.client.client("KILL", "unix:embedded")).rejects.toThrow("No such client");
    await runLines(node, "CONFIG SET requirepass new", "ACL SETUSER default off");
    await runLines(node, "CLIENT PAUSE 60000 WRITE");
    const large = source.client.multi();
    for (let i = 0; i < 20; i++) large.rpush("list", "x".repeat(100_000));
    await large.lpop("list", 19).incr("counter").exec();
    expect(await source.client.wait(1, 0)).toBe("1");
    expect(await source.client.info("stats")).toContain("sync_full:1\r");
    await runLines(node, "CLIENT UNPAUSE", "ACL SETUSER default on nopass");
    await source.stop();
    await node.stop();
    const restarted = await startBuilt(...flags);
    expect(await restarted.client.mget("counter")).toEqual(["1"]);
    expect(await restarted.client.dbsize()).toBe("102");
  });

  it("waits for a client's busy script", async (context) => {
    const source = await sourceWith(context, 1);
    const node = await startBuilt("--busy-reply-threshold", "10");
    await follow(node, source);
    const script = connect(node.port).client.eval("while true do end", 0).catch(String);
    await until(async () => /BUSY/.test(`${await node.client.get("a").catch(String)}`));
    await source.client.incr("counter");
    expect(await source.client.wait(1, 200)).toBe("0");
    await node.client.script("KILL");
    await script;
    expect(await source.client.wait(1, 0)).toBe("1");
    expect(await source.client.info("stats")).toContain("sync_full:1\r");
    expect(await node.client.get("counter")).toBe("1");
  });

  it("keeps its copy until another primary has delivered one that it can load", async (context) => {
    const source = await sourceWith(context, 6000, 1000);
    await source.client.function(
      "LOAD",
      "#!lua name=l\nredis.register_function('f', function() return 7 end)",
    );
    const node = await startStandalone({ maxmemory: "10mb" });
    await follow(node, source);
    const expectCopy = async () => {
      expect(await node.client.dbsize()).toBe("6000");
      expect(await node.client.fcall("f", 0).catch(String)).toBe("7");
    };
    await node.client.replicaof(HOST, await freePort());
    await shows(node, "cannot be reached");
    await expectCopy();

    const folder = temporaryFolder();
    const other = await startServer(
      context,
      "redis-server",
      folder,
      "--repl-diskless-sync-delay",
      "0",
    );
    await runLines(other, "SET other 1", "SAVE");
    const file = readFileSync(`${folder}/dump.rdb`);
    const cut = await startBrokenPrimary(file.subarray(0, 20), file.length);
    await node.client.replicaof(HOST, cut.port);
    await until(() => cut.transfers > 1);
    await expectCopy();

    const damaged = await startBrokenPrimary(file.with(-1, file.at(-1)! ^ 1), file.length);
    await node.client.replicaof(HOST, damaged.port);
    await shows(node, "cannot be loaded");
    await expectCopy();

    await node.client.replicaof(HOST, (await sourceWith(context, 12_000, 1000)).port);
    await shows(node, "give it a higher --maxmemory");
    await expectCopy();

    // This copy fits only in place of the first one.
    await follow(node, await sourceWith(context, 7000, 1000));
    await node.client.replicaof("NO", "ONE");
    expect(await node.client.dbsize()).toBe("7000");
  });

  it("completes the snapshot that it is loading, after NO ONE or a restart", async (context) => {
    // The load must take several turns of the event loop, so that the test can interrupt it.
    const keys = breadth(12_000, 40_000);
    const source = await sourceWith(context, keys);
    const folder = temporaryFolder();
    let node = await startBuilt("--data", folder);
    for (const [round, end] of (["NO ONE", "SIGKILL", "SIGTERM"] as const).entries()) {
      await source.client.set("round", round);
      await node.client.replicaof(HOST, source.port);
      const hasStarted = new RegExp(`LOADING|^${round}$`);
      while (!hasStarted.test(`${await node.client.get("round").catch(String)}`));
      if (end === "NO ONE") await node.client.replicaof("NO", "ONE");
      else {
        await node.stop(end);
        node = await startBuilt("--data", folder);
      }
      expect(await node.client.dbsize(), end).toBe(`${keys + 1}`);
      expect(await node.client.get("round"), end).toBe(`${round}`);
      expect(existsSync(`${folder}/redis-import.snapshot`)).toBe(false);
    }
  });

  it("changes its role before the command that follows a transaction", async (context) => {
    const source = await sourceWith(context, 1);
    const node = await startStandalone();
    const writeAfter = async (...primary: [string, string]) => {
      const pipeline = node.client
        .pipeline()
        .multi()
        .replicaof(...primary)
        .exec()
        .set("a", "1");
      const [error, reply] = (await pipeline.exec())!.at(-1)!;
      return error?.message ?? reply;
    };
    expect(await writeAfter(HOST, `${source.port}`)).toMatch(/^READONLY/);
    expect(await writeAfter("NO", "ONE")).toBe("OK");
  });

  it("is never promoted by Sentinel, and follows the replica that is", async (context) => {
    const source = await sourceWith(context, 100);
    const node = await startStandalone();
    await follow(node, source);
    const next = await startSource(context, "redis-server", "--replica-priority", "0");
    await follow(next, source);
    const [port, dir] = [await freePort(), temporaryFolder()];
    const lines = [
      `bind ${HOST}`,
      `port ${port}`,
      `sentinel monitor main ${HOST} ${source.port} 1`,
    ];
    lines.push(
      "sentinel down-after-milliseconds main 3000",
      "sentinel failover-timeout main 20000",
    );
    writeFileSync(`${dir}/sentinel.conf`, lines.join("\n"));
    const program = requireProgram(context, "redis-server");
    const process = spawn(program, [`${dir}/sentinel.conf`, "--sentinel"], { stdio: "ignore" });
    onTestFinished(() => void process.kill("SIGKILL"));
    const sentinel = connect(port).client;
    // By default, a Sentinel that has stalled for 2 s starts no failover for the next 30 s.
    await sentinel.call("SENTINEL", "DEBUG", "INFO-PERIOD", 200, "TILT-TRIGGER", 600_000);
    const priorities = async () => {
      const replicas = (await sentinel.call("SENTINEL", "REPLICAS", "main")) as string[][];
      return replicas.map((fields) => fields[fields.indexOf("slave-priority") + 1]).sort();
    };
    await until(async () => (await priorities()).join() === "0,0");
    await expect(sentinel.call("SENTINEL", "FAILOVER", "main")).rejects.toThrow("NOGOODSLAVE");
    await next.client.config("SET", "replica-priority", "100");
    await until(async () => (await priorities()).join() === "0,100");
    await source.client.set("before", "1");
    expect(await source.client.wait(2, 0)).toBe("2");
    await source.stop();
    await shows(node, `master_port:${next.port}\r`);
    await shows(node, "master_link_status:up");
    await next.client.set("after", "1");
    expect(await next.client.wait(1, 0)).toBe("1");
    expect(await node.client.mget("before", "after")).toEqual(["1", "1"]);
    expect(await node.client.dbsize()).toBe("102");
    expect(await next.client.info("stats")).toMatch(/sync_full:0\s+sync_partial_ok:1\s/);
  });
});

describe("ringlet migrate", () => {
  it("continues after CLIENT KILL at the target, and cuts over without its source", async (context) => {
    const source = await sourceWith(context, 100);
    const target = await startStandalone();
    const run = startMigration(source, target);
    await run.shows(FOLLOWING);
    await runLines(source, "SELECT 2", "INCR counter");
    await source.client.wait(1, 0);
    await runLines(target, "CLIENT KILL TYPE normal");
    await run.shows("reconnected to the target");
    await runLines(source, "INCR counter");
    await source.client.wait(1, 0);
    await source.stop();
    await run.shows("cannot be reached");
    await runLines(target, "CLIENT KILL TYPE normal");
    await run.shows("reconnected to the target", 2);
    expect(await askMigration("cutover", target, "--force")).toContain("complete");
    expect(run.output()).not.toContain("copied again");
    expect(await target.client.dbsize()).toBe("100");
    await target.client.select(2);
    expect(await target.client.get("counter")).toBe("2");
  });

  it("leaves its copy if it is interrupted while the source is down", async (context) => {
    const source = await startSource(context, "redis-server");
    await source.client.set("key", "1", "EX", 1000);
    const target = await startStandalone();
    const run = startMigration(source, target);
    await run.shows(FOLLOWING);
    await source.stop();
    await run.shows("cannot be reached");
    run.interrupt();
    expect(await run.result).toContain("The target keeps its last copy");
    expect(Number(await target.client.ttl("key"))).toSatisfy((ttl) => ttl > 0 && ttl <= 1000);
    expect(await askMigration("status", target)).toMatch(/^failed: .*interrupted/);
  });
});
