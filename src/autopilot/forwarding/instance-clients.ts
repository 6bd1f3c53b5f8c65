/** The client connections of an instance: those of its application, and those of its client port. */

import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { requiresAuth } from "../../base/settings/requires-auth.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { FollowingClient } from "../../client/following-client.ts";
import { MemoryClient } from "../../client/memory-client.ts";
import type { AnyFormat } from "../../client/reply-format.ts";
import { limitsOf } from "../../client/request-limits.ts";
import type { ClientCodec } from "../../codec/client-codec.ts";
import { WebDoor } from "../../doors/http-api/door.ts";
import { refuseClient } from "../../doors/open-connections.ts";
import { ClientWatch } from "../../doors/watch/client-watch.ts";
import { ClientLimit } from "../../server/client-limit.ts";
import { EMBEDDED_ADDRESS } from "../../transport/embedded-address.ts";
import type { ByteStream } from "../../transport/stream.ts";
import { pollUntil } from "./poll-until.ts";
import { type ChooseMove, Relay, type Route } from "./relay.ts";

export interface InstanceClientsParts {
  readonly runtime: Runtime;
  readonly route: Route;
  readonly settings: Settings;
  readonly codec: ClientCodec;
  readonly log: Logger;
  /** The default format of the application's calls. */
  readonly as?: AnyFormat | undefined;
}

/** Has the members of ServedNode that the adapters use. */
export class InstanceClients {
  /** Runs the commands of the application. */
  readonly client: FollowingClient;
  readonly limit: ClientLimit;
  isDraining = false;
  readonly #parts: InstanceClientsParts;
  readonly #relays = new Set<Relay>();
  readonly #web: WebDoor;
  readonly #watch: ClientWatch;
  #ticks: Timer | undefined;
  #embeddedCount = 0;

  constructor(parts: InstanceClientsParts) {
    const { runtime, codec, settings } = parts;
    const limits = limitsOf(settings, false);
    this.#parts = parts;
    this.limit = new ClientLimit(runtime, parts.log);
    this.#watch = new ClientWatch(runtime);
    // A relay holds input only while it has no owner.
    this.#watch.isTroubled = () => true;
    this.client = new FollowingClient({
      runtime,
      as: parts.as,
      yields: true,
      name: "embedded",
      password: () => "",
      connect: (introduce) => {
        const connection = new ApplicationClient({ codec, limits });
        this.acceptEmbedded(connection);
        introduce(connection);
        return connection;
      },
    });
    this.#web = new WebDoor({
      ...parts,
      limits,
      maxBodyBytes: Number.POSITIVE_INFINITY,
      isOpen: () => true,
      hasUsers: () => false,
      accept: (stream) => {
        this.#relay(stream, true);
        return { session: { isRestricted: false } };
      },
    });
  }

  /** Accepts a client of the port. The node that serves it checks its address and password. */
  accept(stream: ByteStream): void {
    // Clients reconnect after a closed connection, but not after an error reply.
    if (this.isDraining) stream.destroy();
    else if (this.#relays.size - this.#embeddedCount >= this.#parts.settings.get("maxClients")) {
      this.limit.noteRefusal(this.#parts.settings.get("maxClients"));
      refuseClient(stream, { text: "-ERR max number of clients reached\r\n", why: "full" });
    } else this.#relay(stream, false);
  }

  /** Accepts a Redis client of the application. Throws RingletError CLOSED. */
  acceptEmbedded(stream: ByteStream): void {
    this.#requireOpen();
    this.#relay(stream, true);
  }

  /** Answers a request of the HTTP API for the application. Rejects with RingletError CLOSED. */
  async answerEmbedded(request: Request): Promise<Response> {
    this.#requireOpen();
    return this.#web.answer(request, { isLocal: true, remoteAddress: EMBEDDED_ADDRESS });
  }

  /** See Relay.reroute(). */
  reroute(choose?: ChooseMove): void {
    for (const relay of this.#relays) relay.reroute(choose);
  }

  /** Closes all connections. Commands that have been sent get `timeoutMs` for their replies. */
  async close(timeoutMs: number): Promise<void> {
    this.isDraining = true;
    this.#ticks?.cancel();
    await this.client.close();
    for (const relay of this.#relays) relay.endInput();
    await pollUntil(this.#parts.runtime, timeoutMs, () => this.#relays.size === 0);
    for (const relay of this.#relays) relay.destroy();
  }

  #relay(stream: ByteStream, isTrusted: boolean): void {
    const { runtime, route, settings } = this.#parts;
    const needsLogin = !isTrusted && requiresAuth(settings);
    const isEmbedded = stream instanceof ApplicationClient;
    if (!isTrusted) this.#ticks ??= this.#watch.tickRegularly();
    const origin = isTrusted ? undefined : this.#watch.watch(stream);
    const client = origin ?? stream;
    const relay = new Relay({ runtime, route, client, origin, isTrusted, isEmbedded, needsLogin });
    this.#relays.add(relay);
    if (isEmbedded) this.#embeddedCount++;
    relay.start(() => {
      if (this.#relays.delete(relay) && isEmbedded) this.#embeddedCount--;
    });
  }

  #requireOpen(): void {
    if (this.isDraining) throw new RingletError("CLOSED", "the node is closed; nothing was sent");
  }
}

class ApplicationClient extends MemoryClient {
  override end(): void {
    const text = "the connection to the owner was lost; the command may have been run";
    this.fail(new RingletError("OUTCOME_UNKNOWN", text));
  }
}
