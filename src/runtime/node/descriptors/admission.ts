/**
 * Keeps the inbound sockets of all listeners in the process within the descriptor budget.
 * `maxclients` cannot do that: each protocol counts its own clients, and none counts the sockets
 * that are in a handshake or have just been refused.
 */
import type { Server, Socket } from "node:net";
import { processWide } from "../process-wide.ts";
import { descriptorLimit } from "./limit.ts";
import { processBudget } from "./needs.ts";

/** Describes a listener for clients. Other listeners may use the reserve. */
export interface ClientAdmission {
  /** The protocol of the refusal. Without one, as with TLS, the connection is only closed. */
  readonly protocol?: keyof typeof REFUSALS | undefined;
  /** See budgetOf(). */
  readonly forwarded?: number;
  refused?(): void;
}

const REFUSALS = {
  redis: "-ERR max number of clients reached\r\n",
  memcached: "SERVER_ERROR max number of clients reached\r\n",
  web: "HTTP/1.1 503 Service Unavailable\r\nconnection: close\r\ncontent-length: 0\r\n\r\n",
} as const;

/** Passes only admitted sockets to the connection handlers that `server` has now. */
export function admitWithinBudget(server: Server, clients?: ClientAdmission): void {
  const handlers = server.listeners("connection") as ((socket: Socket) => void)[];
  server.removeAllListeners("connection").on("connection", (socket: Socket) => {
    if (admit(socket, clients)) for (const handler of handlers) handler.call(server, socket);
  });
}

/** Counts a new socket until it closes. If there is no room, closes it and returns false. */
export function admit(socket: Socket, clients?: ClientAdmission): boolean {
  const open = processWide("inboundSockets", () => ({ all: 0, clients: 0 }));
  descriptorLimit().measureFor(open.all);
  const budget = processBudget(clients?.forwarded);
  if (open.all >= budget.inbound || (clients && open.clients >= budget.clients + budget.surplus)) {
    clients?.refused?.();
    socket.on("error", () => {});
    if (clients?.protocol === undefined) socket.destroy();
    else socket.write(REFUSALS[clients.protocol], () => socket.destroy());
    return false;
  }
  const count = (change: number) => {
    open.all += change;
    if (clients) open.clients += change;
  };
  count(1);
  socket.once("close", () => count(-1));
  return true;
}
