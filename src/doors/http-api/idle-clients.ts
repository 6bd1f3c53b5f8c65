/**
 * Stores the client of an HTTP request for the next request of the same connection, which then needs
 * no login. Only requests whose commands leave no state on a connection share a client, and a client
 * is not used again once a setting or a user has changed.
 */
import { sameBytes } from "../../base/same-bytes.ts";
import type { HttpClient } from "../admin-http/page.ts";
import type { RespConnection } from "../resp/connection.ts";
import type { ServedNode } from "../served-node.ts";
import type { JsonCommand } from "./json-command.ts";
import type { ClientLease, RequestClient, Requester } from "./request-clients.ts";
import { commandName, mayBlock } from "./unanswerable.ts";

/** An idle client counts as connected, so it is closed after this time, in ms. */
const IDLE_MS = 1000;
const MAX_IDLE_CLIENTS = 1024;
/** No client is stored once all clients take this share of `maxclients`. */
const MAX_SHARE = 1 / 2;
/** The commands without keys that leave no state. */
const STATELESS: ReadonlySet<string> = new Set(["ping", "echo", "time", "publish", "spublish"]);

const TEXT = new TextEncoder();

interface Idle {
  readonly client: RequestClient;
  /** The password or ticket of the client's requests. */
  readonly secret: Uint8Array | undefined;
  /** The number of changes of settings and users before the client logged in. */
  readonly version: number;
  readonly since: number;
}

export class IdleClients {
  readonly #served: ServedNode;
  /** The clients by the address of their requests, with the oldest first. */
  readonly #idle = new Map<string, Idle>();
  #userChanges = 0;

  constructor(served: ServedNode) {
    this.#served = served;
    served.dispatcher.access.onUsers.push(() => this.#userChanges++);
    served.node.onTick(
      () => this.#closeOldClients(),
      () => (this.#idle.size === 0 ? Number.POSITIVE_INFINITY : IDLE_MS),
    );
  }

  /** Returns undefined if the request needs a client of its own. */
  lease(
    { remoteAddress, connectionAgeMs }: HttpClient,
    given: Requester["secret"],
    protocol: 2 | 3,
    commands: readonly JsonCommand[],
  ): ClientLease | undefined {
    // Many connections send only one request.
    if (connectionAgeMs === 0 || !commands.every(this.#isStateless)) return undefined;
    const secret = typeof given === "string" ? TEXT.encode(given) : given;
    const version = this.#version;
    const idle = this.#idle.get(remoteAddress);
    this.#idle.delete(remoteAddress);
    const isValid =
      idle?.version === version &&
      isSameSecret(idle.secret, secret) &&
      this.#isReady(idle.client, protocol);
    if (!isValid) idle?.client.connection.hangUp();
    return {
      client: isValid ? idle.client : undefined,
      giveBack: (client) => {
        const isUsable = this.#isReady(client, protocol);
        if (!isUsable || !this.#hasRoomFor(remoteAddress)) return client.connection.hangUp();
        const { node } = this.#served;
        client.isReused = true;
        this.#idle.set(remoteAddress, { client, secret, version, since: node.runtime.monotonic() });
      },
    };
  }

  get #version(): number {
    return this.#userChanges + this.#served.node.settings.changeCount;
  }

  readonly #isStateless = (command: JsonCommand): boolean => {
    const name = commandName(command);
    if (STATELESS.has(name)) return true;
    return this.#served.dispatcher.table.get(name)?.keyspace !== undefined && !mayBlock(command);
  };

  #isReady(client: RequestClient, protocol: 2 | 3): boolean {
    // A served node accepts its clients as RespConnection.
    const accepted = client.accepted as RespConnection | undefined;
    if (accepted?.protocol !== protocol || !accepted.isAtRest || accepted.isRefused) return false;
    const { session } = accepted;
    return session.transaction === undefined && this.#served.dispatcher.access.isLoggedIn(session);
  }

  /** Idle clients must not cause the refusal of others. */
  #hasRoomFor(address: string): boolean {
    if (this.#idle.size === MAX_IDLE_CLIENTS || this.#idle.has(address)) return false;
    const { node, dispatcher } = this.#served;
    if (node.settings.get("clientsPerAddress") !== 0) return false;
    return dispatcher.clients.size <= node.settings.get("maxClients") * MAX_SHARE;
  }

  #closeOldClients(): void {
    for (const [address, { client, since }] of this.#idle) {
      if (this.#served.node.runtime.monotonic() - since < IDLE_MS) return;
      this.#idle.delete(address);
      client.connection.hangUp();
    }
  }
}

/** Compares in constant time, because a reverse proxy sends the requests of many users on one connection. */
function isSameSecret(stored: Idle["secret"], given: Idle["secret"]): boolean {
  return stored === undefined || given === undefined ? stored === given : sameBytes(stored, given);
}
