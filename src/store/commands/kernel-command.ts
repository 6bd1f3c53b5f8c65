// Runs a command of the kernel for the host, with as much room for its reply as it needs.

import { latin1 } from "../../base/latin1.ts";
import { RING_FORMAT } from "../../base/ring-format.ts";
import type { Arguments } from "../arguments.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { CONNECTION } from "../kernel/kernel.ts";
import { GIVEN_NUMBERS, RAN, UNREAD } from "../kernel/kernel-types.ts";
import { type Call, type Command, CommandError } from "./command.ts";
import { readDouble } from "./strtod.ts";

/**
 * Wraps a command that a ring has only after it has switched to all types. `types` names what the
 * command works on, in the plural.
 */
export const needsAllTypes =
  (types: string, run: Command["run"] = runInKernel): Command["run"] =>
  (call) => {
    requireAllTypes(call.store, types);
    run(call);
  };

/** Throws CommandError if the store belongs to a ring that has not switched to all types. */
export function requireAllTypes(store: EmbeddedStore, types: string): void {
  if (store.tryAllTypes()) return;
  const reason = store.switchToAllTypes?.();
  throw new CommandError(
    `ERR a ring has no ${types} until it has switched to ring format ${RING_FORMAT.allTypes}; nothing was changed${reason === undefined ? "" : `. ${reason}`}`,
  );
}

const PAGE_BYTES = 65536;
/**
 * Pages for the reply at first: more than the output of a context, which was too small, or
 * nobody's.
 */
const FIRST_PAGES = 8;

/**
 * Has the kernel run the command, and replies what it does, however long that is. `instead`: does
 * something else where the reply, which begins at `area`, is longer than `FIRST_PAGES`; false: it
 * cannot. A command that `onlyReads` is given up as soon as its reply exceeds the limit.
 */
export function runInKernel(
  { store, database, args, reply }: Pick<Call, "store" | "database" | "args" | "reply">,
  instead?: (area: number) => boolean,
  onlyReads = false,
): void {
  const { memory, types } = store;
  let flags =
    (reply.protocol === 3 ? CONNECTION.resp3 : 0) | (store.countsAccesses ? 0 : CONNECTION.noTouch);
  let argv = args.address;
  let needed = FIRST_PAGES;
  for (;;) {
    const pages = needed;
    const area = store.kernel.takePages(pages, 1) >>> 0;
    if (area === 0) throw store.outOfMemory();
    try {
      const room = pages * PAGE_BYTES;
      const ran = types.runFor(database.index, flags, argv, args.length, area, room);
      if (ran === RAN.host && types.unreadNumber() !== 0) {
        if (argv === args.address) argv = copyArguments(store, args);
        readNumber(store, argv, args.length);
        flags |= GIVEN_NUMBERS;
        continue;
      }
      if (ran === RAN.host) {
        if (needed === FIRST_PAGES && instead?.(area)) return;
        needed = pages * 4;
        if (onlyReads) {
          // The kernel leaves a little of the area unused.
          reply.checkLimit(room - PAGE_BYTES);
          needed = Math.min(needed, Math.ceil(reply.limitBytes / PAGE_BYTES) + 2);
        }
        continue;
      }
      if (ran === RAN.unknown) throw new Error(`the kernel does not know ${args.text(0)}`);
      reply.raw(memory.bytes.subarray(area, area + types.ranLength()));
      if (ran !== RAN.large) return;
      const value = types.ranLarge() >>> 0;
      reply.bulk(memory.bytes.subarray(value, value + types.ranLargeLength()));
      return;
    } finally {
      store.kernel.freePages(area, pages);
    }
  }
}

/** Bytes of a number as readNumber() gives it: what opens a range, a 0, and 8 bytes. */
const GIVEN_BYTES = 16;

/** The places of the arguments once more, with room for a number behind each; its address. */
function copyArguments(store: EmbeddedStore, { address, length }: Arguments): number {
  const argv = store.reserveScratch(length * (8 + GIVEN_BYTES));
  store.memory.bytes.copyWithin(argv, address, address + length * 8);
  return argv;
}

/**
 * Reads the number that the kernel could not read, and puts it in the place of the argument that
 * has it.
 */
function readNumber({ memory, types }: EmbeddedStore, argv: number, argc: number): void {
  const { bytes, data, words } = memory;
  const at = types.unreadNumber() >>> 0;
  for (let index = 0; index < argc; index++) {
    const place = (argv >>> 2) + index * 2;
    const start = words[place]!;
    const end = start + words[place + 1]!;
    // Behind a short one, the next one may begin at once: what scripts send lies so. Only an empty
    // number, or "(" alone, is at an end.
    const isAtEnd = at === end && (start === end || (end - start === 1 && bytes[start] === OPEN));
    if (at < start || (at >= end && !isAtEnd)) continue;
    const text = end - at > MAX_NUMBER_BYTES ? "?" : latin1(bytes, at, end - at);
    const value = readDouble(text, types.unreadKind() === UNREAD.bound);
    const given = argv + argc * 8 + index * GIVEN_BYTES;
    bytes.copyWithin(given, start, at);
    bytes[given + at - start] = 0;
    data.setFloat64(given + at - start + 1, value, true);
    words[place] = given;
    words[place + 1] = at - start + 9;
    return;
  }
  throw new Error("the kernel has left a number that is no argument");
}

/** What opens a bound that is no part of its range. */
const OPEN = 40;

/** Longer texts are no numbers. */
const MAX_NUMBER_BYTES = 1024;
