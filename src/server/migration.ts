// Implements MIGRATE. A key is deleted locally only after the target has acknowledged it. Other
// clients keep running during the transfer, so a key that is modified meanwhile is sent again.

import { afterTimeout, type TimeoutRuntime } from "../base/application-time.ts";
import type { RingletError } from "../base/errors.ts";
import type { HostPort } from "../base/host-port.ts";
import type { Runtime } from "../base/runtime.ts";
import { quotedText } from "../base/shown-text.ts";
import { decodeUtf8 } from "../base/utf8.ts";
import type { NodeConnection } from "../client/pipelined-client.ts";
import { StreamClient } from "../client/stream-client.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import type { RequestArgument } from "../codec/request-writer.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { errorOf, integerOf, numberOf } from "../native-snapshot/commands/reply-values.ts";
import { cappedExpiry } from "../store/far-expiry.ts";
import type { Transport } from "../transport/transport.ts";

export interface Migration {
  readonly to: HostPort;
  readonly toDatabase: number;
  readonly timeoutMs: number;
  /** The source database on this node. */
  readonly database: number;
  readonly keys: readonly Uint8Array[];
  readonly copies: boolean;
  readonly replaces: boolean;
  /** The arguments for AUTH. Empty if the target needs no password. */
  readonly password: readonly Uint8Array[];
}

/** Resolves to the reply text: a simple string, or an error that starts with its code. */
export type Migrate = (migration: Migration) => Promise<string>;

export interface MigrationParts {
  readonly runtime: Pick<Runtime, "after" | "now" | "application">;
  readonly codec: ClientCodec;
  readonly dial: Transport["dial"];
  /** Opens a client connection to this node. */
  readonly connect: (database: number) => NodeConnection;
}

/**
 * The number of keys per batch, and the maximum number of attempts for a key that keeps changing.
 */
const BATCH_KEYS = 32;
const MAX_ATTEMPTS = 10;

/** Thrown when the target rejects AUTH or SELECT. */
class Refusal extends Error {}

/** Thrown when this node cannot read or delete a key, for example in a ring without a quorum. */
class OwnFailure extends Error {}

export async function migrate(parts: MigrationParts, migration: Migration): Promise<string> {
  const { to, timeoutMs, toDatabase, password, keys } = migration;
  const own = new Requester(
    parts.runtime,
    parts.connect(migration.database),
    Number.POSITIVE_INFINITY,
  );
  const stream = parts.dial(to, timeoutMs);
  let isDialled = false;
  stream.then(
    () => {
      isDialled = true;
    },
    () => {},
  );
  const target = new Requester(parts.runtime, new StreamClient(parts.codec, stream), timeoutMs);
  try {
    const there = await Promise.all(keys.map((key) => askOwn(own, "EXISTS", key)));
    const found = keys.filter((_, at) => numberOf(there[at]!) > 0);
    if (found.length === 0) return "NOKEY";
    if (password.length > 0) required(await target.ask("AUTH", ...password));
    required(await target.ask("SELECT", toDatabase));
    let refusal: string | undefined;
    for (let at = 0; at < found.length; at += BATCH_KEYS) {
      const error = await moveSome(parts, own, target, found.slice(at, at + BATCH_KEYS), migration);
      refusal ??= error;
    }
    return refusal === undefined ? "OK" : targetError(refusal);
  } catch (error) {
    if (error instanceof OwnFailure) return error.message;
    if (error instanceof Refusal) return targetError(error.message);
    return isDialled
      ? "IOERR error or timeout reading to target instance"
      : "IOERR error or timeout connecting to the client";
  } finally {
    own.close();
    target.close();
  }
}

const targetError = (text: string) => `ERR Target instance replied with error: ${text}`;

/**
 * Moves a batch of keys. Resolves to the first error, if any. A rejected key stays on this node.
 */
async function moveSome(
  parts: MigrationParts,
  own: Requester,
  target: Requester,
  keys: readonly Uint8Array[],
  { copies, replaces }: Migration,
): Promise<string | undefined> {
  let refusal: string | undefined;
  // Each key needs its own transaction, because keys in a ring have different owners.
  await Promise.all(
    keys.map(async (key) => {
      const error = await own.exclusive(() => moveKey(parts, own, target, key, copies, replaces));
      refusal ??= error;
    }),
  );
  return refusal;
}

async function moveKey(
  { runtime }: MigrationParts,
  own: Requester,
  target: Requester,
  key: Uint8Array,
  copies: boolean,
  replaces: boolean,
): Promise<string | undefined> {
  for (let round = 0; round < MAX_ATTEMPTS; round++) {
    if (!copies) await askOwn(own, "WATCH", key);
    const [value, ttl] = await Promise.all([askOwn(own, "DUMP", key), askOwn(own, "PTTL", key)]);
    // The key was deleted in the meantime.
    if (value.type !== "bulk") {
      await own.ask("UNWATCH");
      return undefined;
    }
    const [time, ...form] = expiryArguments(integerOf(ttl), runtime.now());
    const options = replaces || round > 0 ? ["REPLACE"] : [];
    const error = errorOf(await target.ask("RESTORE", key, time, value.bytes, ...form, ...options));
    if (error !== undefined || copies) {
      if (!copies) await own.ask("UNWATCH");
      return error;
    }
    const replies = await Promise.all([own.ask("MULTI"), own.ask("DEL", key), askOwn(own, "EXEC")]);
    if (replies.at(-1)!.type === "array") return undefined;
  }
  return `${quotedText(decodeUtf8(key))} kept changing during the transfer: it now exists on both the target and this node`;
}

/**
 * Returns the time for RESTORE, followed by its option if it needs one. A time to live is
 * independent of the target's clock, but near the maximum it overflows when the target adds it to
 * the current time, and Redis then drops the key.
 */
function expiryArguments(ttl: bigint, now: number): [time: string, ...options: string[]] {
  if (ttl <= Number.MAX_SAFE_INTEGER) return [String(ttl < 0n ? 0n : ttl)];
  return [String(cappedExpiry(BigInt(Math.floor(now)) + ttl)), "ABSTTL"];
}

/** Sends commands over one connection, with a timeout. */
class Requester {
  readonly #runtime: TimeoutRuntime;
  readonly #connection: Pick<NodeConnection, "send" | "hangUp">;
  readonly #timeoutMs: number;
  #last: Promise<unknown> = Promise.resolve();

  constructor(
    runtime: TimeoutRuntime,
    connection: Pick<NodeConnection, "send" | "hangUp">,
    timeoutMs: number,
  ) {
    this.#runtime = runtime;
    this.#connection = connection;
    this.#timeoutMs = timeoutMs;
  }

  /** Resolves to the reply, which may be an error reply. Rejects on timeout. */
  ask(...command: readonly RequestArgument[]): Promise<RespValue> {
    return new Promise((resolve, reject) => {
      const isEndless = this.#timeoutMs === Number.POSITIVE_INFINITY;
      const timer = isEndless
        ? undefined
        : afterTimeout(this.#runtime, this.#timeoutMs, () => reject(new Error("timeout")));
      const over = (settle: () => void) => {
        timer?.cancel();
        settle();
      };
      this.#connection.send(
        command,
        (reply) => over(() => resolve(reply)),
        (error: RingletError) => over(() => reject(error)),
      );
    });
  }

  /**
   * Runs `work` after all earlier work. A connection can WATCH keys for only one transaction at a
   * time.
   */
  exclusive<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#last.then(work);
    this.#last = done.catch(() => {});
    return done;
  }

  close(): void {
    this.#connection.hangUp();
  }
}

/** Runs a command on this node. Throws OwnFailure if the reply is an error. */
async function askOwn(own: Requester, ...command: readonly RequestArgument[]): Promise<RespValue> {
  const reply = await own.ask(...command);
  const error = errorOf(reply);
  if (error !== undefined) throw new OwnFailure(error);
  return reply;
}

function required(reply: RespValue): void {
  const error = errorOf(reply);
  if (error !== undefined) throw new Refusal(error);
}
