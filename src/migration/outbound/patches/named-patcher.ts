// Patches a hash, a set or a sorted set. Only the last change of each element matters.

import { latin1 } from "../../../base/latin1.ts";
import { KIND } from "../../../base/layouts/collections.ts";
import { MAX_EXPIRY_MS } from "../../../commands/parse.ts";
import { scoreText } from "../../../commands/score-text.ts";
import type { Words } from "../../../native-snapshot/commands/command-words.ts";
import { expiringFields } from "../../../native-snapshot/commands/key-commands.ts";
import { decodeChange, type NamedChange } from "./element-changes.ts";
import { commandsEndingWith, commandsWith, type Patcher } from "./patcher.ts";

const scoreOf = (change: NamedChange) =>
  scoreText(decodeChange(change, ({ data }, _, value) => data.getFloat64(value, true)));

function patcher(add: string, remove: string, wordsOf: (change: NamedChange) => Words): Patcher {
  return {
    async apply({ named }, { key, run }) {
      const last = [...new Map(named.map((change) => [latin1(change.name), change])).values()];
      const added = last.filter(({ value }) => value !== undefined);
      const removed = last.flatMap(({ name, value }) => (value === undefined ? [name] : []));
      const times = added.flatMap(({ name, expiry }) =>
        expiry === 0 ? [] : [[name, Math.min(expiry, MAX_EXPIRY_MS)] as const],
      );
      await run([
        ...commandsWith(added.map(wordsOf), (words) => [add, key, ...words]),
        ...expiringFields(key, times),
        ...commandsEndingWith([remove, key], removed),
      ]);
    },
  };
}

export const NAMED_PATCHERS: ReadonlyMap<number, Patcher> = new Map([
  [KIND.hash, patcher("HSET", "HDEL", ({ name, value }) => [name, value!])],
  [KIND.set, patcher("SADD", "SREM", ({ name }) => [name])],
  [KIND.zset, patcher("ZADD", "ZREM", (change) => [scoreOf(change), change.name])],
]);
