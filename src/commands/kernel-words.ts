// Runs kernel commands that the host constructs as parts of its own commands.

import { latin1 } from "../base/latin1.ts";
import { Arguments } from "../store/arguments.ts";
import { type Call, CommandError } from "../store/command.ts";
import type { Database, Key } from "../store/database.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { GIVEN_NUMBERS, RAN } from "../store/kernel/kernel-types.ts";

const PAGE_BYTES = 65536;
/** The number of pages for the reply to such a command. */
const REPLY_PAGES = 8;
const MINUS = 45;

/** The bytes of a word, or the place of an argument of the running command. */
type Word = Uint8Array | Key;

/**
 * Places a command in linear memory as if a client had sent it, and calls `use` with its arguments.
 * One spare byte separates consecutive words.
 */
export function withWords<Result>(
  store: EmbeddedStore,
  words: readonly Word[],
  use: (args: Arguments) => Result,
): Result {
  const { kernel, memory } = store;
  const length = words.reduce((sum, word) => sum + word.length + 1, words.length * 8);
  const pages = Math.ceil(length / PAGE_BYTES);
  const argv = kernel.takePages(pages, 1) >>> 0;
  if (argv === 0) throw store.outOfMemory();
  try {
    let at = argv + words.length * 8;
    let place = argv >>> 2;
    const { bytes, words: table } = memory;
    for (const word of words) {
      table[place++] = at;
      table[place++] = word.length;
      if ("pointer" in word) bytes.copyWithin(at, word.pointer, word.pointer + word.length);
      else bytes.set(word, at);
      at += word.length + 1;
    }
    return use(new Arguments(memory).point(argv, words.length));
  } finally {
    kernel.freePages(argv, pages);
  }
}

/**
 * Runs a command with a short reply in the kernel, and returns the RESP2 reply. An error reply is
 * thrown as an error of the calling command.
 */
export function runWords(
  { store, database }: Pick<Call, "store" | "database">,
  words: readonly Word[],
): Uint8Array {
  return withWords(store, words, (args) => runPart(store, database, args, GIVEN_NUMBERS));
}

/** Like runWords(), for a command that is already in linear memory. */
export function runPart(
  store: EmbeddedStore,
  database: Database,
  args: Pick<Arguments, "address" | "length" | "text">,
  flags: number,
): Uint8Array {
  const { kernel, memory, types } = store;
  const area = kernel.takePages(REPLY_PAGES, 1) >>> 0;
  if (area === 0) throw store.outOfMemory();
  try {
    const room = REPLY_PAGES * PAGE_BYTES;
    const ran = types.runFor(database.index, flags, args.address, args.length, area, room);
    if (ran !== RAN.done) throw new Error(`${args.text(0)} cannot be part of a command`);
    const reply = memory.bytes.slice(area, area + types.ranLength());
    throwError(reply);
    return reply;
  } finally {
    kernel.freePages(area, REPLY_PAGES);
  }
}

/** Encodes a number as a binary word for runWords(), which the kernel need not parse. */
export function numberWord(value: number): Uint8Array<ArrayBuffer> {
  const word = new Uint8Array(9);
  new DataView(word.buffer).setFloat64(1, value, true);
  return word;
}

/** Throws a CommandError if the reply is an error. */
export function throwError(reply: Uint8Array): void {
  if (reply[0] === MINUS) throw new CommandError(latin1(reply.subarray(1, -2)));
}
