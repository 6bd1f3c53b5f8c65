/** Lets the owner of the process, which is the CLI, extend the listeners for operators. */
import type { Server } from "node:http";
import type { Server as NetServer } from "node:net";
import type { HttpHandler } from "../../../doors/admin-http/stats.ts";
import { processWide } from "../process-wide.ts";

export interface ListenerExtension {
  /** Returns the handler that serves the requests. */
  wrap(handler: HttpHandler): HttpHandler;
  /** Closes the extension, and calls `closeListener` once. */
  close(closeListener: () => Promise<void>): Promise<void>;
}

/** `listener` accepts the connections, and `server` parses their requests. */
export type CreateExtension = (listener: NetServer, server: Server) => Promise<ListenerExtension>;

/** Returns the extension for the HTTP endpoints of this process. It does not apply to HTTPS. */
export const statsExtension = (): { create?: CreateExtension } =>
  processWide("statsExtension", () => ({}));
