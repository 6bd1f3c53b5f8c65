/** Starts a node with a memcached listener, and provides a line-based client. */
import { connect, type Socket } from "node:net";
import { onTestFinished } from "vitest";
import { type NodeOptions, type RunningNode, startNode } from "../helpers/harness.ts";
import { serveInProcess } from "../helpers/in-process.ts";

const TIMEOUT_MS = 20_000;
const MEMCACHED = /memcached on 127\.0\.0\.1:(\d+)/;

export interface MemcachedNode extends RunningNode {
  readonly memcachedPort: number;
}

/** Starts a node with a memcached listener. It is stopped when the test finishes. */
export async function startMemcachedNode(
  flags: readonly string[] = [],
  options: NodeOptions = {},
): Promise<MemcachedNode> {
  const node = await startNode({
    ...options,
    flags: ["--memcached-listen", "127.0.0.1:0", ...flags],
  });
  const memcachedPort = Number(MEMCACHED.exec(node.stdout)![1]);
  return Object.assign(node, { memcachedPort });
}

/** Like startMemcachedNode(), for a node that needs no process of its own. */
export async function serveMemcached(flags: readonly string[] = []) {
  const node = await serveInProcess({ flags: ["--memcached-listen", "127.0.0.1:0", ...flags] });
  return Object.assign(node, { memcachedPort: Number(MEMCACHED.exec(node.stdout)![1]) });
}

/** A connection that sends and receives text, one character per byte. */
export class LineClient {
  readonly #socket: Socket;
  #received = "";
  #closed = false;
  #wake: () => void = () => {};

  constructor(port: number) {
    this.#socket = connect({ port, host: "127.0.0.1", noDelay: true });
    this.#socket.on("data", (bytes) => {
      this.#received += bytes.toString("latin1");
      this.#wake();
    });
    const closed = () => {
      this.#closed = true;
      this.#wake();
    };
    this.#socket.on("close", closed).on("error", closed);
    onTestFinished(() => void this.#socket.destroy());
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  write(text: string): void {
    this.#socket.write(Buffer.from(text, "latin1"));
  }

  /** Sends requests followed by "mn", and returns everything received before the reply to "mn". */
  async ask(text: string): Promise<string> {
    this.write(`${text}mn\r\n`);
    const answer = await this.until((got) => got.endsWith("MN\r\n"));
    return answer.slice(0, -4);
  }

  /** Returns the received text once `enough` returns true or the connection closes. */
  async until(enough: (got: string) => boolean): Promise<string> {
    const deadline = Date.now() + TIMEOUT_MS;
    while (!enough(this.#received) && !this.#closed) {
      if (Date.now() > deadline) {
        throw new Error(`not enough came: ${JSON.stringify(this.#received.slice(-300))}`);
      }
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, 1000);
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
    const got = this.#received;
    this.#received = "";
    return got;
  }

  end(): void {
    this.#socket.end();
  }

  /** Stops reading. */
  pause(): void {
    this.#socket.pause();
  }
}
