// A context is the working memory of one feed(). A node has one context for its connections, and
// opens another for each command that runs other commands (EXEC, the API). A context consists of:
//
//   64 KiB    the header (u32 fields, below), the batch (32 entries of 16 bytes at offset 256,
//             32 hashes and 32 slots), and the marks (at offset 4096)
//   512 KiB   the argument index (320 KiB in a small kernel)
//   256 KiB   the output
//   256 KiB   the input (64 KiB in a small kernel)
//
// The kernel and the host communicate through the header. The host reads its fields after each
// return, and writes CTX_OUT_LENGTH.

import { CONTEXT } from "../generated/calls";
import { countInputPages, freePages, isSmall, PAGE_BYTES, takePages } from "./memory/pages";
import { takePagesForHost } from "./table/room";
import { OUTPUT_BYTES } from "./commands/get";

/** The STATUS_ with which feed() or resume() returned. */
export const CTX_STATUS: u32 = CONTEXT.status * 4;
/**
 * The address after the last command that has run or was handed to the host. The remaining input
 * starts there.
 */
export const CTX_CONSUMED: u32 = CONTEXT.consumed * 4;
/**
 * The number of bytes in the output. The host sets it to 0 when it has taken them, and adds the
 * length of a reply that it appends.
 */
export const CTX_OUT_LENGTH: u32 = CONTEXT.outLength * 4;
/**
 * The command for the host: the number of its arguments, and the address of their (address, length)
 * pairs.
 */
export const CTX_ARGC: u32 = CONTEXT.argc * 4;
export const CTX_ARGV: u32 = CONTEXT.argv * 4;
/**
 * At the end of the input, the minimum number of bytes that a partial command still needs, or 0 if
 * there is none.
 */
export const CTX_WANTED: u32 = CONTEXT.wanted * 4;
/** The command's number, or 0 if the kernel does not implement the command. */
export const CTX_COMMAND: u32 = CONTEXT.command * 4;
/** The address and length of the value to send after STATUS_LARGE. */
export const CTX_LARGE: u32 = CONTEXT.large * 4;
export const CTX_LARGE_LENGTH: u32 = CONTEXT.largeLength * 4;

/** The addresses and lengths of the input and output regions. */
export const CTX_INPUT: u32 = CONTEXT.input * 4;
export const CTX_INPUT_BYTES: u32 = CONTEXT.inputBytes * 4;
export const CTX_OUTPUT: u32 = CONTEXT.output * 4;
export const CTX_OUTPUT_BYTES: u32 = CONTEXT.outputBytes * 4;
/** The parser's REQUEST_ status after STATUS_PROTOCOL_ERROR. */
export const CTX_ERROR: u32 = 56;

/**
 * Marks divide input that combines the commands of several clients (not used in rings). These
 * fields hold the number of remaining marks, the number of output bytes that the host has taken so
 * far, and the marks in reverse order. A mark is the number of input bytes after a client's last
 * command. When that command has run, the kernel replaces the mark with the total number of output
 * bytes.
 */
export const CTX_MARKS_LEFT: u32 = CONTEXT.marksLeft * 4;
export const CTX_TAKEN: u32 = CONTEXT.taken * 4;
export const CTX_MARKS: u32 = CONTEXT.marks * 4;

/** Set by gatherRun(): the run's number of commands, its group, its level, and 1 if it writes. */
export const CTX_RUN_COMMANDS: u32 = CONTEXT.runCommands * 4;
export const CTX_RUN_GROUP: u32 = CONTEXT.runGroup * 4;
export const CTX_RUN_LEVEL: u32 = CONTEXT.runLevel * 4;
export const CTX_RUN_WRITES: u32 = CONTEXT.runWrites * 4;

/** For CLIENT LIST: how many commands of a feed have run in the kernel, and the number of the last. */
export const CTX_RAN_COMMANDS: u32 = CONTEXT.ranCommands * 4;
const CTX_LAST_COMMAND: u32 = CONTEXT.lastCommand * 4;

// @ts-ignore: decorator
@inline
export function noteRan(context: u32, commands: u32, last: u32): void {
  store<u32>(context, load<u32>(context, CTX_RAN_COMMANDS) + commands, CTX_RAN_COMMANDS);
  store<u32>(context, last, CTX_LAST_COMMAND);
}

// The remaining fields are private to the kernel.
export const CTX_INDEX: u32 = 64;
export const CTX_END: u32 = 68;
export const CTX_CONNECTION: u32 = 72;
export const CTX_PARSED: u32 = 76;
export const CTX_BATCH_COUNT: u32 = 80;
export const CTX_BATCH_NEXT: u32 = 84;
export const CTX_PARSE_STATUS: u32 = 88;
export const CTX_BIG_INDEX: u32 = 92;
export const CTX_BIG_INDEX_PAGES: u32 = 96;
export const CTX_BIG_INPUT: u32 = 100;
export const CTX_BIG_INPUT_PAGES: u32 = 104;
/** The version of the table's layout for which the slots of the batch are valid. */
export const CTX_LAYOUT: u32 = 108;
export const CTX_BATCH: u32 = 256;

/** The number of commands that are parsed, hashed and looked up together. */
export const BATCH_COMMANDS: u32 = 32;
/**
 * For each of these commands, the hash of its key (u32) and the slot that most likely holds the key
 * (u32, 0 for none).
 */
export const CTX_HASHES: u32 = CTX_BATCH + BATCH_COMMANDS * 16;
export const CTX_SLOTS: u32 = CTX_HASHES + BATCH_COMMANDS * 4;

// The fields of a command in the batch.
export const BATCH_ENTRY_BYTES: u32 = 16;
export const BATCH_ARGV: u32 = 0;
export const BATCH_ARGC: u32 = 4;
export const BATCH_COMMAND: u32 = 8;
export const BATCH_END: u32 = 12;

/** Returns the number of arguments that a context's index holds. Each takes 8 bytes. */
// @ts-ignore: decorator
@inline
export function indexEntries(): u32 {
  return isSmall() ? 40 * 1024 : 64 * 1024;
}

/**
 * The maximum number of arguments of an inline command. The index always has space for one such
 * command.
 */
export const INLINE_ARGUMENTS: u32 = 32769;

/** Returns the size of the input region. Longer input is placed in temporary pages. */
function inputBytes(): u32 {
  return isSmall() ? 64 * 1024 : 256 * 1024;
}

function contextPages(): u32 {
  return 1 + (((indexEntries() << 3) + OUTPUT_BYTES + inputBytes()) >> 16);
}

/** Allocates a context and returns its address, or 0 at the memory ceiling. */
export function contextOpen(): u32 {
  const context = takePages(contextPages(), 1);
  if (context == 0) return 0;
  memory.fill(context, 0, PAGE_BYTES);
  const index = context + PAGE_BYTES;
  const output = index + (indexEntries() << 3);
  store<u32>(context, index, CTX_INDEX);
  store<u32>(context, output, CTX_OUTPUT);
  store<u32>(context, OUTPUT_BYTES, CTX_OUTPUT_BYTES);
  store<u32>(context, output + OUTPUT_BYTES, CTX_INPUT);
  store<u32>(context, inputBytes(), CTX_INPUT_BYTES);
  return context;
}

/** Frees a context. */
export function contextClose(context: u32): void {
  releaseBigInput(context);
  releaseBigIndex(context);
  freePages(context, contextPages());
}

/**
 * Returns an address for `bytes` bytes of input: the context's input region, or pages that are
 * valid until the next call. Returns 0 at the memory ceiling.
 */
export function inputReserve(context: u32, bytes: u32): u32 {
  releaseBigInput(context);
  if (bytes <= inputBytes()) return load<u32>(context, CTX_INPUT);
  const pages = (bytes + PAGE_BYTES - 1) >> 16;
  const address = takePagesForHost(pages);
  if (address == 0) return 0;
  store<u32>(context, address, CTX_BIG_INPUT);
  store<u32>(context, pages, CTX_BIG_INPUT_PAGES);
  countInputPages(pages);
  return address;
}

/** Frees the temporary pages of long input. */
function releaseBigInput(context: u32): void {
  const address = load<u32>(context, CTX_BIG_INPUT);
  if (address == 0) return;
  const pages = load<u32>(context, CTX_BIG_INPUT_PAGES);
  freePages(address, pages);
  countInputPages(-pages);
  store<u32>(context, 0, CTX_BIG_INPUT);
}

/**
 * Allocates a separate index for `entries` arguments and returns its address, or 0 at the memory
 * ceiling.
 */
export function bigIndexReserve(context: u32, entries: u32): u32 {
  releaseBigIndex(context);
  const pages = ((entries << 3) + PAGE_BYTES - 1) >> 16;
  const address = takePages(pages, 1);
  if (address == 0) return 0;
  store<u32>(context, address, CTX_BIG_INDEX);
  store<u32>(context, pages, CTX_BIG_INDEX_PAGES);
  return address;
}

export function releaseBigIndex(context: u32): void {
  const address = load<u32>(context, CTX_BIG_INDEX);
  if (address == 0) return;
  freePages(address, load<u32>(context, CTX_BIG_INDEX_PAGES));
  store<u32>(context, 0, CTX_BIG_INDEX);
}
