/**
 * An independent link peer, written from the descriptions of capabilities and links without code
 * from src/. It connects to a node, advertises the given capabilities, authenticates, and stays
 * connected.
 */
import { createHmac, randomBytes } from "node:crypto";
import { once } from "node:events";
import { createConnection, type Socket } from "node:net";

/** A capability: its name, and its values as bytes. */
export type Offer = readonly [name: string, values: readonly Uint8Array[]];

const HELLO = 1;
const PROOF = 2;
const REFUSE = 3;
const PING = 4;
const PONG = 5;
const CAPABILITIES = 7;

/**
 * Encodes an advertisement: "CAP", version 1, and a u32 entry count. Each entry has a u16 length
 * and name, and a u16 value count. Each value has a u32 length and its bytes. All numbers are
 * little-endian.
 */
export function advertisement(offers: readonly Offer[]): Buffer {
  const parts = [Buffer.from("CAP\u0001"), u32(offers.length)];
  for (const [name, values] of offers) {
    parts.push(u16(name.length), Buffer.from(name, "latin1"), u16(values.length));
    for (const value of values) parts.push(u32(value.length), Buffer.from(value));
  }
  return Buffer.concat(parts);
}

export function readAdvertisement(bytes: Buffer): Offer[] {
  if (bytes.toString("latin1", 0, 4) !== "CAP\u0001") throw new Error("no advertisement");
  let at = 8;
  const take = (length: number) => bytes.subarray(at, (at += length));
  return Array.from({ length: bytes.readUInt32LE(4) }, () => {
    const name = take(take(2).readUInt16LE()).toString("latin1");
    const count = take(2).readUInt16LE();
    return [name, Array.from({ length: count }, () => take(take(4).readUInt32LE()))];
  });
}

/** A frame of type 6 with bytes in its data field. */
export const openingFrame = (id: number, data: Buffer): Buffer =>
  Buffer.concat([
    Buffer.from(`   $2014$ ${id} 6 0 1 1 *${data.length} `),
    data,
    Buffer.from(" *0\r\n"),
  ]);

export interface PeerOptions {
  /** The node's port for peers. */
  readonly port: number;
  readonly rack: string;
  /** The data of the first frame. */
  readonly first: Buffer;
  /** The data of the CAPABILITIES frame. If undefined, that frame is not sent. */
  readonly more?: Buffer;
}

/** The built-in capabilities that a member must advertise. */
export const OF_NODES: readonly Offer[] = [
  ["ringlet_anti_entropy", [u32(1), u32(3)]],
  ["ringlet_data", [Uint8Array.of(1), Uint8Array.of(8)]],
  ["ringlet_framing", [u32(1), u32(2)]],
  ["ringlet_group_parts", [u32(0), u32(1)]],
  ["ringlet_members", [u32(0), u32(1), u32(2)]],
  ["ringlet_messages", [u32(0), u32(1), u32(2)]],
  ["ringlet_more", [u32(0), u32(1)]],
  ["ringlet_part_reads", [u32(0), u32(1)]],
  ["ringlet_relay", [u32(0), u32(1)]],
];

export class LinkPeer {
  readonly #socket: Socket;
  #input: Buffer = Buffer.alloc(0);
  #wake = (): void => {};
  /** The capabilities that the node advertised in both frames. */
  readonly offered: Offer[] = [];

  /**
   * Resolves when the node has authenticated too. Rejects with the node's reason if it refuses or
   * closes the link.
   */
  static async link(options: PeerOptions): Promise<LinkPeer> {
    const peer = await LinkPeer.dial(options.port);
    await peer.#open(options);
    void peer.#answerPings();
    return peer;
  }

  static async dial(port: number): Promise<LinkPeer> {
    const socket = createConnection({ host: "127.0.0.1", port, noDelay: true });
    await once(socket, "connect");
    return new LinkPeer(socket);
  }

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on("data", (bytes: Buffer) => {
      this.#input = Buffer.concat([this.#input, bytes]);
      this.#wake();
    });
    socket.on("error", () => {});
    socket.on("close", () => this.#wake());
  }

  write(bytes: Buffer): void {
    this.#socket.write(bytes);
  }

  async close(): Promise<void> {
    if (this.#socket.destroyed) return;
    this.#socket.destroy();
    await once(this.#socket, "close");
  }

  async #take(length: number): Promise<Buffer> {
    while (this.#input.length < length) {
      if (this.#socket.destroyed) throw new Error("the node has closed the connection");
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const taken = this.#input.subarray(0, length);
    this.#input = this.#input.subarray(length);
    return taken;
  }

  /** Reads the data field of the next version 1 frame. */
  async openingData(): Promise<Buffer> {
    let head = "";
    while (!/\*\d+ $/.test(head)) head += (await this.#take(1)).toString("latin1");
    const data = await this.#take(Number(/\*(\d+) $/.exec(head)![1]));
    if ((await this.#take(5)).toString() !== " *0\r\n") throw new Error(`a payload behind ${head}`);
    return data;
  }

  /** Reads the next version 2 frame: u32 length, u8 type, three more header bytes, and the body. */
  async #frame(): Promise<{ type: number; body: Buffer }> {
    const head = await this.#take(8);
    return { type: head[4]!, body: await this.#take(head.readUInt32LE(0) - 8) };
  }

  async #open({ rack, first, more }: PeerOptions): Promise<void> {
    this.write(openingFrame(0, first));
    const theirs = await this.openingData();
    this.offered.push(...readAdvertisement(theirs));
    if ((await this.openingData()).toString() !== "RINGLET2") throw new Error("no marker");
    let frame = await this.#frame();
    let theirMore = Buffer.alloc(0);
    if (frame.type === CAPABILITIES) {
      theirMore = Buffer.from(frame.body);
      this.offered.push(...readAdvertisement(theirMore));
      frame = await this.#frame();
    }
    if (frame.type !== HELLO) throw new Error(`a frame of type ${frame.type}: ${frame.body}`);
    const node = JSON.parse(frame.body.toString());
    const { address: _, ...sharedState } = node.facts.state;
    const nonce = randomBytes(32);
    const epoch = randomBytes(12).toString("hex");
    const hello = Buffer.from(
      JSON.stringify({
        who: "dialler",
        nonce: nonce.toString("hex"),
        secured: false,
        attempt: 1,
        boot: [Date.now(), randomBytes(8).toString("hex")],
        facts: {
          ...node.facts,
          rack,
          tokens: ["0"],
          epoch,
          now: Date.now(),
          state: { ...sharedState, epoch, runId: epoch, fenced: false, known: {} },
        },
      }),
    );
    const salt = Buffer.concat([nonce, Buffer.from(node.nonce, "hex")]);
    const parts = [first, theirs, hello, frame.body];
    if (more !== undefined || theirMore.length > 0) parts.push(more ?? Buffer.alloc(0), theirMore);
    const transcript = Buffer.concat(parts.flatMap((part) => [u32(part.length), part]));
    const prk = hmac(salt, Buffer.alloc(0));
    const proofOf = (role: string) =>
      hmac(hmac(prk, Buffer.from(`ringlet link 2 ${role}'s proof\u0001`)), transcript);
    this.write(openingFrame(1, Buffer.from("RINGLET2")));
    if (more !== undefined) this.write(versionTwo(CAPABILITIES, more));
    this.write(versionTwo(HELLO, hello));
    this.write(versionTwo(PROOF, proofOf("dialler")));
    const answer = await this.#frame();
    if (answer.type === REFUSE) throw new Error(`refused: ${answer.body}`);
    if (answer.type !== PROOF || !answer.body.equals(proofOf("acceptor"))) {
      throw new Error("the node has not proven that it has read the same");
    }
  }

  async #answerPings(): Promise<void> {
    try {
      for (;;) {
        const { type, body } = await this.#frame();
        if (type === PING) this.write(versionTwo(PONG, body));
      }
    } catch {
      // The connection is closed.
    }
  }
}

function versionTwo(type: number, body: Buffer): Buffer {
  return Buffer.concat([u32(8 + body.length), Buffer.from([type, 0, 0, 0]), body]);
}

export function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
}

function u16(value: number): Buffer {
  return u32(value).subarray(0, 2);
}

const hmac = (key: Buffer, text: Buffer): Buffer => createHmac("sha256", key).update(text).digest();
