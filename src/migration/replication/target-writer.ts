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
import { Pipeline, type SendError } from "../../native-snapshot/commands/pipeline.ts";
import { type Command, nameOf, selected } from "../../native-snapshot/commands/read-commands.ts";
import { nextTurn } from "../../runtime/node/real-time.ts";
import { howToGetDatabase } from "../../store/count-databases.ts";

/** Matches errors that isPermanent() lets a client retry, but that a new copy would not fix. */
const LASTING = /^(OOM|MISCONF) |^ERR Dynomite: .*(different owners|hash tag)/;

/** The subject of a command is the source's command that it stands for. */
export class TargetWriter extends Pipeline<Error> {
  declare protected readonly connection: Client;

  sendRun(run: KeyRun): void {
    sendRun(this.connection, run, this.track(run.requests.length));
  }

  /** Like send(), and resolves to the reply. confirm() reports a failure. */
  ask(command: Command, original: Command): Promise<RespValue> {
    return new Promise((resolve) => this.send(command, original, resolve));
  }

  /**
   * Resolves when all commands that were sent before this call have been applied. Unlike settled(),
   * it does not wait for later commands. Rejects with MigrationError or UnknownOutcome.
   */
  async confirm(): Promise<void> {
    await new Promise((resolve) => this.connection.send(["PING"], resolve, resolve));
    // A target in this process replies in microtasks, which would starve its other clients.
    await nextTurn();
    if (this.failure !== undefined) throw this.failure;
  }

  protected override errorIn(reply: RespValue, original: Command): string | undefined {
    return replayErrorOf(original, reply);
  }

  protected failureOf(failed: SendError, original: Command): Error {
    const error = typeof failed === "string" ? replyError(failed) : failed;
    const reason = shortClause(error.message.replace(/, with args beginning with.*/s, ""));
    const cause = createsValkeyFilter(nameOf(original), original)
      ? "Valkey's Bloom filters use another hash, and cannot be copied"
      : nameOf(original) === "select" && /out of range/.test(reason)
        ? `${reason}. ${howToGetDatabase(selected(original))}`
        : reason;
    return isTemporary(error)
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
