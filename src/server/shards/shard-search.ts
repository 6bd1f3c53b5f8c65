/** Runs the FT.* commands on indexes. Every shard has all definitions, and indexes its own keys. */
import { latin1 } from "../../base/latin1.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import type { CommandRow } from "../../engine/command-table.ts";
import { errorReply } from "../../engine/encoded-replies.ts";
import { errorText } from "../../engine/error-text.ts";
import { type LaterReply, laterBytes } from "../../engine/kernel-driver.ts";
import { runCommand } from "../../engine/run-command.ts";
import { SlicedReply } from "../../engine/sliced-reply.ts";
import type { ClientWithSource } from "../../search/engine.ts";
import { unknownIndex } from "../../search/errors.ts";
import type { Arguments } from "../../store/arguments.ts";
import { CommandError } from "../../store/command.ts";
import { replyTooLong } from "../../store/reply.ts";
import { changeDenied } from "../../store/search/index-reader.ts";
import type { ClientState } from "../client-state.ts";
import type { CommandHost } from "../session-command.ts";
import { refuseDeletingDocuments } from "../users/strict-indexes.ts";
import { commandCall } from "./all-shards.ts";
import { callerOf } from "./calls.ts";
import { writeInOrder } from "./definition-coordinator.ts";
import type { Router } from "./router.ts";
import { ShardSource } from "./shard-source.ts";

export class ShardSearch {
  readonly #host: CommandHost;
  readonly #router: Router;

  /** Queries run in the engine of the node's own table, which has no strict data. */
  constructor(host: CommandHost, router: Router) {
    this.#host = host;
    this.#router = router;
  }

  run(
    session: ClientState,
    row: CommandRow,
    args: Arguments,
    reply: RespWriter,
  ): LaterReply | undefined {
    const { store, slicer, runtime, log } = this.#host;
    const source = new ShardSource(this.#router, runtime, callerOf(session));
    if (row.write) return laterBytes(this.#change(session, row, args, source));
    const client: ClientWithSource = { readableKeys: session.readableKeys, searchSource: source };
    const errorTextOf = (error: unknown) =>
      errorText(error, { command: row.fullName, log, tooLong: () => replyTooLong(reply) });
    return runCommand(store, row, args, reply, {
      database: session.database,
      client,
      // The first step already waits for a shard, so it cannot finish in this turn.
      onWork: (work) => new SlicedReply({ slicer, work, reply, errorTextOf }).next(),
    });
  }

  /** The entries in the logs carry no permissions, so this member checks the definition first. */
  #change(
    session: ClientState,
    row: CommandRow,
    args: Arguments,
    source: ShardSource,
  ): Promise<Uint8Array> {
    const words = args.copy();
    const call = commandCall({ ...callerOf(session), numbered: session.numbered }, words, true);
    session.numbered = undefined;
    const command = row.keyspace!;
    const isChecked = command.changesIndex === true && session.isRestricted;
    const mayChange = isChecked ? session.readableKeys!.indexCheckOf(command, args) : undefined;
    if (mayChange === undefined || mayChange([""])) return writeInOrder(this.#router, call);
    refuseDeletingDocuments(row, args);
    return source.definitionOf(latin1(words[1]!)).then(
      (index) => {
        if (index !== undefined && mayChange(index.prefixes))
          return writeInOrder(this.#router, call);
        return errorReply((index === undefined ? unknownIndex() : changeDenied()).message);
      },
      (error: unknown) => {
        if (error instanceof CommandError) return errorReply(error.message);
        throw error;
      },
    );
  }
}
