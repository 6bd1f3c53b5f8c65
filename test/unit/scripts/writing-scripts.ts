// Scripts that call every form of every write command, for the tests of undoing.
import { commands } from "../../../src/commands/commands.ts";
import { formsOf, keyCommands } from "../../../src/sim/races/command-forms.ts";

export type Words = readonly string[];

export const KEYS = ["{t}a", "{t}b"] as const;

/** Returns an EVAL that calls the commands, ignoring their errors, and then runs `end`. */
export const scriptOf = (calls: readonly Words[], end: string): Words => [
  "EVAL",
  `local at = 1
  while ARGV[at] do redis.pcall(unpack(ARGV, at + 1, at + ARGV[at])) at = at + ARGV[at] + 1 end
  ${end}`,
  "2",
  ...KEYS,
  ...calls.flatMap((words) => [String(words.length), ...words]),
];

/** Returns commands that make a key large, or give it long elements, and remove some elements. */
export function growth(group: string, key: string, shape: "long" | "large"): Words[] {
  const names = shape === "long" ? ["x".repeat(600), "5", "6"] : [];
  if (shape === "large") for (let name = 4; name < 150; name++) names.push(String(name));
  const each = (words: (name: string) => Words) => names.flatMap(words);
  const byGroup: Record<string, Words[]> = {
    string: [["SET", key, "1".repeat(3000), "KEEPTTL"]],
    bitmap: [["SETRANGE", key, "3000", "1"]],
    hash: [
      ["HSET", key, ...each((name) => [name, "1"])],
      ["HINCRBY", key, "1", "1"],
      ["HDEL", key, "5", "2"],
    ],
    list: [
      ["RPUSH", key, ...names],
      ["LREM", key, "1", "5"],
    ],
    set: [
      ["SADD", key, ...names],
      ["SREM", key, "5", "2"],
    ],
    "sorted-set": [
      ["ZADD", key, ...each((name) => ["1", name])],
      ["ZINCRBY", key, "1", "1"],
      ["ZREM", key, "5", "2"],
    ],
    geo: [["GEOADD", key, ...each((name) => ["1", "1", name])]],
    hyperloglog: [["PFDEBUG", "TODENSE", key]],
    bf: [
      ["DEL", key],
      ["BF.INSERT", key, "CAPACITY", "10000", "ITEMS", ...names],
    ],
    json: [["JSON.SET", key, "$.long", `"${"x".repeat(2000)}"`]],
    stream: [
      ...names.slice(0, 40).map((name, at) => ["XADD", key, `2-${at + 2}`, "1", name]),
      ["XDEL", key, "2-3"],
    ],
  };
  return byGroup[group] ?? [];
}

export const FORMS = [...keyCommands(commands, "write")]
  .flatMap(([name, command]) => formsOf(name, command))
  .filter(({ group }) => group !== "scripting");
