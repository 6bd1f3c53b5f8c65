/**
 * An in-memory node with a manual clock, and clients whose bytes go through the real RESP listener.
 */

import { BufferPool } from "../../../src/base/buffer-pool.ts";
import { SILENT } from "../../../src/base/logger.ts";
import type { Runtime, Timer } from "../../../src/base/runtime.ts";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import type { MemoryShare } from "../../../src/base/shared-memory.ts";
import { ServedNode } from "../../../src/doors/served-node.ts";
import { collections } from "../../../src/node-lifecycle/groups.ts";
import { RingletNode } from "../../../src/node-lifecycle/node.ts";
import { nodeCommands } from "../../../src/runtime/node/all-commands.ts";
import type { Tickets } from "../../../src/server/tickets/tickets.ts";
import type { ByteStream, StreamHandler } from "../../../src/transport/stream.ts";
import { type Decoded, readReply } from "../store/decode-reply.ts";
import { type Argument, bytesOf, encodeRequest, textOf } from "../store/harness.ts";
import { openKernel, START_MS } from "../store/store-under-test.ts";

/** A runtime with a manual clock. */
export class TestRuntime implements Runtime {
  /** The number of times that a timer has fired. */
  wakeUps = 0;
  /** How far the wall clock has jumped, in ms. Timers ignore it. */
  jumpMs = 0;
  /** Overwrites returned buffers, so that a test fails if one is still in use. */
  readonly buffers = new BufferPool({ maxFreeBytes: 16 << 20, afterIdle() {}, overwrites: true });
  #elapsed = 0;
  #timers: { at: number; every: number; task: () => void }[] = [];

  now(): number {
    return START_MS + this.#elapsed + this.jumpMs;
  }
  monotonic(): number {
    return this.#elapsed;
  }
  randomBytes(length: number): Uint8Array {
    return new Uint8Array(length).fill(7);
  }
  after(delayMs: number, task: () => void): Timer {
    return this.#add({ at: this.#elapsed + delayMs, every: 0, task });
  }
  every(periodMs: number, task: () => void): Timer {
    return this.#add({ at: this.#elapsed + periodMs, every: periodMs, task });
  }
  endOfTurn(task: () => void): void {
    this.after(0, task);
  }
  nextTurn(task: () => void): void {
    queueMicrotask(task);
  }

  /** Advances the time. Tasks run in order, and promises settle after each task. */
  async advance(milliseconds: number): Promise<void> {
    const end = this.#elapsed + milliseconds;
    for (;;) {
      const next = this.#timers
        .filter((timer) => timer.at <= end)
        .sort((one, other) => one.at - other.at)[0];
      if (next === undefined) break;
      this.#elapsed = Math.max(this.#elapsed, next.at);
      if (next.every === 0) this.#timers.splice(this.#timers.indexOf(next), 1);
      else next.at += next.every;
      this.wakeUps++;
      next.task();
      await settle();
    }
    this.#elapsed = end;
  }

  /**
   * Advances the time as if the process were paused. Each overdue timer fires once when it resumes.
   */
  async standStill(milliseconds: number): Promise<void> {
    this.#elapsed += milliseconds;
    for (const timer of this.#timers) timer.at = Math.max(timer.at, this.#elapsed);
    await this.advance(0);
  }

  #add(timer: { at: number; every: number; task: () => void }): Timer {
    this.#timers.push(timer);
    return {
      cancel: () => {
        this.#timers = this.#timers.filter((other) => other !== timer);
      },
    };
  }
}

/** Resolves when all promises that can settle now have settled. */
export async function settle(): Promise<void> {
  for (let i = 0; i < 20; i++) await Promise.resolve();
}

/** A node with its clients. */
export class TestNode {
  readonly runtime = new TestRuntime();
  readonly served: ServedNode;
  /** How often a client asked the node to shut down. */
  shutdowns = 0;
  readonly warnings: string[] = [];
  /** The CPU time in seconds, as the process would report it. */
  cpuSeconds = () => ({ user: 1.5, system: 0.25 });
  #accept: (stream: ByteStream) => void = () => {};
  #nextPort = 50_000;

  /**
   * Starts a standalone node. `tickets` verifies the tickets of clients, `share` is a memory budget
   * shared with other nodes, and `commands` are the commands that are loaded at start-up.
   */
  constructor(
    settings: Partial<SettingValues> = {},
    tickets?: Tickets,
    share?: MemoryShare,
    commands = nodeCommands,
  ) {
    const node = new RingletNode({
      runtime: this.runtime,
      kernel: openKernel("types"),
      log: { ...SILENT, warn: (message) => void this.warnings.push(message) },
      settings,
      share,
      groups: collections,
    });
    this.served = new ServedNode({
      node,
      facts: {
        version: "0.0.0-test",
        platform: "test",
        processId: 1,
        residentBytes: () => 50_000_000,
        cpuSeconds: () => this.cpuSeconds(),
      },
      shutdown: () => {
        this.shutdowns++;
      },
      tickets,
      commands,
    });
    this.served.listen((accept) => {
      this.#accept = accept;
      return Promise.resolve({ host: "127.0.0.1", port: 8102, close: () => Promise.resolve() });
    });
  }

  connect(): TestClient {
    const client = new TestClient(`127.0.0.1:${this.#nextPort++}`);
    this.accept(client);
    return client;
  }

  /** Accepts a client on a different kind of stream. */
  accept(stream: ByteStream): void {
    this.#accept(stream);
  }
}

const POISON = 0xff;

/** A client, which also acts as its own stream. */
export class TestClient implements ByteStream {
  readonly remoteAddress: string;
  readonly localAddress = "127.0.0.1:8102";
  bufferedBytes = 0;
  /** If false, the client does not read, and replies accumulate in bufferedBytes. */
  isReading = true;
  /** Whether the node has closed the connection. */
  closed = false;
  #handler: StreamHandler | undefined;
  #received = "";

  constructor(remoteAddress: string) {
    this.remoteAddress = remoteAddress;
  }

  /** Sends a command and returns its decoded reply, which must arrive immediately. */
  run(...words: readonly Argument[]): Decoded {
    this.send(words);
    return this.read();
  }

  /** Sends a command and returns the received bytes, one character per byte. */
  raw(...words: readonly Argument[]): string {
    this.send(words);
    return this.take();
  }

  /** Sends commands in one chunk. */
  send(...commands: readonly (readonly Argument[])[]): void {
    this.sendBytes(commands.map(encodeRequest).join(""));
  }

  sendBytes(text: string): void {
    const bytes = bytesOf(text);
    this.#handler?.received(bytes);
    // The bytes are valid only until received() returns.
    bytes.fill(POISON);
  }

  /** Returns the next reply. */
  read(): Decoded {
    const { value, end } = readReply(this.#received, 0);
    this.#received = this.#received.slice(end);
    return value;
  }

  /** Returns all unread bytes. */
  take(): string {
    const bytes = this.#received;
    this.#received = "";
    return bytes;
  }

  /** Drains the buffered bytes. */
  takeAll(): void {
    this.bufferedBytes = 0;
    this.#handler?.drained();
  }

  /** Signals the end of the client's input. */
  endInput(): void {
    this.#handler?.ended();
  }

  /** Closes the connection. */
  hangUp(): void {
    this.destroy();
  }

  start(handler: StreamHandler): void {
    this.#handler = handler;
  }
  /** The number of writes from the node to this client. */
  writes = 0;
  write(bytes: Uint8Array): void {
    this.writes++;
    if (!this.isReading) this.bufferedBytes += bytes.length;
    this.#received += textOf(bytes);
  }
  /** Whether the node has stopped reading from the client. */
  paused = false;
  pause(): void {
    this.paused = true;
  }
  resume(): void {
    this.paused = false;
  }
  end(): void {
    this.destroy();
  }
  destroy(): void {
    if (this.closed) return;
    this.closed = true;
    this.#handler?.closed();
  }
}

/** Builds an error reply in the form that read() returns. */
export const failed = (error: string) => ({ error });
