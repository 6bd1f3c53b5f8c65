// Decides how health checks are answered for a node whose main thread does not respond.
//
// A load balancer closes the connections of a node that misses its checks, and clients then send
// their commands again. A long command would thus run again and again. A node therefore passes its
// checks while it computes. A node that is stopped, or waits for a disk, uses no processor time.

/** A main thread that has not responded for this long is blocked, in ms. */
export const BLOCKED_MS = 500;
/** A main thread that computes for longer than this is treated as hung, in ms. */
export const MAX_BUSY_MS = 60_000;
/** A process computes if it uses more than this share of a core. */
export const COMPUTING_SHARE = 0.02;

export const PROBE_PATHS = ["/healthz", "/readyz", "/readyz/ring", "/readyz/ordered"];

/** deploy/haproxy.cfg keeps the connections of a member whose reason starts with "busy". */
export const BUSY_REASON =
  "busy: a long command is running, and the node was not known to be ready when it began";

/** The main thread's last answer to a health check, as stored in shared memory. */
export const LAST_ANSWER = { unknown: 0, passed: 1, failed: 2, draining: 3 } as const;

/** Returns the status and the body for `path`, given the last answer for each of PROBE_PATHS. */
export function answerWhileBusy(path: string, lastAnswers: readonly number[]): [number, string] {
  if (lastAnswers.includes(LAST_ANSWER.draining)) return [503, "draining\n"];
  if (path === "/healthz") return [200, "ok\n"];
  const wasReady = lastAnswers[PROBE_PATHS.indexOf(path)] === LAST_ANSWER.passed;
  return wasReady ? [200, "ready\n"] : [503, `${BUSY_REASON}\n`];
}

export interface Sample {
  /** A monotonic time, in ms. */
  readonly atMs: number;
  /** A number that changes while the main thread responds. */
  readonly heartbeats: number;
  /** The processor time that the process has used, apart from answering probes, in ms. */
  readonly processorMs: number;
}

/** The interval between samples, and between the heartbeats of the main thread, in ms. */
export const SAMPLE_MS = BLOCKED_MS / 2;
/** Processor time is compared across this many samples, because a process may be throttled. */
const WINDOW_SAMPLES = 4;

/** Distinguishes a main thread that responds, one that computes, and one that hangs. */
export class MainThreadWatch {
  /** True if the main thread has missed its heartbeats. */
  isBlocked = false;
  /** True if it is blocked, computes, and has not exceeded MAX_BUSY_MS. */
  isBusy = false;
  /** The latest samples since the last heartbeat. */
  #samples: Sample[] = [];
  #respondedAtMs = 0;

  add(sample: Sample): void {
    if (sample.heartbeats !== this.#samples[0]?.heartbeats) {
      this.#samples = [];
      this.#respondedAtMs = sample.atMs;
    }
    this.#samples = [...this.#samples.slice(-WINDOW_SAMPLES), sample];
    const first = this.#samples[0]!;
    const computes =
      sample.processorMs - first.processorMs > COMPUTING_SHARE * (sample.atMs - first.atMs);
    // Samples are counted, so that a pause of the whole process does not look like a long command.
    this.isBlocked = this.#samples.length > BLOCKED_MS / SAMPLE_MS;
    this.isBusy = this.isBlocked && computes && sample.atMs - this.#respondedAtMs <= MAX_BUSY_MS;
  }
}
