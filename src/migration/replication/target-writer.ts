// Sends pipelined commands to the target of a migration, and checks every reply. No command is ever
// sent twice.

import { createsValkeyFilter, replayErrorOf } from "../../backup/aof/filter-commands.ts";
import { shown } from "../../backup/aof/replay.ts";
import { MigrationError, shortClause, UnknownOutcome } from "../../backup/migration-errors.ts";
import type { KeyRun } from "../../backup/rdb/key-reader.ts";
import type { Client } from "../../backup/rdb/node-connection.ts";
import { sendRun } from "../../backup/rdb/send-run.ts";
import type { RingletError } from "../../base/errors.ts";
import { replyError } from "../../client/plain-reply.ts";
import { isPermanent } from "../../client/stream-client.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { type Command, nameOf, selected } from "../../native-snapshot/commands/read-commands.ts";
import { itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import { nextTurn } from "../../runtime/node/real-time.ts";
import { howToGetDatabase } from "../../store/count-databases.ts";

/** Matches errors that isPermanent() lets a client retry, but that a new copy would not fix. */
const LASTING = /^(OOM|MISCONF) |^ERR Dynomite: .*(different owners|hash tag)/;

export class TargetWriter {
  readonly #client: Client;
  #failure: Error | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  /** True if a command was refused, or its outcome is unknown. */
  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /** Sends a command. An error names `original`, the source's command that it stands for. */
  send(command: Command, original = command): void {
    this.#client.send(
      command,
      (reply) => this.#check(reply, original),
      (error) => this.#fail(error, original),
    );
  }

  sendRun(run: KeyRun): void {
    sendRun(this.#client, run, (failure) => {
      if (failure === undefined) return;
      const { error, command } = failure;
      this.#fail(typeof error === "string" ? replyError(error) : error, command);
    });
  }

  /** Like send(), and resolves to the reply. settled() reports a failure. */
  ask(command: Command, original: Command): Promise<RespValue> {
    return new Promise((resolve) => {
      const answered = (reply: RespValue) => {
        this.#check(reply, original);
        resolve(reply);
      };
      this.#client.send(command, answered, (error) => {
        this.#fail(error, original);
        resolve({ type: "error", text: error.message });
      });
    });
  }

  /** Sends commands as one transaction. */
  sendAtomically(commands: readonly (readonly [command: Command, original: Command])[]): void {
    const lost = (error: RingletError) => this.#fail(error, commands[0]![1]);
    this.#client.send(["MULTI"], () => {}, lost);
    for (const [command, original] of commands) this.send(command, original);
    const executed = (reply: RespValue) => {
      if (reply.type === "error") this.#check(reply, commands[0]![1]);
      for (const [at, item] of itemsOf(reply).entries()) this.#check(item, commands[at]![1]);
    };
    this.#client.send(["EXEC"], executed, lost);
  }

  /**
   * Resolves when all commands that were sent before this call have been applied. Rejects with
   * MigrationError or UnknownOutcome.
   */
  async settled(): Promise<void> {
    await new Promise((resolve) => this.#client.send(["PING"], resolve, resolve));
    // A target in this process replies in microtasks, which would starve its other clients.
    await nextTurn();
    if (this.#failure !== undefined) throw this.#failure;
  }

  #check(reply: RespValue, original: Command): void {
    const text = replayErrorOf(original, reply);
    if (text !== undefined) this.#fail(replyError(text), original);
  }

  #fail(error: RingletError, original: Command): void {
    if (this.#failure !== undefined) return;
    const reason = shortClause(error.message.replace(/, with args beginning with.*/s, ""));
    const cause = createsValkeyFilter(nameOf(original), original)
      ? "Valkey's Bloom filters use another hash, and cannot be copied"
      : nameOf(original) === "select" && /out of range/.test(reason)
        ? `${reason}. ${howToGetDatabase(selected(original))}`
        : reason;
    this.#failure = isTemporary(error)
      ? new UnknownOutcome(`the outcome of ${shown(original)} is unknown: ${reason}`)
      : new MigrationError(
          "MIGRATION_COMMAND_REFUSED",
          `the target cannot apply ${shown(original)}: ${cause}`,
        );
  }
}

/** Returns true for a lost connection, an election or a missing quorum. */
export const isTemporary = (error: RingletError): boolean =>
  error.code === "UNKNOWN" || !(isPermanent(error) || LASTING.test(error.message));
