// The state of the command line. Each request is a new client of the node, so the page itself
// remembers the database and queues the commands of a transaction.

import { type Bytes, splitCommand } from "../../client/text/bytes.ts";
import { formatReply } from "../../client/text/format-reply.ts";
import { isError, type Reply } from "../../client/text/replies.ts";
import { mayHoldSecret, redactedLine, redactedReply } from "../../client/text/secrets.ts";
import type { Connection } from "./connection.ts";

export interface Entry {
  readonly id: number;
  readonly prompt: string;
  readonly line: string;
  /** Undefined while the command runs. */
  output?: string;
  isError?: boolean;
}

export const MAX_ENTRIES = 200;

/** The reasons why some commands cannot work here, by command name. */
const REFUSALS: ReadonlyMap<string, string> = new Map([
  ["watch", "WATCH would end with this request. Use ringlet cli."],
  ["auth", "the console asks for the password when it needs one. Reload the page to log out."],
]);

export class CommandSession {
  /** The commands and their replies, oldest first. */
  readonly entries: Entry[] = [];
  /** The lines that the user can recall, oldest first. Lines with passwords are left out. */
  readonly history: string[] = [];
  /** The commands since MULTI. Undefined outside a transaction. */
  #queued: Bytes[][] | undefined;
  #nextId = 0;

  promptFor({ database }: Pick<Connection, "database">): string {
    return `db${database}${this.#queued ? "(TX)" : ""}>`;
  }

  /** Adds an entry at once, and resolves when it has its output. */
  async run(
    line: string,
    connection: Pick<Connection, "send" | "database">,
    onSelect: (database: number) => void,
  ): Promise<void> {
    const entry: Entry = {
      id: this.#nextId++,
      prompt: this.promptFor(connection),
      line: redactedLine(line),
    };
    if (this.entries.push(entry) > MAX_ENTRIES) this.entries.shift();
    if (!mayHoldSecret(line) && this.history.push(line) > MAX_ENTRIES) this.history.shift();
    try {
      const args = splitCommand(line);
      const commands = [...(this.#queued ?? []), args];
      const reply = await this.#execute(args, connection);
      entry.output = formatReply(redactedReply(reply, commands));
      entry.isError = isError(reply);
      if (!entry.isError && args[0]!.toLowerCase() === "select") onSelect(Number(args[1]));
    } catch (error) {
      entry.output = (error as Error).message;
      entry.isError = true;
    }
  }

  async #execute(args: Bytes[], connection: Pick<Connection, "send">): Promise<Reply> {
    const name = args[0]!.toLowerCase();
    const queued = this.#queued;
    if (REFUSALS.has(name)) throw new Error(`Nothing was sent: ${REFUSALS.get(name)}`);
    if (queued === undefined) {
      const [reply] = await connection.send([args]);
      if (name === "multi" && !isError(reply)) this.#queued = [];
      return reply!;
    }
    if (name === "select" || name === "multi" || name === "reset" || name === "quit") {
      throw new Error(`Nothing was sent: use EXEC or DISCARD before ${name.toUpperCase()}.`);
    }
    if (name !== "exec" && name !== "discard") {
      queued.push(args);
      return { status: "QUEUED" };
    }
    this.#queued = undefined;
    if (name === "discard") return { status: "OK" };
    const replies = await connection.send([["MULTI"], ...queued, args]);
    // EXECABORT does not say which command was refused, so add that command's error.
    const [refused, result] = [replies.find(isError), replies.at(-1)!];
    return isError(result) && refused !== result
      ? { error: `${result.error}\n${refused!.error}` }
      : result;
  }
}
