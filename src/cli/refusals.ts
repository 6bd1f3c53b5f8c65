// The errors that subcommands throw for expected failures. The CLI prints their message. They are
// in a separate module so that each subcommand is loaded only when it runs.

import type { RingletError } from "../base/errors.ts";
import type { NodeAccess } from "./connect/node-access.ts";

/** The node cannot start with the given options. The message is one line that says what to do. */
export class CannotServeError extends Error {}

/** The nodes of `ringlet dev` cannot start. The message is one line that says what to do. */
export class CannotStartError extends Error {}

/** The node gave no usable response. The message is one line that says what to do. */
export class CannotAskError extends Error {}

/** The node refused the connection, for example because of a wrong password. */
export class LoginRefusedError extends CannotAskError {
  /** The node's error reply, with advice appended to the message. */
  readonly reply: RingletError;

  constructor(at: string, reply: RingletError) {
    super(`the node at ${at} says: ${reply.message}`, { cause: reply });
    this.reply = reply;
  }
}

/** The node runs a release before 0.9.0. */
export class OldNodeError extends CannotAskError {
  constructor(at: string, release: string) {
    super(
      `the node at ${at} runs ${release}, and this command needs 0.9.0 or later: use that node's own \`ringlet\` command, or upgrade the node`,
    );
  }
}

/** The address is that of a Worker with several shards, each of which needs its own connection. */
export class ShardedError extends CannotAskError {
  readonly shards: readonly NodeAccess[];

  constructor(at: string, shards: readonly NodeAccess[]) {
    super(
      `${at} has ${shards.length} shards of Durable Objects, which only ringlet cli, ringlet status and ringlet snapshot support`,
    );
    this.shards = shards;
  }
}

/** An export or import failed. The message is one line that says what to do. */
export class CannotSnapshotError extends Error {}

/** The node refused an administrative command. The message is one line that says why. */
export class CannotManageError extends Error {}

/** A migration or its cut-over failed. The message is one line that says what to do. */
export class CannotMigrateError extends Error {}
