// Prepares an append-only file for the entropy channel. A node runs the commands of a stream with
// expiry turned on, so the stream holds the result of the file instead of its history.

import { closeSync, openSync, writeFileSync } from "node:fs";
import { latin1 } from "../../base/latin1.ts";
import type { Codec } from "../../codec/codec.ts";
import { concat } from "../../codec/concat.ts";
import { keysOf } from "../../native-snapshot/commands/command-facts.ts";
import { selecting, words } from "../../native-snapshot/commands/command-words.ts";
import { KnownKeys } from "../../native-snapshot/commands/known-keys.ts";
import { type Command, nameOf } from "../../native-snapshot/commands/read-commands.ts";
import { readFile } from "../../rdb/read-file.ts";
import { TYPE } from "../../rdb/value-types.ts";
import type { Progress } from "../progress.ts";
import { commandsOf } from "../rdb/commands-of.ts";
import type { ImportSource } from "../rdb/import-source.ts";
import { type RdbFile, temporaryFile } from "../rdb/rdb-file.ts";
import { type CommandListener, type Replayed, replay } from "./replay.ts";
import { StagingNode } from "./staging-node.ts";

/** Approximate bytes per write to the file. */
const WRITE_BYTES = 256 * 1024;

interface NamedKey {
  readonly database: number;
  /** The key as a Latin-1 string, one character per byte. */
  readonly key: string;
}

/** Returns the result of the replay as a file of commands. Rejects as replay() does. */
export async function replayAsCommands(
  source: ImportSource,
  codec: Codec,
  progress: Progress,
): Promise<Replayed> {
  // Every node and every server since Redis 7.0 reads this encoding of streams.
  const staging = new StagingNode(codec, TYPE.stream2, progress);
  try {
    const named: NamedKey[] = [];
    const known = new KnownKeys(Math.floor(Math.random() * 2 ** 32));
    let database = 0;
    const listener: CommandListener = (name, command) => {
      if (name === "select") database = Number(latin1(command[1] ?? new Uint8Array(0)));
      const range = staging.commandNamed(name)?.keys;
      for (const key of range === undefined ? [] : keysOf(command, range)) {
        if (known.add(database, key)) named.push({ database, key: latin1(key) });
      }
    };
    const replayed = await replay(source.parts, [staging], { listener });
    try {
      const commands = resultOf(replayed.file, named, staging);
      return { ...replayed, file: await temporaryFile((path) => write(path, commands, codec)) };
    } finally {
      replayed.file.close();
    }
  } finally {
    await staging.close();
  }
}

/** Yields the commands that create the keys of the result, and delete the other keys it named. */
function* resultOf(
  file: RdbFile,
  named: readonly NamedKey[],
  staging: StagingNode,
): Generator<Command> {
  const now = Date.now();
  let selected = 0;
  function* select(database: number): Generator<Command> {
    if (database !== selected) yield selecting(database);
    selected = database;
  }
  const input = file.input();
  for (const part of readFile(input)) {
    if (part.is === "functions") yield words(["FUNCTION", "LOAD", "REPLACE", part.code]);
    if (part.is === "search") {
      yield* select(part.command.database);
      yield [...part.command.words];
    }
    if (part.is !== "key") continue;
    yield* select(part.database);
    // The node empties each key before its first command.
    for (const command of commandsOf(file, input, part, now)) {
      if (nameOf(command) !== "del") yield command;
    }
  }
  for (const { database, key } of named) {
    const bytes = Buffer.from(key, "latin1");
    if (staging.hasLiveKey(database, bytes, now)) continue;
    yield* select(database);
    yield words(["DEL", bytes]);
  }
}

function write(path: string, commands: Iterable<Command>, codec: Codec): void {
  const file = openSync(path, "w", 0o600);
  try {
    let requests: Uint8Array[] = [];
    let bytes = 0;
    for (const command of commands) {
      requests.push(codec.writeRequest(command));
      bytes += requests.at(-1)!.length;
      if (bytes < WRITE_BYTES) continue;
      bytes = 0;
      writeFileSync(file, concat(requests));
      requests = [];
    }
    writeFileSync(file, concat(requests));
  } finally {
    closeSync(file);
  }
}
