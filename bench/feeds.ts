// Measures what the receivers of prefix feeds cost a strict member. The receivers speak the protocol
// of offline pages, acknowledge each push, and discard its keys.

import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { BenchOptions } from "./options.ts";
import { threadsCpuMicroseconds } from "./process-figures.ts";
import type { Processes } from "./processes.ts";
import { type BenchSection, type Goal, goalAtMost, goalCell } from "./section.ts";
import { type Server, startRinglet } from "./servers.ts";

const SIZE = 100_000;
const RECEIVERS = 100;
const WRITES_PER_SECOND = 300;
/** The type, the command that fills a collection, its arguments for one element, and a change. */
const COLLECTIONS = [
  ["hash", "HSET", (at: number) => `field-${at} ${at}`, "HSET $ field-7 new"],
  ["set", "SADD", (at: number) => `member-${at}`, "SADD $ new"],
  ["sorted set", "ZADD", (at: number) => `${at} member-${at}`, "ZINCRBY $ 1 member-7"],
  ["list", "RPUSH", (at: number) => `item-${at}`, "RPUSH $ new"],
  ["stream", "XADD", (at: number) => `* field ${at}`, "XADD $ * field new"],
] as const;

export async function feedsBench(
  processes: Processes,
  { quick }: BenchOptions,
): Promise<BenchSection> {
  const server = await startRinglet(processes, "Ringlet", ["--strict", "all"]);
  const goals: Goal[] = [];
  const rows: string[][] = [];
  const report = (what: string, value: number, unit: string, limit?: number) => {
    const goal = limit === undefined ? undefined : goalAtMost(what, value, limit, unit, 0);
    if (goal !== undefined) goals.push(goal);
    rows.push([what, `${value.toFixed(0)}${unit}`, goalCell(goal)]);
  };
  try {
    const writer = await Peer.open(server);
    await measureElements(server, writer, report);
    await measureLoading(server, writer, report);
    await measureWrites(server, writer, report, quick ? 3 : 10);
  } finally {
    await server.stop();
  }
  return {
    tables: [{ title: "Prefix feeds", columns: ["measurement", "result", "goal"], rows }],
    goals,
    notes: [
      "The server is one strict member in memory. Processor times are those of all its threads. The bytes of a change include the reply to its acknowledgement.",
    ],
  };
}

type Report = (what: string, value: number, unit: string, limit?: number) => void;

async function measureElements(server: Server, writer: Peer, report: Report): Promise<void> {
  for (const [type, name, element, change] of COLLECTIONS) {
    const key = `${name}:key`;
    await writer.run(Array.from({ length: SIZE }, (_, at) => `${name} ${key} ${element(at)}`));
    const receiver = await Peer.follow(server, key);
    const [bytes, committed] = [receiver.bytes, receiver.nextCommit()];
    await writer.run([change.replace("$", key)]);
    await committed;
    await sleep(100);
    report(`one element of a ${type} of 100,000`, receiver.bytes - bytes, " bytes", 300);
    receiver.close();
    await writer.run([`DEL ${key}`]);
  }
}

async function measureLoading(server: Server, writer: Peer, report: Report): Promise<void> {
  await writer.run(Array.from({ length: SIZE }, (_, at) => `SET all:${at} ${"v".repeat(100)}`));
  const before = cpuMs(server);
  const start = performance.now();
  (await Peer.follow(server, "all:")).close();
  report("loading 100,000 keys of 100 bytes, elapsed", performance.now() - start, " ms", 1000);
  report("the same, processor time", cpuMs(server) - before, " ms", 1000);
}

async function measureWrites(server: Server, writer: Peer, report: Report, seconds: number) {
  const write = (at: number) => `SET live:${at % 1000} ${"v".repeat(100)}`;
  await writer.run(Array.from({ length: 1000 }, (_, at) => write(at)));
  /** Returns the server's share of a core, in percent, at a steady rate of writes. */
  const load = async (command?: (at: number) => string) => {
    const [before, start] = [cpuMs(server), performance.now()];
    for (let at = 0; at < seconds * WRITES_PER_SECOND; at++) {
      const early = start + (at * 1000) / WRITES_PER_SECOND - performance.now();
      if (early > 0) await sleep(early);
      if (command !== undefined) writer.send(command(at));
    }
    await writer.run([]);
    return (100 * (cpuMs(server) - before)) / (performance.now() - start);
  };
  await load(write);
  report("no receiver, no writes", await load(), "% of a core");
  report("no receiver, 300 writes a second", await load(write), "% of a core");
  const before = cpuMs(server);
  const receivers = await Promise.all(
    Array.from({ length: RECEIVERS }, () => Peer.follow(server, "live:")),
  );
  report("100 receivers load 1,000 of 101,000 keys, processor time", cpuMs(server) - before, " ms");
  report("100 receivers, 300 writes a second", await load(write), "% of a core", 50);
  report("the same, to other keys", await load((at) => `SET other:${at} v`), "% of a core");
  report("100 receivers, no writes", await load(), "% of a core");
  for (const peer of [writer, ...receivers]) peer.close();
}

const cpuMs = ({ pid }: Server): number => threadsCpuMicroseconds(pid) / 1000;

/** A connection that recognizes pushes and PONG by their text, without parsing the values. */
class Peer {
  bytes = 0;
  readonly #socket: Socket;
  #tail = "";
  #onCommit: (() => void) | undefined;
  #onPong: (() => void) | undefined;

  static async open({ port }: Server): Promise<Peer> {
    const socket = connect({ host: "127.0.0.1", port, noDelay: true });
    await once(socket, "connect");
    return new Peer(socket);
  }

  /** Resolves when the first commit has arrived. */
  static async follow(server: Server, prefix: string): Promise<Peer> {
    const peer = await Peer.open(server);
    const committed = peer.nextCommit();
    peer.send("HELLO 3");
    peer.send(`RINGLET SYNC ${crypto.randomUUID()} NEW ${2 ** 28} +patches ${prefix}`);
    peer.send("RINGLET SYNC-ACK");
    await committed;
    await peer.run([]);
    return peer;
  }

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.on("data", (chunk: Buffer) => this.#received(chunk));
  }

  send(line: string): void {
    this.#socket.write(`${line}\r\n`);
  }

  /** Resolves when the commands have been answered. */
  run(lines: readonly string[]): Promise<void> {
    this.send([...lines, "PING"].join("\r\n"));
    return new Promise((resolve) => {
      this.#onPong = resolve;
    });
  }

  nextCommit(): Promise<void> {
    return new Promise((resolve) => {
      this.#onCommit = resolve;
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #received(chunk: Buffer): void {
    this.bytes += chunk.length;
    const text = this.#tail + chunk.toString("latin1");
    let end = 0;
    for (const match of text.matchAll(/ringlet:sync\r\n\$\d\r\n(keys|commit|resync)|\+PONG/g)) {
      end = match.index + match[0].length;
      if (match[1] === "resync") throw new Error("the server has ended a feed");
      if (match[1] === undefined) this.#onPong?.();
      else this.send("RINGLET SYNC-ACK");
      if (match[1] === "commit") this.#onCommit?.();
    }
    this.#tail = text.slice(Math.max(end, text.length - 32));
  }
}
