// Starts the process of one member, and restarts it when it exits or hangs.

import { type ChildProcess, spawn } from "node:child_process";
import type { Duplex } from "node:stream";
import { fileURLToPath } from "node:url";
import type { Logger } from "../../base/logger.ts";
import {
  LIFELINE,
  LIFELINE_FD,
  MEMBER_COMMAND,
  type MemberCalls,
  type MemberStart,
  type Position,
  type SupervisorCalls,
} from "./calls.ts";
import { Channel, within } from "./channel.ts";
import { HangWatch } from "./hang-watch.ts";
import { MemberProbes } from "./member-probes.ts";

const MAIN = fileURLToPath(new URL("../main.js", import.meta.url));

/** A member that has run for this long since its start no longer counts as crashing, in ms. */
const STABLE_MS = 10_000;
/** The number of exits in a row, each before STABLE_MS, after which a member counts as crashing. */
const CRASH_LIMIT = 4;
/** The delay before a restart, in ms. It doubles with each exit in a row. */
const FIRST_RESTART_MS = 100;
const LAST_RESTART_MS = 30_000;
/** How much longer than --drain-timeout-ms a member may take to drain, in ms. */
const DRAIN_MARGIN_MS = 2000;
/** How long a member may take to write its data and exit before it is killed, in ms. */
const CLOSE_MS = 30_000;

export interface ChildParts {
  readonly log: Logger;
  startOf(child: Child): MemberStart;
  drainTimeoutMs(): number;
  /** How long the settings let a script run before the member answers again, in ms. */
  scriptMs(): number;
  /** Returns the functions with which a member reaches the others. */
  callsOf(
    child: Child,
  ): Pick<
    SupervisorCalls,
    | "share"
    | "shareLogLevel"
    | "sharePlan"
    | "repairOthers"
    | "askOthers"
    | "requestSave"
    | "setSaveRules"
    | "shutdown"
  >;
  /** Called after each change of the member's state. */
  changed(child: Child): void;
}

export class Child {
  readonly index: number;
  /** A member is "listening" until it can serve commands on keys, and "ready" from then on. */
  state: "new" | "starting" | "listening" | "ready" | "draining" | "down" | "left" = "new";
  /** Undefined until the member has reported that its cluster has formed. */
  position: Position | undefined;
  /** Set while the member cannot start, or keeps crashing. */
  failure: string | undefined;
  /** True once the member has listened for the first time. */
  hasStarted = false;
  hasBeenReady = false;
  restarts = 0;
  /** The readiness probes of the current process. */
  probes: MemberProbes | undefined;
  readonly #parts: ChildParts;
  #process: ChildProcess | undefined;
  #channel: Channel<MemberCalls> | undefined;
  /** Resolves when the process has exited. */
  #exited = Promise.resolve(true);
  #drained: Promise<unknown> | undefined;
  #exitsInRow = 0;
  #isLeaving = false;
  /** True once all members are stopping. */
  #isFinal = false;
  #hasFailedToStop = false;
  /** The timer for the next restart, or for STABLE_MS. */
  #timer: NodeJS.Timeout | undefined;

  constructor(index: number, parts: ChildParts) {
    this.index = index;
    this.#parts = parts;
  }

  /** The channel to the process. Undefined while the member is down. */
  get channel(): Channel<MemberCalls> | undefined {
    return this.#channel;
  }

  get isListening(): boolean {
    return this.state === "listening" || this.state === "ready";
  }

  start(): void {
    const parts = this.#parts;
    // All members would compete for the inspector's port.
    const flags = process.execArgv.filter((flag) => !flag.startsWith("--inspect"));
    const child = spawn(process.execPath, [...flags, MAIN, MEMBER_COMMAND, String(this.index)], {
      stdio: ["ignore", "inherit", "inherit", "ipc", "pipe"],
      serialization: "advanced",
    });
    const calls: SupervisorCalls = {
      ...parts.callsOf(this),
      placed: (position) => {
        this.position = position;
        parts.changed(this);
      },
      ready: () => {
        // This call can overtake the reply to "start".
        if (this.state === "starting") this.#listens();
        if (this.state === "listening") this.#enter("ready");
      },
      signalled: () => void this.#stopAlone(),
      left: () => {
        this.#isLeaving = true;
        void this.#stopAlone();
      },
    };
    const channel = new Channel<MemberCalls>(child, calls);
    const watch = new HangWatch({
      ping: () => channel.call("ping"),
      isWatched: () => this.isListening,
      scriptMs: parts.scriptMs,
      hung: (seconds) => {
        this.#log("error", `The member has not responded for ${seconds} s, and is killed.`);
        child.kill("SIGKILL");
      },
    });
    const lifeline = child.stdio?.[LIFELINE_FD] as Duplex | undefined;
    const probes = new MemberProbes(() => lifeline?.write("?"));
    this.probes = probes;
    lifeline?.on("error", () => {});
    lifeline?.on("data", (bytes: Buffer) => {
      if (bytes.includes(LIFELINE.alive)) watch.computed();
      if (bytes.includes(LIFELINE.computing)) probes.measured(true);
      else if (bytes.includes(LIFELINE.idle)) probes.measured(false);
    });
    let refusal: string | undefined;
    child.on("error", (error) => {
      refusal ??= error.message;
    });
    this.#exited = new Promise((resolve) => {
      child.once("close", (code, signal) => {
        watch.stop();
        channel.close();
        // These signals end only a process that is too young to handle them, and has no data.
        const isClean = code === 0 || signal === "SIGINT" || signal === "SIGTERM";
        if (this.#isFinal && !isClean) this.#hasFailedToStop = true;
        this.#exit(signal ?? `exit code ${code}`, refusal);
        resolve(true);
      });
    });
    this.#process = child;
    this.#channel = channel;
    this.#drained = undefined;
    channel.call("start", parts.startOf(this)).then(
      (reason) => {
        refusal = reason;
        if (reason !== undefined) channel.notify("close");
        else if (this.state === "starting") this.#listens();
      },
      () => {},
    );
    this.#enter("starting");
  }

  /** Disconnects the member's clients, and prevents further restarts. */
  async drain(): Promise<void> {
    this.#isFinal = true;
    clearTimeout(this.#timer);
    await this.#drain();
  }

  /** Resolves when the process has exited, to false if it has failed or had to be killed. */
  async close(): Promise<boolean> {
    const [child, exited] = [this.#process, this.#exited];
    this.#channel?.notify("close");
    if ((await within(CLOSE_MS, exited)) === undefined) {
      this.#log("error", `The member did not stop within ${CLOSE_MS / 1000} s, and is killed.`);
      child!.kill("SIGKILL");
      await exited;
    }
    return !this.#hasFailedToStop;
  }

  #drain(): Promise<unknown> | undefined {
    if (this.#channel === undefined) return undefined;
    const timeoutMs = this.#parts.drainTimeoutMs() + DRAIN_MARGIN_MS;
    this.#drained ??= within(timeoutMs, this.#channel.call("drain"));
    this.#enter("draining");
    return this.#drained;
  }

  /** Stops this member, unless all members stop: the others may still need it while they drain. */
  async #stopAlone(): Promise<void> {
    const child = this.#process;
    await this.#drain();
    if (!this.#isFinal && child === this.#process) await this.close();
  }

  #listens(): void {
    this.hasStarted = true;
    this.#timer = setTimeout(() => {
      if (this.failure !== undefined) this.#log("info", "The member has recovered.");
      this.failure = undefined;
      this.#exitsInRow = 0;
      this.#parts.changed(this);
    }, STABLE_MS);
    this.#enter("listening");
  }

  /** `refusal` is the reason why the member could not start, if that is why it has exited. */
  #exit(how: string, refusal: string | undefined): void {
    clearTimeout(this.#timer);
    this.#process = undefined;
    this.#channel = undefined;
    if (this.#isLeaving || this.#isFinal) {
      this.#enter(this.#isLeaving ? "left" : "down");
      return;
    }
    const delayMs = Math.min(FIRST_RESTART_MS * 2 ** this.#exitsInRow++, LAST_RESTART_MS);
    this.#timer = setTimeout(() => {
      this.restarts++;
      this.start();
    }, delayMs);
    if (refusal !== undefined) this.failure = `member ${this.index} cannot start: ${refusal}`;
    else if (this.#exitsInRow >= CRASH_LIMIT) {
      this.failure ??= `member ${this.index} keeps crashing: it has exited ${this.#exitsInRow} times in a row, last with ${how}. See its log lines, and check that the machine has enough memory`;
    } else this.#log("warn", "The member has exited, and is restarted.", { reason: how });
    this.#enter("down");
  }

  #enter(state: Child["state"]): void {
    this.state = state;
    this.hasBeenReady ||= state === "ready";
    this.#parts.changed(this);
  }

  #log(level: "info" | "warn" | "error", message: string, fields = {}): void {
    this.#parts.log[level](message, { local_member: this.index, ...fields });
  }
}
