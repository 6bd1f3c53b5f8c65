/**
 * A third-party server that can be killed and restarted at the same address, and a node that uses
 * it as a backend.
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished, type TestContext } from "vitest";
import { type RunningNode, startNode } from "./harness.ts";
import { freePort } from "./other-servers.ts";
import { requireProgram } from "./programs.ts";
import { until } from "./until.ts";

/** Where a server listens. */
export type ServerAddress = { readonly port: number } | { readonly path: string };

export class RestartableServer {
  readonly #program: string;
  readonly #flags: readonly string[];
  readonly #address: ServerAddress;
  process!: ChildProcess;

  private constructor(program: string, address: ServerAddress, flags: readonly string[]) {
    this.#program = program;
    this.#address = address;
    this.#flags = flags;
  }

  /** Starts redis-server. It is stopped when the test finishes. */
  static redis(
    context: TestContext,
    address?: ServerAddress,
    ...more: string[]
  ): Promise<RestartableServer> {
    const flags = ["--save", "", "--dir", temporaryFolder(), ...more];
    return RestartableServer.#start(context, "redis-server", address, (at) =>
      "port" in at
        ? ["--port", String(at.port), "--bind", "127.0.0.1", ...flags]
        : ["--port", "0", "--unixsocket", at.path, ...flags],
    );
  }

  /** Starts memcached with one thread. It is stopped when the test finishes. */
  static memcached(
    context: TestContext,
    address?: ServerAddress,
    ...more: string[]
  ): Promise<RestartableServer> {
    const user = process.getuid?.() === 0 ? ["-u", "root"] : [];
    const flags = ["-t", "1", ...user, ...more];
    return RestartableServer.#start(context, "memcached", address, (at) =>
      "port" in at
        ? ["-l", "127.0.0.1", "-p", String(at.port), "-U", "0", ...flags]
        : ["-s", at.path, ...flags],
    );
  }

  static async #start(
    context: TestContext,
    name: "redis-server" | "memcached",
    given: ServerAddress | undefined,
    flagsOf: (address: ServerAddress) => string[],
  ): Promise<RestartableServer> {
    const program = requireProgram(context, name);
    const address = given ?? { port: await freePort() };
    const server = new RestartableServer(program, address, flagsOf(address));
    onTestFinished(() => void server.process.kill("SIGKILL"));
    await server.run();
    return server;
  }

  get port(): number {
    return "port" in this.#address ? this.#address.port : 0;
  }

  /** The server's entry under "servers" in a configuration file. */
  get entry(): string {
    return "port" in this.#address
      ? `127.0.0.1:${this.#address.port}:1`
      : `${this.#address.path}:1`;
  }

  async run(): Promise<void> {
    this.process = spawn(this.#program, this.#flags, { stdio: "ignore" });
    await until(() => this.#answers());
  }

  async kill(): Promise<void> {
    this.process.kill("SIGKILL");
    await once(this.process, "exit");
  }

  /**
   * Pauses the process until it gets SIGCONT. Waits for all threads, because memcached's worker
   * keeps running until another thread has seen the signal.
   */
  async pause(): Promise<void> {
    this.process.kill("SIGSTOP");
    const threads = ["-o", "state=", "-p", String(this.process.pid)];
    const flags = process.platform === "linux" ? ["-L", ...threads] : threads;
    await until(() => /^(T\S*\s*)+$/.test(execFileSync("ps", flags, { encoding: "utf8" })));
  }

  #answers(): Promise<boolean> {
    return new Promise((resolve) => {
      const socket = connect(this.#address as { port: number });
      socket.on("error", () => resolve(false));
      socket.on("connect", () => {
        socket.destroy();
        resolve(true);
      });
    });
  }
}

/**
 * Starts a node with a Dynomite configuration file and the server as its backend. `dataStore` is 0
 * for Redis and 1 for memcached.
 */
export async function startBefore(
  server: Pick<RestartableServer, "entry">,
  dataStore: 0 | 1,
  ...lines: string[]
): Promise<RunningNode> {
  return await startNode({ flags: await proxyFlags(server, dataStore, lines) });
}

/** Returns the flags of the node that startBefore() starts. */
export async function proxyFlags(
  server: Pick<RestartableServer, "entry">,
  dataStore: 0 | 1,
  lines: readonly string[],
): Promise<string[]> {
  const path = join(temporaryFolder(), "dynomite.yml");
  const text = [
    "dyn_o_mite:",
    "  listen: 127.0.0.1:8102",
    "  tokens: 101134286",
    `  dyn_listen: 127.0.0.1:${await freePort()}`,
    `  data_store: ${dataStore}`,
    "  server_retry_timeout: 500",
    "  servers:",
    `  - ${server.entry}`,
    ...lines.map((line) => `  ${line}`),
  ];
  writeFileSync(path, `${text.join("\n")}\n`);
  return ["--conf-file", path, "--listen", "127.0.0.1:0", "--stats-listen", "127.0.0.1:0"];
}

/** Creates a folder that is removed when the test finishes. */
export function temporaryFolder(): string {
  const path = mkdtempSync(join(tmpdir(), "ringlet-backend-"));
  // On Windows, a virus scanner may hold a file for a moment.
  onTestFinished(() => rmSync(path, { recursive: true, force: true, maxRetries: 10 }));
  return path;
}
