// Starts test/smoke/worker-hibernation in workerd, and speaks RESP to its objects.
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, type TestContext } from "vitest";
import { WebSocket } from "ws";
import { freePorts } from "../../system/helpers/cluster-harness.ts";
import { until } from "../../system/helpers/until.ts";
import { workerStarter } from "../package/workerd.ts";

export interface Worker {
  /** The host and port. */
  readonly address: string;
  /** Returns the number of pending timers, and the object of each instance of Real so far. */
  status(): Promise<{ timers: number; constructed: string[] }>;
  /** Returns the processor time of workerd's main thread so far, in ms. Needs Linux. */
  cpuMs(): number;
  stop(): Promise<void>;
}

export async function startWorker(context: TestContext): Promise<Worker> {
  const script = fileURLToPath(
    new URL("../../smoke/worker-hibernation/worker.mjs", import.meta.url),
  );
  const [port] = (await freePorts(1)) as [number];
  const folder = mkdtempSync(join(tmpdir(), "ringlet-hibernation-"));
  const workerd = (await workerStarter(context, { script, port, folder }))();
  const address = `127.0.0.1:${port}`;
  const status = async () => (await fetch(`http://${address}/`)).json() as never;
  await until(
    () => status().then(Boolean, () => false),
    () => workerd.stderr,
  );
  return {
    address,
    status,
    cpuMs: () =>
      Number(readFileSync(`/proc/${workerd.process.pid}/schedstat`, "utf8").split(" ")[0]) / 1e6,
    async stop() {
      workerd.process.kill("SIGKILL");
      await workerd.ended;
      rmSync(folder, { recursive: true });
      expect(workerd.stderr).not.toMatch(/uncaught/i);
    },
  };
}

export const POLL = { interval: 5 };

/** Encodes a command whose words are separated by spaces. */
export function encoded(command: string): string {
  const words = command.split(" ");
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
}

/** The clients of the running test. */
const opened: RawClient[] = [];

async function closeAll(): Promise<void> {
  await Promise.all(opened.splice(0).map((client) => client.close()));
}

/** A WebSocket that collects what it receives, with spaces in place of line ends. */
export class RawClient {
  readonly socket: WebSocket;
  /** Resolves to the close code and the reason. */
  readonly closed: Promise<[number, string]>;
  readonly texts: string[] = [];
  #received = "";

  private constructor(url: string) {
    this.socket = new WebSocket(url);
    this.socket.on("message", (data: Buffer, isBinary) => {
      if (isBinary) this.#received += data.toString("latin1").replaceAll("\r\n", " ");
      else this.texts.push(data.toString());
    });
    this.closed = new Promise((resolve) =>
      this.socket.on("close", (code, reason) => resolve([code, reason.toString()])),
    );
    if (opened.length === 0) onTestFinished(closeAll);
    opened.push(this);
  }

  /** Connects, runs `commands`, and discards their replies. */
  static async open(url: string, ...commands: string[]): Promise<RawClient> {
    const client = new RawClient(url);
    await once(client.socket, "open");
    if (commands.length !== 0) expect(await client.run(...commands)).not.toMatch(/(^| )-[A-Z]/);
    return client;
  }

  send(bytes: string): void {
    this.socket.send(Buffer.from(bytes, "latin1"));
  }

  /** Runs commands, and resolves to everything that has been received up to their replies. */
  async run(...commands: string[]): Promise<string> {
    this.send([...commands, "PING end-mark"].map(encoded).join(""));
    return (await this.take(/(\*2 \$4 pong )?\$8 end-mark $/)).replace(
      / ?(\*2 \$4 pong )?\$8 end-mark $/,
      "",
    );
  }

  /** Waits for input that matches `pattern`, and resolves to all input so far. */
  async take(pattern: RegExp): Promise<string> {
    while (!pattern.test(this.#received)) {
      const end = await Promise.race([once(this.socket, "message").then(() => {}), this.closed]);
      if (end !== undefined) throw new Error(`closed (${end}) after "${this.#received}"`);
    }
    const received = this.#received;
    this.#received = "";
    return received;
  }

  get unread(): string {
    return this.#received;
  }

  async close(): Promise<void> {
    this.socket.close(1000);
    await this.closed;
  }
}
