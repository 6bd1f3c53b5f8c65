// Starts the `ringlet` command and nodes on free ports for system tests. Every process is stopped
// when its test finishes.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { onTestFailed, onTestFinished } from "vitest";
import { CHILD_FLAGS } from "../../v8-flags.ts";
import { claimBlocks } from "./free-ports.ts";
import { inMemory } from "./in-memory.ts";
import { HAS_STALLS, stallAtRandom } from "./stalls.ts";

const MAIN = fileURLToPath(new URL("../../../dist/cli/main.js", import.meta.url));

/**
 * The variables of the test run that processes do not inherit. With NODE_EXTRA_CA_CERTS, Node.js
 * parses all its root certificates at startup, which adds almost half to the time for a command.
 */
const NOT_INHERITED = /^(RINGLET_|NODE_EXTRA_CA_CERTS$)/;

const CHECK_INVARIANTS = fileURLToPath(new URL("check-invariants.cjs", import.meta.url));

/** The time that a node may take to become ready, or a command to exit, before the test fails. */
const TIMEOUT_MS = 30_000;

export interface RunOptions {
  /** Additional environment variables. The test run's own RINGLET_ variables are not inherited. */
  readonly env?: Readonly<Record<string, string>>;
  /** The executable of Node.js or another runtime. Defaults to the one that runs the tests. */
  readonly node?: string;
  /** Flags for the runtime, passed before the entry point. */
  readonly nodeFlags?: readonly string[];
  /** The entry point. Defaults to dist/cli/main.js. */
  readonly main?: string;
  /** The working directory. Defaults to that of the tests. */
  readonly cwd?: string;
  /** Exempts a server from the stalls of stalls.ts, if they rightly change what the test checks. */
  readonly withoutStalls?: boolean;
  /** Lets a server choose its storage as it does for users, instead of in memory. Also set `cwd`. */
  readonly hasDefaultStorage?: boolean;
}

/** A started `ringlet` process, with its output and exit status. */
export interface RingletProcess {
  readonly process: ChildProcess;
  readonly stdout: string;
  readonly stderr: string;
  /** Resolves when the process has exited and all its output has been read. */
  readonly ended: Promise<Ending>;
}

export interface Ending {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Starts `ringlet` with the given arguments. */
export function startRinglet(args: readonly string[], options: RunOptions = {}): RingletProcess {
  const inherited = Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name));
  const testFlags =
    options.node === undefined ? [...CHILD_FLAGS, "--require", CHECK_INVARIANTS] : [];
  const program = [...testFlags, ...(options.nodeFlags ?? []), options.main ?? MAIN];
  const words = options.hasDefaultStorage ? args : inMemory(args);
  const child = spawn(options.node ?? process.execPath, [...program, ...words], {
    cwd: options.cwd,
    env: { ...Object.fromEntries(inherited), ...options.env },
    stdio: ["ignore", "pipe", "pipe"],
  });
  if (HAS_STALLS && args[0] === "serve" && !options.withoutStalls) void stallAtRandom(child);
  const output = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    child[name].setEncoding("utf8").on("data", (text: string) => {
      output[name] += text;
      // This reports the violation to test/setup.ts.
      if (text.includes("invariant violated"))
        globalThis[Symbol.for("ringlet.invariant")](false, text);
    });
  }
  const ended = new Promise<Ending>((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code, signal) => resolve({ code, signal, ...output }));
  });
  return {
    process: child,
    ended,
    get stdout() {
      return output.stdout;
    },
    get stderr() {
      return output.stderr;
    },
  };
}

/** A progress line, which an import or export prints only if it takes longer than a second. */
const PROGRESS_LINE = /^[a-z ]+: [\d.]+ (of [\d.]+ )?(keys|MiB)( \(\d+%\))?\n/gm;

/** Runs `ringlet` and waits for it to exit. Progress lines are removed from `stderr`. */
export async function runRinglet(args: readonly string[], options?: RunOptions): Promise<Ending> {
  const started = startRinglet(args, options);
  const timer = setTimeout(() => started.process.kill("SIGKILL"), TIMEOUT_MS);
  try {
    const ending = await started.ended;
    return { ...ending, stderr: ending.stderr.replace(PROGRESS_LINE, "") };
  } finally {
    clearTimeout(timer);
  }
}

/** A running node. */
export interface RunningNode extends RingletProcess {
  readonly host: string;
  readonly port: number;
  /** The base URL of the HTTP endpoints, or empty without `--stats-listen`. */
  readonly statsUrl: string;
  /** Sends a signal (SIGTERM by default) and waits for the process to exit. */
  stop(signal?: NodeJS.Signals): Promise<Ending>;
}

export interface NodeOptions extends RunOptions {
  /**
   * Flags for `ringlet serve`. The node listens on a free port of 127.0.0.1 unless the flags or
   * `env` set an address.
   */
  readonly flags?: readonly string[];
  /**
   * Keeps the node running after the test that started it. Use this in `beforeAll`, and stop the
   * node in `afterAll`.
   */
  readonly keep?: boolean;
}

const READY = /^ringlet \S+ ready on (\S+):(\d+)[^\n]*\n/;
const STATS = /stats on (http:\/\/\S+?)[,.]? /;
/** Each member of `--members` has a client port, a peer port and a Sentinel port, 100 apart. */
const BLOCKS_OF_MEMBERS = 3;

/** Waits for the `ready on` line. Resolves to null if the process exits or takes too long. */
function readyLineOf(started: RingletProcess): Promise<RegExpExecArray | null> {
  return new Promise((resolve) => {
    const finish = () => {
      clearTimeout(timer);
      started.process.stdout!.off("data", check);
      // The log has a pipe of its own, and tests expect its earlier lines to have arrived too.
      setTimeout(() => resolve(READY.exec(started.stdout)), 5);
    };
    const check = () => {
      if (READY.test(started.stdout)) finish();
    };
    const timer = setTimeout(finish, TIMEOUT_MS);
    started.process.once("exit", finish).stdout!.on("data", check);
  });
}

/** Starts a node and waits for its `ready on` line. */
export async function startNode(options: NodeOptions = {}): Promise<RunningNode> {
  const flags = options.flags ?? [];
  const listens = flags.includes("--listen") || options.env?.RINGLET_LISTEN !== undefined;
  const listen = listens ? [] : ["--listen", "127.0.0.1:0"];
  // With port 0, a server chooses its members' ports at random, and they bind them a second later.
  const needsPorts = !listens && flags.includes("--members") && !flags.includes("--member-port");
  const ports = needsPorts ? await claimBlocks(BLOCKS_OF_MEMBERS) : undefined;
  const ofMembers = ports === undefined ? [] : ["--member-port", `${ports.first}`];
  const started = startRinglet(["serve", ...listen, ...flags, ...ofMembers], options);
  started.process.once("close", () => ports?.release());
  const kill = () => started.process.kill("SIGKILL");
  if (options.keep !== true) {
    // Wait for the exit, because Windows cannot delete a data directory whose files are open.
    onTestFinished(async () => {
      if (kill()) await once(started.process, "exit");
    });
    onTestFailed(() => console.error(`ringlet serve ${flags.join(" ")}\n${started.stderr}`));
  }
  const ready = await readyLineOf(started);
  if (ready === null) {
    kill();
    const { code, stdout, stderr } = await started.ended;
    throw new Error(`the node did not get ready (exit code ${code}):\n${stdout}${stderr}`);
  }
  return Object.assign(started, {
    host: ready[1]!.replace(/^\[|\]$/g, ""),
    port: Number(ready[2]),
    statsUrl: STATS.exec(ready[0])?.[1] ?? "",
    stop: (signal: NodeJS.Signals = "SIGTERM") => {
      started.process.kill(signal);
      return started.ended;
    },
  });
}
