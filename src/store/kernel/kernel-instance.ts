/** Connects an instance of a kernel to its only import. See assembly/kernel/progress.ts. */
import type { Progress } from "../../base/progress.ts";
import type { KernelExports } from "./kernel.ts";

const PAGE_BYTES = 65536;

export interface KernelImports {
  readonly imports: { readonly host: { readonly progress: (pages: number) => void } };
  /** Returns the kernel for the exports of the instance that was given `imports`. */
  kernelOf(exports: object): KernelExports;
}

/** Returns the imports for one new instance. */
export function kernelImports(): KernelImports {
  const progress: Progress = { report: () => {} };
  return {
    imports: { host: { progress: (pages) => progress.report(pages * PAGE_BYTES) } },
    kernelOf: (exports) => ({ ...exports, progress }) as KernelExports,
  };
}
