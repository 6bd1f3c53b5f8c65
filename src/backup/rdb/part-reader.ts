// Reads large values for an export with DUMPPART, and checks that no part is missing.

import { shownKey } from "../../base/shown-key.ts";
import { type RespValue, stringOf } from "../../codec/resp-value.ts";
import {
  bytesOf,
  errorOf,
  itemsOf,
  numberOf,
} from "../../native-snapshot/commands/reply-values.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import type { ExportTarget } from "./for-server.ts";
import type { NodeConnection } from "./node-connection.ts";
import { Outages } from "./outage.ts";

export interface ValuePart {
  /** The next bytes of the value, as in a DUMP payload. */
  readonly bytes: Uint8Array;
  readonly first: FirstMark | undefined;
  readonly last: LastMark | undefined;
}

export interface FirstMark {
  /** In ms since the epoch, or 0 for no expiry. */
  readonly expiry: bigint;
  readonly version: number;
  /** The items of the option POSITION. See rdb/value-position.ts. */
  readonly position?: readonly RespValue[];
}

export interface LastMark {
  /** The logical digest of the frozen value. A backend has none. */
  readonly digest: bigint | undefined;
  /** The RDB version that the value needs, if the first part does not have it. */
  readonly version?: number;
  /** See MisreadStreams. */
  readonly isMisread: boolean;
}

/** With "cancelled", the parts of the key so far are void. Its first part may follow again. */
export interface PartOfKey {
  readonly key: Uint8Array;
  readonly part: ValuePart | "cancelled";
}

/** A value is lost if its member fails, or needs the memory, which happens only once. */
const ATTEMPTS = 5;
/** The most values that are frozen at once. Two exports stay within the limit of a node. */
const MAX_OPEN_KEYS = 8;
/** Matches the errors of other servers, of clusters before their format switch, and of ACL rules. */
const UNSUPPORTED = /^(ERR|NOPERM) /;
/** The node cannot hold a copy of the value beside those of other cursors. */
const NO_BUDGET = /\(in-flight-budget\)/;
const LOST = /^LOST /;

export class PartReader {
  /** The error with which the node has refused DUMPPART, if it has. */
  refusal: string | undefined;
  readonly #node: NodeConnection;
  readonly #options: readonly string[];
  /** Waits longer than an abandoned cursor lives. After one wait in vain, it waits no more. */
  readonly #shortage: Outages;
  /** The number of keys to ask for at once, which grows while values have a single part. */
  #openKeys = 1;

  constructor(node: NodeConnection, target: ExportTarget | undefined, withPositions = false) {
    this.#node = node;
    this.#options = [target === "redis" ? ["REDIS"] : [], withPositions ? ["POSITION"] : []].flat();
    this.#shortage = new Outages(node.progress, "memory for a large value");
  }

  /** Yields the parts of the keys that still exist. Returns the keys that the node has refused. */
  async *read(keys: readonly Uint8Array[]): AsyncGenerator<PartOfKey[], Uint8Array[]> {
    const unread = [...keys];
    const refused: Uint8Array[] = [];
    while (unread.length > 0 && refused.length === 0) {
      const some = unread.splice(0, this.#openKeys);
      const replies = await Promise.all(some.map((key) => this.#ask(UNSUPPORTED, key, "0", 0)));
      this.#openKeys = Math.min(MAX_OPEN_KEYS, 2 * this.#openKeys);
      for (const [at, key] of some.entries()) {
        if (some.length > 1 && lacksBudget(replies[at]!)) {
          unread.unshift(key);
          this.#openKeys = 1;
          continue;
        }
        const error = yield* this.#readValue(key, replies[at]!);
        if (error === undefined) continue;
        refused.push(key);
        this.refusal = error;
      }
    }
    return refused.concat(unread);
  }

  /** Returns the error if the node refuses to read the value in parts. */
  async *#readValue(
    key: Uint8Array,
    firstReply: RespValue,
  ): AsyncGenerator<PartOfKey[], string | undefined> {
    let reply = await this.#awaitBudget(key, firstReply);
    for (let attempt = 1; reply.type === "array"; attempt++) {
      const error = yield* this.#readParts(key, reply);
      if (error === undefined) return undefined;
      if (attempt === ATTEMPTS) {
        throw new RdbError(
          "RDB_REFUSED",
          `the reading of the large key ${shownKey(key)} was interrupted ${ATTEMPTS} times (${error}); nothing was written. Run the command again when the cluster is stable`,
        );
      }
      yield [{ key, part: "cancelled" }];
      reply = await this.#awaitBudget(key, await this.#ask(NO_BUDGET, key, "0", 0));
    }
    return errorOf(reply);
  }

  /** Asks for the first part again while other cursors hold the memory, because DUMP has no digest. */
  async #awaitBudget(key: Uint8Array, firstReply: RespValue): Promise<RespValue> {
    let reply = firstReply;
    while (lacksBudget(reply) && (await this.#shortage.pause(errorOf(reply)!))) {
      reply = await this.#ask(UNSUPPORTED, key, "0", 0);
      if (!lacksBudget(reply)) this.#shortage.end();
    }
    return reply;
  }

  /** Returns the error if the node no longer holds the value. */
  async *#readParts(
    key: Uint8Array,
    firstReply: RespValue,
  ): AsyncGenerator<PartOfKey[], string | undefined> {
    let length = 0;
    for (let [reply, index] = [firstReply, 0]; ; index++) {
      if (reply.type === "error") return errorOf(reply);
      const [cursor, told, data, firstMark, lastMark] = itemsOf(reply);
      const [expiry, version, ...position] = itemsOf(firstMark);
      const [parts, total, digest, isMisread] = itemsOf(lastMark);
      const isLast = stringOf(cursor) === "0";
      const isInOrder = numberOf(told) === index && (expiry !== undefined) === (index === 0);
      if (!isInOrder || data?.type !== "bulk") throw missingPart(key);
      length += data.bytes.length;
      if (isLast && (numberOf(parts) !== index + 1 || numberOf(total) !== length)) {
        throw missingPart(key);
      }
      const first = expiry && {
        expiry: BigInt(stringOf(expiry)),
        version: numberOf(version),
        position,
      };
      const last = isLast
        ? { digest: BigInt(stringOf(digest)), isMisread: numberOf(isMisread) === 1 }
        : undefined;
      yield [{ key, part: { bytes: bytesOf(data), first, last } }];
      if (isLast) return undefined;
      this.#openKeys = 1;
      reply = await this.#ask(LOST, key, stringOf(cursor), index + 1);
    }
  }

  #ask(expected: RegExp | undefined, key: Uint8Array, cursor: string, index: number) {
    return this.#node.allowing(expected, "DUMPPART", key, cursor, index, ...this.#options);
  }
}

const lacksBudget = (reply: RespValue) => NO_BUDGET.test(errorOf(reply) ?? "");

const missingPart = (key: Uint8Array) =>
  new RdbError(
    "RDB_BROKEN",
    `a part of the large key ${shownKey(key)} is missing in the replies of the node; nothing was written. Run the command again, and report the fault if it remains`,
  );
