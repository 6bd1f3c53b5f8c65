/**
 * The part of a user's permissions that the fast paths check themselves: for each of the kernel's
 * commands, the key names and prefixes on which it is certainly allowed. Anything else goes to the
 * host, which makes the full check. assembly/kernel/rules.ts describes the encoding.
 */

import { fromLatin1 } from "../../base/latin1.ts";
import { PATTERN_AT, RULE_AT, RULES } from "../../base/layouts/calls.ts";
import { setU32 } from "../../base/little-endian.ts";
import { CHECKED_COMMANDS } from "../../base/run-commands.ts";
import type { CommandRow, CommandTable } from "../command-table.ts";
import { keyFlagsOf } from "./key-flags.ts";
import { kindsOf } from "./needs-of.ts";
import { hasDatabase, type Permissions, type Selector } from "./permissions.ts";

const COMMAND_BYTES = 8;
const PATTERN_BYTES = 8;
const MAX_PATTERNS = 32;
const TEXTS_AT = RULES.patternsAt + MAX_PATTERNS * PATTERN_BYTES;
const MAX_BYTES = 5120;

interface Pattern {
  readonly text: Uint8Array;
  readonly isPrefix: boolean;
}

/** The rule of one command. */
export interface FastRule {
  /** The indexes of the keys, as in KeyRange. They start at 1, and `last` is 0 without keys. */
  readonly last: number;
  readonly step: number;
  /** The most arguments for which the rule holds. */
  readonly most: number;
  readonly patterns: readonly Pattern[];
}

export interface FastRules {
  /** The rules for the kernel. */
  readonly bytes: Uint8Array;
  /** The rules for the scanner of strict databases, by command name. */
  readonly byName: ReadonlyMap<string, FastRule>;
}

const UNLIMITED: FastRule = { last: 0, step: 1, most: Infinity, patterns: [] };

/** Returns rules that allow the named commands with any keys and arguments. */
export function rulesAllowing(names: readonly string[]): FastRules {
  const bytes = new Uint8Array(RULES.patternsAt);
  for (const [number, name] of CHECKED_COMMANDS.entries()) {
    if (names.includes(name)) bytes.set([1, 0, 255], number * COMMAND_BYTES + 4);
  }
  return { bytes, byName: new Map(names.map((name) => [name, UNLIMITED])) };
}

/** Returns a copy of the rules that leaves the named commands to the host. */
export function rulesWithout(rules: FastRules, names: ReadonlySet<string>): FastRules {
  const bytes = rules.bytes.slice();
  for (const [number, name] of CHECKED_COMMANDS.entries()) {
    if (names.has(name)) bytes.fill(0, number * COMMAND_BYTES, (number + 1) * COMMAND_BYTES);
  }
  return { bytes, byName: new Map([...rules.byName].filter(([name]) => !names.has(name))) };
}

/**
 * Returns a function that gives a user's rules in a database. Databases with the same selectors get
 * the same object. The fast paths have no command that reaches another database.
 */
export function fastRulesByDatabase(permissions: Permissions, table: Pick<CommandTable, "get">) {
  const byDatabase: FastRules[] = [];
  const bySelectors = new Map<string, FastRules>();
  const create = (database: number): FastRules => {
    const name = permissions.selectors.map((one) => Number(hasDatabase(one, database))).join("");
    if (!bySelectors.has(name)) {
      bySelectors.set(name, new UserFastRules(permissions.selectorsIn(database), table));
    }
    return bySelectors.get(name)!;
  };
  return (database: number): FastRules => (byDatabase[database] ??= create(database));
}

class UserFastRules implements FastRules {
  readonly bytes: Uint8Array;
  readonly byName = new Map<string, FastRule>();

  constructor(selectors: readonly Selector[], table: Pick<CommandTable, "get">) {
    const bytes = new Uint8Array(MAX_BYTES);
    const numbers = new Map<string, number>();
    let end = TEXTS_AT;
    /** Returns the bit of a pattern, or 0 if the pattern does not fit. */
    const bitOf = ({ text, isPrefix }: Pattern): number => {
      const name = `${isPrefix} ${text}`;
      if (!numbers.has(name)) {
        if (numbers.size === MAX_PATTERNS || end + text.length > MAX_BYTES) return 0;
        const at = RULES.patternsAt + numbers.size * PATTERN_BYTES;
        setU32(bytes, at, end | (text.length << 16));
        bytes[at + PATTERN_AT.isPrefix] = Number(isPrefix);
        bytes.set(text, end);
        end += text.length;
        numbers.set(name, numbers.size);
      }
      return 1 << numbers.get(name)!;
    };
    for (const [number, name] of CHECKED_COMMANDS.entries()) {
      const row = number === 0 ? undefined : table.get(name);
      const selector = row && selectors.find((one) => one.allows(row));
      const rule = selector && ruleOf(row!, selector);
      if (rule === undefined) continue;
      this.byName.set(name, rule);
      const at = number * COMMAND_BYTES;
      const mask = rule.patterns.reduce((bits, pattern) => bits | bitOf(pattern), 0);
      setU32(bytes, at, mask);
      bytes[at + RULE_AT.keyStep] = rule.step || 1;
      bytes[at + RULE_AT.lastKey] = Math.min(rule.last, RULES.unlimited);
      bytes[at + RULE_AT.mostArguments] = Math.min(rule.most, RULES.unlimited);
    }
    this.bytes = bytes.slice(0, end);
  }
}

function ruleOf(row: CommandRow, selector: Selector): FastRule | undefined {
  const { first, last, step } = row.facts.keys;
  if (first > 1 || last < -1 || row.findKeys !== undefined) return undefined;
  // The patterns of SORT_RO read further keys.
  if (row.keyspace?.patterns !== undefined) return undefined;
  const { read, write } = selector;
  // With options, SET may also read its key. That matters only if some keys are write-only.
  const isPlain = row.fullName === "set" && !write.written.every((one) => read.hasAllThatFit(one));
  const options = isPlain ? [] : ["get"];
  const kinds = [0, 1].flatMap((position) => kindsOf(keyFlagsOf(row, position, options)));
  const [reads, writes] = [kinds.includes("read"), kinds.includes("write")];
  const prefixes = [...new Set([...read.prefixes, ...write.prefixes])].filter(
    (prefix) => (!reads || read.hasAllFrom(prefix)) && (!writes || write.hasAllFrom(prefix)),
  );
  const names = [...new Set([...read.names, ...write.names])].filter((name) =>
    kinds.every((kind) => selector.covers({ kind, name })),
  );
  const patterns = [
    ...prefixes.map((prefix) => ({ text: fromLatin1(prefix), isPrefix: true })),
    ...names.map((name) => ({ text: fromLatin1(name), isPrefix: false })),
  ].slice(0, MAX_PATTERNS);
  return { last: last < 0 ? Infinity : last, step, most: isPlain ? 3 : Infinity, patterns };
}

/** Returns true if a client with these rules may certainly run MULTI and EXEC. */
export const allowsTransactions = (rules: FastRules | undefined): boolean =>
  rules === undefined || (rules.byName.has("multi") && rules.byName.has("exec"));

/** Returns true if a rule allows the key that is at `start` in `bytes`. */
export function allowsKey(rule: FastRule, bytes: Uint8Array, start: number, length: number) {
  for (const { text, isPrefix } of rule.patterns) {
    if (isPrefix ? length < text.length : length !== text.length) continue;
    let same = 0;
    while (same < text.length && bytes[start + same] === text[same]) same++;
    if (same === text.length) return true;
  }
  return false;
}
