// ZRANGESTORE destination source start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count]

import { listOf } from "../../base/list-of.ts";
import type { Call, Command } from "../../store/command.ts";
import { Elements, type Member } from "../../store/elements.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { resultOf } from "../../store/slices/computation.ts";
import { TELL } from "../../store/slices/held-elements.ts";
import { combine, type Source } from "../../store/sources.ts";
import { runInKernel } from "../kernel-command.ts";
import { throwError, type Word, withWords } from "../kernel-words.ts";
import { storeAndReply, storing } from "../store-result.ts";
import { makeSorted } from "./operations.ts";

export const zrangestore: Command = {
  name: "zrangestore",
  arity: -5,
  syntax: "dst src min:string max:string [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
  flags: ["write", "denyoom"],
  keys: { first: 1, last: 2, step: 1 },
  keyFlags: [
    ["OW", "update"],
    ["RO", "access"],
  ],
  group: "sorted-set",
  since: "6.2.0",
  complexity: "O(log(N) + M), N being the number of members, M of those that are stored",
  summary: "Stores a rank, score or lexicographical range of a sorted set and returns its size.",
  ring: { format: "allTypes" },
  kernel: { file: "sort", isShortcut: true, outsideRing: true },
  run(call) {
    const { database, store } = call;
    const range = findRange(
      call,
      wordsOf(call, (index) => call.key(index)),
    );
    if (range.count <= STEP_MEMBERS) {
      const source = new Elements(store, database.index, call.key(2));
      const members = source.members(range.rank, range.count);
      const made = resultOf(makeSorted(store, [members]));
      storeAndReply(made, database, call.args.bytes(1), call.reply);
      return;
    }
    const words = wordsOf(call, (index) => call.args.bytes(index));
    combine(call, [2], [KIND.zset], () =>
      storing(call, 1, ([source]) => {
        // Other clients may have changed the source in the meantime.
        const range = findRange({ store, database }, words);
        return makeSorted(store, membersOf(source!, range));
      }),
    );
  },
};

function* membersOf(
  source: Source,
  { rank, count }: { readonly rank: number; readonly count: number },
): Generator<Member[], void, void> {
  for (let done = 0; done < count; done += STEP_MEMBERS) {
    yield source.open().members(rank + done, Math.min(STEP_MEMBERS, count - done));
  }
}

/** The number of members read per step. A range up to this size is stored in a single step. */
const STEP_MEMBERS = 500;

const TEXT = new TextEncoder();
const ZRANGE = TEXT.encode("zrange");
/** The argument index of the first option of ZRANGESTORE. */
const FIRST_OPTION = 5;

/** Returns the ZRANGE command that selects the members to store. */
function wordsOf({ args }: Call, wordAt: (index: number) => Word): Word[] {
  const words = listOf(args.length - 2, (i) => wordAt(i + 2));
  // Only ZRANGE accepts WITHSCORES, so blank that word to get a syntax error.
  for (let i = FIRST_OPTION; i < args.length; i++) {
    if (args.word(i) === "withscores") words[i - 2] = new Uint8Array(0);
  }
  return [ZRANGE, ...words];
}

/** Runs ZRANGE in the kernel and returns the selected ranks. Throws the errors of ZRANGE. */
function findRange({ store, database }: Pick<Call, "store" | "database">, words: Word[]) {
  const reply = store.writers.take(2);
  withWords(store, words, (range) =>
    runInKernel({ store, database, args: range, reply }, () => true),
  );
  throwError(reply.view());
  store.writers.give(reply);
  const [rank, count, what] = [0, 1, 2].map((index) => store.types.tellingOf(index) >>> 0);
  const isBackwards = (what! & TELL.backwards) !== 0;
  return { rank: isBackwards ? rank! - count! + 1 : rank!, count: count! };
}
