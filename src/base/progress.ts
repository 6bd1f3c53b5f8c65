/** Lets work that blocks the event loop show that the process is alive. See long-commands.ts in the ring. */
export interface Progress {
  /**
   * Call it about every millisecond of work, and with `copyBytes` before a long copy. It neither
   * throws nor changes any data.
   */
  report: (copyBytes?: number) => void;
}
