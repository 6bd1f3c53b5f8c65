/** Finds the connections that wait for this member, whatever delays their replies. */
import type { ClientRegistry } from "../../server/clients.ts";
import type { RespConnection } from "../resp/connection.ts";

interface Wait {
  /** The bytes that had reached the client's socket when the wait began. */
  readonly sentBytes: number;
  readonly since: number;
}

export class WaitingClients {
  /** The longest wait at the last sample, in ms. */
  longestMs = 0;
  readonly #connections: Iterable<RespConnection>;
  readonly #clients: Pick<ClientRegistry, "isWaiting">;
  #waits = new Map<RespConnection, Wait>();
  #sampledAt = 0;

  constructor(connections: Iterable<RespConnection>, clients: Pick<ClientRegistry, "isWaiting">) {
    this.#connections = connections;
    this.#clients = clients;
  }

  /** Returns how long a connection has waited without any output, in ms. */
  waitedMs(connection: RespConnection): number {
    return this.#sampledAt - (this.#waits.get(connection)?.since ?? this.#sampledAt);
  }

  /** `passedMs` is the time for which the process has run since the last tick. */
  sample(passedMs: number): void {
    this.#sampledAt += passedMs;
    const now = this.#sampledAt;
    this.longestMs = 0;
    const before = this.#waits;
    this.#waits = new Map();
    for (const connection of this.#connections) {
      if (!this.#waitsForMember(connection)) continue;
      const sentBytes = connection.outputBytes - connection.pendingOutputBytes;
      const known = before.get(connection);
      const wait = known?.sentBytes === sentBytes ? known : { sentBytes, since: now };
      this.#waits.set(connection, wait);
      this.longestMs = Math.max(this.longestMs, now - wait.since);
    }
  }

  /** Blocked and paused clients wait for something else, and slow readers for themselves. */
  #waitsForMember(connection: RespConnection): boolean {
    const { origin, session } = connection;
    // Output that has not reached the socket waits for the disk.
    if (connection.pendingOutputBytes !== 0 && origin !== undefined)
      return origin.bufferedBytes === 0;
    return connection.awaitsReply && !this.#clients.isWaiting(session.facts.id);
  }
}
