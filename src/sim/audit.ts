/**
 * A minimal client that reads the final value of every register from each node after a run has
 * healed.
 */
import type { ByteStream, StreamHandler } from "../transport/stream.ts";
import type { Transport } from "../transport/transport.ts";
import type { ClientTarget } from "./client/client.ts";
import { type Reply, ReplyReader } from "./client/replies.ts";
import { encodeCommands } from "./client/requests.ts";

/**
 * Sends commands to one node, `atOnce` at a time, and resolves to the replies. Rejects if the
 * connection is lost. A long pipeline can exceed the node's limits.
 */
export async function askNode(
  transport: Transport,
  target: ClientTarget,
  commands: readonly (readonly string[])[],
  atOnce = 1,
): Promise<Reply[]> {
  const stream = await transport.dial(target.address, DIAL_TIMEOUT_MS);
  return new Promise((resolve, reject) => {
    stream.start(new Asking(stream, commands, atOnce, resolve, reject));
  });
}

const DIAL_TIMEOUT_MS = 2000;

class Asking implements StreamHandler {
  readonly #stream: ByteStream;
  readonly #commands: readonly (readonly string[])[];
  readonly #atOnce: number;
  readonly #resolve: (replies: Reply[]) => void;
  readonly #reject: (error: Error) => void;
  readonly #reader = new ReplyReader();
  readonly #replies: Reply[] = [];

  constructor(
    stream: ByteStream,
    commands: readonly (readonly string[])[],
    atOnce: number,
    resolve: (replies: Reply[]) => void,
    reject: (error: Error) => void,
  ) {
    this.#stream = stream;
    this.#commands = commands;
    this.#atOnce = atOnce;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#askNext();
  }

  received(bytes: Uint8Array): void {
    this.#reader.push(bytes);
    for (let reply = this.#reader.next(); reply !== undefined; reply = this.#reader.next()) {
      const count = this.#replies.push(reply);
      if (count % this.#atOnce === 0 || count === this.#commands.length) this.#askNext();
    }
  }

  #askNext(): void {
    const next = this.#commands.slice(this.#replies.length, this.#replies.length + this.#atOnce);
    if (next.length > 0) {
      this.#stream.write(encodeCommands(next));
      return;
    }
    this.#resolve(this.#replies);
    this.#stream.destroy();
  }

  ended(): void {
    this.#stream.destroy();
  }

  drained(): void {}

  closed(error?: Error): void {
    this.#reject(error ?? new Error("the node closed the connection"));
  }
}
