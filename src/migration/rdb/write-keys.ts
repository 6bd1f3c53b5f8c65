// Writes the keys of a checked RDB file to a node, in pipelined batches.
//
// The first command of each key replaces the whole key. After a leader election, the keys of the
// unconfirmed batch are therefore sent again from their first command, and no element is added
// twice. A member applies the commands that it receives in order, so a command with an unknown
// outcome cannot take effect after its repetition.

import { readFile } from "../../rdb/read-file.ts";
import { type CommandFailure, CommandRunner } from "../../snapshot/commands/command-runner.ts";
import type { Command } from "../../snapshot/commands/read-commands.ts";
import { TimeSlice } from "../time-slice.ts";
import { commandsOf, weightOf } from "./commands-of.ts";
import { strictDatabasesOf } from "./fit-memory.ts";
import { ImportError, replyCode } from "./import-error.ts";
import { strictCommandsOf } from "./long-stream.ts";
import type { CheckedFile } from "./look-through.ts";
import type { NodeConnection } from "./node-connection.ts";
import { UNAVAILABLE } from "./outage.ts";
import { onOneNode } from "./placement.ts";

/** Maximum bytes of commands in flight to one node. */
const AHEAD_BYTES = 1024 * 1024;

/** Rejects with RdbError RDB_BROKE_OFF. */
export async function writeKeys(
  { file, contents, now }: CheckedFile,
  first: NodeConnection,
  { nodes, indexOf } = onOneNode(first),
): Promise<void> {
  const isStrict = contents.streamTypes.size > 0 ? await strictDatabasesOf(first) : () => false;
  const input = file.input();
  let [keys, position] = [0, 0];
  const report = () => first.progress.count("importing", keys, contents.keys, "keys");
  const slice = new TimeSlice();
  const writers = nodes.map((node) => new BatchWriter(node, report, slice));
  try {
    for (const part of readFile(input)) {
      if (part.is !== "key") continue;
      if (slice.isOver) await slice.next();
      const writer = writers[indexOf(position++)]!;
      const start = input.position;
      const read = isStrict(part.database) ? strictCommandsOf : commandsOf;
      const commands = read(file, input, part, now);
      // A database that is not listed has only expired keys, and the node may not have it.
      if (!contents.databases.has(part.database)) {
        while (commands.next().done !== true);
        continue;
      }
      if (part.database !== writer.database) await writer.select(part.database);
      const reread = () => read(file, file.input(start), part, now);
      if (await writer.write(commands, reread)) keys++;
    }
    for (const writer of writers) await writer.confirm();
  } catch (error) {
    if (!(error instanceof WriteFailure)) throw error;
    await Promise.all(writers.map((writer) => writer.drain()));
    const least = writers.reduce((sum, { confirmedKeys }) => sum + confirmedKeys, 0);
    const where = nodes.length === 1 ? "" : `shard ${nodes.indexOf(error.node)} failed at `;
    throw new ImportError(
      "RDB_BROKE_OFF",
      `the import was aborted: ${where}${error.message.replace(/\.$/, "")}. At most ${Math.min(keys + 1, contents.keys)} of ${contents.keys} keys were imported, at least ${least} of them completely. It is safe to import the file again when the cause is fixed`,
      error.withoutData,
    );
  }
}

class WriteFailure extends Error {
  readonly node: NodeConnection;
  readonly withoutData: string;

  constructor(node: NodeConnection, { name, reason }: CommandFailure) {
    super(`${name}: ${reason}`);
    this.node = node;
    this.withoutData = `${name} has failed (${replyCode(reason)})`;
  }
}

class BatchWriter {
  /** The selected database. */
  database: number | undefined;
  /** The number of keys that the node is known to have stored completely. */
  confirmedKeys = 0;
  #unconfirmedKeys = 0;
  readonly #node: NodeConnection;
  readonly #report: () => void;
  readonly #slice: TimeSlice;
  #runner: CommandRunner;
  /** All commands of the keys that were sent since the last confirmation. */
  #unconfirmed: Command[] = [];
  #waitingBytes = 0;

  constructor(node: NodeConnection, report: () => void, slice: TimeSlice) {
    this.#slice = slice;
    this.#node = node;
    this.#report = report;
    this.#runner = new CommandRunner(node.client);
  }

  /** Confirms the current batch first, so that all keys of a batch are in one database. */
  async select(database: number): Promise<void> {
    await this.confirm();
    this.database = database;
    this.#runner.run(["SELECT", database]);
    await this.confirm();
  }

  /**
   * Sends the commands of one key, and resolves to false if there are none. The key that fills a
   * batch may be too large to hold in memory, so `reread` must return its commands again.
   */
  async write(commands: Iterable<Command>, reread: () => Iterable<Command>): Promise<boolean> {
    const earlier = this.#unconfirmed.length;
    let fillsBatch = false;
    for (const command of commands) {
      if (this.#slice.isOver) await this.#slice.next();
      // After a failure, the loop only reads past the rest of the value.
      if (fillsBatch && this.#failure !== undefined) continue;
      if (!fillsBatch) this.#unconfirmed.push(command);
      if (!this.#send(command)) continue;
      fillsBatch = true;
      await this.#settle();
    }
    if (!fillsBatch && this.#unconfirmed.length === earlier) return false;
    this.#unconfirmedKeys++;
    if (!fillsBatch) return true;
    this.#unconfirmed.length = earlier;
    await this.confirm(reread);
    return true;
  }

  /** Waits until the batch has been applied, and repeats it while the cluster is unavailable. */
  async confirm(lastKey: () => Iterable<Command> = () => []): Promise<void> {
    await this.#settle();
    for (let failure = this.#failure; failure !== undefined; failure = this.#failure) {
      const { reason } = failure;
      const mayRetry = UNAVAILABLE.test(reason)
        ? await this.#node.outages.pause(reason)
        : await this.#node.reconnect();
      if (!mayRetry) throw new WriteFailure(this.#node, failure);
      this.#runner = new CommandRunner(this.#node.client);
      await this.#repeat(lastKey());
    }
    this.#node.outages.end();
    this.#unconfirmed = [];
    this.confirmedKeys += this.#unconfirmedKeys;
    this.#unconfirmedKeys = 0;
  }

  /** Waits for the open batch without repeating it, after the import has failed. */
  async drain(): Promise<void> {
    await this.#runner.settled();
    if (this.#failure === undefined) this.confirmedKeys += this.#unconfirmedKeys;
  }

  async #repeat(lastKey: Iterable<Command>): Promise<void> {
    this.#runner.run(["SELECT", this.database!]);
    await this.#settle();
    for (const commands of [this.#unconfirmed, lastKey]) {
      for (const command of commands) {
        if (this.#slice.isOver) await this.#slice.next();
        if (this.#failure !== undefined) return;
        if (this.#send(command)) await this.#settle();
      }
    }
    await this.#settle();
  }

  get #failure() {
    return this.#runner.failure ?? this.#runner.refusal;
  }

  /** Sends a command. Returns true if the caller must wait for the replies before it sends more. */
  #send(command: Command): boolean {
    this.#runner.run(command);
    this.#waitingBytes += weightOf(command);
    return this.#waitingBytes >= AHEAD_BYTES;
  }

  async #settle(): Promise<void> {
    await this.#runner.settled();
    this.#waitingBytes = 0;
    if (this.#failure === undefined) this.#report();
  }
}
