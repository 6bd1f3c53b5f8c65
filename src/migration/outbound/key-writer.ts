// Sends the pipelined commands of keys to one node of the target, and checks every reply.

import { MigrationError } from "../../backup/migration-errors.ts";
import { latin1 } from "../../base/latin1.ts";
import { shownKey } from "../../base/shown-key.ts";
import { expiring, weightOf, word, words } from "../../native-snapshot/commands/command-words.ts";
import { Pipeline, type SendError, WINDOW_BYTES } from "../../native-snapshot/commands/pipeline.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { clauseOf, isOutage, type SideConnection } from "./side-connection.ts";

const BATCH_ITEMS = 500;
const BATCH_BYTES = WINDOW_BYTES / 2;
const BULK_ADVICE = "Raise proto-max-bulk-len on the target";

/** Returns the error for a key that the target cannot store. */
export function unstorable(database: number, key: Uint8Array, reason: string): MigrationError {
  const where = database === 0 ? "" : ` of database ${database}`;
  return new MigrationError(
    "MIGRATION_COMMAND_REFUSED",
    `the target cannot store the key ${shownKey(key)}${where}: ${reason}`,
  );
}

/** The subject of a command is its name and its key. */
export class KeyWriter extends Pipeline<Error> {
  readonly #node: SideConnection;
  readonly #database: number;
  readonly #maxArgumentBytes: number;
  /** The arguments of the next RINGLET SET-WITH-FLAGS, and the commands that follow it. */
  readonly #items: Uint8Array[] = [];
  readonly #expiries: Command[] = [];
  #itemBytes = 0;

  /** `database` must be selected. */
  constructor(node: SideConnection, database: number, maxArgumentBytes = Number.POSITIVE_INFINITY) {
    super(node.client);
    this.#maxArgumentBytes = maxArgumentBytes;
    this.#node = node;
    this.#database = database;
  }

  /** Stores a string with memcached flags. Such strings are sent in batches, each in one round. */
  writeItem(key: Uint8Array, flags: number, value: Uint8Array, expiry: bigint): void {
    this.#items.push(key, word(String(flags)), value);
    this.#expiries.push(...expiring(key, expiry));
    this.#itemBytes += weightOf([key, key, value]);
    if (this.#items.length >= 3 * BATCH_ITEMS || this.#itemBytes >= BATCH_BYTES) this.#writeItems();
  }

  write(key: Uint8Array, command: Command): void {
    // The target would close the connection, which looks like an outage.
    if (command.some(({ length }) => length > this.#maxArgumentBytes)) {
      const reason = `a value exceeds its limit of ${this.#maxArgumentBytes} bytes. ${BULK_ADVICE}`;
      this.failure ??= unstorable(this.#database, key, reason);
    } else this.send(command, [command[0]!, key]);
  }

  /** Waits until a full writer can take more commands. Rejects like settle(). */
  makeRoom(): Promise<void> {
    return this.#require(this.halfSettled());
  }

  /** Waits for all replies. Rejects with Unavailable or MigrationError. */
  settle(): Promise<void> {
    this.#writeItems();
    return this.#require(this.settled());
  }

  protected failureOf(error: SendError, [command, key]: Command): Error {
    const node = this.#node;
    // The client refuses a command that exceeds the limits of the node, and stays open.
    if (typeof error !== "string" && node.client.isClosed) return node.lost(error);
    const text = typeof error === "string" ? error : `ERR ${error.message}`;
    const name = latin1(command!);
    if (isOutage(text)) return node.failure([name], text);
    const advice = /bulk length/.test(text) ? `. ${BULK_ADVICE}` : "";
    return unstorable(this.#database, key!, `${name} has failed: ${clauseOf(text)}${advice}`);
  }

  #writeItems(): void {
    const items = this.#items.splice(0);
    this.#itemBytes = 0;
    if (items.length > 0) this.write(items[0]!, words(["RINGLET", "SET-WITH-FLAGS", ...items]));
    for (const command of this.#expiries.splice(0)) this.write(command[1]!, command);
  }

  async #require(answered: Promise<void>): Promise<void> {
    await this.#node.awaitReplies(answered);
    if (this.failure !== undefined) throw this.failure;
  }
}
