// A client connection to a Ringlet node or a Redis server, used for imports and exports.

import type { RingletError } from "../../base/errors.ts";
import { formatHostPort, type HostPort } from "../../base/host-port.ts";
import { StreamClient } from "../../client/stream-client.ts";
import type { Codec } from "../../codec/codec.ts";
import type { RequestArgument } from "../../codec/request-writer.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import type { CommandConnection } from "../../entropy/commands/command-runner.ts";
import { errorOf, textOf } from "../../entropy/commands/reply-values.ts";
import { tcpTransport } from "../../runtime/node/tcp-transport.ts";
import { RdbError } from "../../store/rdb/rdb-error.ts";
import { CannotAskError } from "../refusals.ts";

const DIAL_TIMEOUT_MS = 10_000;
/**
 * Matches errors about the command itself. Other errors, such as BUSY, LOADING and CLUSTERDOWN,
 * report a temporary state of the node, and say nothing about what it supports.
 */
const COMMAND_ERROR = /^(ERR|NOPERM|WRONGTYPE|BUSYKEY|OOM) /;
const NO_SUCH_DATABASE =
  /^ERR (DB index is out of range|invalid DB index|SELECT is not allowed in cluster mode)/;

type Request = readonly RequestArgument[];

export class NodeConnection {
  readonly client: CommandConnection;
  readonly at: string;

  constructor(client: CommandConnection, at: string) {
    this.client = client;
    this.at = at;
  }

  /** Connects and authenticates. Rejects with CannotAskError. */
  static async open(
    node: HostPort,
    codec: Codec,
    password: string | undefined,
  ): Promise<NodeConnection> {
    const client = new StreamClient(codec, tcpTransport().dial(node, DIAL_TIMEOUT_MS));
    const connection = new NodeConnection(client, formatHostPort(node));
    const hello = password === undefined ? ["PING"] : ["AUTH", password];
    const refusal = errorOf(await connection.ask(...hello));
    if (refusal === undefined) return connection;
    connection.close();
    const advice = refusal.startsWith("NOAUTH") ? ": set RINGLET_PASSWORD" : "";
    throw new CannotAskError(`the node at ${connection.at} says: ${refusal}${advice}`);
  }

  /**
   * Sends a command and resolves to its reply, which may be an error reply. Rejects with
   * CannotAskError if no reply arrives.
   */
  ask(...command: Request): Promise<RespValue> {
    return new Promise((resolve, reject) => {
      const failed = ({ message }: RingletError) =>
        reject(new CannotAskError(`the node at ${this.at} does not answer: ${message}`));
      this.client.send(command, resolve, failed);
    });
  }

  /** Sends a command that must succeed. Rejects with RdbError RDB_REFUSED for an error reply. */
  require(...command: Request): Promise<RespValue> {
    return this.allowing(undefined, ...command);
  }

  /** Like require(), but resolves to the error reply if the node does not run such a command. */
  probe(...command: Request): Promise<RespValue> {
    return this.allowing(COMMAND_ERROR, ...command);
  }

  /** Like require(), but resolves to an error reply that matches `expected`. */
  async allowing(expected: RegExp | undefined, ...command: Request): Promise<RespValue> {
    const reply = await this.ask(...command);
    const error = errorOf(reply);
    if (error === undefined || expected?.test(error)) return reply;
    throw new RdbError(
      "RDB_REFUSED",
      `${this.at} refused ${command[0]}: ${error.replace(/\.$/, "")}; nothing was written. Run the command again when the cause is fixed`,
    );
  }

  /** Selects a database. Returns false if it does not exist. Every node has database 0. */
  async trySelect(database: number): Promise<boolean> {
    const expected = database === 0 ? undefined : NO_SUCH_DATABASE;
    return errorOf(await this.allowing(expected, "SELECT", database)) === undefined;
  }

  /** Returns the fields of a section of INFO, or no fields if INFO is disabled or forbidden. */
  async info(section: string): Promise<Map<string, string>> {
    const lines = textOf(await this.probe("INFO", section)).matchAll(/^(\w+):(.*)$/gm);
    return new Map(Array.from(lines, ([, name, value]) => [name!, value!]));
  }

  close(): void {
    this.client.hangUp();
  }
}
