// Tests that settings change the behaviour of a node, each in contrast with its default.
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "node:tls";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished, vi } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { exchangeVerdicts } from "../../../src/runtime/node/tls/verdict.ts";
import { LiveFiles } from "../credentials/live-files.ts";
import { RawClient } from "../differential/raw-client.ts";
import { DnodeClient, request } from "../dnode/dnode-client.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { requireProgram } from "../helpers/programs.ts";

const HOST = "127.0.0.1";
const DAY_MS = 86_400_000;

async function start(options: CreateNodeOptions) {
  const node = await createNode(orInMemory({ log: SILENT, listen: `${HOST}:0`, ...options }));
  onTestFinished(() => node.close());
  await node.ready();
  return node;
}

/** Starts a ring of one member, and resolves to its peer port. */
async function startMember(options: CreateNodeOptions): Promise<number> {
  const [port] = await freePorts(1);
  await start({ dynListen: `${HOST}:${port}`, tokens: "0", ...options });
  return port!;
}

/** Runs commands that are separated by semicolons on a new node, and resolves to the last reply. */
async function lastReply(options: CreateNodeOptions, commands: string) {
  const { address } = await start(options);
  const client = await RawClient.connect({ host: HOST, port: address!.port });
  onTestFinished(() => client.close());
  let reply: string | undefined;
  for (const command of commands.split("; ")) [reply] = await client.send([command.split(" ")]);
  return reply;
}

const ENCODING = "OBJECT ENCODING key";
const logLength = (kind: string) =>
  `CONFIG SET commandlog-${kind}-larger-than 200; ${`ECHO ${"x".repeat(300)}; `.repeat(2)}COMMANDLOG LEN large-${kind}`;

it.each<
  [CreateNodeOptions, commands: string, byDefault: string | RegExp, changed: string | RegExp]
>([
  [
    { aclPubsubDefault: "allchannels" },
    "ACL SETUSER new on >pw +@all; AUTH new pw; PUBLISH news text",
    "-NOPERM",
    ":0",
  ],
  [{ tlsCluster: true }, "MIGRATE 127.0.0.1 1 missing 0 1000", "+NOKEY", "-ERR tls-cluster is on"],
  [{ acllogMaxLen: 1 }, "AUTH first pw; AUTH second pw; ACL LOG", /^\*2\r/, /^\*1\r/],
  [{ setMaxIntsetEntries: 1 }, `SADD key 1 2; ${ENCODING}`, "intset", /listpack|hashtable/],
  [{ setMaxListpackEntries: 1 }, `SADD key a b; ${ENCODING}`, "listpack", "hashtable"],
  [{ setMaxListpackValue: 3 }, `SADD key long; ${ENCODING}`, "listpack", "hashtable"],
  [{ zsetMaxListpackEntries: 1 }, `ZADD key 1 a 2 b; ${ENCODING}`, "listpack", "skiplist"],
  [{ zsetMaxListpackValue: 3 }, `ZADD key 1 long; ${ENCODING}`, "listpack", "skiplist"],
  [{ listMaxListpackSize: 1 }, `RPUSH key a b; ${ENCODING}`, "listpack", "quicklist"],
  [{ streamNodeMaxEntries: 2 }, `${"XADD key * a b; ".repeat(4)}XTRIM key MAXLEN ~ 1`, ":0", ":2"],
  [{ commandlogLargeRequestMaxLen: 1 }, logLength("request"), ":2", ":1"],
  [{ commandlogLargeReplyMaxLen: 1 }, logLength("reply"), ":2", ":1"],
])("%j changes a reply", async (options, commands, byDefault, changed) => {
  expect(await lastReply({}, commands)).toMatch(byDefault);
  expect(await lastReply(options, commands)).toMatch(changed);
});

it("offlineDevicesTotal evicts a device", async () => {
  async function resumeFirstOfTwo(options: CreateNodeOptions) {
    const { address } = await start(options);
    const sync = async (device: string, confirmed: string) => {
      const client = await RawClient.connect({ host: HOST, port: address!.port });
      onTestFinished(() => client.close());
      await client.send([["HELLO", "3"]]);
      return (
        await client.send([["RINGLET", "SYNC", device.repeat(16), confirmed, "1000", "", "page:"]])
      )[0];
    };
    await sync("a", "NEW");
    await sync("b", "NEW");
    return sync("a", "0");
  }
  expect(await resumeFirstOfTwo({})).toMatch(/^[^-]/);
  expect(await resumeFirstOfTwo({ offlineDevicesTotal: 1 })).toMatch(/^-NODEVICE/);
});

it.each(["standalone node", "ring"])(
  "rdbTarget selects the format of SAVE in a %s",
  async (mode) => {
    async function header(options: CreateNodeOptions): Promise<string> {
      const dir = testDirectory();
      const node = await start({
        dir,
        ...(mode === "ring" && { dynListen: `${HOST}:0`, tokens: "0" }),
        ...options,
      });
      await node.execute(["HSET", "hash", "field", "value"]);
      await node.execute(["HEXPIRE", "hash", "1000", "FIELDS", "1", "field"]);
      await node.execute(["SAVE"]);
      await node.close();
      return readFileSync(join(dir, "dump.rdb"), "latin1").slice(0, 9);
    }
    expect(await header({})).toBe("REDIS0012");
    expect(await header({ rdbTarget: "valkey" })).toBe("VALKEY080");
  },
);

it.each([
  [{}, 2],
  [{ maxVersion1Connections: 1 }, 1],
  [{ maxVersion1Connections: 0 }, 0],
])("with %j, %i of two Dynomite connections are served", async (options, count) => {
  const port = await startMember(options);
  const answers: string[] = [];
  for (const id of [1, 2]) {
    const client = await DnodeClient.connect(port);
    onTestFinished(() => client.destroy());
    client.write(request(id, ["PING"]));
    answers.push(...(await client.answers(1).catch(() => [])));
  }
  expect(answers).toEqual(Array(count).fill("+PONG\r\n"));
});

it("peerTlsAuthClients decides whether a peer needs a certificate", async (context) => {
  requireProgram(context, "openssl");
  const files = new LiveFiles();
  files.put(files.authority.issue("member"));
  const ca = readFileSync(files.authority.file);
  async function verdictAt(port: number, identity = {}): Promise<string> {
    const socket = connect({ host: HOST, port, ca, ...identity }).on("error", () => {});
    onTestFinished(() => void socket.destroy());
    await once(socket, "secureConnect");
    return (await exchangeVerdicts(socket, undefined, 30_000)).kind;
  }
  const byDefault = await startMember(files.forMembers);
  const identity = { cert: readFileSync(files.cert), key: readFileSync(files.key) };
  expect(await verdictAt(byDefault, identity)).toBe("trusted");
  expect(await verdictAt(byDefault)).toBe("refused");
  const open = await startMember({ ...files.forMembers, peerTlsAuthClients: "no" });
  expect(await verdictAt(open)).toBe("trusted");
});

it("bucketRetentionDays decides which snapshots are deleted", async () => {
  const folder = testDirectory();
  const home = { bucket: pathToFileURL(folder).href, bucketSync: "always" } as const;
  const snapshots = () =>
    readdirSync(folder).includes("manifests") ? readdirSync(join(folder, "manifests")).sort() : [];
  let day = 0;
  vi.spyOn(nodeRuntime, "now").mockImplementation(() => Date.now() + day * DAY_MS);
  // A node takes a snapshot if it finds a write that is more than a day old.
  for (const [count, today] of [0, 2, 4, 10, 12].entries()) {
    day = today;
    const node = await start({ ...home, bucketRetentionDays: 30 });
    await expect.poll(snapshots).toHaveLength(count);
    await node.execute(["SET", "day", `${day}`]);
    await node.close();
  }
  const [, day4, day10, day12] = snapshots();
  const forAWeek = await start({ ...home, bucketRetentionDays: 7 });
  await expect.poll(snapshots).toEqual([day4, day10, day12]);
  await forAWeek.close();
  await start({ ...home, bucketRetentionDays: 1 });
  await expect.poll(snapshots).toEqual([day10, day12]);
});
