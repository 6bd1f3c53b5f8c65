// A data directory has one writer, even if the lock sockets of a running node are deleted.
import { appendFileSync, cpSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { Server } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { openDataFolder } from "../../../src/runtime/node/disk/data-folder.ts";
import { lockDirectory } from "../../../src/runtime/node/disk/directory-lock.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { AREA } from "../../../src/store/persistence.ts";
import { RawClient } from "../differential/raw-client.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { senderTo } from "../helpers/full-node.ts";
import { runRinglet, startNode } from "../helpers/harness.ts";
import { newDirectory } from "../helpers/killed-under-load.ts";
import { deleteSockets, socketsIn } from "./sockets.ts";

const MEMBER = { cluster: { datacenter: "dc", rack: "r1", tokens: "0", listen: "127.0.0.1:0" } };
const MEMBER_FLAGS = ["--datacenter", "dc", "--rack", "r1", "--tokens", "0"];
const MODES = [
  { mode: "a standalone node", options: {}, flags: [] },
  { mode: "a strict node", options: { strict: "all" }, flags: ["--strict", "all"] },
  { mode: "a ring member", options: MEMBER, flags: MEMBER_FLAGS },
];
const IN_USE = { code: "DATA_IN_USE" };

async function open(data: string, options: CreateNodeOptions = {}) {
  const warnings: string[] = [];
  const errors: string[] = [];
  const log = {
    debug() {},
    info() {},
    warn: (text: string) => warnings.push(text),
    error: (text: string) => errors.push(text),
  };
  const node = await createNode({ listen: false, diskReserve: "64kb", ...options, data, log });
  onTestFinished(() => node.close());
  await node.ready();
  const run = (line: string) => node.execute(line.split(" "), { as: "text" }).catch(String);
  return { node, run, warnings, errors };
}

const filesIn = (data: string) =>
  readdirSync(data, { withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name }) => [name, readFileSync(join(data, name), "latin1")]);

it.for([
  ...MODES.map((mode) => ({ ...mode, suffix: "" })),
  { mode: "a node with a long path", options: {}, suffix: "x".repeat(100) },
])("$mode creates its lock again, and refuses no write", async ({ options, suffix }) => {
  const data = (await newDirectory()) + suffix;
  const { node, run, warnings, errors } = await open(data, options);
  let count = 0;
  for (const round of [1, 2]) {
    const sockets = deleteSockets(data);
    // The node's own new files are no sign of another node.
    await run("BGREWRITEAOF");
    await expect
      .poll(async () => {
        expect(await run("INCR count")).toBe(++count);
        return warnings.filter((text) => text.includes("has created them again"));
      })
      .toHaveLength(round);
    expect(socketsIn(data)).toHaveLength(sockets);
    await expect(open(data, options)).rejects.toMatchObject(IN_USE);
  }
  await node.close();
  expect([errors, socketsIn(data)]).toEqual([[], []]);
  expect(await (await open(data, options)).run("GET count")).toBe(`${count}`);
});

it.for([
  ...MODES.map((mode) => ({ ...mode, other: "runs" })),
  { ...MODES[0]!, other: "has stopped" },
])(
  "$mode that thaws changes nothing after a second node has started, which $other",
  async ({ options, flags, other }) => {
    const data = await newDirectory();
    const peer = options === MEMBER ? ["--dyn-listen", `127.0.0.1:${(await freePorts(1))[0]}`] : [];
    const first = await startNode({ flags: ["--data", data, ...flags, ...peer] });
    const send = await senderTo(first);
    expect(await send([["SET", "key", "first"]])).toEqual(["OK"]);
    const writes = [
      ["SET", "key", "late"],
      ["ACL", "SETUSER", "late"],
    ];
    const connect = () => RawClient.connect({ host: "127.0.0.1", port: first.port });
    const clients = await Promise.all(writes.map(connect));
    for (const client of clients) await client.send([["PING"]]);

    first.process.kill("SIGSTOP");
    onTestFinished(() => void first.process.kill("SIGKILL"));
    deleteSockets(data);
    const second = await open(data, options);
    expect([await second.run("SET key second"), await second.run("ACL SETUSER second")]).toEqual([
      "OK",
      "OK",
    ]);
    if (other === "has stopped") await second.node.close();
    const before = filesIn(data);
    const replies = writes.map((write, at) => clients[at]!.send([write]).catch(() => ["closed"]));
    first.process.kill("SIGCONT");
    expect((await Promise.all(replies)).flat()).not.toContain("+OK\r\n");

    const late = await connect();
    onTestFinished(() => late.close());
    await expect
      .poll(async () => (await late.send([writes[0]!]))[0])
      .toMatch(/^-MISCONF .*another node has opened it/);
    const { stdout, stderr } = await first.stop();
    expect(stdout + stderr).toContain("Another node has opened the data directory");
    expect(stdout + stderr).not.toContain("stops without its data directory");
    if (other === "has stopped") expect(filesIn(data)).toEqual(before);
    else {
      await expect(open(data, options)).rejects.toMatchObject(IN_USE);
      expect([await second.run("SET more 1"), second.errors]).toEqual(["OK", []]);
      await second.node.close();
    }
    const { run } = await open(data, options);
    expect([await run("GET key"), await run("ACL USERS")]).toEqual([
      "second",
      ["default", "second"],
    ]);
  },
);

it("a node refuses writes while another holds the lock, and resumes if that one stored nothing", async () => {
  const data = await newDirectory();
  const { node, run, errors } = await open(data);
  deleteSockets(data);
  const lock = await lockDirectory(data);
  await expect.poll(async () => (await node.health()).status).toBe("degraded");
  await expect.poll(() => run("SET key value")).toContain("another node has opened it");
  await lock.release();
  await expect.poll(() => run("SET key value")).toBe("OK");
  await expect.poll(() => socketsIn(data)).toHaveLength(1);
  await expect(open(data)).rejects.toMatchObject(IN_USE);
  await node.close();
  expect(await (await open(data)).run("GET key")).toBe("value");
  expect(errors.join()).toContain("Another node has opened");
});

it.for(MODES)("$mode has its lock again when it acknowledges a write", async ({ options }) => {
  const data = await newDirectory();
  const { run } = await open(data, options);
  deleteSockets(data);
  // A write may rely on a check of the last 5 ms.
  await sleep(10);
  expect(await run("SET key value")).toBe("OK");
  expect(socketsIn(data).join()).toContain(".lock-");
});

it("a node that cannot create its lock again refuses writes until it can", async () => {
  const data = (await newDirectory()) + "x".repeat(100);
  const { run } = await open(data);
  const listen = vi.spyOn(Server.prototype, "listen").mockImplementation(() => {
    throw new Error("no space left on device");
  });
  onTestFinished(() => listen.mockRestore());
  deleteSockets(data);
  await sleep(10);
  expect(await run("SET key value")).not.toBe("OK");
  await expect.poll(() => run("SET key value")).toContain("its lock was lost");
  listen.mockRestore();
  await expect.poll(() => run("SET key value")).toBe("OK");
});

it("a starting node changes nothing after the running node has taken its lock back and written", async () => {
  const data = await newDirectory();
  const first = await open(data);
  await first.run("SET key value");
  await first.node.close();
  const folder = await openDataFolder(data, { log: SILENT, hasOthers: true, acceptsLoss: false });
  onTestFinished(() => folder.close());
  deleteSockets(data);
  const changes = readdirSync(data).filter((name) => /^changes-\d+$/.test(name));
  appendFileSync(join(data, changes[0]!), "a write of the other node");
  expect(() => folder.disk.create("changes-00000099")).toThrow("another node has opened");
});

it("a node acknowledges no write after its directory was deleted", async () => {
  const data = await newDirectory();
  const { run } = await open(data);
  rmSync(data, { recursive: true });
  await sleep(10);
  expect(await run("SET key value")).not.toBe("OK");
});

it("the records file accepts no write while another node holds the lock", async () => {
  const data = await newDirectory();
  const folder = await openDataFolder(data, { log: SILENT, hasOthers: true, acceptsLoss: false });
  onTestFinished(() => folder.close());
  deleteSockets(data);
  const lock = await lockDirectory(data);
  onTestFinished(() => lock.release());
  await expect.poll(() => folder.disk.isContested).toBe(true);
  const key = Uint8Array.of(AREA.users);
  await expect(folder.persistence.write([{ kind: "put", key, value: key }], false)).rejects.toThrow(
    "another node has opened",
  );
  expect(await folder.persistence.get(key)).toBeUndefined();
});

it("a node does not lock a copy that has replaced its directory", async () => {
  const [data, copy] = [await newDirectory(), await newDirectory()];
  const { errors } = await open(data);
  cpSync(data, copy, { recursive: true, filter: (path) => !/\.lock-|\.sock$/.test(path) });
  rmSync(data, { recursive: true });
  renameSync(copy, data);
  await expect.poll(() => errors.join()).toContain("deleted, moved or replaced");
  expect(socketsIn(data)).toEqual([]);
  expect(await (await open(data)).run("SET key value")).toBe("OK");
});

it("a server with --members creates the locks of its supervisor and its members again", async () => {
  const data = await newDirectory();
  const flags = ["--members", "2", "--data", data];
  const send = await senderTo(await startNode({ flags }));
  const sockets = deleteSockets(data);
  await expect.poll(() => socketsIn(data)).toHaveLength(sockets);
  expect(await runRinglet(["serve", "--listen", "127.0.0.1:0", ...flags])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`${data} is in use`),
  });
  expect(await send([["MSET", "a", "1", "b", "2", "c", "3"]])).toEqual(["OK"]);
});
