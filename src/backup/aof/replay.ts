// Replays an append-only file in a staging node, and saves the result as an RDB file.
//
// The commands cannot go to the target directly. A server loads them while nothing expires, they
// may flush or swap whole databases, and only their result tells whether the target can hold it.
//
// Data that exceeds the 4 GiB of one node is replayed in several, which share the hash slots.

import { keySlot } from "../../base/key-slot.ts";
import { latin1 } from "../../base/latin1.ts";
import { shownKey } from "../../base/shown-key.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { weightOf, word } from "../../native-snapshot/commands/command-words.ts";
import { type Command, nameOf } from "../../native-snapshot/commands/read-commands.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import type { RdbInput } from "../../rdb/rdb-input.ts";
import type { FilePart } from "../../rdb/read-file.ts";
import { loadRdbModule } from "../../runtime/node/wasm/rdb.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import { CrossSlot } from "../cross-slot.ts";
import { commandsOf } from "../rdb/commands-of.ts";
import { ExportFile } from "../rdb/export-file.ts";
import { saveKeys } from "../rdb/export-rdb.ts";
import type { SourcePart } from "../rdb/import-source.ts";
import { KeyReader, type KeyRun } from "../rdb/key-reader.ts";
import { type RdbFile, temporaryFile } from "../rdb/rdb-file.ts";
import { sendRun } from "../rdb/send-run.ts";
import { UnsupportedKeys, UnsupportedKeysError } from "../rdb/unsupported-keys.ts";
import { TimeSlice } from "../time-slice.ts";
import { createsValkeyFilter, replayErrorOf } from "./filter-commands.ts";
import { type LoggedCommand, readLoggedCommands } from "./logged-commands.ts";
import { Placeholders, unsupportedTypeOf } from "./placeholders.ts";
import { rewrite } from "./rewrite.ts";
import { indexChangeOf } from "./search-commands.ts";
import type { StagingNode } from "./staging-node.ts";

export interface Replayed {
  /** The data after the last command, including keys that have expired. The caller closes it. */
  readonly file: RdbFile;
  /** Bytes at the end that are an incomplete command or transaction, which a server ignores too. */
  readonly truncatedBytes: number;
  /** The modules whose auxiliary data was left out. */
  readonly modules: ReadonlySet<string>;
  /** Describes each change to a search index that was left out. */
  readonly skippedIndexChanges: readonly string[];
  /** The keys that were left out because of `skipsUnsupported`. */
  readonly unsupported: UnsupportedKeys;
}

export interface ReplayOptions {
  readonly listener?: CommandListener;
  readonly skipsUnsupported?: boolean | undefined;
}

/** Called for each replayed command, including SELECT. `name` is in lower case. */
export type CommandListener = (name: string, command: Command) => void;

interface SendOptions {
  /** If true, a failure is only noted. */
  readonly isOptional?: boolean;
  readonly answered?: (reply: RespValue) => void;
}

/** Bytes of commands to send before checking their replies. */
const BATCH_BYTES = 1024 * 1024;
const SAVE_INSTEAD = "Load the file in the server, run SAVE, and import dump.rdb instead";

/** Replays all parts in order and saves the result. Rejects with RdbError. */
export async function replay(
  parts: readonly SourcePart[],
  stagings: readonly StagingNode[],
  { listener, skipsUnsupported }: ReplayOptions = {},
): Promise<Replayed> {
  const placeholders = skipsUnsupported ? new Placeholders() : undefined;
  const replayer = new Replayer(
    stagings,
    { listener, placeholders },
    parts.reduce((sum, { file }) => sum + file.size, 0),
  );
  let truncatedBytes = 0;
  for (const part of parts) {
    try {
      truncatedBytes = part.file.size - (await replayer.load(part.file));
      if (truncatedBytes > 0 && part !== parts.at(-1)) {
        throw new RdbError(
          "AOF_BROKEN",
          "it is truncated, and it is not the last file. Copy the folder again",
        );
      }
    } catch (error) {
      if (!(error instanceof RdbError) || parts.length === 1) throw error;
      const Kind = error instanceof UnsupportedKeysError ? UnsupportedKeysError : RdbError;
      throw new Kind(error.code, `in ${part.name}, ${error.message}`, { cause: error });
    }
  }
  const unsupported = (await placeholders?.remove(stagings)) ?? new UnsupportedKeys();
  // The newest encoding of streams exists only in the format of Redis.
  const file = await temporaryFile((path) =>
    saveKeys(
      stagings.map(({ connection }) => connection),
      new ExportFile(path),
      "redis",
      "collecting the replayed keys",
      { module: loadRdbModule() },
    ),
  );
  const { modules, skippedIndexChanges } = replayer;
  return { file, truncatedBytes, modules, skippedIndexChanges, unsupported };
}

interface Observers {
  readonly listener: CommandListener | undefined;
  readonly placeholders: Placeholders | undefined;
}

class Replayer {
  readonly modules = new Set<string>();
  readonly skippedIndexChanges: string[] = [];
  readonly #stagings: readonly StagingNode[];
  /** Set if there are several staging nodes. */
  readonly #crossSlot: CrossSlot | undefined;
  readonly #listener: CommandListener | undefined;
  /** Undefined if unsupported keys are refused. */
  readonly #placeholders: Placeholders | undefined;
  readonly #slice = new TimeSlice();
  readonly #totalBytes: number;
  /** The size of the files that have been replayed. */
  #doneBytes = 0;
  #unansweredBytes = 0;
  #failure: RdbError | undefined;

  constructor(
    stagings: readonly StagingNode[],
    { listener, placeholders }: Observers,
    totalBytes: number,
  ) {
    this.#totalBytes = totalBytes;
    this.#stagings = stagings;
    this.#crossSlot = stagings.length > 1 ? new CrossSlot() : undefined;
    this.#listener = listener;
    this.#placeholders = placeholders;
  }

  /** Replays one file. Returns the offset after the last complete command or transaction. */
  async load(file: RdbFile): Promise<number> {
    const input = file.isRdb ? await this.#loadPreamble(file) : file.input();
    this.#select(0, input.position);
    const end = await this.#loadCommands(input);
    await this.#settle(input);
    this.#doneBytes += file.size;
    return end;
  }

  /** Resolves to the input after the preamble. */
  async #loadPreamble(file: RdbFile): Promise<RdbInput> {
    const yieldsEachKey = this.#listener !== undefined || this.#stagings.length > 1;
    const reader = new KeyReader(file, { module: loadRdbModule(), now: 0, yieldsEachKey });
    const parts = reader.parts();
    const { input } = reader;
    let database: number | undefined;
    let next = parts.next();
    for (; next.done !== true; next = parts.next()) {
      const part = next.value;
      const offset = input.position;
      if (part.is === "facts of a module") this.modules.add(part.module);
      if (part.is === "functions") {
        this.#send([word("FUNCTION"), word("LOAD"), word("REPLACE"), part.code], offset);
      }
      if (!("database" in part)) continue;
      if (part.database !== database) this.#select(part.database, offset);
      database = part.database;
      if (part.is === "unsupported key") {
        for (const command of this.#placeholderOf(part)) this.#send(command, offset);
        continue;
      }
      for (const some of part.is === "keys" ? [part] : commandsOf(file, input, part, 0)) {
        if ("is" in some) this.#sendRun(some, offset);
        else this.#send(some, offset);
        if (this.#slice.isOver) await this.#slice.next();
        if (this.#unansweredBytes >= BATCH_BYTES) await this.#settle(input);
      }
    }
    await reader.verify(next.value, this.#slice);
    return input;
  }

  /** Throws UnsupportedKeysError unless such keys are skipped. */
  #placeholderOf(part: Extract<FilePart, { is: "unsupported key" }>): Command[] {
    const { database, key, typeName, expiry } = part;
    if (this.#placeholders === undefined) {
      const keys = new UnsupportedKeys();
      keys.add(database, typeName, key);
      keys.refuse();
    }
    return this.#placeholders!.create(key, typeName, expiry);
  }

  #sendRun(run: KeyRun, offset: number): void {
    this.#unansweredBytes += run.requests.length;
    sendRun(this.#stagings[0]!.connection.client, run, (failed) => {
      if (failed !== undefined) this.#failure ??= failure(failed.command, offset, failed.reason);
    });
  }

  async #loadCommands(input: RdbInput): Promise<number> {
    // A transaction is replayed only if the file contains its EXEC.
    let transaction: { readonly offset: number; readonly queued: LoggedCommand[] } | undefined;
    const commands = readLoggedCommands(input);
    for (let next = commands.next(); ; next = commands.next()) {
      if (next.done === true) return transaction?.offset ?? next.value;
      const logged = next.value;
      const name = nameOf(logged.command);
      if (name === "multi" && transaction === undefined) {
        transaction = { offset: logged.offset, queued: [] };
      } else if (name === "exec" && transaction !== undefined) {
        for (const queued of transaction.queued) await this.#run(nameOf(queued.command), queued);
        transaction = undefined;
      } else if (transaction !== undefined && name !== "multi") transaction.queued.push(logged);
      else {
        const running = this.#run(name, logged);
        if (running !== undefined) await running;
      }
      if (this.#slice.isOver) await this.#slice.next();
      if (this.#unansweredBytes >= BATCH_BYTES) await this.#settle(input);
    }
  }

  /** Returns a promise if the next command must wait for it. */
  #run(name: string, { command: logged, offset }: LoggedCommand): Promise<void> | undefined {
    if (name === "multi" || name === "exec") {
      throw new RdbError(
        "AOF_BROKEN",
        `${name.toUpperCase()} at byte ${offset} is out of place. Check the file with redis-check-aof`,
      );
    }
    const change = indexChangeOf(name, logged);
    if (change !== undefined) {
      // The index may have an unsupported option, or be defined in the skipped data of a module.
      this.#send(change.command, offset, { isOptional: !change.deletesKeys });
      return undefined;
    }
    if (this.#crossSlot !== undefined && /^(eval|fcall)/.test(name)) {
      throw new RdbError(
        "AOF_UNSUPPORTED",
        `the script at byte ${offset} cannot be replayed, because the data takes more than 4 GiB. ${SAVE_INSTEAD}`,
      );
    }
    this.#placeholders?.follow(name, logged);
    if (this.#crossSlot?.spans(name, logged)) {
      return this.#crossSlot.apply(name, logged, {
        send: (command) => this.#send(command, offset),
        ask: (command) => new Promise((answered) => this.#send(command, offset, { answered })),
      });
    }
    for (const command of rewrite(name, logged)) {
      const isKnown = this.#stagings[0]!.canReplay(command === logged ? name : nameOf(command));
      if (!isKnown || createsValkeyFilter(name, command)) {
        for (const other of this.#insteadOf(name, logged, offset)) this.#send(other, offset);
      } else this.#send(command, offset);
    }
    return undefined;
  }

  /** Returns what replaces an unknown command. Throws RdbError AOF_UNKNOWN_COMMAND. */
  #insteadOf(name: string, command: Command, offset: number): Command[] {
    const typeName = command.length > 1 ? unsupportedTypeOf(name) : undefined;
    if (typeName && this.#placeholders) return this.#placeholders.create(command[1]!, typeName);
    const problem = createsValkeyFilter(name, command)
      ? "creates a Bloom filter of Valkey, which uses another hash than Ringlet. Delete the key"
      : "is a command that Ringlet cannot replay. If the key has a type that Ringlet does not have, delete it";
    throw new (typeName ? UnsupportedKeysError : RdbError)(
      "AOF_UNKNOWN_COMMAND",
      `${shown(command)} at byte ${offset} ${problem} on the server. ${SAVE_INSTEAD}`,
    );
  }

  #select(database: number, offset: number): void {
    this.#send([word("SELECT"), word(String(database))], offset);
  }

  #send(
    command: Command,
    offset: number,
    { isOptional = false, answered }: SendOptions = {},
  ): void {
    this.#listener?.(nameOf(command), command);
    this.#unansweredBytes += weightOf(command);
    const failed = (reason: string | undefined) => {
      if (reason === undefined || this.#placeholders?.explains(command, reason)) return;
      if (isOptional) this.skippedIndexChanges.push(`${shown(command)}: ${reason}`);
      else this.#failure ??= failure(command, offset, reason);
    };
    const over = (reply: RespValue) => {
      failed(replayErrorOf(command, reply));
      answered?.(reply);
    };
    for (const { connection } of this.#nodesFor(command)) {
      connection.client.send(command, over, ({ message }) =>
        over({ type: "error", text: message }),
      );
    }
  }

  /** Returns the node of a command's keys, or all nodes for a command without keys. */
  #nodesFor(command: Command): readonly StagingNode[] {
    const all = this.#stagings;
    if (all.length === 1) return all;
    const name = nameOf(command);
    const row =
      name.startsWith("ft.") && !name.startsWith("ft.sug") ? undefined : all[0]!.commandNamed(name);
    const [at] = name === "xgroup" ? [2] : row === undefined ? [] : keyIndexes(row, command);
    const key = at === undefined ? undefined : command[at];
    return key === undefined ? all : [all[keySlot(key) % all.length]!];
  }

  /** Waits for all replies. Rejects if a command has failed. */
  async #settle({ position }: RdbInput): Promise<void> {
    const { progress } = this.#stagings[0]!.connection;
    progress.count("replaying", this.#doneBytes + position, this.#totalBytes, "bytes");
    // Replies arrive in order, so all earlier commands have finished once PING is answered. A
    // command that was too long to send has already failed.
    for (const { connection } of this.#stagings) {
      await new Promise((resolve) => connection.client.send(["PING"], resolve, resolve));
    }
    this.#unansweredBytes = 0;
    if (this.#failure !== undefined) throw this.#failure;
  }
}

/**
 * Builds the error for a failed command. A server logs only successful commands, so continuing
 * after an error would give a different result.
 */
function failure(command: Command, offset: number, reason: string): RdbError {
  if (reason.startsWith("OOM")) {
    return new RdbError(
      "AOF_TOO_LARGE",
      `its data takes more memory than the replay of an append-only file can use. ${SAVE_INSTEAD}`,
    );
  }
  const advice =
    nameOf(command) === "select"
      ? "Ringlet has at most the databases 0 to 255: move the keys on the server, run SAVE, and import dump.rdb"
      : SAVE_INSTEAD;
  return new RdbError(
    "AOF_UNSUPPORTED",
    `${shown(command)} at byte ${offset} cannot be replayed: ${reason.replace(/\.$/, "")}. ${advice}`,
  );
}

/** Returns the name and the first argument of a command, for a message. */
export function shown([name, first]: Command): string {
  const text = latin1(name!.subarray(0, 64))
    .toUpperCase()
    .replace(/[^!-~]/g, "?");
  return first === undefined ? text : `${text} ${shownKey(first)}`;
}
