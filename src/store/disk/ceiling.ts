/**
 * Lets persistence exceed the memory ceiling where its reserve is too small, rather than lose data.
 */
import type { Pausable } from "../../base/pausable.ts";
import type { KernelExports } from "../kernel/kernel.ts";

/** Runs `task`, which must not run client commands, with the ceiling lifted. */
export function withoutCeiling<T>(kernel: KernelExports, task: () => T): T {
  const wasLifted = kernel.liftCeiling(1);
  try {
    return task();
  } finally {
    kernel.liftCeiling(wasLifted);
  }
}

/**
 * Runs `load`, which adds stored data to a table, and leaves the node enough memory to serve that
 * data.
 */
export function loadWithoutCeiling<T>(kernel: KernelExports, load: () => T): T {
  const result = withoutCeiling(kernel, load);
  kernel.keepWorkingRoom();
  return result;
}

/** Like loadWithoutCeiling(). Nothing else may use the kernel while `load` pauses. */
export function* loadingWithoutCeiling<T>(kernel: KernelExports, load: Pausable<T>): Pausable<T> {
  const wasLifted = kernel.liftCeiling(1);
  try {
    const result = yield* load;
    kernel.keepWorkingRoom();
    return result;
  } finally {
    kernel.liftCeiling(wasLifted);
  }
}
