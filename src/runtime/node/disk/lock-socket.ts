/**
 * Uses Unix sockets as locks. The operating system accepts connections exactly as long as the
 * listening process is alive.
 */

import { connect, createServer, type Server } from "node:net";
import { isOutOfDescriptors } from "../files/file-errors.ts";
import { clearTimeout, setTimeout } from "../real-time.ts";

/** How long a listener may take to answer, in ms. */
const ANSWER_MS = 3000;
/** Errors of connect() which prove that no process listens. */
const NO_LISTENER: ReadonlySet<string> = new Set(["ECONNREFUSED", "ENOENT", "ENOTSOCK"]);

/** The result of connecting to a lock socket. A "silent" listener is alive, but stopped or busy. */
export type Probe =
  { readonly state: "absent" | "silent" } | { readonly state: "answered"; readonly text: string };

/**
 * Listens at `path` and sends `answer()` on each connection. Resolves to undefined if the path
 * already exists.
 */
export function listenAt(path: string, answer: () => string): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => {
      socket.on("error", () => {});
      // A peer that never closes its side must not delay closing the server.
      socket.end(answer(), () => socket.destroy());
    });
    server.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "EADDRINUSE") resolve(undefined);
      else reject(error);
    });
    // Without `exclusive`, workers of node:cluster would share the socket of their primary.
    server.listen({ path, exclusive: true }, () => resolve(server.unref()));
  });
}

export function closeServer(server: Server): Promise<void> {
  return new Promise((done) => server.close(() => done()));
}

/** Connects to the socket at `path`. Takes at most ANSWER_MS. Rejects if no descriptor is free. */
export function probe(path: string): Promise<Probe> {
  return new Promise((resolve, reject) => {
    let text = "";
    const socket = connect(path);
    const finish = (result: Probe) => {
      clearTimeout(timer);
      socket.destroy();
      resolve(result);
    };
    const timer = setTimeout(() => finish({ state: "silent" }), ANSWER_MS);
    socket.setEncoding("latin1");
    socket.on("data", (part) => {
      text += part;
    });
    socket.on("end", () => finish({ state: "answered", text }));
    socket.on("error", (error: NodeJS.ErrnoException) => {
      if (isOutOfDescriptors(error)) {
        clearTimeout(timer);
        reject(error);
        return;
      }
      const { code = "" } = error;
      // A reset comes from a listener that closed while the connection was waiting.
      if (code === "ECONNRESET" || code === "EPIPE") finish({ state: "answered", text });
      else finish({ state: NO_LISTENER.has(code) ? "absent" : "silent" });
    });
  });
}
