/** Applies the rules of ACL SETUSER to a user, and prints a user as rules. */

import { sha256 } from "@noble/hashes/sha2.js";
import { toHex } from "../../base/hex.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { CommandTable } from "../../engine/command-table.ts";
import { CATEGORIES } from "../../engine/permissions/categories.ts";
import { withImpliedDenials } from "../../engine/permissions/implied-denials.ts";
import {
  type SelectorRules,
  UserPermissions,
  UserSelector,
} from "../../engine/permissions/user-permissions.ts";
import { ListedArguments } from "../../store/arguments.ts";
import { isAbsent } from "./absent-commands.ts";
import { fromStored, type StoredSelector, toStored } from "./stored-selectors.ts";

/** A user as plain data. Names and patterns have one character per byte. */
export interface UserRules {
  readonly name: string;
  readonly isOn: boolean;
  /** The SHA-256 hashes of the passwords, or "any" if every password is accepted. */
  readonly passwords: readonly string[] | "any";
  /** Accepted for compatibility, and only reported: RESTORE always checks its payload. */
  readonly sanitize: "sanitize-payload" | "skip-sanitize-payload";
  /** The user's own rules, followed by its selectors. */
  readonly selectors: readonly StoredSelector[];
}

export const selectorsOf = (user: UserRules): SelectorRules[] => user.selectors.map(fromStored);

export const permissionsOf = (user: UserRules): UserPermissions =>
  new UserPermissions(user.name, selectorsOf(user).map(withImpliedDenials));

/** Returns true if one of the user's selectors is bound to databases. */
export const isBound = (user: UserRules): boolean => user.selectors.some((one) => one.bound);

export interface RuleContext {
  readonly table: Pick<CommandTable, "get">;
  /** The channels of a new user or selector, from acl-pubsub-default. */
  readonly channels: readonly string[];
}

export function ruleContextOf(node: {
  table: RuleContext["table"];
  settings: Settings;
}): RuleContext {
  const hasAll = node.settings.get("aclPubsubDefault") === "allchannels";
  return { table: node.table, channels: hasAll ? ["*"] : [] };
}

/** An invalid rule. `rule` is undefined if the message names it. */
export class RuleError extends Error {
  rule: string | undefined;
}

export const hashOf = (password: Uint8Array): string => toHex(sha256(password));

const newSelector = ({ channels }: RuleContext): SelectorRules => ({
  commands: ["-@all"],
  keys: [],
  channels,
});

export const newUser = (name: string, context: RuleContext): UserRules => ({
  name,
  isOn: false,
  passwords: [],
  sanitize: "sanitize-payload",
  selectors: [newSelector(context)],
});

/** The maximum number of rules in one command or line, and of entries in each list of a user. */
export const MAX_RULES = 4096;

/** Returns the user with the rules applied. Throws RuleError. */
export function withRules(user: UserRules, words: readonly string[], context: RuleContext) {
  if (words.length > MAX_RULES) throw new RuleError(`A user can have at most ${MAX_RULES} rules`);
  return joinSelectors(words).reduce((before, rule) => {
    try {
      return withRule(before, rule, context);
    } catch (error) {
      if (error instanceof RuleError) error.rule = /^[<>]/.test(rule) ? `${rule[0]}...` : rule;
      throw error;
    }
  }, user);
}

/** Joins the words from an opening to a closing parenthesis into one rule. */
function joinSelectors(words: readonly string[]): string[] {
  const rules: string[] = [];
  for (let at = 0; at < words.length; at++) {
    const start = at;
    while (words[start]!.startsWith("(") && !words[at]!.endsWith(")")) {
      if (++at < words.length) continue;
      throw new RuleError(`Unmatched parenthesis in acl selector starting at '${words[start]}'.`);
    }
    rules.push(words.slice(start, at + 1).join(" "));
  }
  return rules;
}

function withRule(user: UserRules, rule: string, context: RuleContext): UserRules {
  const [own, ...others] = user.selectors as [StoredSelector, ...StoredSelector[]];
  const word = rule.toLowerCase();
  switch (word) {
    case "":
      return user;
    case "on":
    case "off":
      return { ...user, isOn: word === "on" };
    case "sanitize-payload":
    case "skip-sanitize-payload":
      return { ...user, sanitize: word };
    case "nopass":
      return { ...user, passwords: "any" };
    case "resetpass":
      return { ...user, passwords: [] };
    case "clearselectors":
      return { ...user, selectors: [own] };
    case "reset":
      return newUser(user.name, context);
  }
  if (/^[<>#!]/.test(rule)) return { ...user, passwords: withPassword(user, rule) };
  if (!rule.startsWith("(")) {
    const changed = withSelectorRule(fromStored(own), rule, context);
    return { ...user, selectors: [toStored(changed), ...others] };
  }
  const inner = rule.slice(1, -1).split(" ");
  if (inner.length > MAX_RULES)
    throw new RuleError(`A selector can have at most ${MAX_RULES} rules`);
  const added = inner.reduce(
    (before, one) => (one === "" ? before : withSelectorRule(before, one, context)),
    newSelector(context),
  );
  return { ...user, selectors: [...user.selectors, toStored(added)] };
}

function withPassword({ passwords }: UserRules, rule: string): string[] {
  const given = rule.slice(1);
  const isHash = /^[#!]/.test(rule);
  if (isHash && !/^[0-9a-f]{64}$/.test(given)) {
    throw new RuleError(
      "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters",
    );
  }
  const hash = isHash ? given : hashOf(fromLatin1(given));
  const before = passwords === "any" ? [] : passwords;
  if (/^[>#]/.test(rule)) return [...new Set([...before, hash])];
  if (before.includes(hash)) return before.filter((one) => one !== hash);
  throw new RuleError("The password you are trying to remove from the user does not exist");
}

function withSelectorRule(rules: SelectorRules, rule: string, context: RuleContext): SelectorRules {
  switch (rule.toLowerCase()) {
    case "allkeys":
    case "~*":
      return { ...rules, keys: [["*", "RW"]] };
    case "resetkeys":
      return { ...rules, keys: [] };
    case "allchannels":
    case "&*":
      return { ...rules, channels: ["*"] };
    case "resetchannels":
      return { ...rules, channels: [] };
    case "allcommands":
    case "+@all":
      return { ...rules, commands: ["+@all"] };
    case "nocommands":
    case "-@all":
      return { ...rules, commands: ["-@all"] };
    case "alldbs":
      return { commands: rules.commands, keys: rules.keys, channels: rules.channels };
    case "resetdbs":
      return { ...rules, databases: [] };
  }
  if (/^db=/i.test(rule)) return { ...rules, databases: parseDatabases(rule.slice("db=".length)) };
  if (/[\s\0]/.test(rule.replaceAll("\xa0", ""))) throw new RuleError("Syntax error");
  if (/^[+-]/.test(rule)) return withCommand(rules, rule.toLowerCase(), context);
  if (rule.startsWith("&")) {
    if (rules.channels.includes("*")) throw afterAll("channels", "channels");
    return { ...rules, channels: [...new Set([...rules.channels, rule.slice(1)])] };
  }
  // As in Redis, %RW without a pattern means the empty key.
  const full = /^%[RW]+$/i.test(rule) ? `${rule}~` : rule;
  const [, letters = "RW", pattern] = /^(?:%([RW]+))?~(.*)$/is.exec(full) ?? [];
  if (pattern === undefined) throw new RuleError("Syntax error");
  const keys = new Map(rules.keys);
  if (keys.get("*") === "RW") throw afterAll("keys", "patterns");
  const both = `${keys.get(pattern) ?? ""}${letters.toUpperCase()}`;
  keys.set(pattern, both.includes("R") ? (both.includes("W") ? "RW" : "R") : "W");
  return { ...rules, keys: keys.get("*") === "RW" ? [["*", "RW"]] : [...keys] };
}

/** As in Valkey, a rule can name a database that the node does not have. */
const MAX_DATABASE = 2 ** 31 - 1;

function parseDatabases(list: string): number[] {
  const databases = list.split(",", MAX_RULES + 1).map((text) => {
    if (!/^ *[+-]?\d+$/.test(text)) throw new RuleError("Syntax error");
    const database = Number(text);
    if (database >= 0 && database <= MAX_DATABASE) return Math.abs(database);
    throw new RuleError("The provided database ID is out of range");
  });
  if (databases.length > MAX_RULES) {
    throw new RuleError(`A rule can name at most ${MAX_RULES} databases`);
  }
  return [...new Set(databases)].sort((a, b) => a - b);
}

const afterAll = (kind: string, plural: string): RuleError =>
  new RuleError(
    `Adding a pattern after the * pattern (or the 'all${kind}' flag) is not valid and does not have any effect. Try 'reset${kind}' to start with an empty list of ${plural}`,
  );

/** The subcommands of Redis 8 that are first arguments in Ringlet. */
const AS_ARGUMENTS: ReadonlyMap<string, readonly string[]> = new Map([
  ["ft.config", ["get", "set", "help"]],
  ["ft.cursor", ["read", "del", "gc", "profile"]],
]);

function withCommand(rules: SelectorRules, rule: string, context: RuleContext): SelectorRules {
  const { table } = context;
  const name = rule.slice(1);
  const bar = name.lastIndexOf("|");
  const [command, argument] = bar < 0 ? ["", ""] : [name.slice(0, bar), name.slice(bar + 1)];
  const parent = table.get(command);
  const siblings = AS_ARGUMENTS.get(command);
  if (rule.startsWith("-") && siblings?.includes(argument)) {
    // A first argument cannot be forbidden, so forbid the command and allow the others again.
    const before = new UserSelector(rules);
    const wasAllowed = (word: string) =>
      before.allows(parent!, new ListedArguments([command, word].map(fromLatin1)));
    const others = siblings.filter((word) => word !== argument && wasAllowed(word));
    return [`-${command}`, ...others.map((word) => `+${command}|${word}`)].reduce(
      (changed, one) => withCommand(changed, one, context),
      rules,
    );
  }
  const isKnown = name.startsWith("@")
    ? CATEGORIES.includes(name.slice(1))
    : table.get(name) !== undefined;
  if (!isKnown && !isAbsent(name)) {
    // A command without subcommands can be allowed with one first argument, as in +select|0.
    const takesArgument = parent
      ? parent.subcommands === undefined
      : isAbsent(command) && !command.startsWith("@");
    if (!takesArgument || rule.startsWith("-")) {
      throw new RuleError("Unknown command or category name in ACL");
    }
    if (command.includes("|")) {
      throw new RuleError("Allowing first-arg of a subcommand is not supported");
    }
    if (name.endsWith("|")) throw new RuleError("Syntax error");
  }
  const isReplaced = (older: string) => older.slice(1) === name || older.startsWith(`${name}|`, 1);
  return { ...rules, commands: [...rules.commands.filter((older) => !isReplaced(older)), rule] };
}

/** Returns the rules of a selector as ACL GETUSER shows them. */
export const describeSelector = ({ commands, keys, channels }: SelectorRules) => ({
  commands: commands.join(" "),
  keys: keys.map(([name, access]) => `${access === "RW" ? "" : `%${access}`}~${name}`).join(" "),
  channels: channels.map((name) => `&${name}`).join(" "),
});

/** Returns the rule for the databases of a selector. */
export function describeDatabases({ databases }: SelectorRules): string {
  if (databases === undefined) return "alldbs";
  return databases.length === 0 ? "resetdbs" : `db=${databases}`;
}

export const flagsOf = ({ isOn, passwords, sanitize }: UserRules): string[] => [
  isOn ? "on" : "off",
  ...(passwords === "any" ? ["nopass"] : []),
  sanitize,
];

/** Returns the line of a user in ACL LIST and in an ACL file. */
export function lineOf(user: UserRules): string {
  const [own, ...others] = selectorsOf(user).map((selector) => {
    const { commands, keys, channels } = describeSelector(selector);
    const reset = channels === "&*" ? "" : "resetchannels";
    // Without "alldbs", Redis and release 0.9.0 can read the line.
    const databases = selector.databases === undefined ? "" : describeDatabases(selector);
    return [keys, reset, channels, databases, commands].filter((part) => part !== "").join(" ");
  });
  const hashes = user.passwords === "any" ? [] : user.passwords.map((hash) => `#${hash}`);
  const selectors = others.map((selector) => `(${selector})`);
  return ["user", user.name, ...flagsOf(user), ...hashes, own, ...selectors].join(" ");
}

/** Throws RuleError if a name could not be written to an ACL file. */
export function checkUserName(name: string): void {
  if (/[ \t-\r\0]/.test(name))
    throw new RuleError("Usernames can't contain spaces or null characters");
  if (name === "") throw new RuleError("Usernames can't be empty");
}
