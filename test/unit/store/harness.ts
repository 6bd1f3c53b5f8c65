/**
 * Runs commands against a store as a client would, one at a time. Each request goes through feed().
 * The kernel either answers it or passes it to the host, which runs its definition in
 * src/commands/. With `runBy: "host"`, every command is passed to the host.
 */

import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { RespWriter } from "../../../src/codec/resp-writer.ts";
import { commands } from "../../../src/commands/commands.ts";
import { CommandTable, fitsArity } from "../../../src/engine/command-table.ts";
import { KernelDriver } from "../../../src/engine/kernel-driver.ts";
import { runCommand } from "../../../src/engine/run-command.ts";
import type { Arguments } from "../../../src/store/arguments.ts";
import { CommandError, wrongArity } from "../../../src/store/command.ts";
import type { Database, Entry } from "../../../src/store/database.ts";
import {
  type EmbeddedStore,
  type EmbeddedStoreOptions,
  OutOfMemory,
} from "../../../src/store/embedded-store.ts";
import { CONNECTION } from "../../../src/store/kernel/kernel.ts";
import type { LongWork } from "../../../src/store/slices/steps.ts";
import { type Decoded, decodeReply } from "./decode-reply.ts";
import { openStore } from "./store-under-test.ts";

/** A command argument. Strings hold one character per byte. */
export type Argument = string | number | bigint | Uint8Array;

export interface HarnessOptions extends EmbeddedStoreOptions {
  /** Selects which side runs the commands that both implement. Defaults to the kernel. */
  readonly runBy?: "kernel" | "host";
  /**
   * True: the store of a standalone node (types.wasm). False: the store of a ring member
   * (kernel.wasm, with tombstones). The default is true unless `tombstones` is set.
   */
  readonly types?: boolean;
  /** The RESP version of the replies. Defaults to 2. */
  readonly protocol?: 2 | 3;
}

/** A store with one client. */
export class Harness {
  readonly store: EmbeddedStore;
  readonly #driver: KernelDriver;
  readonly #kernelConnection: number;
  readonly protocol: 2 | 3;
  readonly #table = new CommandTable(commands, []);
  #sent = "";
  #selected = 0;
  /** The incremental work that begin() captures. Undefined outside begin(). */
  #begun: LongWork | "nothing" | undefined;
  /** The number of commands that the host has run. */
  get hostCommands(): number {
    return this.#driver.hostCommands;
  }

  constructor({ runBy = "kernel", protocol = 2, types, ...options }: HarnessOptions = {}) {
    this.store = openStore({ tombstones: types === false, ...options });
    this.#driver = new KernelDriver(this.store);
    this.protocol = protocol;
    this.#kernelConnection = this.store.kernel.connectionOpen() >>> 0;
    const flags =
      (runBy === "host" ? CONNECTION.host : 0) | (protocol === 3 ? CONNECTION.resp3 : 0);
    this.store.memory.words[this.#kernelConnection >>> 2] = flags;
  }

  /** Database 0. */
  get database(): Database {
    return this.store.databases[0]!;
  }

  /** Returns the entry of a key in database 0, or 0 if the key does not exist. */
  find(key: string): Entry {
    return this.database.find(this.store.place(fromLatin1(key)));
  }

  /** Stores a hash at a key, for tests that need a value that is not a string. */
  setHash(key: string): void {
    this.run("hset", key, "field", "value");
  }

  /** Runs a command and returns its reply as plain values. */
  run(...words: readonly Argument[]): Decoded {
    return decodeReply(this.raw(...words));
  }

  /** Runs a command and returns the bytes of its reply, one character per byte. */
  raw(...words: readonly Argument[]): string {
    return this.chunk([words]);
  }

  /**
   * Starts an incremental command without running any of its steps. step() runs one step and
   * returns true if it was the last. reply() then returns the command's reply.
   */
  begin(...words: readonly Argument[]): { step(): boolean; reply(): Decoded } {
    this.#begun = "nothing";
    this.raw(...words);
    const work = this.#begun as LongWork | "nothing";
    this.#begun = undefined;
    if (work === "nothing") throw new Error(`${words[0]} was done at once`);
    const writer = new RespWriter();
    writer.protocol = this.protocol;
    const steps = work.steps(writer);
    return {
      step: () => steps.next().done === true,
      reply: () => decodeReply(latin1(writer.view())),
    };
  }

  /**
   * Runs commands that arrive in one chunk, and returns the bytes of their replies. SELECT is
   * supported too.
   */
  chunk(commands: readonly (readonly Argument[])[]): string {
    this.#sent = "";
    const request = bytesOf(commands.map(encodeRequest).join(""));
    this.#driver.feed(
      {
        kernelConnection: this.#kernelConnection,
        protocol: this.protocol,
        closing: false,
        execute: (args, reply) => this.#execute(args, reply),
        send: (bytes) => {
          this.#sent += textOf(bytes);
        },
      },
      [request],
      request.length,
    );
    return this.#sent;
  }

  #execute(args: Arguments, reply: RespWriter): undefined {
    const before = reply.length;
    try {
      if (args.text(0).toLowerCase() === "select") {
        this.#selected = Number(args.text(1));
        this.store.memory.words[(this.#kernelConnection >>> 2) + 1] = this.#selected;
        reply.simple("OK");
        return;
      }
      const row = this.#table.find(args);
      if (!fitsArity(row.facts, args.length)) throw wrongArity(row.fullName);
      const begin = (work: LongWork) => {
        this.#begun = work;
        return undefined;
      };
      const onWork = this.#begun === undefined ? undefined : begin;
      runCommand(this.store, row, args, reply, { database: this.#selected, onWork });
    } catch (error) {
      reply.truncate(before);
      if (error instanceof CommandError) reply.error(error.message);
      else if (error instanceof OutOfMemory) reply.error(`${error.code} ${error.message}`);
      else throw error;
    }
  }
}

/** From this length on, Buffer converts text faster than JavaScript does. */
const NATIVE_BYTES = 128;

/** Like latin1(), but faster for long inputs. */
export function textOf(bytes: Uint8Array): string {
  if (bytes.length < NATIVE_BYTES) return latin1(bytes);
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
}

/** Like fromLatin1(), but faster for long inputs. */
export function bytesOf(text: string): Uint8Array {
  if (text.length < NATIVE_BYTES) return fromLatin1(text);
  const bytes = new Uint8Array(text.length);
  Buffer.from(bytes.buffer).write(text, "latin1");
  return bytes;
}

/** Encodes a request as RESP, one character per byte. */
export function encodeRequest(words: readonly Argument[]): string {
  let request = `*${words.length}\r\n`;
  for (const word of words) {
    const text = typeof word === "object" ? textOf(word) : String(word);
    request += `$${text.length}\r\n${text}\r\n`;
  }
  return request;
}
