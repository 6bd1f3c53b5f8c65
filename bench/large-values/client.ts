// A client that sends one prepared request at a time, and compares each reply with the expected one.

import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";

export interface Address {
  readonly port: number;
  /** The certificate that the server presents, if it uses TLS. */
  readonly ca?: Buffer | undefined;
}

const READ_BYTES = 256 * 1024;
const CRLF = Buffer.from("\r\n");

export type Word = string | Buffer;
/** The exact bytes of a reply, or a pattern for a reply that arrives in one piece. */
type Reply = Buffer | RegExp;

/** Encodes a bulk string. Like array(), it returns parts, so that a long value is not copied. */
export const bulk = (word: Word): Buffer[] => [
  Buffer.from(`$${word.length}\r\n`),
  typeof word === "string" ? Buffer.from(word) : word,
  CRLF,
];

export const array = (...words: Word[]): Buffer[] => [
  Buffer.from(`*${words.length}\r\n`),
  ...words.flatMap(bulk),
];

export class CheckingClient {
  readonly #socket: Socket;
  #awaited: { reply: Reply; at: number; resolve(): void; reject(error: Error): void } | undefined;

  private constructor({ port, ca }: Address) {
    const buffer = Buffer.allocUnsafeSlow(READ_BYTES);
    const callback = (length: number) => this.#received(buffer.subarray(0, length));
    const options = { host: "127.0.0.1", port, onread: { buffer, callback } };
    this.#socket = ca === undefined ? connect(options) : connectTls({ ...options, ca });
    this.#socket.setNoDelay(true);
    this.#socket.on("error", (error) => this.#awaited?.reject(error));
    this.#socket.on("close", () => this.#awaited?.reject(new Error("the connection closed")));
  }

  static async open(address: Address): Promise<CheckingClient> {
    const client = new CheckingClient(address);
    await once(client.#socket, address.ca === undefined ? "connect" : "secureConnect");
    return client;
  }

  /** Rejects unless the server replies with `reply`. */
  call(request: readonly Buffer[], reply: Reply): Promise<void> {
    this.#socket.cork();
    for (const part of request) this.#socket.write(part);
    this.#socket.uncork();
    return this.expect(reply);
  }

  expect(reply: Reply): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#awaited = { reply, at: 0, resolve, reject };
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #received(bytes: Buffer): boolean {
    const awaited = this.#awaited!;
    const { reply, at } = awaited;
    awaited.at += bytes.length;
    const isPattern = reply instanceof RegExp;
    if (!(isPattern ? reply.test(String(bytes)) : bytes.equals(reply.subarray(at, awaited.at)))) {
      const text = JSON.stringify(bytes.toString("latin1", 0, 200));
      awaited.reject(new Error(`unexpected reply from byte ${at} on: ${text}`));
    } else if (isPattern || awaited.at === reply.length) awaited.resolve();
    return true;
  }
}
