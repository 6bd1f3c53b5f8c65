// A load generator that verifies what it reads. It opens many connections to the members of a
// cluster. Each connection owns its keys and sends one command at a time, writing a key and reading
// it later. An unexpected reply or a wrong value counts as an error.

import type { Socket } from "node:net";
import { quantile } from "./quantile.ts";
import { open } from "./servers.ts";

/** Client-side statistics for one interval. */
export interface LoadFigures {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly longestMs: number;
  readonly errors: number;
}

/** Commands per socket write when filling or verifying all keys. */
const BATCH = 1000;
/** The number of leading digits in each value that identify the write. */
const DIGITS = 10;
/** Marks a key whose last write was not acknowledged, so its value is unknown. */
const UNKNOWN = -1;

export class CheckedLoad {
  readonly #keys: number;
  readonly #filler: string;
  /** The number of the last acknowledged write, by key. */
  readonly #written: Int32Array;
  readonly #valueBytes: number;
  #isOver = false;
  #running: Promise<unknown> = Promise.resolve();
  #latencies: number[] = [];
  #began = performance.now();
  #errors = 0;
  /** The first few unexpected replies. */
  readonly complaints: string[] = [];

  constructor(keys: number, valueBytes: number) {
    this.#keys = keys;
    this.#valueBytes = valueBytes;
    this.#filler = "x".repeat(valueBytes - DIGITS);
    this.#written = new Int32Array(keys);
  }

  /** Writes each key once. */
  async fill(port: number): Promise<void> {
    await this.#inBatches(
      port,
      (key) => this.#set(key, 0),
      (reply, key) => {
        if (reply !== "+OK") throw new Error(`SET of key ${key} was answered ${reply}`);
      },
    );
  }

  /** Returns the number of keys that do not have their last acknowledged value. */
  async lost(port: number): Promise<number> {
    let lost = 0;
    await this.#inBatches(port, getOf, (reply, key) => {
      const written = this.#written[key]!;
      if (written !== UNKNOWN && reply !== this.#valueOf(written)) lost++;
    });
    return lost;
  }

  /** Starts writing and reading, with `connections` connections to each port. */
  async begin(ports: readonly number[], connections: number): Promise<void> {
    const all = ports.flatMap((port) => Array.from({ length: connections }, () => port));
    const sockets = await Promise.all(all.map(open));
    this.#running = Promise.all(sockets.map((socket, i) => this.#drive(socket, i, sockets.length)));
    // Errors are reported to the caller of end().
    this.#running.catch(() => {});
    this.take();
  }

  /** Returns the statistics since the last call, and resets them. */
  take(): LoadFigures {
    const latencies = this.#latencies;
    const now = performance.now();
    const counters = {
      perSecond: (latencies.length * 1000) / (now - this.#began),
      p50Ms: quantile(latencies, 0.5),
      p99Ms: quantile(latencies, 0.99),
      longestMs: quantile(latencies, 1),
      errors: this.#errors,
    };
    this.#latencies = [];
    this.#errors = 0;
    this.#began = now;
    return counters;
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await this.#running;
  }

  async #drive(socket: Socket, first: number, step: number): Promise<void> {
    const replies = new Replies(socket);
    const own = Math.floor((this.#keys - 1 - first) / step) + 1;
    for (let turn = 0; !this.#isOver; turn++) {
      // Visit keys that are far apart, and each key repeatedly.
      const key = first + step * ((turn * 7919) % own);
      const number = this.#written[key]! + 1;
      await this.#ask(socket, replies, this.#set(key, number), (reply) => {
        const isDone = reply === "+OK";
        this.#written[key] = isDone ? number : UNKNOWN;
        return isDone;
      });
      const other = first + step * (((turn >> 1) * 7919) % own);
      const expected = this.#written[other]!;
      const isRight = (reply: string) =>
        reply === this.#valueOf(expected) || (expected === UNKNOWN && !reply.startsWith("-"));
      await this.#ask(socket, replies, getOf(other), isRight);
    }
    socket.destroy();
  }

  async #ask(
    socket: Socket,
    replies: Replies,
    command: string,
    isRight: (reply: string) => boolean,
  ): Promise<void> {
    const sentAt = performance.now();
    socket.write(command, "latin1");
    const reply = await replies.next();
    this.#latencies.push(performance.now() - sentAt);
    if (isRight(reply)) return;
    this.#errors++;
    if (this.complaints.length < 5) this.complaints.push(`${command.slice(0, 60)}: ${reply}`);
  }

  /** Sends a command for each key, in pipelined batches. */
  async #inBatches(
    port: number,
    commandOf: (key: number) => string,
    take: (reply: string, key: number) => void,
  ): Promise<void> {
    const socket = await open(port);
    const replies = new Replies(socket);
    for (let key = 0; key < this.#keys; key += BATCH) {
      const count = Math.min(BATCH, this.#keys - key);
      socket.write(Array.from({ length: count }, (_, i) => commandOf(key + i)).join(""), "latin1");
      for (let i = 0; i < count; i++) take(await replies.next(), key + i);
    }
    socket.destroy();
  }

  #valueOf = (number: number): string => String(number).padStart(DIGITS, "0") + this.#filler;

  #set(key: number, number: number): string {
    const value = this.#valueOf(number);
    return `*3\r\n$3\r\nSET\r\n${nameOf(key)}$${this.#valueBytes}\r\n${value}\r\n`;
  }
}

const nameOf = (key: number): string => `$11\r\nkey${String(key).padStart(8, "0")}\r\n`;
const getOf = (key: number): string => `*2\r\n$3\r\nGET\r\n${nameOf(key)}`;

/** Reads the replies of a connection in order. Each is a line or the value of a bulk string. */
class Replies {
  readonly #socket: Socket;
  #text = "";
  #at = 0;
  #wake: () => void = () => {};

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.on("data", (bytes: Buffer) => {
      this.#text = this.#text.slice(this.#at) + bytes.toString("latin1");
      this.#at = 0;
      this.#wake();
    });
    // Wake the reader when the connection closes, so that it does not wait forever.
    socket.on("error", () => {});
    socket.on("close", () => this.#wake());
  }

  async next(): Promise<string> {
    for (;;) {
      const reply = this.#read();
      if (reply !== undefined) return reply;
      if (this.#socket.destroyed) throw new Error("a member has closed the connection of a client");
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  #read(): string | undefined {
    const end = this.#text.indexOf("\r\n", this.#at);
    if (end < 0) return undefined;
    const line = this.#text.slice(this.#at, end);
    const isBulk = line.startsWith("$") && line !== "$-1";
    const first = end + 2;
    const last = isBulk ? first + Number(line.slice(1)) : end;
    if (isBulk && this.#text.length < last + 2) return undefined;
    this.#at = last + 2;
    return isBulk ? this.#text.slice(first, last) : line;
  }
}
