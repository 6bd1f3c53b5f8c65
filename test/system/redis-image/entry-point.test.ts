// The forms in which Compose files use the images of Redis and Valkey.
import { spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { requireProgram } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";
import { CAN_RUN, container, IS_ROOT } from "./container.ts";

const filesIn = (folder: string) => fs.readdirSync(folder).sort();
const contentsOf = (folder: string) =>
  filesIn(folder).map((name) => [name, fs.readFileSync(join(folder, name), "latin1")]);

describe.runIf(CAN_RUN)("the entry point of the Redis image", () => {
  it("is open and persistent by default, and saves unless SHUTDOWN NOSAVE stops it", async (context) => {
    requireProgram(context, "redis-cli");
    const { data, run, exec } = await container();
    const first = await run(["redis-server"], { env: { REDIS_PASSWORD: "unused" } });
    expect(await exec("redis-cli --raw incr ping")).toBe("1");
    expect(await exec("redis-cli config get protected-mode")).toBe("protected-mode\nno");
    expect(await exec("valkey-cli info server")).toContain("redis_version:8.4.0");
    expect(await first.stop()).toBe(0);
    expect(first.log()).toContain("REDIS_PASSWORD has no effect");
    const saved = fs.readFileSync(join(data, "dump.rdb"));

    const second = await run(["--loglevel", "warning"]);
    expect(await exec("redis-cli --raw incr ping")).toBe("2");
    await exec("redis-cli shutdown nosave");
    expect(await second.code).toBe(0);
    expect(fs.readFileSync(join(data, "dump.rdb"))).toEqual(saved);
    for (const { log } of [first, second]) {
      expect(log()).toMatch(
        /rdb-target.*expiring field.*RDB format version 12.*#going-back-to-redis/,
      );
    }
  });

  it("loads Redis's append-only files, and leaves a dump.rdb that Redis loads", async (context) => {
    const redisServer = requireProgram(context, "redis-server");
    const { data, port, run, exec } = await container();
    async function inRedis(appendonly: string, line: string) {
      const flags = ["--bind", "127.0.0.1", "--port", port, "--appendonly", appendonly];
      const redis = spawn(redisServer, flags, { cwd: data, stdio: "ignore" });
      onTestFinished(() => void redis.kill("SIGKILL"));
      await until(async () => (await exec("redis-cli ping").catch(String)) === "PONG");
      const reply = await exec(line);
      redis.kill("SIGTERM");
      await once(redis, "exit");
      return reply;
    }
    await inRedis("yes", "redis-cli set old 1");
    const appendOnly = contentsOf(join(data, "appendonlydir"));

    const server = await run(["valkey-server", "--appendonly", "yes", "--io-threads", "4"], {
      env: { VALKEY_EXTRA_FLAGS: "--requirepass *" },
    });
    expect(await exec("redis-cli ping")).toContain("NOAUTH");
    expect(await exec("redis-cli -a '*' get old")).toBe("1");
    expect(await exec("valkey-cli set new 2", { VALKEYCLI_AUTH: "*" })).toBe("OK");
    expect(await server.stop()).toBe(0);
    expect(server.log()).toContain("no effect in Ringlet: io-threads");
    expect(server.log()).not.toContain("line break");
    expect(contentsOf(join(data, "appendonlydir"))).toEqual(appendOnly);
    expect(await inRedis("no", "redis-cli mget old new")).toBe("1\n2");
  });

  it("gets SIGTERM behind a shell, whose file wins over the defaults", async (context) => {
    requireProgram(context, "redis-cli");
    requireProgram(context, "busybox");
    const { root, data, run, exec } = await container();
    const script = `echo 'protected-mode yes\\nsave ""\\ndir .' > ${root}/conf && redis-server ${root}/conf '--requirepass "a b"'`;
    const server = await run(["sh", "-ec", script]);
    expect(await exec("redis-cli -a 'a b' config get protected-mode")).toBe("protected-mode\nyes");
    expect(await server.stop()).toBe(0);
    expect(filesIn(data)).toEqual([]);
  });

  it("refuses a directive that is unsafe to ignore, and a cluster", async () => {
    const { data, run } = await container();
    for (const [flags, message] of [
      [["--replicaof", "primary", "6379"], "--replicaof is not supported"],
      [["--members", "2"], "only runs a standalone node"],
    ] as const) {
      const server = await run(flags);
      expect(server.log()).toContain(message);
      expect(await server.code).toBe(1);
    }
    expect(filesIn(data)).toEqual([]);
  });

  it("exits with 1 if the last save fails, and keeps the data", async (context) => {
    requireProgram(context, "redis-cli");
    const { data, run, exec } = await container();
    const server = await run(["redis-server"]);
    await exec("redis-cli set key value");
    fs.mkdirSync(join(data, "dump.rdb"));
    expect(await server.stop()).toBe(1);
    expect(server.log()).toContain("The RDB file was not saved");
    fs.rmdirSync(join(data, "dump.rdb"));
    await run(["redis-server"]);
    expect(await exec("redis-cli get key")).toBe("value");
  });

  it.runIf(IS_ROOT)("gives only its own files to the user 999, and stops being root", async () => {
    const { root, data, run } = await container();
    for (const path of [join(data, "other"), join(root, "outside")]) fs.writeFileSync(path, "");
    fs.mkdirSync(join(data, "appendonlydir"));
    fs.symlinkSync(join(root, "outside"), join(data, "appendonlydir/link"));
    const { pid } = await run([
      "/bin/sh",
      "-c",
      "exec redis-server --appendonly yes --logfile ../log",
    ]);
    const status = fs.readFileSync(`/proc/${pid}/status`, "utf8");
    expect(status).toMatch(/^Uid:(\t999){4}\nGid:(\t999){4}$/m);
    expect(status).toMatch(/^CapEff:\t0+$/m);
    const owners = [".", "appendonlydir", "ringlet", "../log", "other", "../outside"];
    expect(owners.map((name) => fs.statSync(join(data, name)).uid)).toEqual([
      999, 999, 999, 999, 0, 0,
    ]);
  });

  it.runIf(IS_ROOT)("stays root and changes no owner with SKIP_DROP_PRIVS", async () => {
    const { data, run } = await container();
    const { pid } = await run(["redis-server"], { env: { SKIP_DROP_PRIVS: "1" } });
    expect(fs.readFileSync(`/proc/${pid}/status`, "utf8")).toMatch(/^Uid:(\t0){4}$/m);
    expect([data, join(data, "ringlet")].map((path) => fs.statSync(path).uid)).toEqual([0, 0]);
  });

  it.runIf(IS_ROOT)("changes no owner if it cannot stop being root", async () => {
    const { data, run } = await container();
    const dropped = ["--bounding-set=-setuid,-setgid", "--inh-caps=-setuid,-setgid"];
    const server = await run(["setpriv", ...dropped, "redis-server"]);
    expect(server.log()).toContain("cannot stop being root");
    expect(fs.statSync(data).uid).toBe(0);
  });

  it.runIf(IS_ROOT)(
    "names the remedies in permission errors after leaving root",
    async (context) => {
      requireProgram(context, "redis-cli");
      const { root, data, run, exec } = await container();
      const advice = /give that user access, or set SKIP_DROP_PRIVS=1/g;
      fs.chmodSync(data, 0o777);
      fs.mkdirSync(join(data, "appendonlydir"), 0o700);
      const withoutChown = ["setpriv", "--bounding-set=-chown", "--inh-caps=-chown"];
      const unread = await run([...withoutChown, "redis-server", "--appendonly", "yes"]);
      expect(unread.log().match(advice)).toHaveLength(1);
      expect(unread.log()).toContain("you can also add the missing capability CHOWN");
      expect(await unread.code).toBe(1);

      const conf = join(root, "redis.conf");
      fs.writeFileSync(conf, "", { mode: 0o600 });
      const server = await run([conf]);
      await exec("redis-cli config set timeout 100");
      expect(await exec("redis-cli config rewrite")).toMatch(advice);
      fs.chownSync(data, 0, 0);
      fs.chmodSync(data, 0o755);
      expect(await exec("redis-cli save")).toMatch(advice);
      await exec("redis-cli shutdown nosave");
      await server.code;

      for (const name of filesIn(join(data, "ringlet")))
        fs.chownSync(join(data, "ringlet", name), 0, 0);
      const unopened = await run(["redis-server"], { env: { SKIP_FIX_PERMS: "1" } });
      expect(unopened.log().match(advice)).toHaveLength(1);
      expect(unopened.log()).toContain("you can also unset SKIP_FIX_PERMS");
    },
  );

  it.runIf(IS_ROOT)("serves from memory only if nobody asked for persistence", async (context) => {
    requireProgram(context, "redis-cli");
    const { run, exec } = await container();
    const refused = await run(["--appendonly", "yes"], { uid: 1234 });
    expect(refused.log()).toMatch(
      /cannot be written.* to the user 1234.* start the container as root/,
    );
    expect(await refused.code).toBe(1);

    const server = await run(["redis-server"], { uid: 1234 });
    expect(await exec("redis-cli set key value")).toBe("OK");
    expect(await server.stop()).toBe(0);
    expect(server.log()).toContain("Nothing is persisted");
  });

  it.runIf(IS_ROOT).for([
    ["setpriv --bounding-set=-chown --inh-caps=-chown", "add the missing capability CHOWN to"],
    ["env SKIP_FIX_PERMS=1", "unset SKIP_FIX_PERMS"],
  ] as const)("says why root cannot take over the volume under %s", async ([prefix, remedy]) => {
    const { run } = await container();
    const refused = await run([...prefix.split(" "), "redis-server", "--appendonly", "yes"]);
    expect(refused.log()).toContain(remedy);
    expect(refused.log()).not.toContain("as root");
    expect(await refused.code).toBe(1);
  });
});
