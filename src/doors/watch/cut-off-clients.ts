/**
 * Closes the connections that a member cannot serve, while a health rule says so. Clients
 * reconnect after a closed connection, and a load balancer or a Sentinel then gives them another
 * member. After an error reply, they stay.
 */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { ClientState } from "../../server/client-state.ts";
import type { RespConnection } from "../resp/connection.ts";
import type { ClientWatch } from "./client-watch.ts";

export interface CutOffClientsParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly log: Logger;
  readonly watch: ClientWatch;
  /** Returns true if commands may be refused now, or soon. */
  isInDoubt(): boolean;
  /** Returns true if a health rule closes any clients, or this one. */
  closesClients(): boolean;
  affects(connection: RespConnection): boolean;
  readonly connections: Iterable<RespConnection>;
  /** Returns true for a command with which an operator inspects or repairs the cluster. */
  isOperatorCommand(name: string): boolean;
  /** Returns true for a connection of the `ringlet` command, which waits for the end of an outage. */
  isOfTool(session: ClientState): boolean;
}

/**
 * A connection stays open for at least as long as the outage had lasted when it was accepted, within
 * these limits in ms. Clients that find no working member therefore reconnect less and less often.
 */
const MIN_AGE_MS = 3000;
const MAX_AGE_MS = 60_000;
/** Spreads the reconnections of many clients over several ticks. */
const MAX_CLOSED_PER_TICK = 200;

export class CutOffClients {
  /** Returns true if a connection has got no reply, not even an error, long after the timeout. */
  isOverdue: ((connection: RespConnection) => boolean) | undefined;
  readonly #parts: CutOffClientsParts;
  /** The start of the outage in ms of Runtime.monotonic(). Undefined while there is none. */
  #since: number | undefined;
  #isLogged = false;

  constructor(parts: CutOffClientsParts) {
    this.#parts = parts;
  }

  /** Must be called several times a second. */
  tick(): void {
    const { runtime, watch, connections } = this.#parts;
    const isCutOff = this.#parts.closesClients();
    const mayRefuse = isCutOff || this.#parts.isInDoubt();
    // The kernel also marks refusals between outages, and those do not count.
    if (mayRefuse !== watch.mayRefuse) for (const one of connections) one.forgetRefusal();
    watch.mayRefuse = mayRefuse;
    if (!isCutOff) {
      this.#since = undefined;
      this.#isLogged = false;
      return;
    }
    this.#since ??= runtime.monotonic();
    let closed = 0;
    for (const connection of [...connections]) {
      if (!this.#mayClose(connection)) continue;
      const isOverdue = this.isOverdue?.(connection) && this.#parts.affects(connection);
      if (isOverdue ? this.#isOperator(connection) : !this.#mustLeave(connection)) continue;
      connection.explain("cutOff");
      // An orderly close would wait for the reply, or for the disk.
      if (isOverdue) connection.kill(false);
      else connection.finish();
      if (++closed === MAX_CLOSED_PER_TICK) break;
    }
    if (closed !== 0) this.#logOnce();
  }

  /** Returns true if a connection that was accepted at this time is old enough to be closed. */
  isDue(acceptedAt: number): boolean {
    if (this.#since === undefined) return false;
    const ageMs = Math.min(Math.max(MIN_AGE_MS, acceptedAt - this.#since), MAX_AGE_MS);
    return this.#parts.runtime.monotonic() - acceptedAt >= ageMs;
  }

  #mayClose({ origin, session, canReconnect }: RespConnection): boolean {
    if (origin === undefined || !canReconnect || origin.isBeingChecked) return false;
    if (session.transaction !== undefined || session.watched.size !== 0) return false;
    return this.isDue(origin.acceptedAt) && !this.#parts.isOfTool(session);
  }

  #mustLeave(connection: RespConnection): boolean {
    const { session } = connection;
    if (connection.isFinishing || connection.closing) return false;
    if (connection.waiting || connection.awaitsReply)
      return session.isBlockedOnKeys && this.#parts.affects(connection);
    if (session.subscriber?.isActive === true && this.#parts.affects(connection)) return true;
    if (connection.isRefused && this.#isOperator(connection)) connection.forgetRefusal();
    return connection.isRefused;
  }

  /** The last command counts only if no input has followed it. */
  #isOperator({ session, lastInputAt }: RespConnection): boolean {
    return (
      session.lastCommandAt >= lastInputAt && this.#parts.isOperatorCommand(session.lastCommand)
    );
  }

  #logOnce(): void {
    if (this.#isLogged) return;
    this.#isLogged = true;
    this.#parts.log.warn(
      "This member cannot serve commands, and closes the connections of the affected clients so that they reconnect to another member.",
    );
  }
}
