/** The pool of large buffers that all nodes and sockets of a process share. */
import { BufferPool } from "../../base/buffer-pool.ts";
import { mayRead } from "./process-facts.ts";
import { processWide } from "./process-wide.ts";
import { setTimeout } from "./real-time.ts";

/** The limit for the unused buffers, in bytes and as a share of a container's memory. */
const MAX_FREE = { bytes: 128 * 1024 * 1024, share: 1 / 16 } as const;
/** An unused buffer is freed after one to two times this delay. */
const IDLE_MS = 1000;

export const processBuffers = (): BufferPool =>
  processWide("buffers", () => {
    const limitBytes = mayRead("systemMemoryInfo") ? process.constrainedMemory?.() : undefined;
    const containerBytes = limitBytes || Number.POSITIVE_INFINITY;
    return new BufferPool({
      maxFreeBytes: Math.min(MAX_FREE.bytes, containerBytes * MAX_FREE.share),
      afterIdle: (task) => void setTimeout(task, IDLE_MS).unref(),
      discard,
      // The project's tests define this before they load the package.
      overwrites: Symbol.for("ringlet.invariant") in globalThis,
    });
  });

/** An idle process may not collect garbage for hours, so the memory is freed explicitly. */
function discard(buffer: ArrayBuffer & { transfer?(length: number): ArrayBuffer }): void {
  if (buffer.transfer !== undefined) {
    buffer.transfer(0);
    return;
  }
  // Node.js 20 has no transfer(). It frees a buffer that is sent through a closed port.
  const { port1 } = new (process.getBuiltinModule("node:worker_threads").MessageChannel)();
  port1.close();
  port1.postMessage(undefined, [buffer]);
}
