// A HyperLogLog in Redis's own format, so that its string can be moved between servers.
//
//   "HYLL"   u8 encoding: 0 dense, 1 sparse   3 × u8 0   u64 the last estimate, its highest bit: it does not hold any more   registers
//
// There are 16384 registers. Dense: 6 bits each, the lowest first. Sparse: runs, one after the
// other.
//
//   00nnnnnn             n + 1 registers are 0, up to 64
//   01nnnnnn nnnnnnnn    n + 1 registers are 0, up to 16384
//   1vvvvvnn             n + 1 registers are v + 1, up to 4 of them, which are 32 at most

import { CommandError } from "../command.ts";

export const REGISTERS = 16384;
export const HEADER_BYTES = 16;

export const corrupted = (): CommandError =>
  new CommandError("INVALIDOBJ Corrupted HLL object detected");
