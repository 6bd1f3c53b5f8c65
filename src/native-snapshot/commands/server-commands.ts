// Produces a snapshot of a Redis backend as commands. Keys are read one after another, so the
// snapshot is not a single point in time. Each key is read in one transaction with its expiries.

import type { Backend } from "../../backend/backend.ts";
import { collect } from "../../backend/collect.ts";
import type { BackendConnection, SendOptions } from "../../backend/connection.ts";
import { BackendError } from "../../backend/failure.ts";
import type { Runtime } from "../../base/runtime.ts";
import { concat } from "../../codec/concat.ts";
import type { RequestArgument } from "../../codec/request-writer.ts";
import { type RespValue, stringOf } from "../../codec/resp-value.ts";
import { openPayload } from "../../rdb/payload.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { kindOf } from "../../rdb/value-types.ts";
import { cappedExpiry } from "../../store/far-expiry.ts";
import { typeNamed } from "../../store/types/registry.ts";
import { EntropyError } from "../entropy-error.ts";
import { inStreams, type Unit } from "../in-streams.ts";
import type { SnapshotRequest, StreamBytes, StreamSource } from "../snapshot.ts";
import type { Staging } from "../staged-bytes.ts";
import { nextTurn } from "../turns.ts";
import { CommandUnits } from "./command-units.ts";
import type { Command } from "./read-commands.ts";
import { bytesOf, errorOf, integerOf, itemsOf, numberOf } from "./reply-values.ts";
import { commandsOfDump, commandsOfValue, readingOf } from "./value-commands.ts";

export interface ServerCommandsParts {
  readonly backend: Backend;
  readonly runtime: Runtime;
  readonly staging: Staging;
  /**
   * True if the backend belongs to a ring. Only database 0 then has user data, and the ring stores
   * its metadata in others.
   */
  readonly isInRing: boolean;
}

/** The COUNT of each SCAN. */
const SCAN_COUNT = 256;
/** Approximate bytes of values per read, unless a single value is larger. */
const VALUES_BYTES = 4 * 1024 * 1024;
/** Maximum number of attempts to read a key whose type keeps changing. */
const MAX_READINGS = 10;
/** A value that takes more commands than DEL, one addition and its expiry is sent in parts. */
const WHOLE_COMMANDS = 3;
/** The number of batches of about 250 elements after which clients may run. */
const TURN_BATCHES = 8;

export class ServerCommands implements StreamSource {
  readonly #parts: ServerCommandsParts;

  constructor(parts: ServerCommandsParts) {
    this.#parts = parts;
  }

  streams(maxBytes: number, request: SnapshotRequest = {}): AsyncIterable<StreamBytes> {
    const units = new CommandUnits(request);
    return inStreams(this.#units(units), maxBytes, this.#parts.staging, units.empty);
  }

  async *#units(units: CommandUnits): AsyncGenerator<Unit> {
    const { backend, runtime, isInRing } = this.#parts;
    const { connection } = await backend.open(2, 0);
    const reading = new Reading(connection, backend.codec);
    try {
      for (const database of isInRing ? [0] : await reading.databases()) {
        if (database !== 0) await reading.ask([["SELECT", database]]);
        for (let cursor = "0"; ;) {
          const [scan] = await reading.ask([["SCAN", cursor, "COUNT", SCAN_COUNT]]);
          const [next, keys] = itemsOf(scan);
          for await (const { key, batches } of reading.keys(itemsOf(keys).map(bytesOf))) {
            const whole = Array.isArray(batches) ? batches.flat() : undefined;
            if (whole !== undefined && whole.length <= WHOLE_COMMANDS)
              yield* units.commands(database, whole);
            else yield* units.value({ database, key, time: 0 }, inTurns(batches, runtime));
            units.endGroup();
          }
          cursor = stringOf(next);
          if (cursor === "0") break;
        }
      }
    } finally {
      connection.close(new BackendError("BACKEND_LOST", "the snapshot is over"));
    }
  }
}

async function* inTurns<T>(batches: Iterable<T>, runtime: Runtime): AsyncGenerator<T> {
  let count = 0;
  for (const batch of batches) {
    yield batch;
    if (++count % TURN_BATCHES === 0) await nextTurn(runtime);
  }
}

interface KeyCommands {
  readonly key: Uint8Array;
  readonly batches: Iterable<readonly Command[]>;
}

/** The commands that a backend has and permits. */
interface Abilities {
  readonly hasExpiryTime: boolean;
  readonly hasFieldExpiry: boolean;
  /** Becomes false if the backend's payloads have an unknown format. */
  hasDump: boolean;
}

interface FoundKey {
  readonly key: Uint8Array;
  readonly type: string;
  readonly bytes: number;
}

/** Reads keys from the backend over one connection. */
class Reading {
  readonly #connection: BackendConnection;
  readonly #codec: Backend["codec"];
  #abilities: Abilities | undefined;

  constructor(connection: BackendConnection, codec: Backend["codec"]) {
    this.#connection = connection;
    this.#codec = codec;
  }

  /**
   * Sends requests and resolves to their replies. Rejects with BackendError, or with EntropyError
   * ENTROPY_SOURCE for an error reply.
   */
  async ask(
    requests: readonly (readonly RequestArgument[])[],
    options?: SendOptions,
  ): Promise<readonly RespValue[]> {
    const values = await this.#ask(requests, options);
    const error = values.map(errorOf).find((text) => text !== undefined);
    if (error === undefined) return values;
    throw new EntropyError(
      "ENTROPY_SOURCE",
      `the backend refused to return its data: ${error}; the receiver keeps what it had`,
    );
  }

  /** Returns the numbers of the databases that have keys. */
  async databases(): Promise<number[]> {
    const [info] = await this.ask([["INFO", "keyspace"]]);
    return [...stringOf(info).matchAll(/^db(\d+):/gm)].map(([, number]) => Number(number));
  }

  /**
   * Yields the commands that recreate each key, one key at a time. Keys that no longer exist are
   * skipped.
   */
  async *keys(keys: readonly Uint8Array[]): AsyncGenerator<KeyCommands> {
    let left = keys;
    for (let readings = 0; left.length > 0; readings++) {
      if (readings === MAX_READINGS) {
        throw new EntropyError(
          "ENTROPY_SOURCE",
          `a key in the backend keeps changing its type; the receiver keeps what it had: send the snapshot again`,
        );
      }
      const changed: Uint8Array[] = [];
      for (const group of groupsOf(await this.#look(left))) yield* this.#read(group, changed);
      left = changed;
    }
  }

  async #look(keys: readonly Uint8Array[]): Promise<FoundKey[]> {
    const values = await this.#ask(
      keys.flatMap((key) => [
        ["TYPE", key],
        ["MEMORY", "USAGE", key, "SAMPLES", 1],
      ]),
    );
    return keys.flatMap((key, i) => {
      const type = stringOf(values[2 * i]);
      // If the backend does not report a size, it counts as 0 and the key is read together with
      // others.
      return type === "none" ? [] : [{ key, type, bytes: numberOf(values[2 * i + 1]) }];
    });
  }

  /**
   * Reads the values and expiries of a group of keys atomically. Keys whose type has changed are
   * added to `changed`.
   */
  async *#read(group: readonly FoundKey[], changed: Uint8Array[]): AsyncGenerator<KeyCommands> {
    this.#abilities ??= await this.#probe();
    const abilities = this.#abilities;
    const { hasExpiryTime, hasFieldExpiry } = abilities;
    // Only DUMP returns fields with their expiries. A large value is also decoded in steps from it.
    const dumps = group.map(
      ({ type, bytes }) =>
        abilities.hasDump &&
        typeNamed(type)?.items !== undefined &&
        (bytes > VALUES_BYTES || (type === "hash" && hasFieldExpiry)),
    );
    // A backend can need longer than the request timeout to serialize a large value.
    const isLarge = group.some(({ bytes }) => bytes > VALUES_BYTES);
    const replies = await this.ask(
      [
        ["MULTI"],
        ...group.flatMap(({ key, type }, i) => [
          ["TYPE", key],
          ...(hasExpiryTime ? [["PEXPIRETIME", key]] : [["TIME"], ["PTTL", key]]),
          dumps[i] ? ["DUMP", key] : readingOf(type, key),
        ]),
        ["EXEC"],
      ],
      { forEver: isLarge },
    );
    const items = itemsOf(replies.at(-1))[Symbol.iterator]();
    const next = () => items.next().value!;
    for (const [i, { key, type }] of group.entries()) {
      const found = stringOf(next());
      const from = hasExpiryTime ? 0n : millisecondsOf(next());
      const time = integerOf(next());
      const value = next();
      if (found === "none") continue;
      const expiry = time < 0n ? 0n : cappedExpiry(from + time);
      if (found !== type || errorOf(value) !== undefined) changed.push(key);
      else if (dumps[i]) {
        const body = readableBody(bytesOf(value));
        if (body !== undefined) {
          const batches = commandsOfDump(type, key, body, expiry);
          yield { key, batches: body.length > SMALL_DUMP_BYTES ? batches : [...batches] };
        } else {
          abilities.hasDump = false;
          changed.push(key);
        }
      } else {
        const asksFields = type === "hash" && hasFieldExpiry;
        const expiries = asksFields ? await this.#fieldExpiries(key, value) : undefined;
        const commands = commandsOfValue(type, key, value, expiry, expiries);
        if (commands.length > 0) yield { key, batches: [commands] };
      }
    }
  }

  async #probe(): Promise<Abilities> {
    const key = "ringlet:snapshot:probe";
    const [expiryTime, fieldExpiry, dump] = await this.#ask([
      ["PEXPIRETIME", key],
      ["COMMAND", "INFO", "HPEXPIRETIME"],
      ["DUMP", key],
    ]);
    return {
      hasExpiryTime: errorOf(expiryTime) === undefined,
      hasFieldExpiry: itemsOf(itemsOf(fieldExpiry)[0]).length > 0,
      hasDump: errorOf(dump) === undefined,
    };
  }

  /** Returns the expiry of each field of a hash, or 0, for a backend without a usable DUMP. */
  async #fieldExpiries(key: Uint8Array, hash: RespValue): Promise<number[]> {
    const fields = itemsOf(hash).flatMap((item, i) => (i % 2 === 0 ? [bytesOf(item)] : []));
    const [times] = await this.#ask([["HPEXPIRETIME", key, "FIELDS", fields.length, ...fields]]);
    return itemsOf(times).map((time) => Math.max(0, numberOf(time)));
  }

  async #ask(
    requests: readonly (readonly RequestArgument[])[],
    options?: SendOptions,
  ): Promise<readonly RespValue[]> {
    const bytes = concat(requests.map((request) => this.#codec.writeRequest(request)));
    const replies = await collect(
      this.#connection,
      requests.length,
      bytes,
      () => undefined,
      options,
    );
    return this.#codec.parseReplies(replies).values;
  }
}

/** A payload up to this size is decoded in one step. */
const SMALL_DUMP_BYTES = 4096;

/** Returns the value in a DUMP payload, or undefined if its version or its encoding is unknown. */
function readableBody(bytes: Uint8Array): Uint8Array | undefined {
  const payload = openPayload(bytes);
  try {
    return payload && kindOf(payload.body[0]!, payload.version) && payload.body;
  } catch (error) {
    if (error instanceof RdbError) return undefined;
    throw error;
  }
}

/** Converts the reply of TIME. */
function millisecondsOf(time: RespValue): bigint {
  const [seconds = 0n, microseconds = 0n] = itemsOf(time).map((part) => BigInt(stringOf(part)));
  return seconds * 1000n + microseconds / 1000n;
}

/** Splits keys into groups of about VALUES_BYTES. */
function* groupsOf(keys: readonly FoundKey[]): Generator<readonly FoundKey[]> {
  let group: FoundKey[] = [];
  let bytes = 0;
  for (const key of keys) {
    if (group.length > 0 && bytes + key.bytes > VALUES_BYTES) {
      yield group;
      group = [];
      bytes = 0;
    }
    group.push(key);
    bytes += key.bytes;
  }
  if (group.length > 0) yield group;
}
