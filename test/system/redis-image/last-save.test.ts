// The RDB file that the Redis image saves when it stops.
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, onTestFinished } from "vitest";
import { SAME_REQUEST_MS } from "../../../src/runtime/node/stop-request.ts";
import { requireProgram } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";
import { startServer } from "../migration/servers.ts";
import { CAN_RUN, container } from "./container.ts";

/** Sends commands, and resolves to the connection when the first reply has arrived. */
async function send(port: string, commands: string) {
  const socket = connect({ host: "127.0.0.1", port: Number(port), allowHalfOpen: true });
  onTestFinished(() => void socket.destroy());
  socket.on("error", () => {}).write(commands);
  await once(socket, "data");
  return socket;
}

describe.runIf(CAN_RUN)("the last save of the Redis image", () => {
  it("is for Valkey under the name valkey-server, and replaces a running save", async (context) => {
    const { data, port, run } = await container();
    const server = await run(["valkey-server"]);
    const writes = "HSET hash field value\r\nHEXPIRE hash 3600 FIELDS 1 field\r\n";
    await send(port, `${writes}BGSAVE\r\nSHUTDOWN SAVE\r\n`);
    expect(await server.code).toBe(0);
    expect(server.log().match(/The RDB file was.*?\./g)).toEqual(["The RDB file was saved."]);
    expect(server.log()).not.toContain("rdb-target");
    const { client } = await startServer(context, "valkey-9.1", data);
    await expect.poll(() => client.hget("hash", "field")).toBe("value");
    expect(await client.call("HPERSIST", "hash", "FIELDS", 1, "field")).toEqual(["1"]);
  });

  it("is not interrupted by a second SIGTERM", async (context) => {
    requireProgram(context, "redis-cli");
    const { port, run, exec } = await container();
    const server = await run(["--drain-timeout-ms", "600000"]);
    await exec("redis-cli client pause 600000 write");
    const paused = await send(port, "PING\r\nSET key value\r\n");
    process.kill(server.pid, "SIGTERM");
    await until(() => server.log().includes("Draining"));
    await sleep(SAME_REQUEST_MS + 100);
    const code = server.stop();
    paused.resetAndDestroy();
    expect(await code).toBe(0);
    expect(server.log()).toContain("The RDB file was saved");
  });
});
