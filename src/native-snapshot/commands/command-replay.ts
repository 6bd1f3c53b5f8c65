/**
 * Applies snapshots that consist of commands, as in an append-only file. They run as client
 * commands, so they reach the other members of a ring, or the backend.
 *
 * Such a file assumes an empty database. Each key is therefore deleted before its first command,
 * which makes applying a stream idempotent. Keys that the stream does not mention are unchanged.
 */

import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { RequestLimits } from "../../codec/request-writer.ts";
import type { RespRequestFace } from "../../codec/resp-request.ts";
import { EntropyError } from "../entropy-error.ts";
import type { Mark } from "../marks.ts";
import type { StreamBytes, StreamSink, TakenStream } from "../snapshot.ts";
import { nextTurn } from "../turns.ts";
import { type CheckedStream, CheckedWrites } from "./checked-writes.ts";
import { CommandCheck, type CommandRefusal, FRAMING } from "./command-check.ts";
import { type AskServer, KnownCommands, keysOf } from "./command-facts.ts";
import { CommandRunner } from "./command-runner.ts";
import { KnownKeys } from "./known-keys.ts";
import type { CommandConnection } from "./pipeline.ts";
import { type Command, nameOf, readMarkedCommands, selected } from "./read-commands.ts";
import { type Releaser, releaser } from "./released-entries.ts";
import { errorOf } from "./reply-values.ts";

export interface CommandReplayParts {
  readonly runtime: Pick<Runtime, "after" | "randomBytes">;
  readonly log: Logger;
  readonly codec: Pick<RespRequestFace, "parseRequests">;
  /** Opens a connection, in database 0, to the server that runs the commands. */
  readonly connect: () => CommandConnection;
  /** Sends COMMAND INFO queries. If undefined, they go to the server that runs the commands. */
  readonly ask: AskServer | undefined;
  /** The server's request limits. */
  readonly limits: RequestLimits;
  readonly unsupported: CommandRefusal;
  /** Resolves to true if other clients have been active lately. Undefined if keys are not verified. */
  readonly areClientsActive?: (() => Promise<boolean>) | undefined;
}

export class CommandReplay implements StreamSink {
  readonly #parts: CommandReplayParts;

  constructor(parts: CommandReplayParts) {
    this.#parts = parts;
  }

  async take(stream: StreamBytes): Promise<CheckedStream> {
    const { codec, connect, limits, unsupported, runtime } = this.#parts;
    const runner = new CommandRunner(connect());
    try {
      const known = new KnownCommands(this.#parts.ask ?? ((command) => runner.ask(command)));
      const check = new CommandCheck(limits, unsupported);
      let hasDigests = false;
      for await (const items of readMarkedCommands(codec, stream)) {
        for (const command of items) {
          if ("type" in command) {
            hasDigests ||= command.type === "digests";
            continue;
          }
          const name = nameOf(command);
          if (!FRAMING.has(name) && !known.knows(name)) await known.learn(name);
          check.add(name, command, known.of(name, command));
        }
        await nextTurn(runtime);
      }
      check.end();
      await checkDatabases(runner, check.databases);
      const writes = hasDigests ? await this.#checkedWrites(runner) : undefined;
      const items = readMarkedCommands(codec, stream);
      const release = await releaser(known, unsupported);
      const batches = sendBatches(items, writes ?? runner, known, release, runtime);
      const taken = await runAll(runner, batches, check.count, this.#parts);
      return { ...taken, wasMiswritten: writes?.wasMiswritten };
    } finally {
      runner.close();
    }
  }

  async #checkedWrites(runner: CommandRunner): Promise<CheckedWrites | undefined> {
    const { areClientsActive } = this.#parts;
    if (areClientsActive === undefined) return undefined;
    // A cluster has MDIGEST only after its format switch.
    if (errorOf(await runner.ask(["MDIGEST", "ringlet:snapshot:probe"])) !== undefined)
      return undefined;
    return new CheckedWrites(runner, areClientsActive, await areClientsActive());
  }
}

/** Checks that every database can be selected. Throws EntropyError ENTROPY_BAD_RECORD otherwise. */
export async function checkDatabases(
  runner: CommandRunner,
  databases: ReadonlySet<number>,
): Promise<void> {
  if (databases.size === 0) return;
  // The commands start in database 0.
  for (const database of [...databases, 0]) {
    const error = errorOf(await runner.ask(["SELECT", database]));
    if (error !== undefined) {
      throw new EntropyError(
        "ENTROPY_BAD_RECORD",
        `the snapshot has keys of database ${database}, which this node does not provide: ${error}; nothing of the stream was applied`,
      );
    }
  }
}

/**
 * Waits for the replies to each batch. `batches` sends one to `runner`, and yields its number of records.
 * `total` is their sum. Throws EntropyError ENTROPY_NOT_APPLIED if a command fails.
 */
export async function runAll(
  runner: CommandRunner,
  batches: AsyncIterable<number>,
  total: number,
  { runtime, log }: Pick<CommandReplayParts, "runtime" | "log">,
): Promise<TakenStream> {
  let done = 0;
  for await (const records of batches) {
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

/** Sends batches for runAll(), with a DEL before the first command on each key unless that overwrites it. */
async function* sendBatches(
  batches: AsyncIterable<readonly (Command | Mark)[]>,
  to: CommandRunner | CheckedWrites,
  known: KnownCommands,
  release: Releaser,
  runtime: Pick<Runtime, "randomBytes">,
): AsyncGenerator<number> {
  const seed = new DataView(runtime.randomBytes(4).slice().buffer).getUint32(0);
  const seen = new KnownKeys(seed);
  const checks = to instanceof CheckedWrites ? to : undefined;
  const run = (command: Command, key?: Uint8Array) =>
    to instanceof CheckedWrites ? to.run(command, key) : to.send(command);
  let database = 0;
  for await (const batch of batches) {
    let records = 0;
    for (const command of batch) {
      if ("type" in command) {
        checks?.take(command);
        continue;
      }
      const name = nameOf(command);
      if (name === "select") {
        if (selected(command) !== database) run(command);
        database = selected(command);
      }
      if (FRAMING.has(name)) continue;
      const keepsNothing = isOverwriting(name, command);
      const keys = keysOf(command, known.of(name, command)!);
      for (const key of keys) if (seen.add(database, key) && !keepsNothing) run([DEL, key], key);
      run(release(command, database), keys.length === 1 ? keys[0] : undefined);
      records++;
    }
    yield records;
    await checks?.afterBatch();
  }
  checks?.end();
  yield 0;
}

const DEL = new TextEncoder().encode("DEL");

/** Returns true if a command's effect does not depend on the previous values of its keys. */
function isOverwriting(name: string, command: Command): boolean {
  // A SET with more arguments may be conditional.
  return name === "set" ? command.length === 3 : OVERWRITING.has(name);
}

const OVERWRITING: ReadonlySet<string> = new Set(["setex", "psetex", "mset", "del", "unlink"]);
