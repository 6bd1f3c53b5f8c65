/**
 * Writes to the file descriptor of a socket. node:net needs a copy of the bytes, a callback and an
 * extra tick for every write, although the OS accepts most writes at once.
 */
import { writeSync } from "node:fs";
import type { Socket } from "node:net";

/** The internal handle of a socket in Node.js. */
export interface SocketHandle {
  /** The number of queued bytes. */
  readonly writeQueueSize: number;
  /** The file descriptor. It is negative on Windows, and once the handle is closing. */
  readonly fd: number;
}

/** Deno and Bun imitate the handle, so its `fd` need not be a file descriptor. */
const HAS_NATIVE_HANDLES = !("deno" in process.versions || "bun" in process.versions);

/** Returns the handle of a connected socket without TLS, if writeDirectly() can use it. */
export function directHandleOf(socket: Socket): SocketHandle | undefined {
  const { _handle: handle } = socket as Socket & { _handle?: SocketHandle | null };
  return HAS_NATIVE_HANDLES && handle && handle.fd >= 0 ? handle : undefined;
}

/**
 * Passes as many bytes to the OS as it accepts at once, and returns their number. The socket must
 * have no queued bytes.
 */
export function writeDirectly(handle: SocketHandle, bytes: Uint8Array): number {
  // The number of a closed socket may already belong to a file, so it is read for each write.
  const { fd } = handle;
  if (fd < 0) return 0;
  try {
    return writeSync(fd, bytes);
  } catch {
    // The send buffer is full, or the connection has failed. A write through the socket handles both.
    return 0;
  }
}
