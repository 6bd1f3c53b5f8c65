/** Reports whether a client still wants commands that have not been sent to other members yet. */
export interface Origin {
  /** True if the commands were delayed and the client has closed its connection. It stays true. */
  readonly isGone: boolean;
  /** Returns a promise while `isGone` may be out of date, as it is directly after a stall. */
  untilChecked(): Promise<void> | undefined;
  /** The promise of untilChecked() does not resolve before this time, in ms of Runtime.monotonic(). */
  readonly checkEndsAt?: number | undefined;
  /** True while this member may be unable to serve, so that refusals are recorded (refusals.ts). */
  readonly mayBeRefused?: boolean;
  /** True if a command of the client has failed because this member lacks a majority. */
  isRefused?: boolean;
  /** Returns true if the client knows only the errors of a standalone server (plain-errors.ts). */
  isPlain?: (() => boolean) | undefined;
  /** True for the members' own requests, such as probes, which the statistics of clients leave out. */
  readonly isProbe?: boolean;
}
