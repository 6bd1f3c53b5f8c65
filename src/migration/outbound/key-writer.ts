// Sends the pipelined commands of keys to one node of the target, and checks every reply.

import { MigrationError } from "../../backup/migration-errors.ts";
import { weightOf } from "../../backup/rdb/commands-of.ts";
import type { RingletError } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import { shownKey } from "../../base/shown-key.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { errorOf } from "../../native-snapshot/commands/reply-values.ts";
import { clauseOf, isOutage, type SideConnection } from "./side-connection.ts";

/** At most twice this many bytes of commands are in flight. */
const WINDOW_BYTES = 512 * 1024;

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
  #bytes = 0;
  /** Resolves when the previous window of commands has been answered. */
  #previous: Promise<unknown> | undefined;
  #failure: Error | undefined;

  /** `database` must be selected. */
  constructor(node: SideConnection, database: number) {
    this.#node = node;
    this.#database = database;
  }

  /** True if the caller must await makeRoom() before it sends more. */
  get isFull(): boolean {
    return this.#bytes >= WINDOW_BYTES;
  }

  send(key: Uint8Array, command: Command): void {
    const node = this.#node;
    const refused = (error: string) => {
      const name = latin1(command[0]!);
      this.#failure ??= isOutage(error)
        ? node.failure([name], error)
        : unstorable(this.#database, key, `${name} has failed: ${clauseOf(error)}`);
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
