/** Prevents a kernel trap from crashing the process through an unhandled rejection. */

import { KernelTrap } from "../../store/kernel/trap-guard.ts";
import { setTimeout } from "./real-time.ts";

/** How long after the node has closed its promises may still settle, in ms. */
const LINGER_MS = 1000;

/**
 * After a trap, every call into the kernel throws, also in continuations of promises that were
 * pending. Ignores those rejections until shortly after `closed`; the trap is reported already.
 */
export function ignoreTrapRejections(closed: Promise<unknown>): void {
  const listener = Object.assign(
    (reason: unknown) => {
      if (reason instanceof KernelTrap) return;
      // Other rejections end the process as usual, unless the application handles them.
      const listeners = process.listeners("unhandledRejection");
      if (listeners.every((other) => "isForTraps" in other)) throw reason;
    },
    { isForTraps: true },
  );
  process.on("unhandledRejection", listener);
  void closed.then(() => {
    setTimeout(() => process.off("unhandledRejection", listener), LINGER_MS).unref();
  });
}
