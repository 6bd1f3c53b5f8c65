// A child process that sends a command to each server every millisecond, over one connection each,
// and measures the round trips.
//
// Its argument is a ProbeTarget[] as JSON. It sends "ready" when connected, resets its statistics
// on the message "begin", and answers "report" with one ProbeReport per target.

import type { Socket } from "node:net";
import { waitedForCoreMs } from "./process-figures.ts";
import { open } from "./servers.ts";

export interface ProbeTarget {
  readonly port: number;
  readonly pid: number;
  /** A command with a single short reply. Defaults to PING. */
  readonly command?: string;
}

export interface ProbeReport {
  readonly longestMs: number;
  /**
   * The longest round trip, excluding time in which the server or the probe was runnable but had no
   * core. That delay is caused by the machine, not the server.
   */
  readonly longestRunningMs: number;
  /** The 99.9th percentile of the round trips. */
  readonly p999Ms: number;
}

const PERIOD_MS = 1;
/** The bucket width of the round-trip histogram, which covers one second. */
const STEP_MS = 0.01;
const STEPS = 100_000;

class Probe {
  readonly #pid: number;
  readonly #counts = new Uint32Array(STEPS);
  #count = 0;
  #longestMs = 0;
  #longestRunningMs = 0;
  #sentAt: number | undefined;
  /**
   * The total time that the probe and the server had waited for a core when the command was sent.
   */
  #waitedMs = 0;

  constructor(pid: number) {
    this.#pid = pid;
  }

  begin(): void {
    this.#counts.fill(0);
    this.#count = 0;
    this.#longestMs = 0;
    this.#longestRunningMs = 0;
  }

  /** Starts timing a command. Returns false if the previous command is still unanswered. */
  send(): boolean {
    if (this.#sentAt !== undefined) return false;
    this.#waitedMs = this.#waited();
    this.#sentAt = performance.now();
    return true;
  }

  answered(): void {
    const tookMs = performance.now() - this.#sentAt!;
    this.#note(tookMs);
    this.#sentAt = undefined;
    this.#count++;
    this.#counts[Math.min(STEPS - 1, Math.floor(tookMs / STEP_MS))]!++;
  }

  report(): ProbeReport {
    // An unanswered command counts with the time that it has waited so far.
    if (this.#sentAt !== undefined) this.#note(performance.now() - this.#sentAt);
    let left = this.#count / 1000;
    let step = STEPS;
    while (step > 0 && left >= 1) left -= this.#counts[--step]!;
    return {
      longestMs: this.#longestMs,
      longestRunningMs: this.#longestRunningMs,
      // With fewer than a thousand samples, this is the longest round trip.
      p999Ms: Math.min(this.#longestMs, step * STEP_MS),
    };
  }

  #note(tookMs: number): void {
    const runningMs = Math.max(0, tookMs - (this.#waited() - this.#waitedMs));
    this.#longestMs = Math.max(this.#longestMs, tookMs);
    this.#longestRunningMs = Math.max(this.#longestRunningMs, runningMs);
  }

  #waited(): number {
    return waitedForCoreMs(process.pid) + waitedForCoreMs(this.#pid);
  }
}

const targets = JSON.parse(process.argv[2]!) as readonly ProbeTarget[];
const probes = targets.map(({ pid }) => new Probe(pid));
const sockets: Socket[] = [];
for (const [i, { port }] of targets.entries()) {
  const socket = await open(port);
  socket.on("data", () => probes[i]!.answered());
  sockets.push(socket);
}
setInterval(() => {
  for (const [i, socket] of sockets.entries()) {
    if (probes[i]!.send()) socket.write(`${targets[i]!.command ?? "PING"}\r\n`);
  }
}, PERIOD_MS);
process.on("message", (message) => {
  if (message === "begin") for (const probe of probes) probe.begin();
  else process.send!(probes.map((probe) => probe.report()));
});
// Exit when the parent benchmark exits.
process.on("disconnect", () => process.exit());
process.send!("ready");
