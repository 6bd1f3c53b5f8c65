/**
 * An independent dnode peer, written from the description of a dnode driver without code from src/.
 * It sends requests and heartbeats, and answers requests.
 */
import { once } from "node:events";
import { createConnection, createServer, type Server, type Socket } from "node:net";

export const REQ = 3;
export const REQ_FORWARD = 4;
export const RES = 5;
export const GOSSIP_SYN = 7;
export const GOSSIP_ACK = 9;
export const GOSSIP_SHUTDOWN = 13;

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

/** Encodes a command as an array of bulk strings. */
export const command = (...args: readonly string[]): string =>
  `*${args.length}\r\n${args.map((one) => `$${one.length}\r\n${one}\r\n`).join("")}`;

/** Parses the frames in a text, trusting their payload lengths. Also returns the remaining text. */
function framesIn(text: string): { readonly frames: Frame[]; readonly rest: string } {
  const frames: Frame[] = [];
  for (;;) {
    const header = /^ {3}\$2014\$ (\d+) (\d+) (\d+) 1 ([01]) \*(\d+) /.exec(text);
    if (header === null) break;
    const [id, type, flags, sameDc, data] = header.slice(1).map(Number) as [
      ...[number, number, number, number, number],
    ];
    const behind = header[0].length + data;
    const length = /^ \*(\d+)\r\n/.exec(text.slice(behind));
    if (length === null) break;
    const start = behind + length[0].length;
    const end = start + Number(length[1]);
    if (text.length < end) break;
    frames.push({ id, type, flags, sameDc, payload: text.slice(start, end) });
    text = text.slice(end);
  }
  return { frames, rest: text };
}

/** The side that sends requests. */
export class Asker {
  readonly #socket: Socket;
  readonly #frames: Frame[] = [];
  #text = "";
  #wake = (): void => {};

  static async connect(port: number): Promise<Asker> {
    const socket = createConnection({ host: "127.0.0.1", port, noDelay: true });
    await once(socket, "connect");
    return new Asker(socket);
  }

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.setEncoding("latin1");
    socket.on("data", (text: string) => {
      const { frames, rest } = framesIn(this.#text + text);
      this.#frames.push(...frames);
      this.#text = rest;
      this.#wake();
    });
    socket.on("error", () => {});
    socket.on("close", () => this.#wake());
  }

  send(...frames: readonly string[]): void {
    this.#socket.write(frames.join(""), "latin1");
  }

  /** Returns the next `count` answers. Rejects if the node closes the connection first. */
  async answers(count: number): Promise<Frame[]> {
    while (this.#frames.length < count) {
      if (this.#socket.destroyed) throw new Error(`closed after ${this.#frames.length} answers`);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    return this.#frames.splice(0, count);
  }

  /** Sends one request and returns the payload of its answer. */
  async ask(payload: string, type = REQ, sameDc = 1): Promise<string> {
    this.send(frame(1, type, payload, sameDc));
    return (await this.answers(1))[0]!.payload;
  }

  async closed(): Promise<void> {
    while (!this.#socket.destroyed) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** The side that receives requests. It answers PONG and OK, and records all frames. */
export class Listener {
  readonly received: Frame[] = [];
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  static async listen(port: number): Promise<Listener> {
    const listener = new Listener();
    listener.#server.listen(port, "127.0.0.1");
    await once(listener.#server, "listening");
    return listener;
  }

  private constructor() {
    this.#server = createServer((socket) => {
      let text = "";
      this.#sockets.add(socket);
      socket.setEncoding("latin1");
      socket.on("error", () => {});
      socket.on("close", () => this.#sockets.delete(socket));
      socket.on("data", (more: string) => {
        const { frames, rest } = framesIn(text + more);
        text = rest;
        for (const one of frames) {
          const isPing = one.payload === command("PING");
          if (!isPing) this.received.push(one);
          if (one.type !== REQ && one.type !== REQ_FORWARD) continue;
          socket.write(frame(one.id, RES, isPing ? "+PONG\r\n" : "+OK\r\n"), "latin1");
        }
      });
    });
  }

  get connections(): number {
    return this.#sockets.size;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
