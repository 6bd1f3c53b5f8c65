// Runs test/smoke/worker-log in workerd, with this build or an earlier release.
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { TestContext } from "vitest";
import type { Command, Send } from "../../fill.ts";
import { freePorts } from "../../system/helpers/cluster-harness.ts";
import type { RingletProcess } from "../../system/helpers/harness.ts";
import { until } from "../../system/helpers/until.ts";
import { type Release, releasedMain } from "./released.ts";
import { NO_KEEP_ALIVE, workerStarter } from "./workerd.ts";

const WORKER = fileURLToPath(new URL("../../smoke/worker-log", import.meta.url));

/** The default ring of a member, in which it is the only member. */
export const CLUSTER = {
  datacenter: "dc",
  rack: "rack1",
  tokens: "0",
  advertise: { host: "127.0.0.1", port: 1 },
  secret: "a-secret-of-at-least-32-characters",
};

/** The steps of a request, in the order in which they run. */
export interface Steps {
  /** SQL to run in the object's storage. */
  readonly query?: string;
  /** True if the object is stopped without notice, so that the first command starts it again. */
  readonly crash?: boolean;
  /**
   * Strikes after that many SQL statements have written. "error" fails one statement, and "full"
   * fails all of them until the next request.
   */
  readonly fault?: { readonly kind: "crash" | "error" | "full"; readonly after: number };
  readonly commands?: readonly Command[];
  /** True if the commands are sent together. Otherwise each waits for the previous reply. */
  readonly atOnce?: boolean;
}

export interface Outcome {
  /** The replies as text. Errors start with "-". */
  readonly replies: readonly string[];
  /** The result of the query. */
  readonly found: readonly Record<string, number>[];
  /** The number of rows that Cloudflare would bill as written. */
  readonly rows: number;
  /** True if the fault has struck. */
  readonly hasFailed: boolean;
}

export interface ProbedObject {
  run(steps: Steps): Promise<Outcome>;
  /** Sends commands together. */
  readonly send: Send;
}

export class ProbedWorker {
  readonly #folder = mkdtempSync(join(tmpdir(), "ringlet-probed-"));
  /** The directory in which workerd stores the objects. */
  readonly storage = join(this.#folder, "storage");
  #running: RingletProcess | undefined;
  port = 0;

  get pid(): number | undefined {
    return this.#running?.process.pid;
  }

  /** The console output of the running Worker. */
  get output(): string {
    return `${this.#running?.stdout}${this.#running?.stderr}`;
  }

  /** Kills the Worker if it is running, and starts `release` with the same storage. */
  async start(context: TestContext, release: Release | "this build" = "this build"): Promise<void> {
    await this.stop();
    const project = release === "this build" ? WORKER : projectOf(context, release);
    [this.port] = (await freePorts(1)) as [number];
    const options = { script: join(project, "worker.mjs"), port: this.port, folder: this.#folder };
    const running = (await workerStarter(context, options))();
    this.#running = running;
    const isUp = () =>
      this.object("none")
        .run({})
        .then(Boolean, () => false);
    await until(isUp, () => running.stderr);
  }

  /** Returns an object, which is a ring member if its name starts with "member". */
  object(name: string, options: object = {}): ProbedObject {
    const all = { ...(name.startsWith("member") && { cluster: CLUSTER }), ...options };
    const run = async (steps: Steps) => {
      const answer = await fetch(`http://127.0.0.1:${this.port}/?object=${name}`, {
        method: "POST",
        headers: NO_KEEP_ALIVE,
        body: JSON.stringify({ options: all, ...steps }),
      });
      if (!answer.ok) throw new Error(`${await answer.text()}\n${this.#running?.stderr}`);
      return (await answer.json()) as Outcome;
    };
    return { run, send: async (commands) => (await run({ commands, atOnce: true })).replies };
  }

  async close(): Promise<void> {
    await this.stop();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async stop(): Promise<void> {
    this.#running?.process.kill("SIGKILL");
    await this.#running?.ended;
  }
}

/** Returns a copy of a Worker in which `ringlet` resolves to a release. */
export function projectOf(context: TestContext, release: Release, worker = WORKER): string {
  const root = join(releasedMain(context, release), "../../..");
  // Test files that run in parallel have a copy each.
  const project = join(
    process.env.RINGLET_TEST_RUN_FOLDER!,
    `${basename(worker)}-${release}-${process.pid}`,
  );
  if (existsSync(project)) return project;
  cpSync(worker, project, { recursive: true });
  mkdirSync(join(project, "node_modules"));
  symlinkSync(root, join(project, "node_modules/ringlet"));
  return project;
}
