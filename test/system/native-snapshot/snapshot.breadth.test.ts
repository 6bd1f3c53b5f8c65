// Tests `ringlet snapshot export` and `import` between real processes, and nodes that send their
// own snapshots.

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { readSnapshot } from "../../reference/entropy.ts";
import { appendOnlyFile } from "../../reference/entropy-peer.ts";
import type { Argument } from "../../unit/store/harness.ts";
import { RawClient } from "../differential/raw-client.ts";
import { freePorts, places, startCluster } from "../helpers/cluster-harness.ts";
import { type Ending, type RunningNode, runRinglet, startNode } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";

const HOST = "127.0.0.1";
const KEY = "0123456789abcdefg";
const IV = "fedcba9876543210\n";
const CIPHER = {
  key: new TextEncoder().encode(KEY.slice(0, 16)),
  iv: new TextEncoder().encode(IV.slice(0, 16)),
};

interface Place {
  readonly path: string;
  readonly key: readonly string[];
  file(name: string): string;
}

/** A directory with the files of a key. */
function directory(): Place {
  const path = mkdtempSync(join(tmpdir(), "ringlet-snapshot-"));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  const file = (name: string) => join(path, name);
  writeFileSync(file("key"), KEY);
  const iv = Buffer.from(IV).toString("base64");
  writeFileSync(file("iv"), `-----BEGIN IV-----\n${iv}\n-----END IV-----\n`);
  return {
    path,
    file,
    key: ["--recon-key-file", file("key"), "--recon-iv-file", file("iv")],
  };
}

type EntropyNode = RunningNode & { readonly entropy: string };

/** A node with an entropy channel. */
async function startWithChannel(flags: readonly string[]): Promise<EntropyNode> {
  const node = await startNode({ flags: ["--entropy-listen", `${HOST}:0`, ...flags] });
  const entropy = /snapshots on (\S+?)[,.] /.exec(node.stdout)![1]!;
  return Object.assign(node, { entropy });
}

async function send(port: number, ...commands: (readonly Argument[])[]): Promise<string[]> {
  const client = await RawClient.connect({ host: HOST, port, noDelay: true });
  try {
    return await client.send(commands);
  } finally {
    client.close();
  }
}

const digest = async ({ port }: { port: number }) => (await send(port, ["RINGLET", "DIGEST"]))[0]!;

async function fill({ port }: { port: number }): Promise<void> {
  const commands: Argument[][] = [];
  for (let i = 0; i < 500; i++) {
    commands.push(["SET", `key:${i}`, `value ${i}`, "EX", 1000 + i], ["HSET", `h:${i}`, "f", i]);
  }
  commands.push(["SET", "long", "y".repeat(300_000)], ["HSET", "h:1", "long", "z".repeat(5000)]);
  commands.push(["EXPIRE", "h:2", 500], ["SELECT", 7], ["SET", "elsewhere", "1"]);
  await send(port, ...commands);
}

const exported = (node: RunningNode, file: string, ...flags: readonly string[]): Promise<Ending> =>
  runRinglet(["snapshot", "export", "--node", `${HOST}:${node.port}`, "--file", file, ...flags]);
const imported = (to: string, file: string, ...flags: readonly string[]): Promise<Ending> =>
  runRinglet(["snapshot", "import", "--to", to, "--file", file, ...flags]);

describe("ringlet snapshot", () => {
  it("copies all data of a node to another node, in one stream or many", async () => {
    const { key, file, path } = directory();
    for (const flags of [[], ["--entropy-stream", "20kb"]]) {
      const source = await startWithChannel([...key, ...flags]);
      const target = await startWithChannel(key);
      await fill(source);
      const out = await exported(source, file("snap"), ...key);
      expect([out.code, out.stderr]).toEqual([0, ""]);
      expect(out.stdout).toMatch(
        /^exported 1002 records in \d+ streams? \(\d+ bytes\) to \S+; verified 1002 keys\n$/,
      );
      const streams = Number(/in (\d+) stream/.exec(out.stdout)![1]);
      if (flags.length === 0) expect(streams).toBe(1);
      else expect(streams).toBeGreaterThan(3);
      const into = await imported(target.entropy, file("snap"), ...key);
      expect([into.code, into.stderr]).toEqual([0, ""]);
      expect(into.stdout).toMatch(/^imported 1002 records .*: 1002 were new; verified \d+ keys\n$/);
      expect(await digest(target)).toBe(await digest(source));
      const [value, time] = await send(target.port, ["GET", "key:9"], ["TTL", "h:2"]);
      expect(value).toBe("$7\r\nvalue 9\r\n");
      expect(Number(time!.slice(1))).toBeGreaterThan(0);
      expect((await imported(target.entropy, file("snap"), ...key)).stdout).toContain(
        ": 0 were new",
      );
    }
    expect(readdirSync(path).toSorted()).toEqual(["iv", "key", "snap"]);
    expect(readFileSync(file("snap")).includes("value 9")).toBe(false);
  });

  it("imports the search indexes of an append-only file, and warns that an export omits them", async () => {
    const { key, file } = directory();
    const node = await startWithChannel(key);
    const create = "FT._CREATEIFNX i SCHEMA t TAG".split(" ");
    writeFileSync(file("appendonly.aof"), appendOnlyFile(create, ["HSET", "h", "t", "x"]));
    // Importing a file again is harmless.
    for (let round = 0; round < 2; round++) {
      const into = await imported(node.entropy, file("appendonly.aof"), ...key);
      expect([into.code, into.stderr]).toEqual([0, ""]);
    }
    expect(await send(node.port, ["FT.TAGVALS", "i", "t"])).toEqual(["*1\r\n$1\r\nx\r\n"]);
    const out = await exported(node, file("snap"), ...key);
    expect(out.stdout).toContain("does not include the definitions of search indexes");
  });

  it("imports the append-only file of a Redis server", async () => {
    const { key, file } = directory();
    const target = await startWithChannel(key);
    const commands = [
      ["SELECT", "0"],
      ["SET", "a", "1"],
      ["HSET", "h", "f", "v"],
    ];
    writeFileSync(file("appendonly.aof"), appendOnlyFile(...commands));
    const into = await imported(target.entropy, file("appendonly.aof"), ...key);
    expect([into.code, into.stderr]).toEqual([0, ""]);
    expect(into.stdout).toMatch(/^imported 2 records in 1 stream into /);
    expect(await send(target.port, ["GET", "a"], ["HGET", "h", "f"])).toEqual([
      ...["$1\r\n1\r\n", "$1\r\nv\r\n"],
    ]);
  });

  it("imports nothing from a file that is truncated, modified or encrypted with another key", async () => {
    const { key, file } = directory();
    const source = await startWithChannel([...key, "--entropy-stream", "20kb"]);
    const target = await startWithChannel(key);
    await fill(source);
    await exported(source, file("snap"), ...key);
    const whole = readFileSync(file("snap"));
    const changed = Buffer.from(whole);
    changed[whole.length - 100]! ^= 1;
    const files = [
      ...[0, 11, 15, 1000, whole.length >> 1, whole.length - 1].map((at) => whole.subarray(0, at)),
      changed,
      Buffer.from("something else altogether"),
    ];
    for (const bytes of files) {
      writeFileSync(file("broken"), bytes);
      const { code, stdout, stderr } = await imported(target.entropy, file("broken"), ...key);
      expect([code, stdout]).toEqual([1, ""]);
      expect(stderr).toMatch(/^ringlet: ENTROPY_SOURCE: \S+ cannot be imported: [^\n]+\n$/);
    }
    writeFileSync(file("other"), "another key of the channel");
    const other = ["--recon-key-file", file("other"), "--recon-iv-file", file("iv")];
    expect((await imported(target.entropy, file("snap"), ...other)).stderr).toContain(
      "DECRYPT_FAILED",
    );
    expect(await digest(target)).toBe("*0\r\n");
  });

  it("reports why an export failed, and leaves no file behind", async () => {
    const { key, file, path } = directory();
    const open = await startNode();
    const { stderr } = await exported(open, file("snap"), ...key);
    expect(stderr).toMatch(/^ringlet: ERR: .*this node has no entropy channel/);
    const locked = await startWithChannel([...key, "--requirepass", "sesame"]);
    expect((await exported(locked, file("snap"), ...key)).stderr).toContain("NOAUTH");
    const args = ["snapshot", "export", "--node", `${HOST}:${locked.port}`, "--file", file("snap")];
    const env = { RINGLET_PASSWORD: "sesame" };
    const plain = await runRinglet([...args, "--entropy-allow-plain", "yes"], { env });
    expect([plain.code, plain.stderr]).toEqual([1, expect.stringContaining("ENTROPY_NO_KEY")]);
    const native = [...args, "--receive-at", `${HOST}:0`];
    expect((await runRinglet(native, { env })).stderr).toContain("ENTROPY_NO_KEY");
    expect((await imported(locked.entropy, file("nowhere"), ...key)).stderr).toContain("ENOENT");
    const [port] = await freePorts(1);
    expect((await exported({ ...open, port: port! }, file("snap"), ...key)).code).toBe(2);
    expect(readdirSync(path).toSorted()).toEqual(["iv", "key"]);
    expect(await runRinglet([...args, ...key], { env })).toMatchObject({ code: 0, stderr: "" });
    expect((await imported(`${HOST}:${port}`, file("snap"), ...key)).stderr).toContain(
      "DIAL_REFUSED",
    );
    expect(await runRinglet(["snapshot", "show"])).toMatchObject({ code: 2 });
  });
});

describe("a ring", () => {
  it("imports a snapshot at one member, and the others copy it", async () => {
    const { key, file } = directory();
    const ports = await freePorts(4);
    const flagsOf = (index: number) => ["--entropy-listen", `${HOST}:${ports[index]}`, ...key];
    const alone = await startCluster({ places: places(1), flagsOf: () => flagsOf(3) });
    const ring = await startCluster({ places: places(3), flagsOf });
    await alone.ready();
    await ring.ready();
    const [source] = alone.members;
    await fill(source!);
    await source!.send(["HDEL", "h:3", "f"], ["DEL", "key:4"], ["HSET", "h:5", "g", "1"]);
    const node = `${HOST}:${source!.port}`;
    const out = await runRinglet([
      "snapshot",
      "export",
      "--node",
      node,
      "--file",
      file("s"),
      ...key,
    ]);
    expect([out.code, out.stderr]).toEqual([0, ""]);
    const into = await imported(`${HOST}:${ports[1]}`, file("s"), ...key);
    expect([into.code, into.stderr]).toEqual([0, ""]);
    const wanted = await source!.digest();
    expect(await ring.members[1]!.digest()).toEqual(wanted);
    await ring.equal();
    expect(await ring.members[0]!.digest()).toEqual(wanted);
  });
});

describe("a node", () => {
  it("periodically sends its snapshot to its peers, and reports the result in metrics", async () => {
    const { key } = directory();
    const target = await startWithChannel(key);
    const [nobody] = await freePorts(1);
    const peers = ["--entropy-peers", `${target.entropy},${HOST}:${nobody}`];
    const stats = ["--stats-listen", `${HOST}:0`, "--entropy-interval-ms", "200"];
    const source = await startNode({ flags: [...key, ...peers, ...stats] });
    await fill(source);
    await until(async () => (await digest(target)) === (await digest(source)));
    const page = async () => await (await fetch(`${source.statsUrl}/metrics`)).text();
    await until(async () =>
      (await page()).includes("ringlet_entropy_last_cycle_ranges_repaired 1"),
    );
    const counters = await page();
    expect(counters).toContain("ringlet_entropy_last_cycle_peers_attempted 2");
    expect(counters).toContain("ringlet_entropy_last_cycle_peers_exchanged 1");
    expect(counters).toMatch(/ringlet_entropy_streams_total\{outcome="sent"\} [1-9]/);
  });

  it("sends a well-formed snapshot to a third-party receiver that does not reply", async () => {
    const { key } = directory();
    const received: Buffer[] = [];
    const receiver = createServer({ allowHalfOpen: true }, (socket: Socket) => {
      socket.on("data", (bytes) => received.push(bytes));
      socket.on("end", () => socket.end());
    }).listen(0, HOST);
    onTestFinished(() => void receiver.close());
    const source = await startWithChannel(key);
    await fill(source);
    const { port } = receiver.address() as { port: number };
    const [reply] = await send(source.port, ["RINGLET", "SNAPSHOT", "SEND", `${HOST}:${port}`]);
    expect(reply).toMatch(/^\*4\r\n\$7\r\nstreams\r\n:1\r\n\$5\r\nbytes\r\n:\d+\r\n$/);
    const { chunks, status } = readSnapshot(Buffer.concat(received), { cipher: CIPHER });
    expect(status).toBe("finished");
    expect(Buffer.concat(chunks).includes("value 9")).toBe(true);
  });

  it.each([
    [["--entropy-listen", `${HOST}:0`], "the entropy channel has no key"],
    [["--entropy-listen", `${HOST}:0`, "--recon-key-file", "/none"], "--recon-iv-file"],
    [
      ["--entropy-peers", "x:1", "--recon-key-file", "/none", "--recon-iv-file", "/none"],
      "the key material of the entropy channel cannot be read",
    ],
    [["--entropy-peers", "x", "--entropy-allow-plain", "yes"], "x is not host:port"],
  ])("does not start with %j", async (flags, said) => {
    const { code, stderr } = await runRinglet(["serve", "--listen", `${HOST}:0`, ...flags]);
    expect([code, stderr]).toEqual([2, expect.stringMatching(/^ringlet: [^\n]+\n$/)]);
    expect(stderr).toContain(said);
  });
});
