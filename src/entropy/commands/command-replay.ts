/**
 * Snapshots that are commands, as an append-only file has them: they are run as those of a client, so that the other members of a ring hear of
 * them, or the server behind the node does.
 *
 * Such a file begins with nothing. So a key that a stream names is empty before its first command, and taking a stream twice changes nothing.
 * Keys that it does not name stay.
 */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { RequestLimits } from "../../codec/request-writer.ts";
import type { RespRequestFace } from "../../codec/resp-request.ts";
import { EntropyError } from "../entropy-error.ts";
import type { StreamBytes, StreamSink, TakenStream } from "../snapshot.ts";
import { nextTurn } from "../turns.ts";
import { CommandCheck, FRAMING } from "./command-check.ts";
import { type AskServer, KnownCommands, keysOf } from "./command-facts.ts";
import { type CommandConnection, CommandRunner } from "./command-runner.ts";
import { KnownKeys } from "./known-keys.ts";
import { type Command, nameOf, readCommands, selected } from "./read-commands.ts";
import { errorOf } from "./reply-values.ts";

export interface CommandReplayParts {
  readonly runtime: Pick<Runtime, "after" | "randomBytes">;
  readonly log: Logger;
  readonly codec: Pick<RespRequestFace, "parseRequests">;
  /** Opens a connection to what runs the commands, in database 0. */
  readonly connect: () => CommandConnection;
  /** Asks who knows the commands; undefined: what runs them. */
  readonly ask: AskServer | undefined;
  /** What it takes. */
  readonly limits: RequestLimits;
  /** Names of commands that it knows, and does not run: a ring without servers has no lists, sets and sorted sets. */
  readonly refused: ReadonlySet<string>;
  /** Whether a database has them all the same; left out: none has. */
  readonly takesAll?: ((database: number) => boolean) | undefined;
}

export class CommandReplay implements StreamSink {
  readonly #parts: CommandReplayParts;

  constructor(parts: CommandReplayParts) {
    this.#parts = parts;
  }

  async take(stream: StreamBytes): Promise<TakenStream> {
    const { codec, connect, limits, refused, takesAll, runtime } = this.#parts;
    const runner = new CommandRunner(connect());
    try {
      const known = new KnownCommands(this.#parts.ask ?? ((command) => runner.ask(command)));
      const check = new CommandCheck(limits, refused, takesAll);
      for await (const commands of readCommands(codec, stream)) {
        for (const command of commands) {
          const name = nameOf(command);
          if (!FRAMING.has(name) && !known.knows(name)) await known.learn(name);
          check.add(name, command, known.of(name, command));
        }
        await nextTurn(runtime);
      }
      check.end();
      await checkDatabases(runner, check.databases);
      const batches = withEmptyKeys(readCommands(codec, stream), known, runtime);
      return await runAll(runner, batches, check.count, this.#parts);
    } finally {
      runner.close();
    }
  }
}

/** Throws EntropyError ENTROPY_BAD_RECORD for one that the server does not give. */
export async function checkDatabases(
  runner: CommandRunner,
  databases: ReadonlySet<number>,
): Promise<void> {
  for (const database of databases) {
    const error = errorOf(await runner.ask(["SELECT", database]));
    if (error !== undefined) {
      throw new EntropyError(
        "ENTROPY_BAD_RECORD",
        `the snapshot has keys of database ${database}, which this node does not provide: ${error}; nothing of the stream was applied`,
      );
    }
  }
  if (databases.size > 0) await runner.ask(["SELECT", 0]);
}

/** What is run, and how many of these commands count as records. */
export interface CommandBatch {
  readonly commands: readonly Command[];
  readonly records: number;
}

/**
 * Runs commands, a batch at a time. Throws EntropyError ENTROPY_NOT_APPLIED where that breaks off. `total`: records of all batches.
 */
export async function runAll(
  runner: CommandRunner,
  batches: AsyncIterable<CommandBatch>,
  total: number,
  { runtime, log }: Pick<CommandReplayParts, "runtime" | "log">,
): Promise<TakenStream> {
  let done = 0;
  for await (const { commands, records } of batches) {
    for (const command of commands) runner.run(command);
    await runner.settled();
    const { failure } = runner;
    if (failure !== undefined) {
      throw new EntropyError(
        "ENTROPY_NOT_APPLIED",
        `applying the snapshot was aborted after ${done} of ${total} commands, at most ${records} more have been run: ${failure.name}: ${failure.reason.replace(/\.$/, "")}. It is safe to send the snapshot again when the cause is fixed`,
      );
    }
    done += records;
    await nextTurn(runtime);
  }
  const { refused, refusal } = runner;
  if (refusal !== undefined) {
    const { name, reason } = refusal;
    log.warn("Commands of a snapshot were about keys that have expired.", {
      refused,
      name,
      reason,
    });
  }
  return { records: total, applied: total - refused, refused, elsewhere: 0 };
}

/** Each key is removed before the first command that would find what was there. */
async function* withEmptyKeys(
  batches: AsyncIterable<readonly Command[]>,
  known: KnownCommands,
  runtime: Pick<Runtime, "randomBytes">,
): AsyncGenerator<CommandBatch> {
  const seed = new DataView(runtime.randomBytes(4).slice().buffer).getUint32(0);
  const seen = new KnownKeys(seed);
  let database = 0;
  for await (const batch of batches) {
    const commands: Command[] = [];
    let records = 0;
    for (const command of batch) {
      const name = nameOf(command);
      if (name === "select") {
        if (selected(command) !== database) commands.push(command);
        database = selected(command);
      }
      if (FRAMING.has(name)) continue;
      const keepsNothing = isOverwriting(name, command);
      for (const key of keysOf(command, known.of(name, command)!)) {
        if (seen.add(database, key) && !keepsNothing) commands.push([DEL, key]);
      }
      commands.push(command);
      records++;
    }
    yield { commands, records };
  }
}

const DEL = new TextEncoder().encode("DEL");

/** Whether nothing of what was at its keys is left, or counts, behind a command. */
function isOverwriting(name: string, command: Command): boolean {
  // With more arguments it may have conditions.
  return name === "set" ? command.length === 3 : OVERWRITING.has(name);
}

const OVERWRITING: ReadonlySet<string> = new Set(["setex", "psetex", "mset", "del", "unlink"]);
