// Sends the pipelined commands of keys to one node of the target, and checks every reply.

import { MigrationError } from "../../backup/migration-errors.ts";
import { weightOf } from "../../backup/rdb/commands-of.ts";
import type { RingletError } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import { shownKey } from "../../base/shown-key.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { expiring, word, words } from "../../native-snapshot/commands/command-words.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { errorOf } from "../../native-snapshot/commands/reply-values.ts";
import { clauseOf, isOutage, type SideConnection } from "./side-connection.ts";

/** At most twice this many bytes of commands are in flight. */
const WINDOW_BYTES = 512 * 1024;
const BATCH_ITEMS = 500;
const BULK_ADVICE = "Raise proto-max-bulk-len on the target";

/** Returns the error for a key that the target cannot store. */
export function unstorable(database: number, key: Uint8Array, reason: string): MigrationError {
  const where = database === 0 ? "" : ` of database ${database}`;
  return new MigrationError(
    "MIGRATION_COMMAND_REFUSED",
    `the target cannot store the key ${shownKey(key)}${where}: ${reason}`,
  );
}

export class KeyWriter {
  readonly #node: SideConnection;
  readonly #database: number;
  readonly #maxArgumentBytes: number;
  /** The arguments of the next RINGLET SET-WITH-FLAGS, and the commands that follow it. */
  readonly #items: Uint8Array[] = [];
  readonly #expiries: Command[] = [];
  #bytes = 0;
  /** Resolves when the previous window of commands has been answered. */
  #previous: Promise<unknown> | undefined;
  #failure: Error | undefined;

  /** `database` must be selected. */
  constructor(node: SideConnection, database: number, maxArgumentBytes = Number.POSITIVE_INFINITY) {
    this.#maxArgumentBytes = maxArgumentBytes;
    this.#node = node;
    this.#database = database;
  }

  /** True if the caller must await makeRoom() before it sends more. */
  get isFull(): boolean {
    return this.#bytes >= WINDOW_BYTES;
  }

  /** Stores a string with memcached flags. Such strings are sent in batches, each in one round. */
  sendItem(key: Uint8Array, flags: number, value: Uint8Array, expiry: bigint): void {
    this.#items.push(key, word(String(flags)), value);
    this.#expiries.push(...expiring(key, expiry));
    this.#bytes += weightOf([key, key, value]);
    if (this.#items.length >= 3 * BATCH_ITEMS) this.#sendItems();
  }

  #sendItems(): void {
    const items = this.#items.splice(0);
    if (items.length > 0) this.send(items[0]!, words(["RINGLET", "SET-WITH-FLAGS", ...items]));
    for (const command of this.#expiries.splice(0)) this.send(command[1]!, command);
  }

  send(key: Uint8Array, command: Command): void {
    // The target would close the connection, which looks like an outage.
    if (command.some(({ length }) => length > this.#maxArgumentBytes)) {
      const reason = `a value exceeds its limit of ${this.#maxArgumentBytes} bytes. ${BULK_ADVICE}`;
      this.#failure ??= unstorable(this.#database, key, reason);
      return;
    }
    const node = this.#node;
    const refused = (error: string) => {
      const name = latin1(command[0]!);
      this.#failure ??= isOutage(error)
        ? node.failure([name], error)
        : unstorable(
            this.#database,
            key,
            `${name} has failed: ${clauseOf(error)}${/bulk length/.test(error) ? `. ${BULK_ADVICE}` : ""}`,
          );
    };
    const answered = (reply: RespValue) => {
      const error = errorOf(reply);
      if (error !== undefined) refused(error);
    };
    // The client refuses a command that exceeds the limits of the node, and stays open.
    const failed = (error: RingletError) => {
      if (node.client.isClosed) this.#failure ??= node.lost(error);
      else refused(`ERR ${error.message}`);
    };
    this.#bytes += weightOf(command);
    node.client.send(command, answered, failed);
  }

  /** Waits for the previous window, so that the node works while the next one is built. */
  async makeRoom(): Promise<void> {
    this.#sendItems();
    const previous = this.#previous;
    this.#bytes = 0;
    this.#previous = this.#node.ask("PING").catch((error: Error) => (this.#failure ??= error));
    await previous;
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Waits for all replies. Rejects with Unavailable or MigrationError. */
  async settle(): Promise<void> {
    await this.makeRoom();
    await this.#previous;
    if (this.#failure !== undefined) throw this.#failure;
  }
}
