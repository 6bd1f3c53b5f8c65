// Collects the durations and sizes of commands, for SLOWLOG, COMMANDLOG, LATENCY, INFO and the
// metrics. The dispatcher measures the commands that the host runs, and the RESP door measures the
// fast paths (doors/resp/chunk-meter.ts).

import { type HistogramCounts, LATENCY_BOUNDS_SECONDS } from "../../base/histogram.ts";
import type { Runtime } from "../../base/runtime.ts";
import { LATENCY_SETTINGS } from "../../base/settings/latency-settings.ts";
import type { SettingName } from "../../base/settings/setting-table.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { CommandTable } from "../../engine/command-table.ts";
import type { ScriptLogs } from "../../scripts/script-host.ts";
import { ClientState } from "../client-state.ts";
import type { ClientRegistry } from "../clients.ts";
import { CommandLog, type LogEntry, type LoggedCommand } from "./command-log.ts";
import { Durations } from "./durations.ts";
import { LatencyEvent } from "./latency-event.ts";
import { type CommandWords, loggedWords, requestBytesOf } from "./logged-words.ts";
import { parsePercentiles } from "./percentiles.ts";

export interface TimingsParts {
  readonly runtime: Pick<Runtime, "now" | "monotonic">;
  readonly settings: Settings;
  readonly clients: ClientRegistry;
  readonly table: Pick<CommandTable, "get">;
}

/** What was measured of a command. A missing value reaches no threshold. */
export interface CommandCost {
  readonly ms?: number;
  readonly requestBytes?: number;
  readonly replyBytes?: number;
  /** True if `ms` includes a wait for other members, or for the turns of other clients. */
  readonly hasWaited?: boolean;
}

/** A slow run on the table of the strict databases, whose client may still report its own entry. */
interface OpenRun {
  readonly words: readonly string[];
  /** The end of the run, in ms of Runtime.monotonic(). */
  readonly at: number;
  readonly entry: LogEntry | undefined;
}

/** The client of a slow run. The address is the one that Redis shows for a client without a socket. */
const LOG_CLIENT = { address: "?:0", clientName: "strict-log" } as const;
/** Shorter runs are never logged, so that a very low threshold does not log other members' commands. */
const MIN_SLOW_RUN_MS = 1;
const MAX_OPEN_RUNS = 64;

/** The first bound of the metrics' histogram, as a power of two in µs. */
const FIRST_POWER = Math.log2(Math.round(LATENCY_BOUNDS_SECONDS[0]! * 1e6));

/** A log whose threshold is 0 gets the commands of the fast paths one by one, and not their chunks. */
export const chunkThreshold = ({ threshold }: CommandLog): number =>
  threshold || Number.POSITIVE_INFINITY;

export class CommandTimings implements ScriptLogs {
  /** The logs, by their type in COMMANDLOG. */
  readonly logs = {
    slow: new CommandLog(),
    "large-request": new CommandLog(),
    "large-reply": new CommandLog(),
  } as const;
  /** The events of the latency monitor, by name. */
  readonly events = new Map<string, LatencyEvent>();
  /** The durations of each command that has been measured, by its full name. */
  readonly byCommand = new Map<string, Durations>();
  /** The percentiles that INFO reports. */
  percentiles: readonly number[] = [];
  /** True if a log takes every command, so that commands must be measured one by one. */
  logsAll = false;
  /** True if a threshold is so low that the commands of a transaction are timed one by one. */
  timesQueued = false;
  /** True on a node with strict databases, where one slow command makes all others wait. */
  separatesWaits = false;
  /** The shortest run time that must be passed to reportRun(). */
  slowRunMs = Number.POSITIVE_INFINITY;
  readonly #parts: TimingsParts;
  readonly #openRuns: OpenRun[] = [];
  readonly #onReset: (() => void)[] = [];
  /** The histogram of all commands. CONFIG RESETSTAT does not reset it. */
  readonly #cells = new Float64Array(LATENCY_BOUNDS_SECONDS.length + 1);
  #isTracking = true;
  #eventMs = Number.POSITIVE_INFINITY;
  /** The shortest duration that is logged or is a latency event. */
  #notableMs = Number.POSITIVE_INFINITY;
  /** The same without a slow log that takes every command. */
  #notableChunkMs = Number.POSITIVE_INFINITY;

  /** Throws SettingError. */
  constructor(parts: TimingsParts) {
    this.#parts = parts;
    this.#configure();
    for (const name of Object.keys(LATENCY_SETTINGS) as SettingName[]) {
      parts.settings.onChange(name, () => this.#configure());
    }
    parts.clients.onAdd(({ session }) => {
      if (this.logsAll) session.setHostOnly("logged", true);
    });
  }

  #configure(): void {
    const { settings, clients } = this.#parts;
    const { slow, "large-request": requests, "large-reply": replies } = this.logs;
    this.percentiles = parsePercentiles(settings.get("latencyPercentiles"));
    slow.configure(settings.get("slowlogMicroseconds"), settings.get("slowlogEntries"));
    requests.configure(settings.get("largeRequestBytes"), settings.get("largeRequestEntries"));
    replies.configure(settings.get("largeReplyBytes"), settings.get("largeReplyEntries"));
    this.#isTracking = settings.get("latencyTracking");
    this.#eventMs = settings.get("latencyMonitorMs") || Number.POSITIVE_INFINITY;
    this.#notableMs = Math.min(slow.threshold / 1000, this.#eventMs);
    this.#notableChunkMs = Math.min(chunkThreshold(slow) / 1000, this.#eventMs);
    this.slowRunMs = Math.max(MIN_SLOW_RUN_MS, this.#notableChunkMs);
    this.timesQueued = this.#notableMs < LATENCY_SETTINGS.slowlogMicroseconds.default / 1000;
    this.logsAll = [slow, requests, replies].some(({ threshold }) => threshold === 0);
    for (const { session } of clients) session.setHostOnly("logged", this.logsAll);
  }

  /** The durations of all commands since the node started. */
  get histogram(): HistogramCounts {
    let microseconds = 0;
    for (const durations of this.byCommand.values()) microseconds += durations.microseconds.total;
    return { cells: [...this.#cells], sumSeconds: microseconds / 1e6 };
  }

  /** Counts a completed command, and logs it if it reaches a threshold. */
  record(
    session: ClientState,
    name: string,
    args: CommandWords,
    ms: number,
    replyBytes: number,
  ): void {
    this.count(name, ms);
    const requestBytes = requestBytesOf(args);
    if (!this.isNotable(ms, requestBytes, replyBytes)) return;
    // EXEC is omitted, because the commands of its transaction are logged.
    if (this.#parts.table.get(name)?.facts.flags.includes("skip_slowlog")) return;
    this.report(session, loggedWords(args), { ms, requestBytes, replyBytes });
  }

  timeScriptCommand<T>(client: unknown, name: string, args: CommandWords, run: () => T): T {
    // A script that runs for another member's client is logged by that member, as a whole.
    if (!(client instanceof ClientState)) return run();
    const { runtime } = this.#parts;
    const start = runtime.monotonic();
    const result = run();
    // The reply goes to the script, so it has no size.
    this.record(client, name, args, runtime.monotonic() - start, -1);
    return result;
  }

  /** Adds a duration to the statistics. A sample stands for several `calls`. */
  count(name: string, ms: number, calls = 1): void {
    let durations = this.byCommand.get(name);
    if (durations === undefined) {
      durations = new Durations();
      this.byCommand.set(name, durations);
    }
    const microseconds = ms * 1000;
    durations.microseconds.total += microseconds * calls;
    const power = Math.log2(microseconds);
    if (this.#isTracking) durations.track(power, calls);
    const cell = Math.min(Math.max(Math.ceil(power - FIRST_POWER), 0), this.#cells.length - 1);
    this.#cells[cell]! += calls;
  }

  /** Returns true if a command with these costs must be passed to report(). */
  isNotable(ms: number, requestBytes: number, replyBytes: number): boolean {
    return (
      ms >= this.#notableMs ||
      requestBytes >= this.logs["large-request"].threshold ||
      replyBytes >= this.logs["large-reply"].threshold
    );
  }

  /** Returns true if a chunk of a fast path must be passed to reportChunk(). */
  isNotableChunk(ms: number, replyBytes: number): boolean {
    return ms >= this.#notableChunkMs || replyBytes >= chunkThreshold(this.logs["large-reply"]);
  }

  /** Adds a command to each log whose threshold it reaches, and to the latency monitor. */
  report(session: ClientState, words: readonly string[], cost: CommandCost): void {
    this.#offer(session, words, cost, () => true);
    this.#addEvent(words, cost.ms ?? -1);
  }

  /** Like report(), but omits the logs whose threshold is 0. */
  reportChunk(session: ClientState, words: readonly string[], cost: CommandCost): void {
    this.#offer(session, words, cost, (log) => log.threshold !== 0);
    this.#addEvent(words, cost.ms ?? -1);
  }

  /** Adds one command of a chunk to the logs whose threshold is 0. */
  reportObserved(session: ClientState, words: readonly string[], cost: CommandCost): void {
    this.#offer(session, words, cost, (log) => log.threshold === 0);
  }

  /**
   * Logs the time that a command has run on the table of the strict databases. If its client is on
   * this member (`isHeard`), the client's own report later replaces the entry.
   */
  reportRun(words: string[], summary: string | undefined, ms: number, isHeard: boolean): void {
    const { runtime } = this.#parts;
    const { slow } = this.logs;
    const command = {
      timeMs: runtime.now(),
      words: summary === undefined ? words : [...words, summary],
      ...LOG_CLIENT,
    };
    const isLogged = ms >= this.slowRunMs && slow.threshold !== 0;
    const entry = isLogged ? slow.offer(Math.round(ms * 1000), command) : undefined;
    this.#addEvent(words, ms);
    if (!isHeard) return;
    const count = this.#openRuns.push({ words, at: runtime.monotonic(), entry });
    if (count > MAX_OPEN_RUNS) this.#openRuns.shift();
  }

  #offer(
    session: ClientState,
    words: readonly string[],
    { ms = -1, requestBytes = -1, replyBytes = -1, hasWaited = false }: CommandCost,
    takes: (log: CommandLog) => boolean,
  ): void {
    const { slow, "large-request": requests, "large-reply": replies } = this.logs;
    const command = {
      timeMs: this.#parts.runtime.now(),
      words,
      address: session.facts.remoteAddress,
      clientName: session.name,
    };
    if (takes(slow)) this.#offerDuration(ms, command, hasWaited);
    if (takes(requests)) requests.offer(requestBytes, command);
    if (takes(replies)) replies.offer(replyBytes, command);
  }

  #offerDuration(ms: number, command: LoggedCommand, hasWaited: boolean): void {
    const { slow } = this.logs;
    const microseconds = Math.round(ms * 1000);
    if (microseconds < slow.threshold) return;
    const run = this.#takeRun(command.words, ms);
    if (run?.entry !== undefined && slow.amend(run.entry, microseconds, command)) return;
    const isWait = hasWaited && run === undefined && this.separatesWaits && slow.threshold !== 0;
    slow.offer(microseconds, command, isWait);
  }

  /** Removes and returns the slow run of a command that has just ended after `ms`. */
  #takeRun(words: readonly string[], ms: number): OpenRun | undefined {
    if (this.#openRuns.length === 0) return undefined;
    const start = this.#parts.runtime.monotonic() - ms;
    const index = this.#openRuns.findIndex(
      (run) => run.at >= start && run.words.every((word, at) => word === words[at]),
    );
    return index < 0 ? undefined : this.#openRuns.splice(index, 1)[0];
  }

  #addEvent(words: readonly string[], ms: number): void {
    if (ms < this.#eventMs) return;
    const timeMs = this.#parts.runtime.now();
    const isFast = this.#parts.table.get(words[0]!.toLowerCase())?.facts.flags.includes("fast");
    const name = isFast ? "fast-command" : "command";
    if (!this.events.has(name)) this.events.set(name, new LatencyEvent());
    this.events.get(name)!.add(Math.floor(timeMs / 1000), Math.floor(ms));
  }

  /** Implements CONFIG RESETSTAT. The logs and the latency events have their own RESET. */
  resetStatistics(): void {
    for (const durations of this.byCommand.values()) durations.reset();
    for (const listener of this.#onReset) listener();
  }

  /** Calls `listener` after each resetStatistics(). */
  onReset(listener: () => void): void {
    this.#onReset.push(listener);
  }
}
