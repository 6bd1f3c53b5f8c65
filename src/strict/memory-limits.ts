/**
 * How --memory-ceiling applies to strict databases. A write that is in the log must succeed on every
 * member and at every replay, although their memory is laid out differently. So the ceiling is
 * checked before a write enters the log, and the kernel itself gets a higher limit.
 */
import { DEFAULT_CEILING_BYTES } from "../store/embedded-store.ts";

/** Covers the writes that three members can have in flight by default, and one longest value. */
const HEADROOM_BYTES = 256 * 1024 * 1024;

/** Bytes of kernel memory in use above which writes are refused. The rest is for snapshots and reads. */
export const admissionLimit = (ceilingBytes: number): number =>
  ceilingBytes - Math.min(ceilingBytes / 8, HEADROOM_BYTES);

/** The limit of the kernel, which only commands reach that store far more than their own length. */
export const kernelLimit = (ceilingBytes: number): number =>
  Math.min(ceilingBytes + Math.max(ceilingBytes, HEADROOM_BYTES), DEFAULT_CEILING_BYTES);
