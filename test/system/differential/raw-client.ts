/** A client for any Redis-compatible server that returns raw replies, one character per byte. */
import { once } from "node:events";
import { createConnection, type NetConnectOpts, type Socket } from "node:net";
import { HalfReply, readReply } from "../../unit/store/decode-reply.ts";
import { type Argument, encodeRequest } from "../../unit/store/harness.ts";

export class RawClient {
  readonly #socket: Socket;
  #received = "";
  #wake = (): void => {};

  static async connect(options: NetConnectOpts): Promise<RawClient> {
    const socket = createConnection(options);
    await once(socket, "connect");
    return new RawClient(socket);
  }

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.setEncoding("latin1");
    socket.on("data", (text: string) => {
      this.#received += text;
      this.#wake();
    });
    // A "close" event follows, and send() reports it.
    socket.on("error", () => {});
    socket.on("close", () => this.#wake());
  }

  /** Sends commands as a pipeline and returns their replies. */
  async send(commands: readonly (readonly Argument[])[]): Promise<string[]> {
    this.begin(commands);
    return await this.receive(commands.length);
  }

  /** Sends commands as a pipeline. */
  begin(commands: readonly (readonly Argument[])[]): void {
    this.write(commands.map(encodeRequest).join(""));
  }

  /** Sends bytes, which need not end with a whole command. */
  write(bytes: string): void {
    this.#socket.write(bytes, "latin1");
  }

  /** Returns the next `count` replies or pushes. */
  async receive(count: number): Promise<string[]> {
    const replies: string[] = [];
    let at = 0;
    // The length that the buffer must reach before it is parsed again. This avoids parsing a long
    // reply again for each chunk.
    let enough = 0;
    while (replies.length < count) {
      const end = this.#received.length < enough ? enough : replyEnd(this.#received, at);
      if (end > this.#received.length) {
        enough = end;
        if (this.#socket.destroyed) throw new Error("the server has closed the connection");
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        continue;
      }
      replies.push(this.#received.slice(at, end));
      at = end;
    }
    this.#received = this.#received.slice(at);
    return replies;
  }

  /** Sends QUIT, and resolves when the server has closed the connection. */
  async quit(): Promise<void> {
    if (this.#socket.destroyed) return;
    this.begin([["QUIT"]]);
    await new Promise((resolve) => this.#socket.once("close", resolve));
  }

  close(): void {
    this.#socket.destroy();
  }
}

/**
 * Returns the end of the reply at `start`. If the reply is incomplete, returns a lower bound that
 * lies beyond the text.
 */
function replyEnd(text: string, start: number): number {
  try {
    return readReply(text, start).end;
  } catch (error) {
    if (error instanceof HalfReply) return text.length + 1;
    throw error;
  }
}
