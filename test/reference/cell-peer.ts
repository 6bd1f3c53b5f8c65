/**
 * An independent client of a replicated text cell, which uses only the wire protocol. Over one TCP
 * connection, it sends RESP commands, receives RESP3 pushes, and applies the changes to its own
 * copy. It shares no code with src/.
 */
import { once } from "node:events";
import { connect, type Socket } from "node:net";

type Reply = string | bigint | Buffer | Error | null | readonly Reply[];

const u32 = (value: number) => {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
};
const sized = (text: string) => Buffer.concat([u32(Buffer.byteLength(text)), Buffer.from(text)]);
/** The cell's key is empty. */
const KEY = u32(0);
const optional = (text: string | undefined) =>
  text === undefined ? Buffer.of(0) : Buffer.concat([Buffer.of(1), sized(text)]);

export class CellPeer {
  value: string | undefined;
  isOnline = false;
  /** The reason why the member refused the request. */
  refusal: string | undefined;
  /** The current position in the log. */
  version = 0;
  readonly #name: string;
  readonly #socket: Socket;
  readonly #session = BigInt(Math.floor(Math.random() * 2 ** 50));
  readonly #waiting = new Map<number, (answer: Buffer) => void>();
  #bytes = Buffer.alloc(0);
  #next = 1;
  #since = 0;

  private constructor(name: string, socket: Socket) {
    this.#name = name;
    this.#socket = socket;
    socket.on("error", () => undefined);
    socket.on("data", (chunk: Buffer) => {
      this.#bytes = Buffer.concat([this.#bytes, chunk]);
      for (;;) {
        const read = readReply(this.#bytes, 0);
        if (read === undefined) return;
        this.#bytes = this.#bytes.subarray(read.end);
        this.#take(read.value);
      }
    });
  }

  static async open(port: number, name: string, type: string): Promise<CellPeer> {
    const socket = connect(port, "127.0.0.1");
    await once(socket, "connect");
    const peer = new CellPeer(name, socket);
    peer.#send("HELLO", "3");
    peer.#send("RINGLET", "COLLECTION", "FOLLOW", name, "1", "keyed/1", `cell ${type} utf8/1`);
    return peer;
  }

  close(): void {
    this.#socket.destroy();
  }

  async write(value: string): Promise<void> {
    await this.#propose(Buffer.concat([Buffer.of(1), u32(1), KEY, sized(value)]));
  }

  /** Returns true if the cell had the expected value. Undefined means an empty cell. */
  async compareExchange(current: string | undefined, next: string | undefined): Promise<boolean> {
    const swap = Buffer.concat([Buffer.of(4), KEY, optional(current), optional(next)]);
    return (await this.#propose(swap)).equals(Buffer.of(1, 1));
  }

  async clear(): Promise<void> {
    await this.#propose(Buffer.of(6));
  }

  #propose(command: Buffer): Promise<Buffer> {
    if (this.#next === 1) this.#since = this.version;
    const number = this.#next++;
    const place = [this.#session, this.#since, number].map(String);
    this.#send("RINGLET", "COLLECTION", "PROPOSE", this.#name, ...place, command);
    return new Promise((resolve) => this.#waiting.set(number, resolve));
  }

  #send(...words: readonly (string | Buffer)[]): void {
    const parts = words.map((word) => {
      const bytes = Buffer.from(word as string);
      return Buffer.concat([Buffer.from(`$${bytes.length}\r\n`), bytes, Buffer.from("\r\n")]);
    });
    this.#socket.write(Buffer.concat([Buffer.from(`*${words.length}\r\n`), ...parts]));
  }

  #take(reply: Reply): void {
    if (reply instanceof Error) this.refusal = reply.message;
    if (!Array.isArray(reply) || String(reply[0]) !== "ringlet:group") return;
    const message = reply[2] as Buffer;
    const integer = (at: number) => Number(message.readBigUInt64LE(at));
    switch (message[0]) {
      case 1: {
        // A part of the state holds the version of the last change and one item (key, version,
        // value).
        const items = message.readUInt32LE(13);
        const valueAt = 17 + 4 + 8;
        const length = items === 0 ? 0 : message.readUInt32LE(valueAt);
        const text = message.toString("utf8", valueAt + 4, valueAt + 4 + length);
        this.value = items === 0 ? undefined : text;
        return;
      }
      case 2:
        this.version = integer(1);
        return;
      case 3:
        this.version = integer(1);
        for (const command of listAt(message, 17)) this.#do(command);
        return;
      case 4:
        this.version = integer(1);
        this.isOnline = message[17] === 1;
        return;
      case 5:
        for (const [i, answer] of listAt(message, 25).entries()) {
          this.#waiting.get(integer(9) + i)?.(answer);
        }
        return;
      case 8:
        this.refusal = message.toString("utf8", 5, 5 + message.readUInt32LE(1));
    }
  }

  /** Applies a command to the cell, as every member does. */
  #do(command: Buffer): void {
    const textAt = (at: number) =>
      command[at] === 0
        ? { text: undefined, end: at + 1 }
        : {
            text: command.toString("utf8", at + 5, at + 5 + command.readUInt32LE(at + 1)),
            end: at + 5 + command.readUInt32LE(at + 1),
          };
    if (command[0] === 1) this.value = command.toString("utf8", 13);
    else if (command[0] === 6) this.value = undefined;
    else if (command[0] === 4) {
      const current = textAt(5);
      if (current.text === this.value) this.value = textAt(current.end).text;
    }
  }
}

function listAt(bytes: Buffer, at: number): Buffer[] {
  const items: Buffer[] = [];
  let place = at + 4;
  for (let left = bytes.readUInt32LE(at); left > 0; left--) {
    const end = place + 4 + bytes.readUInt32LE(place);
    items.push(bytes.subarray(place + 4, end));
    place = end;
  }
  return items;
}

/** Reads the reply at an offset. Returns undefined if it is incomplete. */
function readReply(bytes: Buffer, at: number): { value: Reply; end: number } | undefined {
  const lineEnd = bytes.indexOf("\r\n", at);
  if (lineEnd < 0) return undefined;
  const line = bytes.toString("utf8", at + 1, lineEnd);
  const end = lineEnd + 2;
  switch (String.fromCharCode(bytes[at]!)) {
    case "$": {
      const length = Number(line);
      if (length < 0) return { value: null, end };
      if (bytes.length < end + length + 2) return undefined;
      return { value: bytes.subarray(end, end + length), end: end + length + 2 };
    }
    case "*":
    case "%":
    case ">": {
      const items: Reply[] = [];
      let place = end;
      for (let left = Number(line) * (bytes[at] === 0x25 ? 2 : 1); left > 0; left--) {
        const item = readReply(bytes, place);
        if (item === undefined) return undefined;
        items.push(item.value);
        place = item.end;
      }
      return { value: items, end: place };
    }
    case "-":
      return { value: new Error(line), end };
    case ":":
      return { value: BigInt(line), end };
    default:
      return { value: line, end };
  }
}
