/**
 * Tests the cluster-wide map of real processes with a gossip JSON client on a socket: the replies,
 * resistance to bad input, and convergence of all members.
 */

import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { expect, it, onTestFinished } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { type ClusterMember, freePorts, places, startCluster } from "../helpers/cluster-harness.ts";
import { startNode } from "../helpers/harness.ts";
import { type ServedNode, serveInProcess } from "../helpers/in-process.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";

/** A program that knows of the protocol only what a frame is. */
class Program {
  readonly socket: Socket;
  #bytes = Buffer.alloc(0);
  isClosed = false;

  private constructor(socket: Socket) {
    this.socket = socket;
    socket.on("data", (bytes: Buffer) => {
      this.#bytes = Buffer.concat([this.#bytes, bytes]);
    });
    socket.on("error", () => {});
    socket.on("close", () => {
      this.isClosed = true;
    });
  }

  static async connect(port: number): Promise<Program> {
    const socket = connect(port, "127.0.0.1");
    onTestFinished(() => void socket.destroy());
    const program = new Program(socket);
    await once(socket, "connect");
    return program;
  }

  /** The answers that have come whole, as text. */
  get answers(): string[] {
    const answers: string[] = [];
    for (let at = 0; at + 4 <= this.#bytes.length;) {
      const end = at + 4 + this.#bytes.readUInt32BE(at);
      if (end > this.#bytes.length) break;
      answers.push(this.#bytes.toString("utf8", at + 4, end));
      at = end;
    }
    return answers;
  }

  send(...bodies: string[]): void {
    this.socket.write(Buffer.concat(bodies.map(frame)));
  }

  /** Sends a body and waits for the answer to it. */
  async ask(body: string): Promise<string> {
    const before = this.answers.length;
    this.send(body);
    await this.#came(before + 1);
    return this.answers[before]!;
  }

  async #came(count: number): Promise<void> {
    await until(
      () => this.answers.length >= count || this.isClosed,
      () => `no answer came: ${this.answers.join()}`,
    );
    if (this.answers.length < count) throw new Error("the node closed the connection");
  }

  async closes(): Promise<void> {
    await until(
      () => this.isClosed,
      () => "the node did not close the connection",
    );
  }
}

function frame(body: string): Buffer {
  const bytes = Buffer.from(body);
  const length = Buffer.alloc(4);
  length.writeUInt32BE(bytes.length);
  return Buffer.concat([length, bytes]);
}

/** An entry as a program writes it. */
function gossip(key: string, value: bigint | number, version: bigint | number, id = "node-1") {
  return `{"Gossip":{"sender_id":"${id}","key":"${key}","value":${value},"version":${version}}}`;
}

const PING = '{"Ping":{"sender_id":"node-2","seq":42}}';

function replicate(checksum: number): string {
  return `{"Replicate":{"leader_id":"leader","index":100,"term":3,"checksum":${checksum}}}`;
}

function acknowledgement(member: string, success: boolean): string {
  return `{"ReplicateAck":{"follower_id":"${member}","index":100,"success":${success}}}`;
}

/** The response of /map. */
interface MapPage {
  readonly size: number;
  readonly deleted: number;
  readonly entries: Readonly<
    Record<
      string,
      { readonly value: string | null; readonly version: string; readonly writer: string }
    >
  >;
}

async function mapOf({ statsUrl }: { readonly statsUrl: string }): Promise<MapPage> {
  return (await (await fetch(`${statsUrl}/map`)).json()) as MapPage;
}

async function metric({ statsUrl }: { readonly statsUrl: string }, name: string): Promise<number> {
  const text = await (await fetch(`${statsUrl}/metrics`)).text();
  const line = text.split("\n").find((one) => one.startsWith(`${name} `));
  if (line === undefined) throw new Error(`there is no ${name}`);
  return Number(line.slice(name.length + 1));
}

/** Waits until all members hold these values, and the same entries. */
async function allHold(
  members: readonly ClusterMember[],
  values: Readonly<Record<string, string | null>>,
): Promise<void> {
  let pages: MapPage[] = [];
  const wanted = JSON.stringify(Object.entries(values).sort());
  await until(
    async () => {
      pages = await Promise.all(members.map(mapOf));
      const held = pages.map(({ entries }) =>
        Object.entries(entries)
          .map(([key, { value }]) => [key, value])
          .sort(),
      );
      const texts = pages.map(({ entries }) => JSON.stringify(Object.entries(entries).sort()));
      return held.every((one) => JSON.stringify(one) === wanted) && new Set(texts).size === 1;
    },
    () => `the maps are not ${wanted}: ${JSON.stringify(pages)}`,
  );
}

async function startAlone<Served extends ServedNode>(
  start: (options: { flags: string[] }) => Promise<Served>,
  flags: readonly string[] = [],
): Promise<[Served, number]> {
  const [port] = await freePorts(1);
  const node = await start({
    flags: [
      ...["--gossip-json-listen", `127.0.0.1:${port}`, "--stats-listen", "127.0.0.1:0"],
      ...flags,
    ],
  });
  expect(node.stdout).toContain(`, gossip JSON on 127.0.0.1:${port}`);
  return [node, port!];
}

it("answers gossip messages byte for byte, and reports its map", async () => {
  const [node, port] = await startAlone(startNode);
  const program = await Program.connect(port);
  expect(await program.ask(PING)).toBe('{"Pong":{"sender_id":"alone","seq":42}}');
  const largest = "18446744073709551615";
  expect(await program.ask(`{"Ping":{"sender_id":"x","seq":${largest}}}`)).toContain(largest);
  const alpha = gossip("alpha", 99, 7);
  program.send(alpha, '{"Pong":{"sender_id":"b","seq":1}}');
  program.send('{"ReplicateAck":{"follower_id":"c","index":5,"success":true}}');
  expect(await program.ask(replicate(crc32(alpha)))).toBe(acknowledgement("alone", true));
  expect(await program.ask(replicate(3_735_928_559))).toBe(acknowledgement("alone", false));
  expect(await mapOf(node)).toEqual({
    size: 1,
    deleted: 0,
    entries: { alpha: { value: "99", version: "7", writer: "node-1" } },
  });
  expect(await metric(node, 'ringlet_gossip_json_messages_total{type="Gossip"}')).toBe(1);
  expect(await metric(node, 'ringlet_gossip_json_messages_total{type="Ping"}')).toBe(2);
  expect(await metric(node, "ringlet_gossip_json_connections")).toBe(1);
  const { code } = await node.stop("SIGTERM");
  expect(code).toBe(0);
  await program.closes();
});

it("refuses and counts entries that would harm the map, and keeps serving", async () => {
  const [node, port] = await startAlone(serveInProcess, ["--map-max-entries", "3"]);
  const program = await Program.connect(port);
  const phantom = gossip("phantom", 1, 0);
  const backwards = gossip("alpha", 98, 6);
  const ahead = gossip("alpha", 97, (1n << 64n) - 1n);
  const entries = [gossip("alpha", 99, 7), phantom, backwards, ahead];
  program.send(...entries, gossip("b", 1, 1), gossip("c", 1, 1), gossip("d", 1, 1));
  for (const body of [phantom, backwards, ahead]) {
    expect(await program.ask(replicate(crc32(body)))).toBe(acknowledgement("alone", false));
  }
  const { entries: held } = await mapOf(node);
  expect(Object.keys(held).sort()).toEqual(["alpha", "b", "c"]);
  expect(held.alpha).toEqual({ value: "99", version: "7", writer: "node-1" });
  const refused = (reason: string) =>
    metric(node, `ringlet_gossip_json_entries_refused_total{reason="${reason}"}`);
  expect(await refused("version-zero")).toBe(1);
  expect(await refused("superseded")).toBe(1);
  expect(await refused("version-ahead")).toBe(1);
  expect(await refused("map-full")).toBe(1);
});

it("closes only the connections that send junk, an oversized message or half a message", async () => {
  const [node, port] = await startAlone(serveInProcess, [
    ...["--gossip-json-max-message", "1kb", "--stalled-request-ms", "300"],
    ...["--gossip-json-max-connections", "6"],
  ]);
  const good = await Program.connect(port);
  const hostile: readonly (readonly [string, Buffer])[] = [
    ["junk", Buffer.from("GET / HTTP/1.1\r\nHost: here\r\n\r\n")],
    ["oversized", Buffer.from([0xff, 0xff, 0xff, 0xff])],
    ["one byte over", frame(gossip("x".repeat(1024), 1, 1))],
    ["no JSON", frame("{")],
    ["no message", frame('{"Join":{}}')],
    ["deep", frame("[".repeat(1000))],
    ["empty", frame("")],
    ["no UTF-8", Buffer.concat([Buffer.from([0, 0, 0, 2]), Buffer.from([0xff, 0xfe])])],
    ["half a message", frame(PING).subarray(0, 20)],
    ["half a length", Buffer.from([0, 0])],
  ];
  for (const [what, bytes] of hostile) {
    const program = await Program.connect(port);
    program.socket.write(frame(PING));
    program.socket.write(bytes);
    await until(
      () => program.isClosed,
      () => `the connection is open behind: ${what}`,
    );
    expect([what, program.answers.length]).toEqual([what, 1]);
  }
  expect(await good.ask(PING)).toContain("Pong");
  const closed = (reason: string) =>
    metric(node, `ringlet_gossip_json_closed_total{reason="${reason}"}`);
  expect(await closed("too-long")).toBe(3);
  expect(await closed("junk")).toBe(5);
  expect(await closed("stalled")).toBe(2);

  await until(async () => (await metric(node, "ringlet_gossip_json_connections")) === 1);
  const many = await Promise.all(Array.from({ length: 5 }, () => Program.connect(port)));
  for (const one of many) expect(await one.ask(PING)).toContain("Pong");
  const over = await Program.connect(port);
  await over.closes();
  expect(await metric(node, "ringlet_gossip_json_rejected_total")).toBe(1);
});

it("disconnects a client that does not read its replies", async () => {
  const [node, port] = await startAlone(serveInProcess, ["--stalled-request-ms", "300"]);
  const program = await Program.connect(port);
  program.socket.pause();
  const many = Buffer.concat(Array.from({ length: 20_000 }, () => frame(PING)));
  const flood = () =>
    void program.socket.write(many, (error) => {
      if (error == null) flood();
    });
  flood();
  await until(
    async () => (await metric(node, 'ringlet_gossip_json_closed_total{reason="stalled"}')) === 1,
  );
  program.socket.destroy();
  expect(await (await Program.connect(port)).ask(PING)).toContain("Pong");
});

it("the map converges on all members, including those that were down", async () => {
  const ports = await freePorts(3);
  const cluster = await startCluster({
    places: places(3),
    flagsOf: (index) => ["--gossip-json-listen", `127.0.0.1:${ports[index]}`],
    secretOf: () => "a secret of all the members",
  });
  await cluster.ready();
  const { members } = cluster;
  const [first, second] = await Promise.all([
    Program.connect(ports[0]!),
    Program.connect(ports[1]!),
  ]);
  expect(await first.ask(PING)).toBe('{"Pong":{"sender_id":"dc1/r1/0","seq":42}}');
  first.send(gossip("alpha", 1, 1000), gossip("tie", 2, 5, "a"));
  second.send(gossip("alpha", 2, 1), gossip("tie", 1, 5, "b"), gossip("beta", (1n << 64n) - 1n, 1));
  const beta = String((1n << 64n) - 1n);
  await allHold(members, { alpha: "1", beta, tie: "1" });

  await members[2]!.kill();
  first.send(gossip("alpha", 3, 1001), gossip("gamma", 3, 1));
  await allHold(members.slice(0, 2), { alpha: "3", beta, gamma: "3", tie: "1" });
  await members[2]!.start();
  await allHold(members, { alpha: "3", beta, gamma: "3", tie: "1" });

  // A member that is paused this long is disconnected, and catches up when it resumes.
  members[1]!.pause();
  const third = await Program.connect(ports[2]!);
  third.send(gossip("delta", 4, 1));
  await members[0]!.logs(/A node of the cluster is down/);
  await allHold([members[0]!, members[2]!], { alpha: "3", beta, delta: "4", gamma: "3", tie: "1" });
  members[1]!.goOn();
  await allHold(members, { alpha: "3", beta, delta: "4", gamma: "3", tie: "1" });
}, 60_000);

it("the map is shared by applications that embed nodes and by JSON gossip clients", async () => {
  const host = "127.0.0.1";
  const ports = await freePorts(2);
  const seeds = ports.map((port, i) => `${host}:${port}:rack${i}:dc:0`);
  const nodes: Node[] = [];
  onTestFinished(() => Promise.all(nodes.map((node) => node.close())).then(() => {}));
  for (const [i, port] of ports.entries()) {
    const cluster = {
      name: "map",
      datacenter: "dc",
      rack: `rack${i}`,
      tokens: "0",
      seeds,
      listen: { host, port },
    };
    const free = { host, port: 0 };
    nodes.push(
      await createNode({ data: false, listen: free, gossipJsonListen: free, cluster, ...AT_ONE }),
    );
  }
  const [one, other] = nodes.map(({ map }) => map);
  const heard: unknown[] = [];
  other!.onChange(({ key, value, writer, isDeleted }) =>
    heard.push([key, isDeleted ? "deleted" : value, writer]),
  );
  expect([one!.set("build", 4711), one!.get("build"), one!.size]).toEqual([1n, 4711n, 1]);
  await until(() => other!.get("build") === 4711n);
  await until(() => one!.holdersOf("build").length === 1);
  expect(one!.holdersOf("build")[0]!.rack).toBe("rack1");
  expect(one!.pending().map(({ entries }) => entries)).toEqual([0]);

  // A version that came over the door of one is one that the other's next write wins over.
  const program = await Program.connect(nodes[0]!.gossipJsonAddress!.port);
  program.send(gossip("build", 1, 1_000_000));
  await until(() => other!.get("build") === 1n);
  expect(other!.setWithVersion("build", 2, 999)).toBe(false);
  expect(other!.set("build", 3)).toBe(1_000_001n);
  await until(() => one!.get("build") === 3n);
  expect(one!.delete("build")).toBe(true);
  await until(() => other!.get("build") === undefined);
  expect([other!.size, other!.entry("build")?.isDeleted]).toEqual([0, true]);
  expect(heard).toEqual([
    ["build", 4711n, "dc/rack0/0"],
    ["build", 1n, "node-1"],
    ["build", 3n, "dc/rack1/0"],
    ["build", "deleted", "dc/rack0/0"],
  ]);
});

it("the gossip listener is off by default, and opens with an environment variable or a configuration key", async () => {
  const byVariable = await serveInProcess({ env: { RINGLET_GOSSIP_JSON_LISTEN: "127.0.0.1:0" } });
  expect(byVariable.stdout).toMatch(/, gossip JSON on 127\.0\.0\.1:\d+/);
  const [clients, port, peers] = await freePorts(3);
  const folder = mkdtempSync(join(tmpdir(), "ringlet-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "conf.yml");
  const lines = [
    ...[`listen: 127.0.0.1:${clients}`, `gossip_json_listen: 127.0.0.1:${port}`],
    ...["stats_listen: off", "data_store: embedded", "tokens: 1", `dyn_listen: 127.0.0.1:${peers}`],
  ];
  writeFileSync(path, `pool:\n${lines.map((line) => `  ${line}\n`).join("")}`);
  const flags = ["-c", path, "--listen", `127.0.0.1:${clients}`];
  const byFile = await serveInProcess({ flags });
  expect(byFile.stdout).toContain(`, gossip JSON on 127.0.0.1:${port}`);
  expect(await (await Program.connect(port!)).ask(PING)).toContain('"seq":42');
  await byFile.stop();
  const off = await serveInProcess({ flags: [...flags, "--gossip-json-listen", "off"] });
  expect(off.stdout).not.toContain("gossip");
  const wrong = await runInProcess(["serve", "--gossip-json-listen", "nowhere"]);
  expect([wrong.code, wrong.stderr]).toEqual([2, expect.stringMatching(/--gossip-json-listen/)]);
});
