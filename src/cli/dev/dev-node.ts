// Runs one node of `ringlet dev` as a child process.

import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { readableLog } from "./log-line.ts";
import type { PlannedNode } from "./plan.ts";

const CHILD = fileURLToPath(new URL("./child.js", import.meta.url));

/** Time a node gets to drain its clients and exit before it is killed, in ms. */
const END_TIMEOUT_MS = 12_000;

export class DevNode {
  readonly plan: PlannedNode;
  readonly #print: (line: string) => void;
  #process: ChildProcess | undefined;
  #lastLogLine = "";
  /** Called when the node has exited without kill() or stop(). */
  onUnexpectedExit = (): void => {};

  /** `print` receives each log line of the node, and a line when the node exits. */
  constructor(plan: PlannedNode, print: (line: string) => void) {
    this.plan = plan;
    this.#print = print;
  }

  /** The process ID, or undefined if the node is not running. */
  get pid(): number | undefined {
    return this.#process?.pid;
  }

  /**
   * Starts the node. Resolves to true when it is ready, or to false if it exits first, in which
   * case `lastLogLine` has the reason.
   */
  start(): Promise<boolean> {
    // The child's output is read here. The IPC channel lets the child notice when this process
    // exits.
    const child = spawn(process.execPath, [CHILD, ...this.plan.args], {
      stdio: ["ignore", "pipe", "pipe", "ipc"],
    });
    this.#process = child;
    const errors = createInterface({ input: child.stderr! });
    errors.on("line", (line) => {
      this.#lastLogLine = line.replace(/^ringlet: /, "");
      this.#print(readableLog(line));
    });
    return new Promise((resolve) => {
      createInterface({ input: child.stdout! }).on("line", () => resolve(true));
      child.once("error", (error) => {
        this.#lastLogLine = error.message;
      });
      child.once("close", (code, signal) => {
        this.#process = undefined;
        resolve(false);
        this.#print(`exited (${signal ?? `exit code ${code}`})`);
        if (!child.killed) this.onUnexpectedExit();
      });
    });
  }

  /** The last line of the node's log. */
  get lastLogLine(): string {
    return this.#lastLogLine;
  }

  /** Kills the node immediately, like a power failure. */
  kill(): void {
    this.#process?.kill("SIGKILL");
  }

  /** Stops the node gracefully, letting it answer the commands that it has received. */
  async stop(): Promise<void> {
    const child = this.#process;
    if (child === undefined) return;
    const ended = new Promise((resolve) => child.once("close", resolve));
    child.kill("SIGTERM");
    const timer = setTimeout(() => child.kill("SIGKILL"), END_TIMEOUT_MS);
    await ended;
    clearTimeout(timer);
  }
}
