/** Finds the arguments of a command that are keys, without a server. */

import { rangeOf } from "../base/find-keys.ts";
import { type KeyRule, keyRules } from "../base/generated/key-rules.ts";
import { keywordOf } from "../base/latin1.ts";

/**
 * Returns the indexes of a command's keys, in the order of `COMMAND GETKEYS`. The command's name has
 * index 0, and its letter case does not matter.
 *
 * Returns `[]` for a command without keys. Returns `undefined` if Ringlet does not know the command,
 * so that any argument may be a key. The same holds for an unknown subcommand of a command such as
 * OBJECT, which has subcommands with keys.
 *
 * The arguments are not validated, but each index is that of an existing argument. Channels, the
 * patterns of SORT, and keys that a script does not declare are not included.
 *
 * @example
 * keyPositions(["EVAL", "return 1", "2", "a", "b", "c"]); // [3, 4]
 */
export function keyPositions(command: readonly (Uint8Array | string)[]): number[] | undefined {
  const name = wordOf(command[0]);
  let rule = name.includes("|") ? undefined : RULES.get(name);
  if (rule === null) {
    if (command.length === 1) return [];
    rule = RULES.get(`${name}|${wordOf(command[1])}`);
  }
  if (!rule) return undefined;
  if (typeof rule !== "function") return rangeOf(rule, command.length);
  return rule(command.map(wordOf)).filter((index) => index < command.length);
}

const RULES: ReadonlyMap<string, KeyRule> = /* @__PURE__ */ rulesByName();

function rulesByName(): Map<string, KeyRule> {
  return new Map(
    keyRules().flatMap(([rule, names]) => names.split(" ").map((name) => [name, rule] as const)),
  );
}

function wordOf(argument: Uint8Array | string | undefined): string {
  return typeof argument === "string" ? argument.toLowerCase() : keywordOf(argument);
}
