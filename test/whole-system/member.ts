// One built member on its own machine, started as the manual describes it.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { HOSTS } from "./network.ts";
import type { Mode } from "./plan.ts";
import { Volume } from "./volume.ts";

export const CLIENT_PORT = 8102;
export const STATS_PORT = 22222;
export const PASSWORD = "secret";
/** These limits are low, so that the workload reaches the budget of the clients. */
export const LIMITS = { maxMemoryMiB: 128, inFlightBudgetMiB: 32 } as const;

export interface MemberSetup {
  readonly mode: Mode;
  readonly hasDisks: boolean;
  /** The checkout that has this test. */
  readonly root: string;
  /** The `ringlet` program of the build that is tested. */
  readonly main: string;
  /** The folder for disks and logs. */
  readonly folder: string;
}

export class Member {
  readonly index: number;
  readonly host: string;
  readonly volume: Volume;
  readonly logFile: string;
  /** Called if the process exits although nobody has stopped it. */
  onCrash: (reason: string) => void = () => {};
  readonly #setup: MemberSetup;
  readonly #prefix: readonly string[];
  #child: ChildProcess | undefined;
  #isStopping = false;

  constructor(setup: MemberSetup, index: number, prefix: readonly string[]) {
    this.#setup = setup;
    this.#prefix = prefix;
    this.index = index;
    this.host = HOSTS[index]!;
    this.volume = new Volume(join(setup.folder, `volume${index + 1}`));
    this.logFile = join(setup.folder, `member${index + 1}.log`);
  }

  /** Does nothing if the process runs. */
  start(): void {
    if (this.#child !== undefined) return;
    const { mode, hasDisks, root, main } = this.#setup;
    const [program, ...args] = [
      ...this.#prefix,
      ...[process.execPath, "--require", join(root, "test/whole-system/faulty-disk.cjs"), main],
      ...["serve", "--peers", HOSTS.join(), ...(mode === "ring" ? ["--strict", "no"] : [])],
      ...(hasDisks ? ["--data", this.volume.dataFolder] : ["--save", ""]),
      ...["--bind", "0.0.0.0", "--stats-listen", `0.0.0.0:${STATS_PORT}`],
      ...["--maxmemory", `${LIMITS.maxMemoryMiB}mb`],
      ...["--in-flight-budget", `${LIMITS.inFlightBudgetMiB}mb`],
    ];
    const log = openSync(this.logFile, "a");
    const env = {
      ...process.env,
      RINGLET_REQUIREPASS: PASSWORD,
      RINGLET_CLUSTER_SECRET: "the secret of this cluster",
      DISK_FAULT_FILE: this.volume.faultFile,
    };
    this.#isStopping = false;
    this.#child = spawn(program!, args, { env, stdio: ["ignore", log, log] });
    closeSync(log);
    this.#child.on("exit", (code, signal) => {
      this.#child = undefined;
      if (!this.#isStopping) this.onCrash(signal ?? `exit code ${code}`);
    });
  }

  signal(name: "SIGSTOP" | "SIGCONT"): void {
    this.#child?.kill(name);
  }

  async kill(): Promise<void> {
    this.#isStopping = true;
    if (this.#child?.kill("SIGKILL")) await once(this.#child, "exit");
  }

  /** Stops the member as a service manager does. Resolves to false if it had to be killed. */
  async stop(timeoutMs: number): Promise<boolean> {
    this.#isStopping = true;
    if (!this.#child?.kill("SIGTERM")) return true;
    await Promise.race([once(this.#child, "exit"), sleep(timeoutMs)]);
    const hasExited = this.#child === undefined;
    await this.kill();
    return hasExited;
  }

  /** Returns the peak of the process's resident memory, or 0 if it does not run. */
  peakMemoryMiB(): number {
    return Number(/^VmHWM:\s*(\d+)/m.exec(this.#processFile("status"))?.[1] ?? 0) / 1024;
  }

  /** Returns how long the main thread has waited for a processor since its start. */
  processorWaitMs(): number {
    return Number(this.#processFile("schedstat").split(" ")[1] ?? 0) / 1e6;
  }

  #processFile(name: string): string {
    const path = `/proc/${this.#child?.pid}/${name}`;
    return existsSync(path) ? readFileSync(path, "latin1") : "";
  }

  /** Requests an HTTP endpoint on a new connection. Resolves to undefined if there is no answer. */
  async request(path: string, timeoutMs: number) {
    try {
      const response = await fetch(`http://${this.host}:${STATS_PORT}${path}`, {
        headers: { connection: "close" },
        signal: AbortSignal.timeout(timeoutMs),
      });
      return { status: response.status, text: await response.text() };
    } catch {
      return undefined;
    }
  }
}
