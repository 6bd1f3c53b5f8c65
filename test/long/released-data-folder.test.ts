// Data directories that a node of the previous release has filled, or still uses.
import { mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { SILENT } from "../../src/base/logger.ts";
import { createNode } from "../../src/runtime/node/create-node.ts";
import { countMissing, fill, type Load } from "../fill.ts";
import { senderTo } from "../system/helpers/full-node.ts";
import { runRinglet, startNode } from "../system/helpers/harness.ts";
import { newDirectory } from "../system/helpers/killed-under-load.ts";
import { deleteSockets, socketsIn } from "../system/lock/sockets.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";

const LOADS: Load[] = [
  { shape: "string", valueBytes: 50_000, keys: 1, pipeline: 4 },
  { shape: "list", valueBytes: 2000, keys: 1, pipeline: 100 },
];

const OPTIONS = { listen: false, log: SILENT, diskReserve: 4096 } as const;

const serveAt = (data: string) => ["serve", "--listen", "127.0.0.1:0", "--data", data];

it.for(["the release", "this version"])(
  "both versions take turns on a standalone directory that %s has created",
  async (creator, context) => {
    const main = releasedMain(context, PREVIOUS.release);
    const data = await newDirectory();
    const users = ["default"];
    const addUser = async (node: { port: number }) => {
      const send = await senderTo(node);
      const replies = await send([
        ["ACL", "USERS"],
        ["ACL", "SETUSER", `user${users.length}`],
        ["INCR", "starts"],
      ]);
      expect(replies).toEqual([users.join(), "OK", `${users.length}`]);
      users.push(`user${users.length}`);
    };
    for (let start = creator === "the release" ? 0 : 1; start < 4; start++) {
      if (start % 2 === 0) {
        const node = await startNode({ flags: ["--data", data], main });
        await addUser(node);
        await node.stop();
      } else {
        const node = await createNode({ ...OPTIONS, listen: "127.0.0.1:0", data });
        await addUser(node.address).finally(() => node.close());
      }
    }
    expect(readdirSync(data)).toContain("ringlet.records");
  },
);

it("a directory opens after the release has replaced its lost records", async (context) => {
  const main = releasedMain(context, PREVIOUS.release);
  const data = await newDirectory();
  const node = await createNode({ ...OPTIONS, data });
  await node.set("key", "value");
  await node.close();
  rmSync(join(data, "ringlet.records"));
  await (await startNode({ flags: ["--data", data, "--accept-data-loss", "yes"], main })).stop();
  await using again = await createNode({ ...OPTIONS, data });
  expect(await again.get("key", { as: "text" })).toBe("value");
});

it.for(LOADS)(
  "a full directory of the release opens with the same flags, and becomes private: $shape",
  async (load, context) => {
    const data = await newDirectory();
    const flags = ["--data", data, "--memory-ceiling", "32mb", "--fsync", "always"];
    const old = await startNode({ flags, main: releasedMain(context, PREVIOUS.release) });
    const proofs = await fill(await senderTo(old), load);
    await old.stop("SIGKILL");
    const send = await senderTo(await startNode({ flags }));
    expect(await countMissing(send, proofs)).toBe(0);
    const paths = [data, ...readdirSync(data).map((name) => join(data, name))];
    expect(paths.filter((path) => (statSync(path).mode & 0o077) !== 0)).toEqual([]);
    expect(await send([["FLUSHALL"], ["SET", "again", "1"]])).toEqual(["OK", "OK"]);
  },
);

it.for([
  { owner: "the release", path: "short" },
  { owner: "the release", path: "long" },
  { owner: "this version", path: "short" },
  { owner: "this version", path: "long" },
])(
  "$owner locks the other version out of a directory with a $path path",
  async ({ owner, path }, context) => {
    const data = (await newDirectory()) + (path === "long" ? "x".repeat(100) : "");
    const main = releasedMain(context, PREVIOUS.release);
    const openHere = () => createNode({ listen: false, log: SILENT, data });
    if (owner === "the release") {
      const node = await startNode({ flags: ["--data", data], main });
      await expect(openHere()).rejects.toThrow(`process ${node.process.pid}`);
      return;
    }
    const node = await openHere();
    context.onTestFinished(() => node.close());
    // The sockets that the node creates after a deletion lock the release out as well.
    const sockets = deleteSockets(data);
    await expect.poll(() => socketsIn(data)).toHaveLength(sockets);
    expect(await runRinglet(serveAt(data), { main })).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(`process ${process.pid}`),
    });
  },
);

it.runIf(process.platform === "linux")(
  "the release's directory lock is detected although the release has another TMPDIR",
  async (context) => {
    const data = (await newDirectory()) + "x".repeat(100);
    const TMPDIR = join(dirname(data), "t");
    mkdirSync(TMPDIR);
    const main = releasedMain(context, PREVIOUS.release);
    const node = await startNode({ flags: ["--data", data], main, env: { TMPDIR } });
    expect(await runRinglet(serveAt(data))).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(`process ${node.process.pid}`),
    });
  },
);
