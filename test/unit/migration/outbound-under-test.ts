/**
 * An outbound migration between two in-memory nodes, on a manual clock. A test can delay, change or
 * refuse each command that the migration sends.
 */

import { scheduler } from "node:timers/promises";
import { onTestFinished, vi } from "vitest";
import { MARKER_KEY } from "../../../src/backup/migration-marker.ts";
import { Progress } from "../../../src/backup/progress.ts";
import { StreamClient } from "../../../src/client/stream-client.ts";
import type { RespValue } from "../../../src/codec/resp-value.ts";
import { Server } from "../../../src/migration/compare/server.ts";
import { Side } from "../../../src/migration/compare/side.ts";
import { OutboundMigration } from "../../../src/migration/outbound/outbound-migration.ts";
import type { Endpoint, SideName } from "../../../src/migration/outbound/side-connection.ts";
import { redisValues } from "../../../src/runtime/node/all-commands.ts";
import { memoryPipe } from "../../../src/transport/memory-pipe.ts";
import { codec } from "../codec/codec-under-test.ts";
import { type TestClient, TestNode, TestRuntime } from "../server/node-under-test.ts";
import { textOf } from "../store/harness.ts";

/** The manual time that passes in each turn of the event loop. */
const TURN_MS = 20;
/** A wait fails after this much manual time. */
const MAX_WAIT_MS = 120_000;

/**
 * Decides about a command, which is given as its words with spaces between them. "lose" replies OK
 * without running it, and "hang" stops its connection. Undefined lets it pass.
 */
type Fault = (line: string) => { readonly error: string } | "lose" | "hang" | undefined;

/** Counts the received bytes, as the client of the CLI does to detect a silent server. */
class CountingClient extends StreamClient {
  receivedBytes = 0;

  override received(bytes: Uint8Array): void {
    this.receivedBytes += bytes.length;
    super.received(bytes);
  }
}

/** A node whose clock stands still, so that its leases and pauses last. */
export class FakeSide {
  readonly node: TestNode;
  fault: Fault = () => undefined;
  isReachable = true;
  readonly #clients: StreamClient[] = [];
  readonly #own: TestClient;

  /** `id` distinguishes the run IDs of the nodes. */
  constructor(id: number) {
    const random = vi.spyOn(TestRuntime.prototype, "randomBytes");
    random.mockImplementation((length) => new Uint8Array(length).fill(id));
    this.node = new TestNode();
    random.mockRestore();
    this.node.served.node.store.valueFormat = redisValues;
    this.#own = this.node.connect();
    this.run("RINGLET MIGRATION JOIN");
  }

  /** Runs commands whose words have no spaces, and returns the last reply. */
  run(...lines: string[]) {
    return lines.map((line) => this.#own.run(...line.split(" "))).at(-1);
  }

  /** The keys of the first two databases without the marker, with their values and expiry times. */
  get contents(): Record<string, unknown> {
    const entries = [1, 0].flatMap((database) =>
      (this.run(`SELECT ${database}`, "KEYS *") as string[])
        .filter((key) => key !== MARKER_KEY)
        .map((key) => [
          `${database} ${key}`,
          [this.run(`DUMP ${key}`), this.run(`PEXPIRETIME ${key}`)],
        ]),
    );
    return Object.fromEntries(entries);
  }

  get isPaused(): boolean {
    return String(this.run("INFO clients")).includes("paused_actions:write");
  }

  marker(field: string): string {
    return String(this.run(`HGET ${MARKER_KEY} ${field}`) ?? "");
  }

  dial(): StreamClient {
    if (!this.isReachable) throw new Error("the connection was refused");
    const [near, far] = memoryPipe("127.0.0.1:1");
    this.node.accept(far);
    // As with a socket, a request arrives only after the node has finished its current turn.
    const write = near.write.bind(near);
    near.write = (bytes) => {
      const request = bytes.slice();
      this.node.runtime.endOfTurn(() => write(request));
    };
    const client = new CountingClient(codec, Promise.resolve(near));
    this.#clients.push(client);
    const send = client.send.bind(client);
    client.send = (command, answered, failed) => {
      const line = command.map((one) => (one instanceof Uint8Array ? textOf(one) : one)).join(" ");
      const fault = this.fault(line);
      if (fault === "hang") near.pause();
      if (fault === undefined || fault === "hang") return send(command, answered, failed);
      const reply: RespValue =
        fault === "lose" ? { type: "simple", text: "OK" } : { type: "error", text: fault.error };
      // PING keeps the replies in order.
      send(["PING"], () => answered(reply), failed);
    };
    return client;
  }

  closeConnections(): void {
    for (const client of this.#clients.splice(0)) client.hangUp();
  }
}

export class MigrationUnderTest {
  readonly source = new FakeSide(1);
  readonly target = new FakeSide(2);
  readonly notes: string[] = [];
  /** The summary or the error, once the migration has ended. */
  result: string | Error | undefined;
  readonly #clock = new TestRuntime();
  readonly #migration: OutboundMigration;

  constructor() {
    const clock = this.#clock;
    vi.spyOn(Date, "now").mockImplementation(() => clock.now());
    vi.spyOn(performance, "now").mockImplementation(() => clock.monotonic());
    vi.spyOn(Object.getPrototypeOf(scheduler), "wait").mockImplementation(
      (ms) => new Promise<void>((resolve) => clock.after(ms as number, resolve)),
    );
    // realTimer() takes a spy for a fake timer, and then uses the scheduler.
    vi.spyOn(globalThis, "setTimeout");
    vi.spyOn(globalThis, "setInterval");
    const note = (line: string) => void this.notes.push(line);
    const progress = new Progress({ firstMs: 0, everyMs: 0, show() {}, note });
    const endpoint = (name: SideName): Endpoint => ({
      name,
      at: `${name}:1`,
      progress,
      dial: async () => ({ client: this[name].dial(), at: `${name}:1` }),
    });
    this.#migration = new OutboundMigration({
      source: endpoint("source"),
      target: endpoint("target"),
      server: undefined,
      progress,
      openSides: async (opened) => {
        const open = async (letter: "A" | "B", name: SideName) => {
          const server = new Server(this[name].dial(), `${name}:1`, progress);
          opened.push(server);
          await server.prepare();
          return new Side(letter, server.at, { servers: [server] });
        };
        return [await open("A", "source"), await open("B", "target")];
      },
    });
  }

  start(replaces = false): void {
    const end = (result: string | Error) => void (this.result = result);
    this.#migration.run(replaces).then(end, end);
    onTestFinished(async () => {
      this.stop();
      await this.ended();
      vi.restoreAllMocks();
    });
  }

  stop(): void {
    this.#migration.stop();
  }

  /** Starts the migration, and waits until it has copied all keys once. */
  async follow(replaces = false): Promise<void> {
    this.start(replaces);
    await this.until(() => this.target.marker("state") === "following");
  }

  /** Requests a cut-over as `ringlet migrate cutover` does. Resolves to the summary or the refusal. */
  async cutOver(request = "cutover"): Promise<string> {
    const { target } = this;
    target.run(`HDEL ${MARKER_KEY} refusal`);
    await this.until(() => {
      if (this.result !== undefined || target.marker("refusal") !== "") return true;
      if (target.marker("state") === "following")
        target.run(`HSET ${MARKER_KEY} request ${request}`);
      return false;
    });
    return String(this.result ?? target.marker("refusal"));
  }

  async ended(): Promise<string | Error> {
    await this.until(() => this.result !== undefined);
    return this.result!;
  }

  /** Advances the clock until `isDone` returns true. */
  async until(isDone: () => boolean): Promise<void> {
    for (let waited = 0; !isDone(); waited += TURN_MS) {
      if (waited > MAX_WAIT_MS || this.result !== undefined) {
        throw new Error(`the wait has failed: ${[...this.notes, this.result].join("\n")}`);
      }
      await this.#clock.advance(TURN_MS);
      for (const { node } of [this.source, this.target]) await node.runtime.advance(0);
      await scheduler.yield();
    }
  }
}
