/** The replica's kernel. It stores the keys that the server sends, and runs reads on them. */
import { fromLatin1 } from "../base/latin1.ts";
import { DirectReader, UNREAD } from "../client/direct-reader.ts";
import { plainReply } from "../client/plain-reply.ts";
import { type AnyFormat, formatReply } from "../client/reply-format.ts";
import { wholeReplies } from "../client/reply-reader.ts";
import { RequestBuffer } from "../client/request-buffer.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import { joined } from "../codec/concat.ts";
import { type FeedClient, KernelDriver } from "../engine/kernel-driver.ts";
import { runCommand } from "../engine/run-command.ts";
import { KeyCopy } from "../store/changes/key-copy.ts";
import type { Database } from "../store/database.ts";
import { EmbeddedStore } from "../store/embedded-store.ts";
import { CONNECTION, type KernelExports } from "../store/kernel/kernel.ts";
import type { LocalRead } from "./routing.ts";

export { UNREAD };

/** The limit for the kernel's memory, far above that for the keys. */
const CEILING_BYTES = 1024 * 1024 * 1024;
/** A longer reply comes from the server, which sends it in parts. */
const MAX_REPLY_BYTES = 256 * 1024 * 1024;
/** The header of a HyperLogLog, in which PFCOUNT caches its result. */
const HLL_HEADER_BYTES = 16;
const MINUS = 45;
const NULL = 95;
const RUN_OPTIONS = { database: 0, errorTextOf: () => "ERR" } as const;

export class LocalCopy {
  readonly keys: KeyCopy;
  /** True if the last reply of read() was a null, and not the JSON text "null". */
  isNull = false;
  readonly #codec: ClientCodec;
  readonly #store: EmbeddedStore;
  readonly #database: Database;
  readonly #driver: KernelDriver;
  readonly #client: FeedClient;
  readonly #requests = new RequestBuffer();
  readonly #reader = new DirectReader(false);
  /** The read in progress, its format, and its reply or the parts of its reply. */
  #read: LocalRead | undefined;
  #format: AnyFormat = "bytes";
  #reply: unknown;
  #parts: Uint8Array[] = [];

  /** `kernel` is a new instance of types.wasm, and `secret` is 16 random bytes. */
  constructor(kernel: KernelExports, secret: Uint8Array, codec: ClientCodec) {
    const store = new EmbeddedStore(kernel, secret, { ceilingBytes: CEILING_BYTES });
    store.replyLimitBytes = MAX_REPLY_BYTES;
    this.keys = new KeyCopy(store);
    this.#codec = codec;
    this.#store = store;
    this.#database = store.databases[0]!;
    this.#driver = new KernelDriver(store);
    const kernelConnection = kernel.connectionOpen() >>> 0;
    store.memory.words[kernelConnection >>> 2] = CONNECTION.resp3;
    this.#client = {
      kernelConnection,
      protocol: 3,
      closing: false,
      execute: (args, reply) => runCommand(store, this.#read!.row, args, reply, RUN_OPTIONS),
      send: (bytes) => this.#take(bytes),
    };
  }

  /** Returns the first expiry of the keys or their fields in ms since the epoch, or Infinity. */
  expiryOf(keys: readonly string[]): number {
    const database = this.#database;
    let first = Number.POSITIVE_INFINITY;
    if (this.#store.kernel.volatileCount(0) === 0 && database.withFieldsSize === 0) return first;
    for (const key of keys) {
      const entry = this.#find(key);
      if (entry === 0) continue;
      first = Math.min(first, database.expiry(entry) || first);
      if (!database.hasExpiringFields(entry)) continue;
      first = Math.min(first, this.#store.types.firstFieldExpiry(entry));
    }
    return first;
  }

  /**
   * Runs a read, and returns its reply in `format`. Returns UNREAD if the server must run it: it
   * fails, or its arguments are too long or of a rare type.
   */
  read(read: LocalRead, format: AnyFormat): unknown {
    this.#requests.clear();
    const request = this.#requests.write(read.command);
    if (request === undefined) return UNREAD;
    this.#read = read;
    this.#format = format;
    this.#reply = UNREAD;
    const restore = read.row.fullName === "pfcount" ? this.#saveHeader(read.keys[0]!) : undefined;
    try {
      this.#driver.feed(this.#client, [request], request.length);
      return this.#parts.length === 0 ? this.#reply : this.#parse(joined(this.#parts));
    } catch {
      return UNREAD;
    } finally {
      if (this.#parts.length !== 0) this.#parts = [];
      restore?.();
    }
  }

  /** Takes output of the kernel, which is usually the whole reply. */
  #take(bytes: Uint8Array): void {
    if (this.#parts.length === 0) this.#reply = this.#convert(bytes);
    if (this.#reply === UNREAD) this.#parts.push(bytes.slice());
  }

  #convert(bytes: Uint8Array): unknown {
    this.isNull = bytes[0] === NULL;
    return this.#reader.read(bytes, 0, this.#format);
  }

  /** Converts a reply that came in parts, or that needs the codec. Throws RingletError BAD_JSON. */
  #parse(bytes: Uint8Array): unknown {
    const direct = this.#convert(bytes);
    if (direct !== UNREAD || bytes[0] === MINUS) return direct;
    const reply = plainReply(wholeReplies(this.#codec, bytes)[0]!);
    return reply instanceof Error ? UNREAD : formatReply(reply, this.#format);
  }

  /** Returns a function that undoes the write of PFCOUNT, so that the copy equals the server's. */
  #saveHeader(key: string): (() => void) | undefined {
    const entry = this.#find(key);
    if (entry === 0 || this.#database.isObject(entry)) return undefined;
    const header = this.#database.value(entry).slice(0, HLL_HEADER_BYTES);
    return () => this.#database.value(this.#find(key)).set(header);
  }

  #find(key: string): number {
    return this.#database.peek(this.#store.place(fromLatin1(key)));
  }
}
