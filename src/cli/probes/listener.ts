// Adds the probe thread (thread.ts) to a listener for the HTTP endpoints.

import { closeSync, openSync } from "node:fs";
import type { Server as HttpServer } from "node:http";
import type { Server } from "node:net";
import { devNull } from "node:os";
import { Worker } from "node:worker_threads";
import { messageOf } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { HttpHandler } from "../../doors/admin-http/stats.ts";
import { processBudget } from "../../runtime/node/descriptors/needs.ts";
import type { ListenerExtension } from "../../runtime/node/net/listener-extension.ts";
import { LAST_ANSWER, PROBE_PATHS, SAMPLE_MS } from "./busy.ts";
import { PortStream } from "./port-stream.ts";
import { SLOT, SLOT_COUNT, type ThreadData, type ThreadMessage } from "./shared.ts";

/** tools/bundle.mjs builds this file from thread.ts. */
const THREAD_FILE = new URL("../../lib/probe-thread.js", import.meta.url);
/** By default, a thread reserves 512 MiB of address space for code, which `ulimit -v` may deny. */
const THREAD_LIMITS = { codeRangeSizeMb: 16, maxYoungGenerationSizeMb: 3 } as const;
/** The most connections that the thread holds, unless file descriptors are scarce. */
const MAX_CONNECTIONS = 64;
/** The thread starts after this many passed probes. A script that awaits the start causes one. */
const PROBES_BEFORE_START = 2;
/** Without a probe for this long, the heartbeats stop, so that an idle node stays idle. In ms. */
const WATCHED_MS = 60_000;

export class ProbeListener implements ListenerExtension {
  readonly #server: Server;
  readonly #log: Logger;
  readonly #shared = new Int32Array(new SharedArrayBuffer(SLOT_COUNT * 4));
  #passedProbes = 0;
  #heartbeatsLeft = 0;
  #timer: NodeJS.Timeout | undefined;
  /** Resolves when the thread listens, or to undefined if it has failed to start. */
  #thread: Promise<Worker | undefined> | undefined;
  #isClosing = false;

  constructor(listener: Server, server: HttpServer, log: Logger) {
    this.#server = listener;
    this.#log = log;
    // The thread answers only new connections, and accepts them for as long as it relays one.
    server.prependListener("request", ({ socket, url = "" }, response) => {
      const isProbe = PROBE_PATHS.includes(url.split("?")[0]!);
      const isRelayed = (socket as { socket?: unknown }).socket instanceof PortStream;
      if (isProbe || isRelayed) response.setHeader("connection", "close");
    });
  }

  wrap(handler: HttpHandler): HttpHandler {
    return async (request, client) => {
      const response = await handler(request, client);
      const index = PROBE_PATHS.indexOf(new URL(request.url).pathname);
      if (index >= 0 && response.status !== 405) await this.#record(index, response);
      return response;
    };
  }

  /**
   * Both threads close the same descriptor, and its number must not be reused in between. A
   * placeholder therefore takes the number. If that fails, the thread sleeps until the process exits.
   */
  async close(closeListener: () => Promise<void>): Promise<void> {
    this.#isClosing = true;
    const thread = await this.#thread;
    const fd = this.#fd;
    this.#stopHeartbeats();
    const closed = closeListener();
    if (thread !== undefined && occupy(fd)) await thread.terminate();
    await closed;
  }

  get #fd(): number {
    return (this.#server as { _handle?: { fd?: number } })._handle?.fd ?? -1;
  }

  async #record(index: number, response: Response): Promise<void> {
    let answer: number = LAST_ANSWER.passed;
    if (!response.ok) {
      const isDraining = (await response.clone().text()).startsWith("draining");
      answer = isDraining ? LAST_ANSWER.draining : LAST_ANSWER.failed;
    }
    Atomics.store(this.#shared, SLOT.lastAnswers + index, answer);
    if (response.ok) this.#passedProbes++;
    if (this.#isClosing || this.#passedProbes < PROBES_BEFORE_START) return;
    this.#startHeartbeats();
    this.#thread ??= this.#startThread().catch((error) => {
      this.#log.warn(
        "The thread for health checks cannot start. The node does not answer them during a long command, so a load balancer may then close its clients.",
        { reason: messageOf(error) },
      );
      return undefined;
    });
  }

  #startHeartbeats(): void {
    this.#heartbeatsLeft = WATCHED_MS / SAMPLE_MS;
    if (this.#timer !== undefined) return;
    this.#timer = setInterval(() => {
      Atomics.add(this.#shared, SLOT.heartbeats, 1);
      if (--this.#heartbeatsLeft === 0) this.#stopHeartbeats();
    }, SAMPLE_MS).unref();
    this.#setWatched(1);
  }

  #stopHeartbeats(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#setWatched(0);
  }

  #setWatched(value: 0 | 1): void {
    Atomics.add(this.#shared, SLOT.heartbeats, 1);
    Atomics.store(this.#shared, SLOT.isWatched, value);
    Atomics.notify(this.#shared, SLOT.isWatched);
  }

  #startThread(): Promise<Worker> {
    return new Promise((resolve, reject) => {
      const maxConnections = Math.min(MAX_CONNECTIONS, processBudget().operators);
      const workerData: ThreadData = { fd: this.#fd, shared: this.#shared, maxConnections };
      // The thread loads none of the modules that the process preloads.
      const thread = new Worker(THREAD_FILE, {
        workerData,
        execArgv: [],
        env: {},
        resourceLimits: THREAD_LIMITS,
      });
      thread.on("error", reject).on("message", (message: ThreadMessage) => {
        if (message === "listening") return resolve(thread);
        const { port, ...addresses } = message;
        this.#server.emit("connection", Object.assign(new PortStream(port), addresses));
      });
      thread.unref();
    });
  }
}

/** Opens a placeholder with the free descriptor `fd`. Returns false if it is no longer free. */
function occupy(fd: number): boolean {
  const others: number[] = [];
  try {
    // The system always assigns the lowest free number.
    for (;;) {
      const opened = openSync(devNull, "r");
      if (opened === fd) return true;
      others.push(opened);
      if (opened > fd) return false;
    }
  } catch {
    return false;
  } finally {
    for (const other of others) closeSync(other);
  }
}
