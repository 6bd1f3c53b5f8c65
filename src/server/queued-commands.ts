// Runs commands that were queued by MULTI or delayed by CLIENT PAUSE. They go through separate
// KernelDrivers, so that the kernel can still run the commands that it implements.

import type { GrowingBytes } from "../base/growing-bytes.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import { errorText } from "../engine/error-text.ts";
import { KernelDriver, type LaterReply } from "../engine/kernel-driver.ts";
import { Transaction } from "../engine/transaction.ts";
import type { Arguments } from "../store/arguments.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { replyTooLong } from "../store/reply.ts";
import type { ClientState } from "./client-state.ts";

/** The largest buffer of a transaction that is cached for the next transaction. */
const MAX_SPARE_BYTES = 64 * 1024;

export class QueuedCommands {
  readonly #store: EmbeddedStore;
  readonly #free: KernelDriver[] = [];
  #spare: GrowingBytes | undefined;

  constructor(store: EmbeddedStore) {
    this.#store = store;
  }

  /** Returns an empty transaction. */
  begin(): Transaction {
    const transaction = new Transaction(this.#spare);
    this.#spare = undefined;
    return transaction;
  }

  /** Reuses the memory of a transaction whose commands are no longer needed. */
  recycle({ buffer }: Transaction): void {
    if (buffer.bytes.length > MAX_SPARE_BYTES) return;
    buffer.length = 0;
    this.#spare = buffer;
  }

  /**
   * Runs one command and writes its reply, or returns a promise of the reply. `execute` is called
   * if the kernel hands the command to the host.
   */
  run(
    session: ClientState,
    request: Uint8Array,
    reply: RespWriter,
    execute: (args: Arguments, reply: RespWriter) => LaterReply | undefined,
  ): LaterReply | undefined {
    const before = reply.length;
    const driver = this.#free.pop() ?? new KernelDriver(this.#store);
    const client = {
      kernelConnection: session.kernelConnection,
      protocol: session.protocol,
      fastRules: session.fastRules,
      closing: false,
      execute,
      send: (bytes: Uint8Array) => reply.raw(bytes),
    };
    try {
      return driver.feed(client, [request], request.length).later;
    } catch (error) {
      const tooLong = () => replyTooLong(reply);
      reply.errorInstead(before, errorText(error, { command: "", tooLong }));
      return undefined;
    } finally {
      if (this.#store.isSmall) driver.close();
      else this.#free.push(driver);
    }
  }
}
