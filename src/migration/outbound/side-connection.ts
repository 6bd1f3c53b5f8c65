// A connection to the source or the target of an outbound migration. Its errors name the side, and
// separate outages from refusals.

import { MigrationError, shortClause } from "../../backup/migration-errors.ts";
import { joinMigration } from "../../backup/migration-marker.ts";
import type { Progress } from "../../backup/progress.ts";
import { type Client, NodeConnection } from "../../backup/rdb/node-connection.ts";
import { messageOf } from "../../base/errors.ts";
import type { HostPort } from "../../base/host-port.ts";
import { replyError } from "../../client/plain-reply.ts";
import type { StreamClient } from "../../client/stream-client.ts";
import type { RequestArgument } from "../../codec/request-writer.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { errorOf } from "../../native-snapshot/commands/reply-values.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { isTemporary } from "../replication/target-writer.ts";

export type SideName = "source" | "target";
export type Request = readonly RequestArgument[];
type PushClient = Client & Pick<StreamClient, "listen">;

/** The address and the credentials that the user has given for a side. */
export interface Endpoint {
  readonly name: SideName;
  /** The address, for messages. */
  readonly at: string;
  readonly progress: Progress;
  /** Connects and authenticates, with `address` at another node of the same cluster. */
  dial(address?: HostPort): Promise<{ readonly client: PushClient; readonly at: string }>;
}

/** A side does not answer, or cannot serve its keys at the moment. A new connection may succeed. */
export class Unavailable extends Error {
  readonly side: SideName;

  constructor(side: SideName, message: string, options?: ErrorOptions) {
    super(message, options);
    this.side = side;
  }
}

/** A node of a Redis Cluster answers, but a slot is moving or has moved. */
export class Redirected extends Unavailable {}

const TARGET_RULES = "~* +@read +@write +@connection +info";

const OK: RespValue = { type: "simple", text: "OK" };
/** A command is repeated for this long during an election, before another member is tried. */
const ELECTION_MS = 10_000;
/** The target gets more time, because it may be restoring a large value. */
const SILENCE_MS: Readonly<Record<SideName, number>> = { source: 15_000, target: 30_000 };
/** Matches the errors of a Redis server during a failover or a resharding. */
const ELSEWHERE = /^(MOVED|ASK|READONLY|NOREPLICAS) /;

/** Returns true if an error reply reports an outage, and says nothing about the command. */
export const isOutage = (error: string): boolean =>
  ELSEWHERE.test(error) || isTemporary(replyError(error));

/** All methods reject with Unavailable, or with MigrationError for a refused command. */
export class SideConnection extends NodeConnection {
  declare client: PushClient;
  readonly side: SideName;
  readonly #endWatch: () => void;
  #hasLeftDatabase0 = false;

  private constructor(client: PushClient, at: string, { name, progress }: Endpoint) {
    super(client, at, progress);
    this.side = name;
    this.outages.maxMs = ELECTION_MS;
    this.#endWatch = this.limitSilence();
  }

  static async open(endpoint: Endpoint, address?: HostPort): Promise<SideConnection> {
    const { client, at } = await endpoint.dial(address).catch((cause: unknown) => {
      const reason = messageOf(cause).replace(/^the node at/, `the ${endpoint.name} at`);
      throw new Unavailable(endpoint.name, reason, { cause });
    });
    const node = new SideConnection(client, at, endpoint);
    // Each read must see all acknowledged writes. Redis and Valkey refuse the command.
    const level = node.ask("RINGLET", "CONSISTENCY", "dc_quorum", "dc_quorum");
    await Promise.all([level, node.side === "target" && joinMigration(node)]).catch((error) => {
      node.close();
      throw error;
    });
    return node;
  }

  override get maxSilenceMs(): number {
    return SILENCE_MS[this.side];
  }

  override ask(...command: Request): Promise<RespValue> {
    const reply = super.ask(...command).catch((cause: unknown) => {
      throw this.lost(cause);
    });
    return command[0] === "SELECT" ? reply.then((one) => this.#selected(command[1], one)) : reply;
  }

  /** A server or user with only database 0 may have no SELECT at all. */
  #selected(database: RequestArgument | undefined, reply: RespValue): RespValue {
    const error = errorOf(reply);
    if (error === undefined) this.#hasLeftDatabase0 ||= database !== 0;
    const isNeedless = database === 0 && !this.#hasLeftDatabase0;
    return isNeedless && error !== undefined && !isOutage(error) ? OK : reply;
  }

  /** On the target, every refusal counts, because services and ACL rules have their own texts. */
  override async trySelect(database: number): Promise<boolean> {
    if (this.side === "source") return super.trySelect(database);
    const error = errorOf(await this.allowing(/^/, "SELECT", database));
    if (error !== undefined && isOutage(error)) throw this.failure(["SELECT"], error);
    return error === undefined;
  }

  override allowing(expected: RegExp | undefined, ...command: Request): Promise<RespValue> {
    return super.allowing(expected, ...command).catch((error: unknown) => {
      const isReply = error instanceof RdbError && typeof error.cause === "string";
      throw isReply ? this.failure(command, error.cause as string) : error;
    });
  }

  /** Sends commands that depend on their order, and therefore repeats none of them. */
  async pipeline(commands: readonly Request[], expected?: RegExp): Promise<RespValue[]> {
    const replies = await Promise.all(commands.map((command) => this.ask(...command)));
    for (const [at, error] of replies.map(errorOf).entries()) {
      if (error !== undefined && !expected?.test(error)) throw this.failure(commands[at]!, error);
    }
    return replies;
  }

  /** Returns the error for a connection that has closed. */
  lost(cause?: unknown): Unavailable {
    return new Unavailable(this.side, `the ${this.side} at ${this.at} does not answer`, { cause });
  }

  /** Returns the error for an error reply. */
  failure([name]: Request, error: string): Unavailable | MigrationError {
    const text = `the ${this.side} at ${this.at} refused ${name}: ${clauseOf(error)}`;
    if (/^(MOVED|ASK) /.test(error)) return new Redirected(this.side, text);
    if (isOutage(error)) return new Unavailable(this.side, text);
    if (this.side === "target" && error.startsWith("NOPERM ")) {
      return new MigrationError(
        "MIGRATION_COMMAND_REFUSED",
        `${text}. Its user needs ${TARGET_RULES}`,
      );
    }
    const code = this.side === "source" ? "MIGRATION_SOURCE_REFUSED" : "MIGRATION_COMMAND_REFUSED";
    return new MigrationError(code, text);
  }

  override close(): void {
    this.#endWatch();
    super.close();
  }
}

/** Returns an error reply as a part of a message, without the arguments that it may repeat. */
export const clauseOf = (error: string): string =>
  shortClause(error.replace(/, with args beginning with.*/s, ""));
