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
import { CannotAskError } from "../refusals.ts";

const DIAL_TIMEOUT_MS = 10_000;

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
  ask(...command: readonly RequestArgument[]): Promise<RespValue> {
    return new Promise((resolve, reject) => {
      const failed = ({ message }: RingletError) =>
        reject(new CannotAskError(`the node at ${this.at} does not answer: ${message}`));
      this.client.send(command, resolve, failed);
    });
  }

  /** Returns the fields of a section of INFO. */
  async info(section: string): Promise<Map<string, string>> {
    const lines = textOf(await this.ask("INFO", section)).matchAll(/^(\w+):(.*)$/gm);
    return new Map(Array.from(lines, ([, name, value]) => [name!, value!]));
  }

  close(): void {
    this.client.hangUp();
  }
}
