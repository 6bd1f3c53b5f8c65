// A load generator for what redis-benchmark cannot send: transactions, and the same commands from
// plain and from Cluster clients. Requests are encoded in advance, and replies are only counted.

import type { Socket } from "node:net";
import { setTimeout } from "node:timers/promises";
import { threadsCpuMicroseconds } from "./process-figures.ts";
import { ask, open, type Server } from "./servers.ts";

export type Words = readonly string[];

/** Requests that a connection sends in one write. */
export interface Pipeline {
  readonly bytes: Buffer;
  readonly replies: number;
  /** The number of operations. A transaction is one operation with several replies. */
  readonly operations: number;
}

/** The pipelines of each connection. */
export type Plan = readonly (readonly Pipeline[])[];

/** Thrown if a server replies with an error, also inside a transaction. */
export class ReplyError extends Error {}

const SLOTS = 16_384;
/** A connection that waits longer for a reply is considered hung, in ms. */
const REPLY_MS = 60_000;
/**
 * The time in which the servers become idle after the last reply, in ms. Replicas may still be
 * applying writes, and Linux adds to the processor time of a thread when the thread stops running.
 */
export const SETTLE_MS = 3;
const [DOLLAR, STAR, MINUS, LF] = [36, 42, 45, 10];
const [MAP, PUSH] = [37, 62];

export class PipelinedClients {
  readonly #connections: readonly Connection[];
  /** The port that serves each slot. Undefined for plain clients. */
  readonly #portOfSlot: readonly number[] | undefined;

  /** Opens connections to one server. */
  static async plain({ port }: Pick<Server, "port">, count: number): Promise<PipelinedClients> {
    return new PipelinedClients(await connectAll([port], count), undefined);
  }

  /** Spreads connections over the servers that CLUSTER SLOTS names first for a range. */
  static async cluster({ port }: Server, count: number): Promise<PipelinedClients> {
    const portOfSlot = new Array<number>(SLOTS).fill(0);
    const reply = await ask(port, "CLUSTER SLOTS");
    const range = /:(\d+)\r\n:(\d+)\r\n\*\d+\r\n\$\d+\r\n\S*\r\n:(\d+)/g;
    for (const [, first, last, owner] of reply.matchAll(range)) {
      portOfSlot.fill(Number(owner), Number(first), Number(last) + 1);
    }
    if (portOfSlot.includes(0)) throw new Error(`CLUSTER SLOTS omits slots: ${reply}`);
    return new PipelinedClients(await connectAll([...new Set(portOfSlot)], count), portOfSlot);
  }

  private constructor(connections: readonly Connection[], portOfSlot: number[] | undefined) {
    this.#connections = connections;
    this.#portOfSlot = portOfSlot;
  }

  /** The number of connections. */
  get size(): number {
    return this.#connections.length;
  }

  /** The size of all replies so far. */
  get receivedBytes(): number {
    return this.#connections.reduce((sum, { receivedBytes }) => sum + receivedBytes, 0);
  }

  /** Returns the port to which Cluster clients send the keys with a hash tag. */
  portOf(tag: string): number {
    return this.#portOfSlot![slotOf(tag)]!;
  }

  /**
   * Gives each connection `length` pipelines of `depth` operations. `operation` receives a hash tag
   * that the connection's server serves. The tags are the numbers below `tags`, and they repeat
   * only if there are too few.
   */
  plan(
    { length, depth, tags }: { length: number; depth: number; tags: number },
    operation: (tag: string) => readonly Words[],
  ): Plan {
    const last = new Map<number, number>();
    const nextTag = (port: number): string => {
      let tag = last.get(port) ?? 0;
      do tag = (tag + 1) % tags;
      while (this.#portOfSlot !== undefined && this.#portOfSlot[slotOf(`${tag}`)] !== port);
      last.set(port, tag);
      return `${tag}`;
    };
    return this.#connections.map(({ port }) =>
      Array.from({ length }, () => {
        const commands = Array.from({ length: depth }, () => operation(nextTag(port))).flat();
        return pipelineOf(commands, depth);
      }),
    );
  }

  /**
   * Sends the pipelines once, or repeatedly for `durationMs`, and resolves to the number of
   * operations when all have been answered. Rejects with ReplyError.
   */
  async run(plan: Plan, durationMs?: number): Promise<number> {
    const until = performance.now() + (durationMs ?? 0);
    let operations = 0;
    let error: string | undefined;
    await Promise.all(
      this.#connections.map(async (connection, i) => {
        const pipelines = plan[i]!;
        const isDone = (sent: number) =>
          durationMs === undefined ? sent === pipelines.length : performance.now() > until;
        for (let sent = 0; error === undefined && !isDone(sent); sent++) {
          const pipeline = pipelines[sent % pipelines.length]!;
          const failure = await connection.send(pipeline);
          error ??= failure;
          operations += pipeline.operations;
        }
      }),
    );
    if (error !== undefined) throw new ReplyError(error);
    return operations;
  }

  /** Like run(), but resolves to the processor time of each server per operation, in µs. */
  async measure(servers: readonly Server[], plan: Plan, durationMs?: number): Promise<number[]> {
    const cpu = () => servers.map(({ pid }) => threadsCpuMicroseconds(pid));
    const before = cpu();
    const operations = await this.run(plan, durationMs);
    await setTimeout(SETTLE_MS);
    return cpu().map((after, i) => (after - before[i]!) / operations);
  }

  /** Sends one command on every connection. Rejects with ReplyError. */
  async sendToAll(...command: Words): Promise<void> {
    await this.run(this.plan({ length: 1, depth: 1, tags: SLOTS }, () => [command]));
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }
}

async function connectAll(ports: readonly number[], count: number): Promise<Connection[]> {
  const connections: Connection[] = [];
  for (let i = 0; i < count; i++) {
    const port = ports[i % ports.length]!;
    connections.push(new Connection(port, await open(port)));
  }
  return connections;
}

/** Encodes commands whose words have one character per byte. */
export function pipelineOf(commands: readonly Words[], operations = 1): Pipeline {
  let text = "";
  for (const words of commands) {
    text += `*${words.length}\r\n`;
    for (const word of words) text += `$${word.length}\r\n${word}\r\n`;
  }
  return { bytes: Buffer.from(text, "latin1"), replies: commands.length, operations };
}

/** Returns the slot of a hash tag in Redis Cluster. */
export function slotOf(tag: string): number {
  let sum = 0;
  for (let at = 0; at < tag.length; at++) {
    sum ^= tag.charCodeAt(at) << 8;
    for (let bit = 0; bit < 8; bit++) sum = ((sum << 1) ^ (sum & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  return sum % SLOTS;
}

/** A connection with one pipeline in flight. Of RESP 3, it knows maps and push messages. */
class Connection {
  readonly port: number;
  readonly #socket: Socket;
  #unread: Buffer = Buffer.alloc(0);
  /** The number of replies and array items that are still to come. */
  #missing = 0;
  #error: string | undefined;
  #waiting: { resolve(error: string | undefined): void; reject(error: Error): void } | undefined;

  constructor(port: number, socket: Socket) {
    this.port = port;
    this.#socket = socket;
    const fail = (why: string) => this.#waiting?.reject(new Error(`port ${port}: ${why}`));
    socket.on("data", (bytes: Buffer) => this.#receive(bytes));
    socket.on("error", ({ message }) => fail(message));
    socket.on("close", () => fail("the connection was closed"));
    socket.setTimeout(REPLY_MS, () => fail("no reply in time"));
  }

  get receivedBytes(): number {
    return this.#socket.bytesRead;
  }

  /** Resolves to the first error among the replies, if any. */
  send({ bytes, replies }: Pipeline): Promise<string | undefined> {
    this.#missing += replies;
    this.#error = undefined;
    this.#socket.write(bytes);
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive(chunk: Buffer): void {
    const bytes = this.#unread.length === 0 ? chunk : Buffer.concat([this.#unread, chunk]);
    let at = 0;
    for (let end = bytes.indexOf(LF); end >= 0; end = bytes.indexOf(LF, at)) {
      const type = bytes[at];
      const hasLength = type === DOLLAR || type === STAR || type === MAP || type === PUSH;
      const length = hasLength ? Number(bytes.toString("latin1", at + 1, end - 1)) : -1;
      const next = type === DOLLAR && length >= 0 ? end + length + 3 : end + 1;
      if (next > bytes.length) break;
      if (type === MINUS) this.#error ??= bytes.toString("latin1", at + 1, end - 1);
      if (type !== PUSH) this.#missing--;
      if (type !== DOLLAR && length > 0) this.#missing += type === MAP ? 2 * length : length;
      at = next;
    }
    this.#unread = bytes.subarray(at);
    if (this.#missing === 0) this.#waiting?.resolve(this.#error);
  }
}
