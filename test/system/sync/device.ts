/** A minimal offline page that speaks the sync protocol over TCP, written from its description. */
import { onTestFinished } from "vitest";
import { type Decoded, decodeReply } from "../../unit/store/decode-reply.ts";
import type { Argument } from "../../unit/store/harness.ts";
import { RawClient } from "../differential/raw-client.ts";

export type Command = readonly Argument[];
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** A RESP3 connection that separates pushes from replies. It is closed when the test ends. */
export class Connection {
  readonly #client: RawClient;
  readonly pushes: Decoded[][] = [];

  static async open(address: Address, ticket?: string): Promise<Connection> {
    const connection = new Connection(await RawClient.connect({ ...address, noDelay: true }));
    onTestFinished(() => connection.close());
    await connection.send("HELLO", 3, ...(ticket === undefined ? [] : ["AUTH", "default", ticket]));
    return connection;
  }

  private constructor(client: RawClient) {
    this.#client = client;
  }

  async send(...command: Command): Promise<Decoded> {
    return (await this.pipeline([command]))[0]!;
  }

  async pipeline(commands: readonly Command[]): Promise<Decoded[]> {
    this.#client.begin(commands);
    const replies: Decoded[] = [];
    while (replies.length < commands.length) replies.push(...(await this.#receive()));
    return replies;
  }

  async nextPush(): Promise<Decoded[]> {
    while (this.pushes.length === 0) await this.#receive();
    return this.pushes.shift()!;
  }

  close(): void {
    this.#client.close();
  }

  async #receive(): Promise<Decoded[]> {
    const [text] = await this.#client.receive(1);
    if (!text!.startsWith(">")) return [decodeReply(text!)];
    this.pushes.push(decodeReply(text!) as Decoded[]);
    return [];
  }
}

let devices = 0;

export class Device {
  readonly id = `device-${String(++devices).padStart(12, "0")}`;
  /** The confirmed keys. */
  readonly keys = new Map<string, { readonly digest: string; readonly image: string }>();
  readonly rejections: [number: number, error: string, succeeded: number][] = [];
  /** The names of all keys that the server has sent, and the kinds of all its pushes. */
  readonly received: string[] = [];
  readonly kinds: string[] = [];
  confirmed = 0;
  maxBytes = 32 * 1024 * 1024;
  connection!: Connection;
  readonly #prefixes: readonly string[];
  #isRegistered = false;
  #obsolete = "";

  constructor(...prefixes: string[]) {
    this.#prefixes = prefixes;
  }

  /** Connects, and returns the error of RINGLET SYNC, or undefined after the first commit. */
  async connect(address: Address, ticket?: string): Promise<string | undefined> {
    this.connection = await Connection.open(address, ticket);
    const error = await this.sync();
    if (error === undefined) await this.commit();
    return error;
  }

  async sync(): Promise<string | undefined> {
    const digests = [...this.keys.values()].map(({ digest }) => digest).join("");
    const state = this.#isRegistered ? this.confirmed : "NEW";
    const words = [this.id, state, this.maxBytes, digests, ...this.#prefixes];
    const reply = await this.connection.send("RINGLET", "SYNC", ...words);
    if (!Array.isArray(reply)) return errorOf(reply);
    this.#isRegistered = true;
    this.#obsolete = reply[2] as string;
    return undefined;
  }

  writeCommand(number: number, ...commands: Command[]): Command {
    const words = commands.flatMap((command) => [command.length, ...command]);
    return ["RINGLET", "SYNC-WRITE", this.id, number, this.confirmed, ...words];
  }

  write(number: number, ...commands: Command[]): Promise<Decoded> {
    return this.connection.send(...this.writeCommand(number, ...commands));
  }

  /** Applies the next commit. `betweenParts` runs after each push that does not end the commit. */
  async commit(betweenParts?: () => Promise<unknown>): Promise<void> {
    let parts: Decoded[] = [];
    for (;;) {
      await this.connection.send("RINGLET", "SYNC-ACK");
      const [, kind, keys, applied, rejections] = await this.connection.nextPush();
      this.kinds.push(kind as string);
      if (kind === "resync") {
        parts = [];
        const error = await this.sync();
        if (error !== undefined) throw new Error(error);
        continue;
      }
      parts = parts.concat(keys as Decoded[]);
      if (kind === "commit") return this.#apply(parts, applied as number, rejections as Decoded[]);
      await betweenParts?.();
    }
  }

  /** Applies commits until a condition holds. */
  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await this.commit();
  }

  /** Returns the value of a confirmed string. */
  text(key: string): string | undefined {
    return this.keys.get(key)?.image.slice(9);
  }

  #apply(parts: readonly Decoded[], applied: number, rejections: readonly Decoded[]): void {
    const obsolete = new Set(this.#obsolete.match(/.{8}/gs));
    this.#obsolete = "";
    for (const [key, { digest }] of this.keys) if (obsolete.has(digest)) this.keys.delete(key);
    for (let at = 0; at < parts.length; at += 3) {
      const [key, digest, image] = parts.slice(at, at + 3) as [string, string | null, string];
      this.received.push(key);
      if (digest === null) this.keys.delete(key);
      else this.keys.set(key, { digest, image });
    }
    for (let at = 0; at < rejections.length; at += 3) {
      this.rejections.push(rejections.slice(at, at + 3) as [number, string, number]);
    }
    this.confirmed = applied;
  }
}

/** Returns the text of an error reply, or undefined for any other reply. */
export const errorOf = (reply: Decoded): string | undefined =>
  (reply as { readonly error?: string } | null)?.error;
