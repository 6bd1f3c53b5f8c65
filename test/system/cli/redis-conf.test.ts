// Tests nodes that are started from a redis.conf, from the flags of redis-server, or with the
// `confFile` option.
import { existsSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createClient, type RedisClientOptions } from "@redis/client";
import { describe, expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { runRinglet, startRinglet } from "../helpers/harness.ts";
import { freePort } from "../helpers/other-servers.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";

function confIn(dir: string, ...lines: string[]): string {
  const path = join(dir, "redis.conf");
  writeFileSync(path, [`dir "${dir}"`, ...lines].join("\n"));
  return path;
}

async function serve(...args: string[]) {
  const started = startRinglet(["serve", ...args]);
  onTestFinished(() => void started.process.kill("SIGKILL"));
  await until(() => started.stdout.includes("\n") || started.process.exitCode !== null);
  expect(started.stdout, started.stderr).toContain("ready on");
  return started;
}

async function connect(socket: object, password?: string) {
  const options = { socket: { ...socket, reconnectStrategy: false }, password };
  const client = createClient(options as RedisClientOptions).on("error", () => {});
  await client.connect();
  onTestFinished(() => void (client.isOpen && client.destroy()));
  return client;
}

describe("ringlet serve redis.conf", () => {
  it("serves every listener, reloads included files, and persists", async () => {
    const dir = testDirectory();
    const [port, tlsPort] = [await freePort(), await freePort()];
    const authority = new Authority(dir, "ca");
    const { cert, key } = authority.issue("node");
    writeFileSync(join(dir, "more.conf"), "maxclients 50");
    const path = confIn(
      dir,
      // No machine has an address of the range for documentation.
      "bind 127.0.0.1 -192.0.2.1",
      `port ${port}`,
      `tls-port ${tlsPort}`,
      `tls-cert-file ${cert}`,
      `tls-key-file ${key}`,
      "tls-auth-clients no",
      "unixsocket redis.sock",
      "unixsocketperm 700",
      'requirepass "open sesame"',
      "logfile redis.log",
      "daemonize yes",
      "include more.conf",
    );
    const [socket, log] = [join(dir, "redis.sock"), join(dir, "redis.log")];
    const first = await serve(path, "--appendfsync", "always");
    const plain = await connect({ host: "127.0.0.1", port }, "open sesame");
    await plain.set("k", "v");
    const ca = readFileSync(authority.file);
    const secure = await connect(
      { host: "127.0.0.1", port: tlsPort, tls: true, ca },
      "open sesame",
    );
    const local = await connect({ path: socket }, "open sesame");
    expect([await secure.get("k"), await local.get("k")]).toEqual(["v", "v"]);
    await expect(connect({ path: socket }).then((client) => client.get("k"))).rejects.toThrow(
      "NOAUTH",
    );
    expect(statSync(socket).mode & 0o777).toBe(0o700);
    expect(readFileSync(log, "utf8")).toContain("daemonize has no effect");

    renameSync(log, `${log}.1`);
    writeFileSync(join(dir, "more.conf"), "maxclients 60\nport 1");
    first.process.kill("SIGHUP");
    await until(() => existsSync(log) && readFileSync(log, "utf8").includes("was reloaded"));
    expect(await plain.configGet("maxclients")).toEqual({ maxclients: "60" });
    expect(readFileSync(log, "utf8")).toMatch(/"key":"port".*needs a restart/);

    const text = readFileSync(path);
    writeFileSync(path, "");
    first.process.kill("SIGHUP");
    await until(() => readFileSync(log, "utf8").includes("no longer sets anything"));
    await expect(connect({ path: socket })).rejects.toThrow("NOAUTH");
    writeFileSync(path, text);

    // The killed process leaves its socket file behind.
    first.process.kill("SIGKILL");
    expect((await first.ended).stderr).toBe("");
    const second = await serve(path, "--port", "0", "--tls-port", "0");
    expect(second.stdout).toContain(`ready on ${socket},`);
    expect(await (await connect({ path: socket }, "open sesame")).get("k")).toBe("v");
    second.process.kill("SIGTERM");
    expect((await second.ended).code).toBe(0);
    expect(existsSync(socket)).toBe(false);
  });

  it("is checked by --test-conf, which creates nothing", async () => {
    const dir = testDirectory();
    const path = confIn(dir, "hz 10", "logfile redis.log");
    expect(await runRinglet(["serve", path, "-t"])).toMatchObject({
      code: 0,
      stdout: `configuration file ${path} is valid\n`,
      stderr: `${path}:2:1: warning: these directives have no effect in Ringlet: hz\n`,
    });
    expect(["ringlet", "redis.log"].filter((name) => existsSync(join(dir, name)))).toEqual([]);
    const refused = await runInProcess(["serve", path, "-t", "--logfile", "none/redis.log"]);
    expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining("does not exist") });
  });
});

describe("createNode", () => {
  it("reads a redis.conf, which its other options override", async () => {
    const confFile = confIn(testDirectory(), "bind 127.0.0.1", "maxclients 7", "maxmemory 9mb");
    {
      await using node = await createNode({ confFile, port: 0, maxmemory: "8mb" });
      const client = await connect(node.address);
      await client.set("k", "v");
      expect(await client.configGet(["maxclients", "maxmemory"])).toEqual({
        maxclients: "7",
        maxmemory: String(8 * 1024 ** 2),
      });
    }
    await using node = await createNode({ confFile, listen: false });
    expect(await node.get("k")).toEqual(new TextEncoder().encode("v"));
  });

  it("reads a minimal YAML file, and a member's file", async () => {
    const dir = testDirectory();
    const confFile = join(dir, "node.yml");
    const port = await freePort();
    writeFileSync(confFile, `listen: 127.0.0.1:${port}\ndata: ${dir}/data\nrequirepass: sesame\n`);
    {
      await using node = await createNode({ confFile });
      expect(await (await connect({ host: "127.0.0.1", port }, "sesame")).ping()).toBe("PONG");
      expect([node.statsAddress, existsSync(`${dir}/data`)]).toEqual([undefined, true]);
    }
    writeFileSync(confFile, "tokens: 5\nrack: a\ndatacenter: d\ndyn_listen: 127.0.0.1:1\n");
    await using member = await createNode({
      data: false,
      confFile,
      port: 0,
      rack: "b",
      dynListen: ":0",
    });
    expect(member.members()).toMatchObject([
      { member: { rack: "b", datacenter: "d", firstToken: 5 } },
    ]);
  });

  it("rejects a bad file with its line", async () => {
    const confFile = confIn(testDirectory(), "rename-command CONFIG x");
    await expect(createNode({ confFile, port: 0 })).rejects.toMatchObject({
      code: "BAD_CONF_FILE",
      message: expect.stringContaining(`${confFile}:2:1: error: rename-command`),
    });
  });

  it("does not take over another server's Unix socket, or replace another kind of file", async () => {
    const dir = testDirectory();
    const [unixsocket, file] = [join(dir, "s"), confIn(dir)];
    await using _node = await createNode({ port: 0, unixsocket });
    for (const [path, code] of [
      [unixsocket, "LISTEN_IN_USE"],
      [file, "LISTEN_IN_USE"],
      [join(dir, "s".repeat(120)), "LISTEN_FAILED"],
    ]) {
      await expect(createNode({ port: 0, unixsocket: path })).rejects.toMatchObject({ code });
    }
    expect(await (await connect({ path: unixsocket })).ping()).toBe("PONG");
    expect(existsSync(file)).toBe(true);
  });

  it("needs every host of bind that is not optional, and a certificate for tlsPort", async () => {
    await expect(createNode({ bind: "127.0.0.1 192.0.2.1", port: 0 })).rejects.toMatchObject({
      code: "LISTEN_NO_ADDRESS",
    });
    await expect(createNode({ tlsPort: 1 })).rejects.toThrow("a TLS port needs a certificate");
  });
});
