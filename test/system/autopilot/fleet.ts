// Runs instances of writer.mjs as processes, each at a new loopback address, and checks their history.
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type {
  InstanceHealth,
  InstanceStatus,
  JoinClusterOptions,
} from "../../../src/runtime/node/exports.ts";
import { CHILD_FLAGS } from "../../v8-flags.ts";

export interface Writer {
  readonly host: string;
  readonly child: ChildProcess;
  log: string;
}

interface WriterEvent {
  readonly isReady?: true;
  readonly error?: string;
  readonly written?: string;
  readonly waitedMs?: number;
  readonly held?: [from: number, to: number];
  readonly id?: number;
  readonly answer?: unknown;
}

const BATCH_KEYS = 1000;

export class Fleet {
  /** The running instances, oldest first. */
  readonly running: Writer[] = [];
  readonly errors: string[] = [];
  readonly holds: [from: number, to: number][] = [];
  readonly folder = mkdtempSync(join(tmpdir(), "ringlet-"));
  longestWaitMs = 0;
  /** The pause after each write of the instances that start from now on, in ms. */
  pauseMs = 25;
  readonly #port: number | undefined;
  readonly #options: JoinClusterOptions;
  readonly #keys: string[] = [];
  readonly #answers = new Map<number, (answer: unknown) => void>();
  #increments = 0;
  #started = 0;

  /** Without a peer `port`, the instances share a standalone node. */
  constructor(port: number | undefined, options: JoinClusterOptions = {}) {
    this.#port = port;
    this.#options = options;
  }

  /** Starts an instance, and resolves when it is ready. Only the first may create the cluster. */
  start(own: JoinClusterOptions = {}, host = `127.0.1.${this.#started + 1}`): Promise<Writer> {
    const name = `writer${++this.#started}`;
    const place =
      this.#port === undefined
        ? { data: join(this.folder, "data") }
        : {
            addresses: join(this.folder, "addresses"),
            dynListen: `${host}:${this.#port}`,
            secret: "a secret of the test cluster",
            bootstrap: this.#started === 1,
          };
    const common = { name, pauseMs: this.pauseMs, logLevel: "info", ...place, ...this.#options };
    const options = JSON.stringify({ ...common, ...own });
    const child = fork(join(import.meta.dirname, "writer.mjs"), [options], {
      silent: true,
      execArgv: CHILD_FLAGS,
    });
    const writer = { host, child, log: "" };
    for (const output of [child.stdout!, child.stderr!]) {
      output.on("data", (text) => {
        writer.log += text;
      });
    }
    this.running.push(writer);
    this.#publish();
    return new Promise((resolve, reject) => {
      child.on("message", (event: WriterEvent) =>
        event.isReady ? resolve(writer) : this.#record(event),
      );
      child.on("close", () => {
        this.running.splice(this.running.indexOf(writer), 1);
        this.#publish();
        reject(new Error(`${host} has exited:\n${writer.log}`));
      });
    });
  }

  async scaleTo(count: number): Promise<void> {
    const surplus = this.running.length - count;
    await Promise.all(
      surplus > 0
        ? this.running.slice(0, surplus).map((writer) => this.stop(writer))
        : Array.from({ length: -surplus }, () => this.start()),
    );
  }

  async stop(writer: Writer, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    writer.child.kill(signal);
    const [code] = await once(writer.child, "close");
    if (signal === "SIGTERM" && code !== 0) throw new Error(`${writer.host}:\n${writer.log}`);
  }

  /** Replaces every instance. */
  async deploy(order: "start first" | "stop first"): Promise<void> {
    for (const old of [...this.running]) {
      if (order === "start first") await this.start();
      await this.stop(old);
      if (order === "stop first") await this.start();
    }
  }

  async fill(count: number): Promise<void> {
    for (let from = 0; from < count; from += BATCH_KEYS) {
      const keys = Array.from({ length: BATCH_KEYS }, (_, i) => `key:${from + i}`);
      const reply = await this.run("MSET", ...keys.flatMap((key) => [key, "v".repeat(100)]));
      if (reply !== "OK") throw new Error(String(reply));
      this.#keys.push(...keys);
    }
  }

  run(...command: string[]): Promise<unknown> {
    return this.#ask(this.running.at(-1)!, command);
  }

  statusOf(writer: Writer) {
    return this.#ask(writer) as Promise<InstanceStatus & { health: InstanceHealth }>;
  }

  /** Counts the acknowledged writes that are missing, and the locks that had two holders. */
  async violations() {
    const keys = [...this.#keys];
    const increments = this.#increments;
    const lostIncrements = Math.max(0, increments - Number(await this.run("GET", "total")));
    let lostKeys = keys.length;
    for (let from = 0; from < keys.length; from += BATCH_KEYS) {
      lostKeys -= Number(await this.run("EXISTS", ...keys.slice(from, from + BATCH_KEYS)));
    }
    const holds = this.holds.toSorted(([one], [other]) => one - other);
    const sharedLocks = holds.filter(([from], i) => i > 0 && from < holds[i - 1]![1]).length;
    return { lostKeys, lostIncrements, sharedLocks };
  }

  async close(): Promise<void> {
    await Promise.all(this.running.map((writer) => this.stop(writer, "SIGKILL")));
    rmSync(this.folder, { recursive: true, force: true });
  }

  #ask({ child }: Writer, command?: readonly string[]): Promise<unknown> {
    const id = this.#answers.size;
    child.send({ id, command });
    return new Promise((resolve) => this.#answers.set(id, resolve));
  }

  #record({ error, written, waitedMs = 0, held, id, answer }: WriterEvent): void {
    if (error !== undefined) this.errors.push(error);
    if (held !== undefined) this.holds.push(held);
    if (id !== undefined) this.#answers.get(id)!(answer);
    if (written === undefined) return;
    this.#keys.push(written);
    this.#increments++;
    this.longestWaitMs = Math.max(this.longestWaitMs, waitedMs);
  }

  #publish(): void {
    const path = join(this.folder, "addresses");
    writeFileSync(`${path}.new`, this.running.map(({ host }) => host).join());
    renameSync(`${path}.new`, path);
  }
}

export const NO_VIOLATIONS = { lostKeys: 0, lostIncrements: 0, sharedLocks: 0 };
