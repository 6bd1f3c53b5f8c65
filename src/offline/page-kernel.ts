/** The kernel of one tab. It runs commands synchronously on a single database. */
import { fromLatin1, latin1 } from "../base/latin1.ts";
import { RespWriter } from "../codec/resp-writer.ts";
import { errorText } from "../engine/error-text.ts";
import { runCommand } from "../engine/run-command.ts";
import { Arguments } from "../store/arguments.ts";
import { encodeDigests, patchableDigestOf } from "../store/changes/key-digests.ts";
import { imageOf, putImage } from "../store/changes/key-image.ts";
import { EmbeddedStore } from "../store/embedded-store.ts";
import type { KernelExports } from "../store/kernel/kernel.ts";
import type { PageCommand } from "./commands.ts";
import type { ConfirmedKey } from "./ledger.ts";

const PAGE_BYTES = 65536;
/** The limit for the kernel's memory. It stops a command such as SETRANGE from ending the tab. */
const CEILING_BYTES = 1024 * 1024 * 1024;

export class PageKernel {
  readonly #store: EmbeddedStore;
  readonly #args: Arguments;
  readonly #reply = new RespWriter();
  /** One page for the arguments of short commands. */
  readonly #area: number;

  /** `secret` is 16 random bytes. `fieldsExpired` receives the hashes whose fields have expired. */
  constructor(kernel: KernelExports, secret: Uint8Array, fieldsExpired: (key: string) => void) {
    const store = new EmbeddedStore(kernel, secret, { ceilingBytes: CEILING_BYTES });
    store.fieldEvents.listen(({ key }) => fieldsExpired(latin1(key)));
    this.#store = store;
    this.#args = new Arguments(store.memory);
    this.#area = kernel.takePages(1, 1) >>> 0;
    this.#reply.protocol = 3;
  }

  /** Sets the time for expiry, in ms since the epoch. */
  setNow(now: number): void {
    this.#store.setNow(now);
  }

  /** Runs a command. Returns its RESP3 reply, which is valid until the next call. */
  run({ row, words }: PageCommand): Uint8Array {
    const store = this.#store;
    let length = 0;
    // A table entry takes 8 bytes, and one spare byte separates consecutive words.
    for (const word of words) length += word.length + 9;
    const pages = length > PAGE_BYTES ? Math.ceil(length / PAGE_BYTES) : 0;
    const argv = pages === 0 ? this.#area : store.kernel.takePages(pages, 1) >>> 0;
    if (argv === 0) throw store.outOfMemory();
    const { bytes, words: table } = store.memory;
    let entry = argv >>> 2;
    let at = argv + words.length * 8;
    for (const word of words) {
      table[entry++] = at;
      table[entry++] = word.length;
      for (let i = 0; i < word.length; i++) bytes[at++] = word.charCodeAt(i);
      at++;
    }
    this.#reply.clear();
    try {
      runCommand(store, row, this.#args.point(argv, words.length), this.#reply, RUN_OPTIONS);
    } finally {
      if (pages !== 0) store.kernel.freePages(argv, pages);
    }
    store.afterCommand();
    return this.#reply.view();
  }

  /** Replaces a key with an image, or deletes the key if the image is undefined. */
  put(key: string, image: Uint8Array | undefined): void {
    putImage(this.#store, this.#store.databases[0]!, fromLatin1(key), image);
  }

  /**
   * Returns the result of applying a patch to an image, or undefined if no element is left. It uses a
   * spare database and changes the time, so call setNow() afterwards. Throws OutOfMemory or BAD_FRAME.
   */
  patch(key: string, image: Uint8Array | undefined, patch: Uint8Array): ConfirmedKey | undefined {
    const store = this.#store;
    const database = store.databases[1]!;
    const name = fromLatin1(key);
    // Only the server deletes confirmed keys and fields.
    store.setNow(1);
    try {
      putImage(store, database, name, image);
      putImage(store, database, name, patch);
      const entry = database.peek(store.place(name));
      if (entry === 0) return undefined;
      const digest = latin1(encodeDigests([patchableDigestOf(store, database, entry)]));
      return { image: imageOf(store, database, entry), digest };
    } finally {
      putImage(store, database, name, undefined);
    }
  }

  /** Returns the time at which a key expires, or 0 if it does not exist or has no expiry. */
  expiryOf(key: string): number {
    const database = this.#store.databases[0]!;
    const entry = database.peek(this.#store.place(fromLatin1(key)));
    return entry === 0 ? 0 : database.expiry(entry);
  }

  /** Removes expired keys and fields, and compacts memory. */
  tick(): void {
    this.#store.tick();
  }
}

const RUN_OPTIONS = {
  database: 0,
  errorTextOf: (error: unknown) => errorText(error, { command: "" }),
} as const;
