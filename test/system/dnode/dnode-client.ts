/**
 * The connecting side of a Dynomite node, as far as tests need it. It speaks framing version 1 over
 * TCP, and is written from the protocol description.
 */
import { once } from "node:events";
import { createConnection, type Socket } from "node:net";
import { readReply } from "../../unit/store/decode-reply.ts";
import { type Argument, encodeRequest } from "../../unit/store/harness.ts";

export const REQ = 3;
export const REQ_FORWARD = 4;

/** A frame; one character per byte. */
export interface Frame {
  readonly id: number;
  readonly type: number;
  readonly flags: number;
  readonly sameDc: number;
  readonly payload: string;
}

/** Encodes a frame. */
export function frame(id: number, type: number, payload: string, sameDc = 1): string {
  return `   $2014$ ${id} ${type} 0 1 ${sameDc} *1 d *${payload.length}\r\n${payload}`;
}

/** Encodes a command as a request frame. */
export const request = (id: number, args: readonly Argument[], type = REQ): string =>
  frame(id, type, encodeRequest(args), type === REQ ? 1 : 0);

/** Decrypts a payload, one character per byte. */
export type Decrypt = (payload: string) => string;

function refuseEncrypted(): never {
  throw new Error("the answer is encrypted");
}

export class DnodeClient {
  readonly #socket: Socket;
  readonly #decrypt: Decrypt;
  #received = "";
  /**
   * The length that #received must reach before it is parsed again. This avoids parsing a long
   * frame again for each chunk.
   */
  #enough = 0;
  #wake = (): void => {};

  /** `decrypt` decrypts encrypted payloads. Without it, an encrypted answer is an error. */
  static async connect(port: number, decrypt: Decrypt = refuseEncrypted): Promise<DnodeClient> {
    const socket = createConnection({
      host: "127.0.0.1",
      port,
      noDelay: true,
      allowHalfOpen: true,
    });
    await once(socket, "connect");
    return new DnodeClient(socket, decrypt);
  }

  private constructor(socket: Socket, decrypt: Decrypt) {
    this.#socket = socket;
    this.#decrypt = decrypt;
    socket.setEncoding("latin1");
    socket.on("data", (text: string) => {
      this.#received += text;
      this.#wake();
    });
    socket.on("error", () => {});
    socket.on("end", () => this.#wake());
    socket.on("close", () => this.#wake());
  }

  write(bytes: string): void {
    this.#socket.write(bytes, "latin1");
  }

  /** Closes the sending side. */
  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  /** Returns the next `count` answer frames. */
  async frames(count: number): Promise<Frame[]> {
    const frames: Frame[] = [];
    while (frames.length < count) {
      if (this.#received.length >= this.#enough) {
        const read = readAnswer(this.#received, this.#decrypt);
        this.#enough = read.frame === undefined ? read.end : 0;
        if (read.frame !== undefined) {
          frames.push(read.frame);
          this.#received = this.#received.slice(read.end);
          continue;
        }
      }
      if (this.#isOver) throw new Error(`the node closed after ${frames.length} frames`);
      await this.#more();
    }
    return frames;
  }

  /** Returns the payloads of the next `count` answers. */
  async answers(count: number): Promise<string[]> {
    return (await this.frames(count)).map(({ payload }) => payload);
  }

  /** Waits until the node closes the connection, and returns the unread data. */
  async closed(): Promise<string> {
    while (!this.#isOver) await this.#more();
    return this.#received;
  }

  get #isOver(): boolean {
    return this.#socket.readableEnded || this.#socket.destroyed;
  }

  #more(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}

const HEADER = /^ {3}\$2014\$ (\d+) (\d+) (\d+) 1 ([01]) \*1 d \*(\d+)\r\n/;

/**
 * Parses the frame at the start of a text, and returns it with its end. For an incomplete frame,
 * `frame` is undefined and `end` is a lower bound. Throws for anything that a node must not send.
 */
function readAnswer(
  text: string,
  decrypt: Decrypt,
): { readonly frame: Frame | undefined; readonly end: number } {
  const header = HEADER.exec(text);
  if (header === null) {
    if (text.includes("\n")) throw new Error(`no header of a frame: ${JSON.stringify(text)}`);
    return { frame: undefined, end: text.length + 1 };
  }
  const [id, type, flags, sameDc, length] = header.slice(1).map(Number) as [
    number,
    number,
    number,
    number,
    number,
  ];
  const start = header[0].length;
  const end = start + length;
  if (text.length < end) return { frame: undefined, end };
  const sent = text.slice(start, end);
  const payload = flags === 1 ? decrypt(sent) : sent;
  if (readReply(payload, 0).end !== payload.length) throw new Error(`no one reply: ${payload}`);
  return { frame: { id, type, flags, sameDc, payload }, end };
}
