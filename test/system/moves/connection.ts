/** A RESP2 client that shares no code with the product. Strings have one character per byte. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";

export const HOST = "127.0.0.1";

export type Command = readonly (string | number)[];
/** Integers are strings, so that they stay exact. */
export type Reply = string | null | Error | Reply[];

/** The longest pipeline. A longer one could exceed the request timeout of a busy ring. */
const PIPELINE_COMMANDS = 250;

export class Connection {
  readonly #socket: Socket;
  readonly #waiting: ((reply: Reply) => void)[] = [];
  /** The arrays whose items are still arriving, from the outermost to the innermost. */
  readonly #arrays: { items: Reply[]; length: number }[] = [];
  #chunks: Buffer[] = [];
  #missingBytes = 0;

  /** Selects the database even if it is 0, because a cluster then shows the keys of all members. */
  static async open(port: number, database = 0): Promise<Connection> {
    const socket = connect({ host: HOST, port, noDelay: true });
    await once(socket, "connect");
    const connection = new Connection(socket);
    await connection.ask("SELECT", database).catch((error: unknown) => {
      connection.close();
      throw error;
    });
    return connection;
  }

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on("data", (chunk) => this.#receive(chunk));
    socket.on("error", () => {});
    socket.on("close", () => {
      for (const reply of this.#waiting.splice(0)) reply(new Error("the connection was closed"));
    });
  }

  /** Returns the reply to a command. Rejects if it is an error. */
  async ask(...command: Command): Promise<Reply> {
    return (await this.askAll([command]))[0]!;
  }

  /** Returns the replies to commands. Rejects if one of them is an error. */
  async askAll(commands: readonly Command[]): Promise<Reply[]> {
    const replies = await this.send(commands);
    for (const [at, reply] of replies.entries()) {
      if (!(reply instanceof Error)) continue;
      const command = JSON.stringify(commands[at]!.slice(0, 3).join(" ").slice(0, 80));
      throw new Error(`${command} failed: ${reply.message}`);
    }
    return replies;
  }

  /** Returns the replies to commands, including errors. */
  async send(commands: readonly Command[]): Promise<Reply[]> {
    const replies: Reply[] = [];
    for (let at = 0; at < commands.length; at += PIPELINE_COMMANDS) {
      if (this.#socket.destroyed) throw new Error("the connection was closed");
      const pipeline = commands.slice(at, at + PIPELINE_COMMANDS);
      const pending = pipeline.map(() => new Promise<Reply>((reply) => this.#waiting.push(reply)));
      this.#socket.write(pipeline.map(encode).join(""), "latin1");
      replies.push(...(await Promise.all(pending)));
    }
    return replies;
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#missingBytes -= chunk.length;
    if (this.#missingBytes > 0) return;
    const text = Buffer.concat(this.#chunks).toString("latin1");
    let at = 0;
    for (let end = text.indexOf("\r\n"); end >= 0; end = text.indexOf("\r\n", at)) {
      const [type, line] = [text[at], text.slice(at + 1, end)];
      const length = type === "$" || type === "*" ? Number(line) : 0;
      const next = type === "$" && length >= 0 ? end + length + 4 : end + 2;
      this.#missingBytes = next - text.length;
      if (this.#missingBytes > 0) break;
      at = next;
      if (length < 0) this.#complete(null);
      else if (type === "$") this.#complete(text.slice(end + 2, next - 2));
      else if (type !== "*") this.#complete(type === "-" ? new Error(line) : line);
      else if (length === 0) this.#complete([]);
      else this.#arrays.push({ items: [], length });
    }
    this.#chunks = [Buffer.from(text.slice(at), "latin1")];
  }

  #complete(reply: Reply): void {
    const array = this.#arrays.at(-1);
    if (array === undefined) this.#waiting.shift()!(reply);
    else if (array.items.push(reply) === array.length) this.#complete(this.#arrays.pop()!.items);
  }
}

export const encode = (command: Command): string =>
  `*${command.length}\r\n${command.map((word) => `$${String(word).length}\r\n${word}\r\n`).join("")}`;

/** Runs `work` on a new connection, and closes the connection afterwards. */
export async function connected<Result>(
  { port }: { readonly port: number },
  work: (connection: Connection) => Promise<Result>,
): Promise<Result> {
  const connection = await Connection.open(port);
  try {
    return await work(connection);
  } finally {
    connection.close();
  }
}

/** Returns the reply to one command on a new connection. */
export const askOnce = (server: { readonly port: number }, ...command: Command): Promise<Reply> =>
  connected(server, (connection) => connection.ask(...command));
