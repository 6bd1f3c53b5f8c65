/** The servers and nodes that receive the same commands in a differential test. */

import { storedExpiry } from "../../../src/store/far-expiry.ts";
import { type Decoded, decodeReply } from "../../unit/store/decode-reply.ts";
import { type Argument, Harness, type HarnessOptions } from "../../unit/store/harness.ts";
import { HASH_KEY, KEYS } from "./command-source.ts";
import type { RawClient } from "./raw-client.ts";

/**
 * A key's value and expiry time. The value is undefined for a missing key, and a hash's fields are
 * sorted. The expiry is in ms since the epoch, or 0 for none.
 */
export interface KeyState {
  readonly value: string | undefined;
  readonly expiry: number;
}

/** Runs commands and reports the resulting state. */
export interface Target {
  readonly name: string;
  /** Removes all data except a hash at HASH_KEY, and selects the protocol for later replies. */
  reset(protocol: 2 | 3): Promise<void>;
  send(commands: readonly (readonly Argument[])[]): Promise<string[]>;
  state(): Promise<KeyState[]>;
  /** Returns true if the reply to a command is specific to this target and must not be compared. */
  isOwn?(command: readonly Argument[]): boolean;
}

/** A server on a socket. */
export class SocketTarget implements Target {
  readonly name: string;
  readonly #client: RawClient;

  constructor(name: string, client: RawClient) {
    this.name = name;
    this.#client = client;
  }

  async reset(protocol: 2 | 3): Promise<void> {
    await this.send([["HELLO", protocol], ["FLUSHALL"], ["HSET", HASH_KEY, "field", "value"]]);
  }

  send(commands: readonly (readonly Argument[])[]): Promise<string[]> {
    return this.#client.send(commands);
  }

  async state(): Promise<KeyState[]> {
    const values = await this.send(KEYS.map((key) => ["GET", key]));
    const hashes = await this.send(KEYS.map((key) => ["HGETALL", key]));
    const expiries = await this.send(KEYS.map((key) => ["PEXPIRETIME", key]));
    return KEYS.map((_, i) => {
      const string = decodeReply(values[i]!);
      const fields = decodeReply(hashes[i]!);
      const isHash = Array.isArray(fields) && fields.length > 0;
      const expiry = BigInt(expiries[i]!.slice(1));
      return {
        value: typeof string === "string" ? string : isHash ? inOrder(fields) : undefined,
        // Ringlet stores distant expiry times with lower precision.
        expiry: expiry < 0n ? 0 : storedExpiry(expiry),
      };
    });
  }
}

/**
 * Several servers that must behave as one, except for value encodings. Each gets a few commands in
 * turn.
 */
export class SharedTarget extends SocketTarget {
  readonly #clients: readonly RawClient[];
  #next = 0;

  constructor(name: string, clients: readonly RawClient[]) {
    super(name, clients[0]!);
    this.#clients = clients;
  }

  override async reset(protocol: 2 | 3): Promise<void> {
    for (const client of this.#clients) await client.send([["HELLO", protocol]]);
    await super.reset(protocol);
  }

  isOwn([name, subcommand]: readonly Argument[]): boolean {
    return /^object encoding$/i.test(`${name} ${subcommand}`);
  }

  override async send(commands: readonly (readonly Argument[])[]): Promise<string[]> {
    const replies: string[] = [];
    while (replies.length < commands.length) {
      const client = this.#clients[this.#next++ % this.#clients.length]!;
      const count = 1 + (this.#next % MOST_AT_ONCE);
      replies.push(...(await client.send(commands.slice(replies.length, replies.length + count))));
    }
    return replies;
  }
}

const MOST_AT_ONCE = 5;

/** The embedded store in this process, without a listener. */
export class LocalTarget implements Target {
  readonly name: string;
  readonly #options: HarnessOptions;
  #harness: Harness;

  constructor(options: HarnessOptions) {
    this.name = `the ${options.runBy}`;
    this.#options = options;
    this.#harness = new Harness(options);
  }

  async reset(protocol: 2 | 3): Promise<void> {
    if (this.#harness.protocol !== protocol) {
      this.#harness = new Harness({ ...this.#options, protocol });
    }
    this.#harness.store.flushAll();
    this.#harness.setHash(HASH_KEY);
  }

  async send(commands: readonly (readonly Argument[])[]): Promise<string[]> {
    this.#harness.store.setNow(Date.now());
    return commands.map((command) => this.#harness.raw(...command));
  }

  async state(): Promise<KeyState[]> {
    const { store, database } = this.#harness;
    store.setNow(Date.now());
    return KEYS.map((key) => {
      const entry = this.#harness.find(key);
      if (entry === 0) return { value: undefined, expiry: 0 };
      const expiry = database.expiry(entry);
      if (database.type(entry) === "hash") {
        return { value: inOrder(this.#harness.run("HGETALL", key) as Decoded[]), expiry };
      }
      return { value: Buffer.from(database.value(entry)).toString("latin1"), expiry };
    });
  }
}

/** Formats alternating fields and values, sorted by field. */
function inOrder(fields: readonly Decoded[]): string {
  const pairs = Array.from({ length: fields.length / 2 }, (_, i) => fields.slice(2 * i, 2 * i + 2));
  return JSON.stringify(pairs.map((pair) => JSON.stringify(pair)).sort());
}
