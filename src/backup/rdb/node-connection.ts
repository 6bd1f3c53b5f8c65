// A client connection to a Ringlet node or a Redis server, used for imports and exports.

import type { RingletError } from "../../base/errors.ts";
import { infoFieldsOf } from "../../base/info-fields.ts";
import type { NodeConnection as Connection } from "../../client/pipelined-client.ts";
import type { RequestArgument } from "../../codec/request-writer.ts";
import { type RespValue, stringOf } from "../../codec/resp-value.ts";
import type { CommandConnection } from "../../native-snapshot/commands/pipeline.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { errorOf, itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { realTimer } from "../../runtime/web/real-time.ts";
import type { Progress } from "../progress.ts";
import { Outages, UNAVAILABLE } from "./outage.ts";

/**
 * Matches errors about the command itself. Other errors, such as BUSY, LOADING and CLUSTERDOWN,
 * report a temporary state of the node, and say nothing about what it supports.
 */
const COMMAND_ERROR = /^(ERR|NOPERM|WRONGTYPE|BUSYKEY|OOM) /;
const NO_SUCH_DATABASE =
  /^ERR (DB index is out of range|invalid DB index|SELECT is not allowed in cluster mode|Only 0th database)/;

const NOT_RUN = /^(NOPERM |ERR unknown )/;
const SILENCE_TICKS = 12;

type Request = readonly RequestArgument[];

/** The connection failed before a reply arrived. */
export class NoAnswerError extends Error {}

export interface Client extends CommandConnection, Pick<Connection, "sendWritten"> {
  readonly isClosed: boolean;
  /** Only the client of a socket has this counter, and applies `filter`. */
  readonly receivedBytes?: number;
  /** Returns the bytes that are parsed in place of received bytes, which it must not retain. */
  filter?: ((bytes: Uint8Array) => Uint8Array) | undefined;
}

/** The objects of a sharded store. */
export interface Shards {
  /** The address of the whole store, for messages. */
  readonly at: string;
  readonly nodes: readonly NodeConnection[];
  /** Resolves to the index in `nodes` that runs each command, or to the reason why none can. */
  locate(commands: readonly Command[]): Promise<(number | string)[]>;
}

export class NodeConnection {
  client: Client;
  /** The node's address, or a description such as "the staging node", for messages. */
  at: string;
  readonly progress: Progress;
  readonly outages: Outages;
  /**
   * Connects to a node that has all acknowledged writes of the lost connection. Resolves to
   * undefined if no such node is reachable at the moment.
   */
  failOver: (() => Promise<{ client: Client; at: string } | undefined>) | undefined;
  /** Called after reconnect() has replaced `client`. */
  onReconnect: (() => Promise<void>) | undefined;
  /** Set on the connection to the first shard of sharded Durable Objects. */
  shards: Shards | undefined;
  /** The number of commands that the node has run or will run. Callers that use `client` directly add theirs. */
  sent = 0;
  /** The number of those that write. Callers add all of them. */
  writes = 0;
  /** The number of calls of ask() and awaitReplies() that wait for a reply. */
  #owedReplies = 0;
  #closedBecause: string | undefined;

  constructor(client: Client, at: string, progress: Progress) {
    this.client = client;
    this.at = at;
    this.progress = progress;
    this.outages = new Outages(progress);
  }

  /**
   * Replaces a lost connection, and resolves to true if that succeeded. The new connection is in
   * database 0.
   */
  async reconnect(): Promise<boolean> {
    if (!this.client.isClosed || this.failOver === undefined) return false;
    while (await this.outages.pause(`the connection to ${this.at} was lost`)) {
      const next = await this.failOver();
      if (next === undefined) continue;
      this.client = next.client;
      this.at = next.at;
      this.progress.note(`continuing through ${next.at}`);
      // If this connection is lost too, the caller's next command fails.
      await this.onReconnect?.().catch(() => {});
      return true;
    }
    return false;
  }

  /**
   * Sends a command and resolves to its reply, which may be an error reply. Rejects with
   * NoAnswerError if no reply arrives.
   */
  ask(...command: Request): Promise<RespValue> {
    return new Promise((resolve, reject) => {
      const answered = (reply: RespValue) => {
        this.#owedReplies--;
        if (NOT_RUN.test(errorOf(reply) ?? "")) this.sent--;
        resolve(reply);
      };
      const failed = ({ message }: RingletError) => {
        this.#owedReplies--;
        reject(new NoAnswerError(`${this.at} does not answer: ${this.#closedBecause ?? message}`));
      };
      this.sent++;
      this.#owedReplies++;
      this.client.send(command, answered, failed);
    });
  }

  /** Waits for commands that were sent directly to `client`, so that limitSilence() covers them. */
  async awaitReplies(answered: Promise<void>): Promise<void> {
    this.#owedReplies++;
    await answered.finally(() => this.#owedReplies--);
  }

  /** Closes the connection if it owes a reply and stays silent. Returns a function that ends the watch. */
  limitSilence(): () => void {
    let [received, ticks] = [this.client.receivedBytes, 0];
    // Ticks are counted, so that a pause of this process does not look like silence.
    const tick = () => {
      const { receivedBytes } = this.client;
      const isSilent = receivedBytes !== undefined && receivedBytes === received;
      received = receivedBytes;
      ticks = isSilent && this.#owedReplies > 0 ? ticks + 1 : 0;
      if (ticks < SILENCE_TICKS) return;
      this.#closedBecause = `it has sent nothing for ${this.maxSilenceMs / 1000} seconds; nothing was written. Check the node and its backend, and run the command again`;
      this.close();
    };
    const timer = realTimer(this.maxSilenceMs / SILENCE_TICKS, tick, true);
    return () => timer.cancel();
  }

  /** How long limitSilence() waits, in ms. */
  get maxSilenceMs(): number {
    return 60_000;
  }

  /**
   * Sends a command that must succeed and is safe to repeat. It is repeated while the cluster is
   * unavailable. Rejects with RdbError RDB_REFUSED for an error reply.
   */
  require(...command: Request): Promise<RespValue> {
    return this.allowing(undefined, ...command);
  }

  /** Like require(), but resolves to the error reply if the node does not run such a command. */
  probe(...command: Request): Promise<RespValue> {
    return this.allowing(COMMAND_ERROR, ...command);
  }

  /** Like require(), but resolves to an error reply that matches `expected`. */
  async allowing(expected: RegExp | undefined, ...command: Request): Promise<RespValue> {
    let reply = await this.ask(...command);
    let error = errorOf(reply);
    while (error !== undefined && UNAVAILABLE.test(error) && (await this.outages.pause(error))) {
      reply = await this.ask(...command);
      error = errorOf(reply);
      if (error === undefined) this.outages.end();
    }
    if (error === undefined || expected?.test(error)) return reply;
    const advice = error.startsWith("NOPERM")
      ? 'Use the password, a ticket with "admin": true, or a user with that permission'
      : "Run the command again when the cause is fixed";
    throw new RdbError(
      "RDB_REFUSED",
      `${this.at} refused ${command[0]}: ${error.replace(/\.$/, "")}; nothing was written. ${advice}`,
      { cause: error },
    );
  }

  /** Selects a database. Returns false if it does not exist. Every node has database 0. */
  async trySelect(database: number): Promise<boolean> {
    const expected = database === 0 ? undefined : NO_SUCH_DATABASE;
    return errorOf(await this.allowing(expected, "SELECT", database)) === undefined;
  }

  /** Returns the fields of a section of INFO, or no fields if INFO is disabled or forbidden. */
  async info(section: string): Promise<Map<string, string>> {
    return infoFieldsOf(stringOf(await this.probe("INFO", section)));
  }

  /** Returns the value of a setting, or "" if it is unknown or CONFIG is disabled or forbidden. */
  async setting(name: string): Promise<string> {
    const reply = await this.probe("CONFIG", "GET", name);
    // A connection inside the process uses RESP3.
    return stringOf(reply.type === "map" ? reply.entries[0]?.[1] : itemsOf(reply)[1]);
  }

  /** Resolves to true for a node in proxy mode, which passes INFO to its backend. */
  async hasBackend(): Promise<boolean> {
    const allocator = (await this.info("memory")).get("mem_allocator");
    if (allocator === undefined || allocator === "ringlet") return false;
    return errorOf(await this.probe("RINGLET", "MEMBERS")) === undefined;
  }

  /** Resolves to true for a Durable Object, which has options instead of flags. */
  async isObject(): Promise<boolean> {
    return (await this.info("server")).get("os") === "Workers";
  }

  /** Resolves to true for standalone Durable Objects. Regions and ring members have no shards. */
  async canHaveShards(): Promise<boolean> {
    return (await this.isObject()) && (await this.info("ring")).get("ring_enabled") !== "1";
  }

  close(): void {
    this.client.hangUp();
  }
}
