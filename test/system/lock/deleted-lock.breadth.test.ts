// Nodes in Deno and Bun create their deleted lock sockets again.
import { dirname } from "node:path";
import { expect, it } from "vitest";
import { DATA_RIGHTS, inBun, inDeno } from "../../long/package/runtimes.ts";
import { senderTo } from "../helpers/full-node.ts";
import { runRinglet, startNode } from "../helpers/harness.ts";
import { newDirectory } from "../helpers/killed-under-load.ts";
import { deleteSockets, socketsIn } from "./sockets.ts";

it.for([
  ["Deno", "short"],
  ["Deno", "long"],
  ["Bun", "short"],
  ["Bun", "long"],
])("a node in %s keeps a directory with a %s path locked", async ([name, path], context) => {
  const data = (await newDirectory()) + (path === "long" ? "x".repeat(100) : "");
  const runtime = name === "Bun" ? inBun(context) : inDeno(context, dirname(data), DATA_RIGHTS);
  const flags = ["--data", data];
  for (const start of ["1", "2"]) {
    const node = await startNode({ ...runtime, flags });
    const send = await senderTo(node);
    const sockets = deleteSockets(data);
    await expect.poll(() => node.stdout + node.stderr).toContain("has created them again");
    expect(socketsIn(data)).toHaveLength(sockets);
    const second = await runRinglet(["serve", "--listen", "127.0.0.1:0", ...flags]);
    expect(second.stderr).toContain(`process ${node.process.pid}`);
    expect(await send([["INCR", "starts"]])).toEqual([start]);
    expect((await node.stop()).code).toBe(0);
  }
});
