// A load generator that continuously sets random keys over pipelined connections and counts the
// replies.

import type { Socket } from "node:net";
import { open, type Server } from "./servers.ts";

export interface Writes {
  /** The size of the key space. Keys use redis-benchmark's 16-byte format. */
  readonly keys: number;
  readonly valueBytes: number;
}

const CONNECTIONS = 16;
const PIPELINE = 32;
/** The number of request batches. They are built once, to minimize this process's CPU use. */
const BATCHES = 1024;
const REPLY = "+OK\r\n";
const EXPECTED = Buffer.from(REPLY.repeat(PIPELINE));

export class Writers {
  /** The number of acknowledged writes. */
  done = 0;
  readonly #name: string;
  readonly #batches: readonly Buffer[];
  #sockets: Socket[] = [];
  #isOver = false;
  #failure: Error | undefined;

  private constructor({ name }: Server, { keys, valueBytes }: Writes) {
    this.#name = name;
    const value = "x".repeat(valueBytes);
    const request = (): string => {
      const key = `key:${String(Math.floor(Math.random() * keys)).padStart(12, "0")}`;
      return `*3\r\n$3\r\nSET\r\n$16\r\n${key}\r\n$${valueBytes}\r\n${value}\r\n`;
    };
    this.#batches = Array.from({ length: BATCHES }, () =>
      Buffer.from(Array.from({ length: PIPELINE }, request).join("")),
    );
  }

  static async start(server: Server, writes: Writes): Promise<Writers> {
    const writers = new Writers(server, writes);
    const sockets = Array.from({ length: CONNECTIONS }, () => open(server.port));
    writers.#sockets = await Promise.all(sockets);
    for (const socket of writers.#sockets) writers.#write(socket);
    return writers;
  }

  /**
   * Waits for `count` more acknowledged writes, and resolves to their rate per second. Throws if
   * the server replies with anything but +OK.
   */
  async more(count: number): Promise<number> {
    const [began, before] = [performance.now(), this.done];
    while (this.done < before + count) {
      if (this.#failure !== undefined) throw this.#failure;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
    return ((this.done - before) * 1000) / (performance.now() - began);
  }

  /** Stops writing and waits for the outstanding replies. Throws like more(). */
  async end(): Promise<void> {
    this.#isOver = true;
    while (this.#failure === undefined && this.#sockets.some((socket) => !socket.destroyed)) {
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
    for (const socket of this.#sockets) socket.destroy();
    if (this.#failure !== undefined) throw this.#failure;
  }

  #write(socket: Socket): void {
    let got = 0;
    let next = Math.floor(Math.random() * BATCHES);
    const send = (): void => {
      got = 0;
      next = (next + 1) % BATCHES;
      socket.write(this.#batches[next]!);
    };
    socket.on("data", (bytes: Buffer) => {
      if (!bytes.equals(EXPECTED.subarray(got, got + bytes.length))) {
        this.#failure ??= new Error(`${this.#name} answered a SET with ${bytes.subarray(0, 200)}`);
      }
      const before = Math.floor(got / REPLY.length);
      got += bytes.length;
      this.done += Math.floor(got / REPLY.length) - before;
      if (got < EXPECTED.length) return;
      if (this.#isOver) socket.destroy();
      else send();
    });
    const lost = () => {
      if (!this.#isOver) this.#failure ??= new Error(`${this.#name} closed a connection`);
    };
    socket.on("error", lost).on("end", lost);
    send();
  }
}
