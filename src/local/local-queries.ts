/** Creates the live queries of a local database. */
import type { Runtime } from "../base/runtime.ts";
import { EXECUTE_OPTIONS, type Formatted, readOptions } from "../client/call-options.ts";
import type { LiveQuery, LocalLiveOptions } from "../client/live/live-api.ts";
import { notARead, planQuery } from "../client/live/query-plan.ts";
import { badArgument } from "../client/not-sent.ts";
import { type ParsedCommand, parseCommand, wordsOf } from "../client/parsed-command.ts";
import type { CommandArgument, NodeConnection } from "../client/pipelined-client.ts";
import { commands } from "../commands/commands.ts";
import { CommandTable } from "../engine/command-table.ts";
import { LiveConnection } from "./live-connection.ts";

const LIVE_OPTIONS = { as: EXECUTE_OPTIONS.as, database: EXECUTE_OPTIONS.database };

export class LocalQueries {
  readonly #runtime: Runtime;
  readonly #connect: (database: number) => NodeConnection;
  readonly #connections = new Map<number, LiveConnection>();
  #table: CommandTable | undefined;
  #isClosed = false;

  constructor(runtime: Runtime, connect: (database: number) => NodeConnection) {
    this.#runtime = runtime;
    this.#connect = connect;
  }

  /** Throws RingletError BAD_ARGUMENT, or ERR for a wrong number of arguments. */
  readonly create = (
    given: readonly CommandArgument[],
    options?: Formatted<LocalLiveOptions>,
  ): LiveQuery<unknown> => {
    const { as, database = 0 } = readOptions(options, LIVE_OPTIONS);
    const words = wordsOf(given);
    this.#table ??= new CommandTable(commands, []);
    const command = parseCommand(this.#table, words);
    if (command === undefined) throw notARead(words[0]!);
    const plan = planQuery(command);
    if (usesCursor(command)) {
      throw badArgument("a live query cannot use a search cursor: use LIMIT instead");
    }
    const connection = this.#connectionTo(database);
    const parts = {
      ...plan,
      as,
      words,
      async run() {
        // The prefixes are known before the search runs, so no later change is overlooked.
        if (command.row.keyspace!.readsIndex)
          parts.prefixes = await connection.prefixesOf(words[1]!);
        return connection.read(words);
      },
    };
    return connection.queries.create(parts);
  };

  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections.values()) connection.close();
  }

  #connectionTo(database: number): LiveConnection {
    let connection = this.#connections.get(database);
    if (connection === undefined) {
      connection = new LiveConnection(this.#runtime, () => this.#connect(database));
      this.#connections.set(database, connection);
      if (this.#isClosed) connection.close();
    }
    return connection;
  }
}

/** Each run would open a cursor, or advance one. */
const usesCursor = ({ row, words }: ParsedCommand): boolean =>
  row.fullName === "ft.cursor" ||
  (/^ft\.(aggregate|hybrid)$/.test(row.fullName) &&
    words.slice(3).some((word) => /^withcursor$/i.test(word)));
