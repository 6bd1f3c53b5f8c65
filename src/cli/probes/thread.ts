// Entry point of the thread that answers health checks while the main thread runs a long command.
//
// The thread shares the listening socket of the HTTP endpoints. While the main thread responds, the
// thread sleeps outside its event loop, and so accepts nothing. Otherwise, it accepts connections,
// answers the probes, and relays all other requests to the main thread.

import { createServer, type Socket } from "node:net";
import { setImmediate as immediate } from "node:timers/promises";
import { MessageChannel, parentPort, workerData } from "node:worker_threads";
import { answerWhileBusy, MainThreadWatch, PROBE_PATHS, SAMPLE_MS } from "./busy.ts";
import { PortStream } from "./port-stream.ts";
import { SLOT, type ThreadData, type ThreadMessage } from "./shared.ts";

/** The processor time that is attributed to this thread for each connection, in ms. */
const CONNECTION_MS = 1;
/** A connection that has sent nothing for this long is closed, in ms. */
const FIRST_BYTE_MS = 5000;
const REQUEST_LINE = /^(GET|HEAD) ([^\s?]+)\S* HTTP\/1\.[01]\r\n/;

interface Probe {
  readonly method: string;
  readonly path: string;
}

interface WaitingRequest {
  /** Undefined for a request that only the main thread can answer. */
  readonly probe: Probe | undefined;
  relay: PortStream | undefined;
}

class ProbeThread {
  readonly #shared: Int32Array;
  readonly #maxConnections: number;
  readonly #watch = new MainThreadWatch();
  readonly #sockets = new Set<Socket>();
  /** The requests that have no response yet. */
  readonly #waiting = new Map<Socket, WaitingRequest>();
  #accepted = 0;

  constructor({ fd, shared, maxConnections }: ThreadData) {
    this.#shared = shared;
    this.#maxConnections = maxConnections;
    const server = createServer({ allowHalfOpen: true }, (socket) => this.#accept(socket));
    server.listen({ fd }, async () => {
      // An exit of this thread would close the main thread's socket too.
      process.on("uncaughtException", () => {});
      // libuv registers the socket at its next poll, which is certain only between two immediates.
      // If that waited until the shutdown, it would find the main thread's placeholder, and abort.
      await immediate();
      await immediate();
      post("listening");
      this.#tick();
    });
  }

  #tick(): void {
    this.#sample();
    while (!this.#watch.isBlocked && this.#sockets.size === 0) {
      Atomics.wait(this.#shared, SLOT.isWatched, 0);
      Atomics.wait(this.#shared, SLOT.isWatched, 1, SAMPLE_MS);
      this.#sample();
    }
    setTimeout(() => this.#tick(), SAMPLE_MS);
    this.#serveWaiting();
  }

  #sample(): void {
    // A main thread that is not watched sends no heartbeats, and counts as responding.
    const isWatched = Atomics.load(this.#shared, SLOT.isWatched) === 1;
    if (!isWatched) Atomics.add(this.#shared, SLOT.heartbeats, 1);
    const { user, system } = process.cpuUsage();
    this.#watch.add({
      atMs: performance.now(),
      heartbeats: Atomics.load(this.#shared, SLOT.heartbeats),
      processorMs: (user + system) / 1000 - this.#accepted * CONNECTION_MS,
    });
  }

  #accept(socket: Socket): void {
    this.#accepted++;
    if (this.#sockets.size >= this.#maxConnections) {
      const all = [...this.#sockets];
      const oldest = all.find((other) => this.#waiting.get(other)?.probe) ?? all[0]!;
      this.#sockets.delete(oldest);
      oldest.destroy();
    }
    this.#sockets.add(socket);
    socket.on("error", () => {});
    socket.once("close", () => {
      this.#sockets.delete(socket);
      this.#waiting.delete(socket);
    });
    socket.setTimeout(FIRST_BYTE_MS, () => socket.destroy());
    socket.once("readable", () => this.#readRequest(socket));
  }

  #readRequest(socket: Socket): void {
    const head: Buffer | null = socket.setTimeout(0).read();
    if (head === null) {
      socket.destroy();
      return;
    }
    socket.unshift(head);
    const [, method, path = ""] = REQUEST_LINE.exec(head.toString("latin1")) ?? [];
    const probe = PROBE_PATHS.includes(path) ? { method: method!, path } : undefined;
    this.#waiting.set(socket, { probe, relay: undefined });
    this.#serveWaiting();
  }

  /**
   * Relays nothing to a blocked main thread, whose messages would accumulate without limit. A
   * relayed probe is taken back if the next long command starts before the response.
   */
  #serveWaiting(): void {
    const { isBusy, isBlocked } = this.#watch;
    for (const [socket, request] of this.#waiting) {
      if (isBusy && request.probe !== undefined) {
        this.#waiting.delete(socket);
        if (request.relay !== undefined) cancelRelay(socket, request.relay);
        this.#answer(socket, request.probe);
      } else if (!isBlocked && request.relay === undefined) {
        request.relay = startRelay(socket).once("data", () => this.#waiting.delete(socket));
      }
    }
  }

  #answer(socket: Socket, { method, path }: Probe): void {
    const lastAnswers = PROBE_PATHS.map((_, i) => Atomics.load(this.#shared, SLOT.lastAnswers + i));
    const [status, body] = answerWhileBusy(path, lastAnswers);
    const lines = [
      `HTTP/1.1 ${status} ${status === 200 ? "OK" : "Service Unavailable"}`,
      "content-type: text/plain; charset=utf-8",
      "cache-control: no-store",
      `content-length: ${body.length}`,
      "connection: close",
      "",
      method === "HEAD" ? "" : body,
    ];
    socket.resume().write(lines.join("\r\n"));
    socket.destroySoon();
  }
}

/** Passes a connection to the main thread, and returns this thread's end of the relay. */
function startRelay(socket: Socket): PortStream {
  const { port1, port2 } = new MessageChannel();
  const { remoteAddress, remotePort } = socket;
  post({ port: port2, remoteAddress, remotePort });
  const stream = new PortStream(port1);
  socket.once("close", () => stream.destroy());
  stream.once("close", () => socket.destroySoon());
  socket.pipe(stream).pipe(socket);
  return stream.on("error", () => {});
}

function cancelRelay(socket: Socket, stream: PortStream): void {
  socket.unpipe(stream);
  stream.unpipe(socket).removeAllListeners("close").destroy();
}

function post(message: ThreadMessage): void {
  parentPort!.postMessage(message, message === "listening" ? [] : [message.port]);
}

new ProbeThread(workerData);
