// Implements LMPOP and ZMPOP, which pop elements from one end of the first non-empty key.

import { fromLatin1 } from "../base/latin1.ts";
import { type Call, syntaxError, wrongType } from "../store/command.ts";
import type { Database } from "../store/database.ts";
import { Elements } from "../store/elements.ts";
import type { Reply } from "../store/reply.ts";
import { TELL, tellSome } from "../store/slices/held-elements.ts";
import { runWords } from "./kernel-words.ts";
import { isLongPop, popMany } from "./long-pop.ts";
import { readCount, readKeys } from "./numbered-keys.ts";

/** The type-specific parts of LMPOP and ZMPOP. */
export interface Popping {
  readonly kind: number;
  /** The keywords that select the first and the last elements. */
  readonly ends: readonly [first: string, last: string];
  /**
   * Returns the kernel command that removes the first or last `count` elements. The caller inserts
   * the key as argument 1.
   */
  removal(count: number, isLast: boolean): readonly [name: string, ...rest: string[]];
  /** The TELL flags that select the parts of each element. */
  readonly what: number;
}

export function popSeveral(call: Call, popping: Popping): void {
  const { args, database, reply, store } = call;
  const keys = readKeys(call);
  const from = 2 + keys.length;
  const end = from < args.length ? popping.ends.indexOf(args.word(from)) : -1;
  if (end === -1) throw syntaxError();
  const count = readOptions(call, from + 1);
  for (const index of keys) {
    if (database.find(call.key(index)) === 0) continue;
    const elements = new Elements(store, database.index, call.key(index));
    if (elements.kind !== popping.kind) throw wrongType();
    const length = Math.min(count, elements.size);
    const isLast = end === 1;
    if (isLongPop(store, length)) {
      const name = args.bytes(index);
      popMany(call, index, {
        count: length,
        keyPosition: keys.indexOf(index),
        isLast,
        what: popping.what,
        head: (long) => beginReply(long, name, length),
      });
      return;
    }
    beginReply(reply, args.view(index), length);
    const what =
      popping.what | (isLast ? TELL.backwards : 0) | (reply.protocol === 3 ? TELL.resp3 : 0);
    const output = { encoded: (part: Uint8Array) => reply.raw(part) };
    for (let done = 0; done < length;) {
      const rank = isLast ? elements.size - 1 - done : done;
      done += tellSome(store, output, rank, length - done, what);
    }
    // In a ring, deleting the key would also delete what other members have added concurrently.
    const isAll = length === elements.size && !store.hasRingKernel;
    remove(call, database, index, isAll, popping.removal(length, isLast));
    return;
  }
  reply.nullArray();
}

function beginReply(reply: Reply, key: Uint8Array, length: number): void {
  reply.array(2);
  reply.bulk(key);
  reply.array(length);
}

function remove(
  call: Call,
  database: Database,
  index: number,
  isAll: boolean,
  [name, ...rest]: readonly [string, ...string[]],
): void {
  if (isAll) database.remove(call.key(index));
  else
    runWords(call, [
      fromLatin1(name),
      call.args.bytes(index),
      ...rest.map((word) => fromLatin1(word)),
    ]);
}

function readOptions(call: Call, from: number): number {
  let count: number | undefined;
  for (let i = from; i < call.args.length; i += 2) {
    const isCount = count === undefined && call.args.word(i) === "count";
    if (!isCount || i + 1 === call.args.length) throw syntaxError();
    count = readCount(call, i + 1, 1, "count should be greater than 0");
  }
  return count ?? 1;
}
