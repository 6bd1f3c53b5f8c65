/** Listens for Redis clients on a Unix socket. */
import { chmodSync, existsSync, lstatSync } from "node:fs";
import { connect, createServer, type Server } from "node:net";
import { dirname } from "node:path";
import type { ClientListeners } from "../../../conf/client-listeners.ts";
import type { ByteStream, Listener } from "../../../transport/stream.ts";
import { admitWithinBudget, type ClientAdmission } from "../descriptors/admission.ts";
import { removeSync } from "../files/busy-files.ts";
import { whyNot } from "../files/named-file.ts";
import { ListenError, type SystemError } from "./listen-error.ts";
import { LISTEN_BACKLOG } from "./tcp.ts";
import { SharedBuffers, TcpStream } from "./tcp-stream.ts";

type UnixSocket = NonNullable<ClientListeners["unixSocket"]>;

/** The longest path of a socket. Node.js silently truncates a longer path. */
const MAX_PATH_BYTES = process.platform === "linux" ? 107 : 103;
const NAMED_PIPE = /^[\\/]{2}[.?][\\/]pipe[\\/]/i;

/** Starts listening. Closing the listener removes the socket file. Throws ListenError. */
export function listenUnix(
  address: UnixSocket,
  accept: (stream: ByteStream) => void,
  admission?: ClientAdmission,
): Promise<Listener> {
  const buffers = new SharedBuffers(true);
  const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (socket) =>
    accept(TcpStream.accepted(socket, buffers, `unix:${address.path}`)),
  );
  return listenOnPath(server, address, admission);
}

/** Like listenUnix(), for a server that handles its connections itself. */
export async function listenOnPath(
  server: Server,
  { path, mode }: UnixSocket,
  admission?: ClientAdmission,
): Promise<Listener> {
  admitWithinBudget(server, admission);
  const close = () => new Promise<void>((resolve) => server.close(() => resolve()));
  try {
    await prepare(path);
    await new Promise<void>((resolve, reject) => {
      // The handler stays, because an accept() error would otherwise crash the process.
      server.on("error", reject);
      server.listen({ path, backlog: LISTEN_BACKLOG, exclusive: true }, resolve);
    });
    if (mode !== undefined) chmodSync(path, mode);
  } catch (error) {
    await close();
    if (error instanceof ListenError) throw error;
    const code = (error as SystemError).code === "EACCES" ? "LISTEN_DENIED" : "LISTEN_FAILED";
    throw refusal(code, path, whyNot(path, error));
  }
  return { host: path, port: 0, close };
}

/** Checks the path, and removes a socket file that a stopped server has left there. */
async function prepare(path: string): Promise<void> {
  if (process.platform === "win32" && !NAMED_PIPE.test(path)) {
    throw new ListenError(
      "LISTEN_FAILED",
      `cannot listen on the Unix socket ${path}: Node.js has no Unix sockets on Windows; remove unixsocket, and use a port`,
    );
  }
  if (Buffer.byteLength(path) > MAX_PATH_BYTES) {
    throw refusal("LISTEN_FAILED", path, `the path is longer than ${MAX_PATH_BYTES} bytes`);
  }
  if (!existsSync(dirname(path))) {
    throw refusal("LISTEN_FAILED", path, `the directory ${dirname(path)} does not exist`);
  }
  // isPresent() explains `bigint`.
  const found = lstatSync(path, { throwIfNoEntry: false, bigint: true });
  if (found === undefined) return;
  if (!found.isSocket()) throw refusal("LISTEN_IN_USE", path, "it exists and is not a socket");
  if (await isServed(path)) throw refusal("LISTEN_IN_USE", path, "another program listens on it");
  removeSync(path, { force: true });
}

function isServed(path: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const probe = connect({ path }, () => {
      probe.destroy();
      resolve(true);
    });
    probe.on("error", (error: SystemError) =>
      error.code === "ECONNREFUSED" ? resolve(false) : reject(error),
    );
  });
}

function refusal(code: string, path: string, why: string): ListenError {
  return new ListenError(
    code,
    `cannot listen on the Unix socket ${path}: ${why}; correct that, or set unixsocket to another path`,
  );
}
