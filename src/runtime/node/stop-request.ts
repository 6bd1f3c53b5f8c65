// Tracks requests to stop, from a signal or from inside the process. The first request starts a
// graceful shutdown.

const SIGNALS = ["SIGINT", "SIGTERM"] as const;
/** Ctrl-Break, which service wrappers on Windows also send. */
const WINDOWS_SIGNALS = [...SIGNALS, "SIGBREAK"] as const;

/**
 * Signals within this time of the first count as the same request. Ctrl-C and process managers
 * signal the whole process group, and npm forwards the signal as well.
 */
export const SAME_REQUEST_MS = 1000;

/** The exit code after a second signal. */
const CUT_SHORT = 1;

export class StopRequest {
  /** Resolves to the reason for the first request. */
  readonly requested: Promise<string>;
  #resolve!: (reason: string) => void;
  #since: number | undefined;

  /** Installs the signal handlers. As a second request, the signals in `cutShortBy` exit immediately. */
  constructor(cutShortBy: readonly string[] = WINDOWS_SIGNALS) {
    this.requested = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    for (const signal of process.platform === "win32" ? WINDOWS_SIGNALS : SIGNALS) {
      process.on(signal, () => {
        const isSecond = performance.now() - (this.#since ?? Infinity) > SAME_REQUEST_MS;
        if (isSecond && cutShortBy.includes(signal)) process.exit(CUT_SHORT);
        this.request(signal);
      });
    }
  }

  get isRequested(): boolean {
    return this.#since !== undefined;
  }

  /** Requests a shutdown. Only the first call has an effect. */
  request(reason: string): void {
    this.#since ??= performance.now();
    this.#resolve(reason);
  }
}
