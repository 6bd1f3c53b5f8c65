/** Runs a real redis-server on its own socket. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { accessSync, constants, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { RawClient } from "./raw-client.ts";

const findServer = (name: string, folders: readonly string[]): string | undefined =>
  folders
    .map((folder) => join(folder, name))
    .find((path) => {
      try {
        accessSync(path, constants.X_OK);
        return true;
      } catch {
        return false;
      }
    });

const FOLDERS = (process.env.PATH ?? "").split(delimiter);

/** The path of redis-server, or undefined if it is not installed. */
export const redisServerPath = findServer("redis-server", FOLDERS);
/** The path of valkey-server, which .ci/run installs into build/. */
export const valkeyServerPath = findServer("valkey-server", ["build/valkey-9.1/bin", ...FOLDERS]);

/** The skip message for tests that need redis-server. */
export const REDIS_IS_MISSING =
  "skipped: redis-server is not installed (Debian: apt-get install redis-server)";

const START_TRIES = 200;
const TRY_EVERY_MS = 25;

export class RedisServer {
  readonly client: RawClient;
  readonly #process: ChildProcess;
  readonly #folder: string;

  /** Starts an empty server. `settings` are command-line arguments. */
  static start(...settings: readonly string[]): Promise<RedisServer> {
    if (redisServerPath === undefined) throw new Error(REDIS_IS_MISSING);
    return RedisServer.startProgram(redisServerPath, settings);
  }

  /** Like start(), with the given Redis-compatible server program. */
  static async startProgram(program: string, settings: readonly string[]): Promise<RedisServer> {
    const folder = mkdtempSync(join(tmpdir(), "ringlet-redis-"));
    const path = join(folder, "socket");
    const server = spawn(
      program,
      ["--port", "0", "--unixsocket", path, "--save", "", "--dir", folder, ...settings],
      { stdio: "ignore" },
    );
    for (let tries = 0; ; tries++) {
      try {
        return new RedisServer(server, folder, await RawClient.connect({ path }));
      } catch (error) {
        if (tries === START_TRIES || server.exitCode !== null) {
          server.kill("SIGKILL");
          throw error;
        }
        await delay(TRY_EVERY_MS);
      }
    }
  }

  private constructor(server: ChildProcess, folder: string, client: RawClient) {
    this.#process = server;
    this.#folder = folder;
    this.client = client;
  }

  /** Path of the socket it listens on. */
  get path(): string {
    return join(this.#folder, "socket");
  }

  async stop(): Promise<void> {
    this.client.close();
    const gone = once(this.#process, "exit");
    this.#process.kill("SIGKILL");
    await gone;
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
