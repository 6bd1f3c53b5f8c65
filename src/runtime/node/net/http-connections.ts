// Tracks the connections of an HTTP listener, and closes those that are slow, idle or too many.

import type { Server, Socket } from "node:net";
import type { ClientAdmission } from "../descriptors/admission.ts";
import { processBudget } from "../descriptors/needs.ts";
import { clearInterval, type RealTimer, setInterval } from "../real-time.ts";
import type { HttpConnection, Stage } from "./http-connection.ts";

/** Timeouts are counted in ticks, so that a pause of this process ends none of them. */
const TICK_MS = 1000;
/** The fraction of the connection limit above which idle keep-alive connections are closed. */
const FULL_SHARE = 0.75;

export class HttpConnections {
  readonly #open = new Set<HttpConnection>();
  readonly #timeoutsMs: Readonly<Record<Stage, number>>;
  readonly #refuseLate: (connection: HttpConnection) => void;
  #timer: RealTimer | undefined;

  /** `refuseLate` is called once for a connection whose request has not arrived in time. */
  constructor(
    timeoutsMs: Readonly<Record<Stage, number>>,
    refuseLate: (connection: HttpConnection) => void,
  ) {
    this.#timeoutsMs = timeoutsMs;
    this.#refuseLate = refuseLate;
  }

  add(connection: HttpConnection): void {
    const remove = () => this.#open.delete(connection);
    connection.on("close", remove).on("upgraded", remove);
    this.#open.add(connection);
    this.#timer ??= setInterval(() => this.#tick(), TICK_MS).unref();
  }

  closeIdle(): void {
    for (const connection of this.#open) if (connection.isIdle) connection.destroy();
  }

  closeAll(): void {
    for (const connection of this.#open) connection.destroy();
  }

  /**
   * Closes idle keep-alive connections when the listener is nearly full. A full listener for
   * operators also closes its oldest connection, preferably one that has sent nothing, so that leaked
   * connections fail no probe.
   */
  makeRoomIn(listener: Server, admission: ClientAdmission | undefined): void {
    const open = new Set<Socket>();
    listener.on("connection", (socket: Socket) => {
      open.add(socket);
      socket.once("close", () => open.delete(socket));
      const { clients, operators } = processBudget(admission?.forwarded);
      const most = Math.min(listener.maxConnections, admission ? clients : operators);
      if (open.size > most * FULL_SHARE) this.closeIdle();
      if (admission || open.size < most) return;
      const all = [...open].filter(({ destroyed }) => !destroyed);
      if (all.length < most) return;
      const silent = all.find((other) => other !== socket && other.bytesRead === 0);
      (silent ?? all[0]!).destroy();
    });
  }

  #tick(): void {
    for (const connection of this.#open) {
      connection.tick();
      const { stage, ticks } = connection;
      // The first tick can follow at once.
      if ((ticks - 1) * TICK_MS < this.#timeoutsMs[stage]) continue;
      // Browsers and proxies open connections speculatively, and may never send a request.
      if (stage === "first" || stage === "next") connection.destroy();
      else this.#refuseLate(connection);
    }
    if (this.#open.size !== 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}
