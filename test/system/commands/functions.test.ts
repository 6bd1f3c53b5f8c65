/**
 * Tests Lua functions: they survive a restart with persistence, and can be moved to a redis-server
 * and back.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { RestartableServer } from "../helpers/restartable-server.ts";
import { plain } from "../native-snapshot/channel-nodes.ts";
import { clientOf } from "../proxy-mode/redis-ring.ts";

const libraryOf = (name: string, result: string) =>
  `#!lua name=${name}\nredis.register_function('${name}_f', function() return '${result}' end)`;

it("a node keeps its functions across a restart", async () => {
  const dataFolder = mkdtempSync(join(tmpdir(), "ringlet-functions-"));
  onTestFinished(() => rmSync(dataFolder, { recursive: true, force: true }));
  const run = async (...commands: string[][]) => {
    const node = await createNode({ listen: "127.0.0.1:0", data: dataFolder });
    try {
      const replies: unknown[] = [];
      for (const command of commands) {
        replies.push(plain(await node.execute(command).catch(({ message }) => message)));
      }
      return replies;
    } finally {
      await node.close();
    }
  };
  await run(
    ["FUNCTION", "LOAD", libraryOf("one", "1")],
    ["FUNCTION", "LOAD", libraryOf("two", "2")],
  );
  expect(await run(["FCALL", "one_f", "0"], ["FUNCTION", "DELETE", "two"])).toEqual(["1", "OK"]);
  expect(await run(["FCALL", "one_f", "0"], ["FCALL", "two_f", "0"])).toEqual([
    "1",
    "ERR Function not found",
  ]);
  await run(["FUNCTION", "FLUSH"]);
  expect(await run(["FUNCTION", "LIST"])).toEqual([[]]);
});

it("FUNCTION DUMP and RESTORE are compatible with redis-server", async (context) => {
  const client = clientOf(await RestartableServer.redis(context));
  const node = await createNode({ listen: "127.0.0.1:0" });
  onTestFinished(() => node.close());
  await client.function("LOAD", libraryOf("lib", "theirs"));
  const theirs = (await client.callBuffer("FUNCTION", "DUMP")) as Buffer;
  expect(plain(await node.execute(["FUNCTION", "RESTORE", theirs]))).toBe("OK");
  expect(plain(await node.execute(["FCALL", "lib_f", "0"]))).toBe("theirs");
  await expect(node.execute(["FUNCTION", "RESTORE", theirs])).rejects.toThrow("already exists");
  await node.execute(["FUNCTION", "LOAD", "REPLACE", libraryOf("lib", "ours")]);
  const ours = Buffer.from((await node.execute(["FUNCTION", "DUMP"])) as Uint8Array);
  expect(await client.function("RESTORE", ours, "REPLACE")).toBe("OK");
  expect(await client.fcall("lib_f", 0)).toBe("ours");
  await expect(node.execute(["FUNCTION", "RESTORE", ours, "later"])).rejects.toThrow(
    "Wrong restore policy",
  );
  await expect(node.execute(["FUNCTION", "RESTORE", "x"])).rejects.toThrow("checksum are wrong");
});
