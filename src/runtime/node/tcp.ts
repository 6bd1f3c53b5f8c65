/** Listening over TCP on Node.js. */
import { createServer, type Server, type Socket } from "node:net";
import type { ByteStream, Listener } from "../../transport/stream.ts";
import { listenError, type SystemError } from "./listen-error.ts";
import { SharedBuffers, TcpStream } from "./tcp-stream.ts";

/** Connections that wait to be accepted, at most. */
export const LISTEN_BACKLOG = 511;

/** After how many seconds without a byte the system asks whether the other side is there; 0: never. Read for each connection. */
export type KeepAlive = () => number;

/**
 * Listens on `host:port` (port 0: any that is free) and hands each connection to `accept`. `forClients`: left out for other members,
 * to whom everything leaves at once.
 * Throws ListenError with what to do.
 */
export function listenTcp(
  host: string,
  port: number,
  accept: (stream: ByteStream) => void,
  forClients?: { readonly keepAlive: KeepAlive },
): Promise<Listener> {
  const buffers = new SharedBuffers(forClients !== undefined);
  const options = { noDelay: true, allowHalfOpen: true, pauseOnConnect: true };
  const server = createServer(options, (socket) => accept(TcpStream.accepted(socket, buffers)));
  keepConnectionsAlive(server, forClients?.keepAlive);
  return listenOn(server, { host, port });
}

/** Has the system look after the connections of a server whose other side may be gone without a word. */
export function keepConnectionsAlive(server: Server, keepAlive: KeepAlive | undefined): void {
  if (keepAlive === undefined) return;
  // In front of who takes the connection: its handle may get another owner there.
  server.prependListener("connection", (socket: Socket) => {
    const seconds = keepAlive();
    if (seconds !== 0) socket.setKeepAlive(true, seconds * 1000);
  });
}

/** Has a server listen. Throws ListenError with what to do. */
export function listenOn(
  server: Server,
  { host, port }: { readonly host: string; readonly port: number },
): Promise<Listener> {
  return new Promise((resolve, reject) => {
    server.once("error", (error: SystemError) => reject(listenError(host, port, error)));
    // Without `exclusive`, workers of node:cluster would share the port, each with its own data.
    server.listen({ host, port, backlog: LISTEN_BACKLOG, exclusive: true }, () => {
      server.removeAllListeners("error");
      resolve(listener(server, host));
    });
  });
}

function listener(server: Server, host: string): Listener {
  const address = server.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  // Without a listener an error of accept() (out of file descriptors) would end the process.
  server.on("error", () => {});
  return {
    host,
    port,
    close: () => new Promise((resolve) => server.close(() => resolve())),
  };
}
