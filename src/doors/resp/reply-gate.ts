/**
 * Holds back replies until other nodes have acknowledged the commands. Connections are identified
 * by their address in kernel memory.
 */
export interface ReplyGate {
  /**
   * Returns true if a connection has held replies, so that any further output must be queued after
   * them.
   */
  isGated(kernelConnection: number): boolean;
  /** Resolves when a connection has no held replies. */
  settled(kernelConnection: number): Promise<void>;
  /** Queues reply bytes after the held replies. Throws OutOfMemory. */
  append(kernelConnection: number, bytes: Uint8Array): void;
  /** Returns the number of held bytes. */
  waitingBytes(kernelConnection: number): number;
}
