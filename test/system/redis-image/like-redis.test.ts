// The Redis image has the defaults of Redis, and does not behave like a Node.js application.
import * as fs from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { requireProgram } from "../helpers/programs.ts";
import { startServer } from "../migration/servers.ts";
import { CAN_RUN, container } from "./container.ts";

/** The image's values that differ from those of Redis. None of them refuses what Redis accepts. */
const DIFFERENCES = {
  // Ringlet logs every write.
  appendonly: "yes",
  // There are no replicas and no soft limits.
  "client-output-buffer-limit": "normal 0 0 0 pubsub 33554432 0 0",
  "maxmemory-samples": "10",
  // The official images have this default too.
  "protected-mode": "no",
  // The default rules of Redis do not apply, because no write is lost without them.
  save: "",
};

/** The parameters that the test gives to each server. */
const GIVEN = ["bind", "dir", "port", "enable-debug-command"];

describe.runIf(CAN_RUN)("the server of the Redis image", () => {
  it("has the defaults of Redis", async (context) => {
    requireProgram(context, "redis-cli");
    const { root, run, exec } = await container();
    const [redis] = await Promise.all([
      startServer(context, "redis-8.8", root),
      run(["redis-server"]),
    ]);
    const own = JSON.parse(await exec("redis-cli --json config get '*'"));
    const words = (await redis.client.config("GET", "*")) as string[];
    const shared = words
      .flatMap((name, i) => (i % 2 === 0 ? [[name, words[i + 1]] as const] : []))
      .filter(([name]) => name in own && !GIVEN.includes(name));
    expect(shared.length).toBeGreaterThan(60);
    expect(own).toMatchObject({ ...Object.fromEntries(shared), ...DIFFERENCES });
    expect(own).toMatchObject({ "script-memory": String(2 ** 30), "rdb-target": "redis" });
    // The drain must leave most of Docker's ten seconds to the last save.
    expect(Number(own["drain-timeout-ms"])).toBeLessThanOrEqual(1000);
  });

  it.runIf(process.platform === "linux")("hides Node.js", async (context) => {
    requireProgram(context, "redis-cli");
    const { root, data, run, exec } = await container();
    const [conf, preload] = [join(data, "redis.conf"), join(root, "preload.cjs")];
    fs.writeFileSync(conf, "");
    fs.writeFileSync(preload, "console.log('variables:', process.env.NODE_DEBUG ?? 'none')");
    const server = await run(["redis-server", conf], {
      env: {
        NODE_OPTIONS: "--require ./tracing.js",
        NODE_DEBUG: "net",
        RINGLET_NODE_OPTIONS: `--require ${preload}`,
      },
    });
    expect(server.log()).toMatch(/NODE_OPTIONS has no effect.*set RINGLET_NODE_OPTIONS/);
    expect(server.log()).toContain("variables: none");
    expect(fs.readFileSync(`/proc/${server.pid}/comm`, "utf8")).toBe("redis-server\n");
    expect(fs.readFileSync(`/proc/${server.pid}/cmdline`, "utf8")).toMatch(/^redis-server\0*$/);
    process.kill(server.pid, "SIGUSR1");
    expect(await exec("redis-cli config rewrite")).toBe("OK");
    expect(fs.readFileSync(conf, "utf8").trim()).toBe("");
    // The server would not replace this file if it took its own process for a running Redis.
    fs.writeFileSync(join(data, "dump.rdb"), "unknown");
    expect(await server.stop()).toBe(0);
    expect(server.log()).not.toMatch(/Debugger|inspector|is unknown/);
  });
});
