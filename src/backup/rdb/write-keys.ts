// Writes the keys of a checked RDB file to a node, in pipelined batches.
//
// The first command of each key replaces the whole key. After a leader election, the file is
// therefore read again from the last confirmed key, and no element is added twice. A member applies
// the commands that it receives in order, so a command with an unknown outcome cannot take effect
// after its repetition.

import { BufferPool } from "../../base/buffer-pool.ts";
import { latin1 } from "../../base/latin1.ts";
import { shownKey } from "../../base/shown-key.ts";
import { SURE_BYTES } from "../../client/request-limits.ts";
import { encodeRequest } from "../../engine/kernel-driver.ts";
import type { CommandFailure } from "../../native-snapshot/commands/command-runner.ts";
import { selecting, weightOf, word } from "../../native-snapshot/commands/command-words.ts";
import {
  Pipeline,
  reasonOf,
  type SendError,
  WINDOW_BYTES,
} from "../../native-snapshot/commands/pipeline.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { digestOfEncoded } from "../../rdb/digest-value.ts";
import type { RdbInput } from "../../rdb/rdb-input.ts";
import { TimeSlice } from "../time-slice.ts";
import { hasPassed, type KeyPart } from "./commands-of.ts";
import { sealOf } from "./digest-fields.ts";
import { strictDatabasesOf } from "./fit-memory.ts";
import type { ImportCheck } from "./import-check.ts";
import { ImportError, replyCode } from "./import-error.ts";
import { type KeyBoundary, KeyReader, type KeyRun } from "./key-reader.ts";
import { dividedCommandsOf } from "./long-values.ts";
import type { CheckedFile } from "./look-through.ts";
import type { NodeConnection } from "./node-connection.ts";
import { UNAVAILABLE } from "./outage.ts";
import { onOneNode, type Placement } from "./placement.ts";
import type { ReadBack } from "./read-back.ts";
import { inSlices } from "./seal-check.ts";
import { sendRun } from "./send-run.ts";

/**
 * The writer waits for all replies after this many windows at most, which a failure makes it repeat.
 * The node is idle during that wait.
 */
const MAX_UNCONFIRMED_WINDOWS = 8;
/** A strict member reads the next proposal while one waits for its log, so both must be in flight. */
const STRICT_WINDOW_BYTES = 2 * WINDOW_BYTES;
const READ_DIGESTS = [word("MDIGEST")];

/**
 * With `checks`, which has an item for each node, the keys are read back, and the result is the sum
 * of their seals. Rejects with RdbError RDB_BROKE_OFF, or with the error of a command that examines keys.
 */
export async function writeKeys(
  checked: CheckedFile,
  first: NodeConnection,
  placement = onOneNode(first),
  checks: readonly ImportCheck[] = [],
): Promise<bigint> {
  return new KeyWriter(checked, placement, await strictDatabasesOf(first), checks).run();
}

/** How far an import has come. */
interface Mark {
  /** Undefined at the start of the file. */
  readonly boundary?: KeyBoundary;
  /** The numbers of keys that have been written, and of all keys that have been read. */
  readonly keys: number;
  readonly read: number;
  /** The sum of the seals of the keys that have been read. */
  readonly sealSum: bigint;
}

class KeyWriter {
  readonly #checked: CheckedFile;
  readonly #placement: Placement;
  readonly #isStrict: (database: number) => boolean;
  readonly #checks: readonly ImportCheck[];
  readonly #reader: KeyReader;
  /** The buffers of the runs. Allocating each would cause frequent full garbage collections. */
  readonly #buffers = new BufferPool({ maxFreeBytes: 2 * STRICT_WINDOW_BYTES, afterIdle() {} });
  readonly #slice = new TimeSlice();
  #batches: readonly Batch[] = [];
  #sent: Mark = { keys: 0, read: 0, sealSum: 0n };
  #confirmed = this.#sent;
  /** The most keys that any attempt has sent completely. */
  #mostKeys = 0;

  constructor(
    checked: CheckedFile,
    placement: Placement,
    isStrict: (database: number) => boolean,
    checks: readonly ImportCheck[],
  ) {
    const { file, now, module } = checked;
    this.#checked = checked;
    this.#placement = placement;
    this.#isStrict = isStrict;
    const yieldsEachKey = placement.nodes.length > 1;
    this.#reader = new KeyReader(file, { module, now, yieldsEachKey, buffers: this.#buffers });
    this.#checks = checks;
    this.#reader.computesDigests = checks.length > 0;
  }

  /** Writes all keys, and repeats the unconfirmed ones while the cluster is unavailable. */
  async run(): Promise<bigint> {
    while (!(await this.#attempt())) {
      for (const { node, failure } of this.#batches) {
        if (failure === undefined) continue;
        const mayRetry = UNAVAILABLE.test(failure.reason)
          ? await node.outages.pause(failure.reason)
          : await node.reconnect();
        if (!mayRetry) throw this.#brokeOff(node, failure);
      }
      for (const check of this.#checks) {
        check.readBack.clear();
        // If this connection is lost too, the next attempt fails.
        await check.readAtQuorum().catch(() => {});
      }
    }
    for (const check of this.#checks) await check.settle();
    return this.#confirmed.sealSum;
  }

  /** Writes the keys after the last confirmed one. Resolves to false if a command has failed. */
  async #attempt(): Promise<boolean> {
    this.#batches = this.#placement.nodes.map(
      (node, at) => new Batch(node, this.#checks[at]?.readBack),
    );
    this.#sent = this.#confirmed;
    for (const part of this.#reader.parts(this.#confirmed.boundary)) {
      if (this.#slice.isOver) await this.#slice.next();
      if (part.is === "keys" && !(await this.#writeRun(part))) return false;
      if (part.is === "key" && !(await this.#writeKey(part))) return false;
    }
    return this.#confirm();
  }

  async #writeRun(run: KeyRun): Promise<boolean> {
    const batch = this.#batches[0]!;
    if (run.commands > 0 && !(await this.#select(batch, run.database))) return false;
    batch.writeRun(run, () => this.#buffers.finish(run.requests));
    if (run.digests !== undefined) batch.readBack?.addRun(run.digests, this.#sent.boundary);
    this.#pass(batch, run.database, run.keys, run.keys + run.expired, run.digests?.sealSum);
    return !batch.isFull || this.#makeRoom(batch);
  }

  async #writeKey(part: KeyPart): Promise<boolean> {
    const { file, contents, now } = this.#checked;
    const { database } = part;
    const batch = this.#batches[this.#placement.indexOf(this.#sent.read)]!;
    const isStrict = this.#isStrict(database);
    // A database that is not listed has only expired keys, and the node may not have it.
    const isWanted = contents.databases.has(database);
    if (isWanted && !(await this.#select(batch, database))) return false;
    const value = batch.readBack && this.#reader.input.fork();
    let written = 0;
    for (const command of dividedCommandsOf(file, this.#reader.input, part, now, isStrict)) {
      if (this.#slice.isOver) await this.#slice.next();
      if (!isWanted) continue;
      if (batch.isFull && !(await this.#makeRoom(batch))) return false;
      batch.write(command);
      written = 1;
    }
    const seal = value && (await this.#digest(part, value, written > 0 ? batch : undefined));
    this.#pass(batch, database, written, 1, seal);
    return !batch.isFull || this.#makeRoom(batch);
  }

  /** Resolves to the seal of a key whose value is in `input`. With `batch`, has the key read back. */
  async #digest(part: KeyPart, input: RdbInput, batch: Batch | undefined): Promise<bigint> {
    const { database, key, expiry } = part;
    const { now } = this.#checked;
    const whole = await inSlices(digestOfEncoded(input.fork(), part), this.#slice);
    const content = hasPassed(whole.fieldExpiry, now)
      ? await inSlices(digestOfEncoded(input, part, now), this.#slice)
      : whole;
    // A collection without elements is not written.
    if (content.digest !== 0n) {
      batch?.readBack?.addKey(key, { ...content, expiry }, this.#sent.boundary);
    }
    return sealOf(database, key, expiry, whole.digest);
  }

  /** Records that the keys up to the reader's position have been sent. */
  #pass(batch: Batch, database: number, keys: number, read: number, seals = 0n): void {
    if (read === 0) return;
    batch.keys += keys;
    if (batch.readBack?.isFull) batch.requestDigests();
    const boundary = { position: this.#reader.input.position, database };
    const sent = this.#sent;
    this.#sent = {
      boundary,
      keys: sent.keys + keys,
      read: sent.read + read,
      sealSum: sent.sealSum + seals,
    };
    this.#mostKeys = Math.max(this.#mostKeys, this.#sent.keys);
  }

  /** Sends nothing after SELECT until it has succeeded, so that no key reaches another database. */
  async #select(batch: Batch, database: number): Promise<boolean> {
    if (batch.database === database) return true;
    const isFirst = batch.database === undefined;
    batch.requestDigests();
    batch.select(database, this.#isStrict(database));
    await batch.settled();
    // The first SELECT of a shard does not wait for the batches of the other shards.
    return (isFirst && batch.failure === undefined) || this.#confirm();
  }

  /** Waits until a full batch can take more commands. Resolves to false if a command has failed. */
  async #makeRoom(batch: Batch): Promise<boolean> {
    if (!batch.mustConfirm) await batch.halfSettled();
    return !batch.mustConfirm || this.#confirm();
  }

  /** Waits for all replies. Resolves to false if a command has failed. */
  async #confirm(): Promise<boolean> {
    for (const batch of this.#batches) batch.requestDigests();
    for (const batch of this.#batches) await batch.settled();
    if (this.#batches.some(({ failure }) => failure !== undefined)) return false;
    for (const batch of this.#batches) batch.confirm();
    // A large key that keeps failing halfway must not start a new outage each time.
    if (this.#sent === this.#confirmed) return true;
    this.#confirmed = this.#sent;
    for (const batch of this.#batches) batch.keys = 0;
    const { nodes } = this.#placement;
    for (const { outages } of nodes) outages.end();
    nodes[0]!.progress.count("importing", this.#sent.keys, this.#checked.contents.keys, "keys");
    for (const [at, check] of this.#checks.entries()) {
      check.confirm();
      if (!check.mustSettle) continue;
      await check.settle();
      await nodes[at]!.require("SELECT", this.#batches[at]!.database!);
    }
    return true;
  }

  #brokeOff(node: NodeConnection, { name, key, reason }: KeyFailure): ImportError {
    const { nodes } = this.#placement;
    const { keys } = this.#checked.contents;
    const complete = this.#batches
      .filter(({ failure }) => failure === undefined)
      .reduce((sum, batch) => sum + batch.keys, this.#confirmed.keys);
    const where = nodes.length === 1 ? "" : `shard ${nodes.indexOf(node)} failed at `;
    return new ImportError(
      "RDB_BROKE_OFF",
      `the import was aborted: ${where}${name}${key ? ` of the key ${shownKey(key)}` : ""}: ${reason.replace(/\.$/, "")}. At most ${Math.min(this.#mostKeys + 1, keys)} of ${keys} keys were imported, at least ${Math.min(complete, keys)} of them completely. It is safe to import the file again when the cause is fixed`,
      `${name} has failed (${replyCode(reason)})`,
    );
  }
}

/** `key` is set if the node has refused the value of that key. */
type KeyFailure = CommandFailure & { readonly key: Uint8Array | undefined };

/** Matches the errors that are about a command's own arguments, and not about the node. */
const REFUSED_VALUE = /^(ERR|WRONGTYPE) /;

/** The commands in flight to one node. */
class Batch extends Pipeline<KeyFailure> {
  readonly node: NodeConnection;
  readonly readBack: ReadBack | undefined;
  /** The selected database. */
  database: number | undefined;
  /** The number of keys that were sent completely since the last confirmation. */
  keys = 0;
  #confirmedBytes = 0;
  /** Starts low, so that an attempt makes progress between frequent failures. */
  #maxUnconfirmedBytes = WINDOW_BYTES;

  constructor(node: NodeConnection, readBack: ReadBack | undefined) {
    super(node.client);
    this.node = node;
    this.readBack = readBack;
  }

  override get isFull(): boolean {
    return super.isFull || this.mustConfirm;
  }

  /** True if the caller must wait for all replies. */
  get mustConfirm(): boolean {
    const unconfirmedBytes = this.sentBytes - this.#confirmedBytes;
    return unconfirmedBytes >= this.#maxUnconfirmedBytes || this.failure !== undefined;
  }

  select(database: number, isStrict: boolean): void {
    this.database = database;
    this.windowBytes = isStrict ? STRICT_WINDOW_BYTES : WINDOW_BYTES;
    this.node.sent++;
    this.send(selecting(database));
  }

  write(command: Command): void {
    // The client parses the reply to send(), and with it all replies that arrive in the same chunk.
    if (weightOf(command) <= SURE_BYTES) {
      this.writeRun({ requests: encodeRequest(command), commands: 1 });
      return;
    }
    this.node.sent++;
    this.node.writes++;
    this.send(command);
  }

  /** Calls `succeeded` when the node has run all commands without an error. */
  writeRun(run: Pick<KeyRun, "requests" | "commands">, succeeded?: () => void): void {
    this.node.sent += run.commands;
    this.node.writes += run.commands;
    const over = this.track(run.requests.length);
    sendRun(this.node.client, run, (failure) => {
      if (failure === undefined) succeeded?.();
      over(failure);
    });
  }

  /** Reads back the keys that have been sent completely. */
  requestDigests(): void {
    const over = this.track(0);
    const answered = (error?: string) =>
      over(error === undefined ? undefined : { command: READ_DIGESTS, error });
    if (!this.readBack?.request(this.database!, answered)) over();
  }

  /** Records that all commands so far have succeeded. */
  confirm(): void {
    if (this.mustConfirm) {
      const limitBytes = MAX_UNCONFIRMED_WINDOWS * this.windowBytes;
      this.#maxUnconfirmedBytes = Math.min(2 * this.#maxUnconfirmedBytes, limitBytes);
    }
    this.#confirmedBytes = this.sentBytes;
  }

  protected failureOf(error: SendError, command: Command): KeyFailure {
    const [name, reason] = [latin1(command[0]!), reasonOf(error)];
    const key = name !== "SELECT" && REFUSED_VALUE.test(reason) ? command[1] : undefined;
    return { name, key, reason };
  }
}
