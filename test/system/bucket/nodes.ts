// Starts nodes of the built package with a directory as their bucket. Concurrent tests can use it,
// because everything is cleaned up through the test's own context.
import { mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { Redis } from "ioredis";
import type { TestContext } from "vitest";
import { parseBucketUrl } from "../../../src/runtime/node/bucket/bucket-options.ts";
import type {
  CreateNodeOptions,
  JoinClusterOptions,
  Node,
} from "../../../src/runtime/node/exports.ts";
import { type RunOptions, startRinglet } from "../helpers/harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";

export const PACKAGE = new URL("../../../dist/lib/node.js", import.meta.url).href;
export const built: typeof import("../../../src/runtime/node/exports.ts") = await import(PACKAGE);

export const FREE = "127.0.0.1:0";
export const KEY = "a key of the test, which is long enough";
export const SECRET = "the secret of the instances";
export const TEXT = { as: "text" } as const;

export class Site {
  readonly folder = mkdtempSync(join(tmpdir(), "ringlet-bucket-"));
  /** The space shows whether printed commands are quoted. */
  readonly url = this.urlOf("my bucket");
  readonly #cleanups: (() => unknown)[] = [];

  constructor(context: TestContext) {
    context.onTestFinished(async () => {
      for (const cleanup of this.#cleanups.reverse()) await cleanup();
      rmSync(this.folder, { recursive: true, force: true, maxRetries: 10 });
    });
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  urlOf(name: string): string {
    return parseBucketUrl(pathToFileURL(this.path(name)).href).url;
  }

  /** Makes all requests to the bucket fail. Returns a function that ends the outage. */
  cutOff(): () => void {
    renameSync(this.path("my bucket"), this.path("away"));
    return () => renameSync(this.path("away"), this.path("my bucket"));
  }

  /** Starts a node in this process. Its log messages are appended to `lines`. */
  async node(options: CreateNodeOptions = {}, lines: string[] = []): Promise<Node> {
    const log = loggerInto(lines);
    const node = await built.createNode(
      orInMemory({ listen: false, bucket: this.url, log, ...options }),
    );
    this.#cleanups.push(() => node.close().catch(() => {}));
    return node;
  }

  /** Like node(), for an instance. */
  async instance(options: JoinClusterOptions = {}, lines: string[] = []) {
    const common = { bucket: this.url, secret: SECRET, dynListen: FREE, log: loggerInto(lines) };
    const instance = await built.joinCluster(orInMemory({ ...common, ...options }));
    this.#cleanups.push(() => instance.close({ timeoutMs: 300 }).catch(() => {}));
    return instance;
  }

  /** Starts `ringlet` or, with `main`, another program. */
  spawn(args: readonly string[], options?: RunOptions) {
    const started = startRinglet(args, options);
    this.#cleanups.push(() => started.process.kill("SIGKILL") && started.ended);
    const find = async (pattern: RegExp) => {
      const output = () => started.stdout + started.stderr;
      await until(() => pattern.test(output()), output);
      return pattern.exec(output())!;
    };
    return Object.assign(started, { find });
  }

  /** Starts `ringlet serve`, without waiting for it. */
  serve(flags: readonly string[] = [], options?: RunOptions) {
    const started = this.spawn(
      ["serve", "--listen", FREE, "--bucket", this.url, ...flags],
      options,
    );
    const port = async () => Number((await started.find(/ready on \S+:(\d+)/))[1]);
    return Object.assign(started, { port, client: async () => this.client(await port()) });
  }

  /** Returns a client that neither reconnects nor repeats a command. */
  client(port: number): Redis {
    return this.keep(new Redis({ port, host: "127.0.0.1", retryStrategy: () => null }));
  }

  keep(client: Redis): Redis {
    this.#cleanups.push(() => client.disconnect());
    return client.on("error", () => {});
  }
}

function loggerInto(lines: string[]) {
  const say = (message: string, fields = {}) =>
    void lines.push([message, ...Object.values(fields)].join(" "));
  return { debug() {}, info: say, warn: say, error: say };
}

export const statsOf = async ({ port }: { port: number }, path: string) => {
  const response = await fetch(`http://127.0.0.1:${port}${path}`);
  return `${response.status} ${await response.text()}`;
};

export const healthOf = async (node: Pick<Node, "health">) => (await node.health()).summary;

/** Runs `ringlet status`, and returns its exit code and its output in one line. */
export async function statusAt(flag: string, at: { port: number } | string, env = {}) {
  const address = typeof at === "string" ? at : `127.0.0.1:${at.port}`;
  const { code, stdout, stderr } = await runInProcess(["status", flag, address], { env });
  return `${code} ${stdout}${stderr}`.replace(/\s+/g, " ");
}
