// Accepts connections on the public listeners, and passes each to a member. The supervisor reads
// no data, so TLS ends at the member, which also sees the client's address.

import { createServer, type Server, type Socket } from "node:net";
import type { HostPort } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import type { Timer } from "../../base/runtime.ts";
import { clientListenersOf } from "../../conf/client-listeners.ts";
import { ClientWatch } from "../../doors/watch/client-watch.ts";
import { DELAY_MS } from "../../doors/watch/network-outages.ts";
import type { ClientAdmission } from "../../runtime/node/descriptors/admission.ts";
import { openPorts } from "../../runtime/node/net/client-ports.ts";
import { listenOn } from "../../runtime/node/net/tcp.ts";
import { listenOnPath } from "../../runtime/node/net/unix-socket.ts";
import { nodeRuntime } from "../../runtime/node/node-runtime.ts";
import type { Listener } from "../../transport/stream.ts";
import type { ServeOptions } from "../serve/serve-options.ts";
import type { Entrance } from "./calls.ts";
import { within } from "./channel.ts";
import type { Child } from "./child.ts";

/** The maximum number of connections that wait for a member. Further connections are closed. */
const MAX_WAITING = 10_000;

/** The time after which the supervisor checks whether a connection was lost on its way, in ms. */
const CONFIRM_MS = 100;

interface Accepted {
  readonly socket: Socket;
  readonly entrance: Entrance;
  /** The time from which the connection counts as delayed, in ms of Runtime.monotonic(). */
  readonly delayedAt: number;
}

export class HandOut {
  redis: HostPort | undefined;
  memcached: HostPort | undefined;
  web: HostPort | undefined;
  readonly #takers: () => readonly Child[];
  readonly #listeners: Listener[] = [];
  readonly #waiting: Accepted[] = [];
  /** The members that have not confirmed their last connection, for example during a script. */
  readonly #busy = new Set<Child>();
  /** Detects a stall of the supervisor, during which connections wait in the listen backlog. */
  readonly #watch = new ClientWatch(nodeRuntime);
  #ticks: Timer | undefined;
  #lastIndex = -1;
  #isClosed = false;

  /** `takers` returns the members that may receive connections now, in index order. */
  constructor(takers: () => readonly Child[]) {
    this.#takers = takers;
  }

  /** Opens the listeners. Throws ListenError. */
  async listen({ listeners, memcached, web, settings }: ServeOptions, log: Logger): Promise<void> {
    const { ports, unixSocket } = clientListenersOf(listeners);
    const admission = (protocol: ClientAdmission["protocol"], isPlain = false) =>
      isPlain || !settings.tlsCertFile ? { protocol } : {};
    const keep = (listener: Listener) => {
      this.#listeners.push(listener);
      return { host: listener.host, port: listener.port };
    };
    if (ports.length > 0) {
      this.redis = keep(
        await openPorts(ports, log, (address, port) =>
          listenOn(
            this.#serverFor({ kind: "redis", port }),
            address,
            admission("redis", ports[port]!.tls === false),
          ),
        ),
      );
    }
    if (unixSocket !== undefined) {
      const server = this.#serverFor({ kind: "unix", path: unixSocket.path });
      keep(await listenOnPath(server, unixSocket, admission("redis", true)));
    }
    const open = async (kind: "memcached" | "web", address: HostPort | undefined) =>
      address && keep(await listenOn(this.#serverFor({ kind, port: 0 }), address, admission(kind)));
    this.memcached = await open("memcached", memcached);
    this.web = await open("web", web);
    if (!this.#isClosed) this.#ticks = this.#watch.tickRegularly();
  }

  /** Passes the waiting connections to the members in turn. */
  pass(): void {
    while (this.#waiting.length > 0) {
      const free = this.#takers().filter((child) => !this.#busy.has(child));
      const child = free.find(({ index }) => index > this.#lastIndex) ?? free[0];
      if (child === undefined) return;
      this.#lastIndex = child.index;
      void this.#give(child, this.#waiting.shift()!);
    }
  }

  /** Stops listening, and closes the connections that no member has received. */
  close(): void {
    this.#isClosed = true;
    this.#ticks?.cancel();
    for (const listener of this.#listeners.splice(0)) void listener.close();
    for (const { socket } of this.#waiting.splice(0)) socket.destroy();
  }

  #serverFor(entrance: Entrance): Server {
    return createServer({ pauseOnConnect: true }, (socket) => {
      socket.on("error", () => {});
      const delayedAt = nodeRuntime.monotonic() + (this.#watch.noteAccepted() ? 0 : DELAY_MS);
      if (this.#waiting.length >= MAX_WAITING) socket.destroy();
      else this.#waiting.push({ socket, entrance, delayedAt });
      this.pass();
    });
  }

  async #give(child: Child, accepted: Accepted): Promise<void> {
    const { socket, entrance, delayedAt } = accepted;
    const isDelayed = nodeRuntime.monotonic() >= delayedAt;
    const channel = child.channel!;
    this.#busy.add(child);
    // Send the bare handle, because a Socket would start reading as soon as it arrives.
    const { _handle: handle } = socket as Socket & { _handle: object };
    // A member confirms a connection before it reads from it. If it exits first, another member
    // can take the connection.
    const adopted = channel.call("adopt", { ...entrance, isDelayed }, handle);
    // Node.js drops the call if the member has no free file descriptor.
    const dropped = within(
      CONFIRM_MS,
      adopted.then(() => true),
    ).then((isConfirmed) => (isConfirmed ? undefined : channel.call("ping")));
    const isUnread = await Promise.race([adopted, dropped]).then(
      () => false,
      () => child.channel !== channel,
    );
    this.#busy.delete(child);
    if (isUnread && !this.#isClosed) this.#waiting.unshift(accepted);
    else socket.destroy();
    this.pass();
  }
}
