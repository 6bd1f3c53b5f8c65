// Reports progress to the host during a long call, so that a cluster member can show the others
// that it is alive. The host must not call the kernel or change its memory while it handles a report.

// @ts-ignore: decorator
@external("host", "progress")
declare function reportToHost(pages: u32): void;

/** The number of steps between two reports. A step takes between 10 ns and a few microseconds. */
const REPORT_STEPS: u32 = 1024;

/** 4 MiB. */
const MANY_PAGES: u32 = 64;

let steps: u32 = 0;

/** Counts a step of work on the elements of a collection. */
// @ts-ignore: decorator
@inline
export function countStep(): void {
  if (++steps % REPORT_STEPS == 0) reportToHost(0);
}

/** Reports that many pages are about to be filled, which cannot be interrupted. */
export function beforeFilling(pages: u32): void {
  if (pages >= MANY_PAGES) reportToHost(pages);
}
