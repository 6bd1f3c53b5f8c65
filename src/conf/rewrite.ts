/**
 * Edits the lines of a configuration file for CONFIG REWRITE. No existing line moves: a line that is
 * no longer needed becomes empty, and new lines are appended. The result is read again, and is
 * returned only if it has the new values and no other change.
 */

import type { LogLevel } from "../base/logger.ts";
import { ownValue } from "../base/own-value.ts";
import { hexEscape } from "../base/redis-quoting.ts";
import { REDIS_LEVEL_OF } from "../base/settings/redis-log-levels.ts";
import { confKeyOf, formatSetting, type Setting } from "../base/settings/setting.ts";
import { SETTINGS, type SettingName, type SettingValues } from "../base/settings/setting-table.ts";
import { settingOf } from "./keys.ts";
import { errorsOf, type NodeConfiguration } from "./node-configuration.ts";
import { BadValue, SUPPORTED } from "./redis/supported.ts";
import { splitLine } from "./redis/words.ts";

export interface Changes {
  readonly settings: Partial<SettingValues>;
  readonly logLevel?: LogLevel | undefined;
  /** The `save` rules of a redis.conf, as pairs of seconds and changes. Empty for none. */
  readonly saveRules?: string | undefined;
  /** The lines of ACL LIST that replace the `user` lines, with one character per byte. */
  readonly users: readonly string[] | undefined;
}

/** Reads the lines as the node's configuration file. */
export type ReadLines = (lines: readonly string[]) => NodeConfiguration;

/** Returns the new lines, or undefined if the file's layout does not allow the changes. */
export function rewriteLines(
  lines: readonly string[],
  changes: Changes,
  read: ReadLines,
): string[] | undefined {
  const before = read(lines);
  const { logLevel, saveRules } = changes;
  const values = { ...changes.settings, ...(logLevel && { logLevel }) };
  const names = Object.keys(values) as ValueName[];
  const edited = [...lines];
  const formatted = (name: ValueName) =>
    name === "logLevel" && before.yaml === undefined
      ? REDIS_LEVEL_OF[logLevel!]
      : formatSetting(values[name]!);
  const missingIn = (file: NodeConfiguration) =>
    names.filter(
      (name) => (name === "logLevel" ? file.logLevel : file.settings[name]) !== values[name],
    );
  if (before.yaml === undefined) {
    if (changes.users !== undefined) setUsers(edited, changes.users);
    for (const name of names) setDirective(edited, name, formatted(name), "in place");
    // A later line or an included file may override the edited line.
    for (const name of missingIn(read(edited))) setDirective(edited, name, formatted(name), "last");
    if (saveRules !== undefined) setSaveRules(edited, saveRules, read);
  } else {
    for (const name of names) setKey(edited, before, name, formatted(name));
  }
  const after = read(edited);
  const restOf = ({ entries }: NodeConfiguration) =>
    [...entries]
      .filter(([key]) => key !== undefined && !names.includes(nameOf(key)!))
      .filter(([key]) => key !== "save" || saveRules === undefined)
      .map(([key, { written }]) => `${key} ${written}`)
      .sort()
      .join("\n");
  const isRight =
    missingIn(after).length === 0 &&
    (saveRules === undefined || saveRulesOf(after) === saveRules) &&
    errorsOf(after).length <= errorsOf(before).length &&
    restOf(after) === restOf(before);
  return isRight ? edited : undefined;
}

export const saveRulesOf = ({ redisFiles }: NodeConfiguration): string => {
  const save = redisFiles?.save;
  return typeof save === "string" ? save : "";
};

type ValueName = SettingName | "logLevel";

const nameOf = (key: string) => (key === "log_level" ? "logLevel" : settingOf(key));

const rowOf = (name: ValueName): Partial<Setting> =>
  name === "logLevel" ? { flag: "log-level", redisNames: ["loglevel"] } : SETTINGS[name];

/** Appends a line. The last element is the empty text after the file's final line break. */
function append(lines: string[], line: string): void {
  if (lines.at(-1) !== "") lines.push("");
  lines.splice(-1, 0, line);
}

// ---- redis.conf

function setDirective(lines: string[], name: ValueName, text: string, where: "in place" | "last") {
  const own = [...lines.keys()].filter((index) => setsOnly(lines[index]!, name));
  const { redisNames, flag } = rowOf(name);
  const limitClass = ownValue(LIMIT_CLASSES, name);
  const line =
    limitClass === undefined
      ? `${redisNames?.[0] ?? flag} ${/^[\w.-]+$/.test(text) ? text : quoted(text, CONTROL)}`
      : `client-output-buffer-limit ${limitClass} ${text} 0 0`;
  const last = where === "in place" ? own.pop() : undefined;
  for (const index of own) lines[index] = commentOf(lines[index]!).trimStart();
  if (last === undefined) append(lines, line);
  else lines[last] = /^\s*/.exec(lines[last]!)![0] + line + commentOf(lines[last]!);
}

/**
 * Replaces the `save` lines, with one rule in each line. Without `appendonly yes`, the line `save ""`
 * would also turn the data directory off at the next start. No rules are then written as no line.
 */
function setSaveRules(lines: string[], rules: string, read: ReadLines): void {
  const { declinesFolder, redisFiles } = read(lines);
  const reset = declinesFolder || redisFiles?.appendonly || rules !== "" ? ['save ""'] : [];
  const own = [...lines.keys()].filter((at) => wordsOf(lines[at]!)[0]?.toLowerCase() === "save");
  const clear = () => {
    for (const index of own) lines[index] = commentOf(lines[index]!).trimStart();
  };
  const wanted = rules.match(/\d+ \d+/g)?.map((rule) => `save ${rule}`) ?? [];
  const others = lines.map((line, index) => (own.includes(index) ? "" : line));
  // Rules add up, so those of an included file must be reset after it.
  if (saveRulesOf(read(others)) !== "") {
    clear();
    for (const line of [...reset, ...wanted]) append(lines, line);
    return;
  }
  for (const line of rules === "" ? reset : wanted) {
    const index = own.shift();
    if (index === undefined) append(lines, line);
    else lines[index] = line + commentOf(lines[index]!);
  }
  clear();
}

const LIMIT_CLASSES = { outputLimitBytes: "normal", subscriberLimitBytes: "pubsub" };

function wordsOf(line: string): readonly string[] {
  const split = splitLine(line);
  return "words" in split ? split.words : [];
}

/** Returns true if a line sets this setting and does nothing else. */
function setsOnly(line: string, name: ValueName): boolean {
  const [written = "", ...values] = wordsOf(line);
  const directive = written.toLowerCase();
  if (directive === "loadmodule") return false;
  try {
    const set = ownValue(SUPPORTED, directive)?.(values, { warn() {}, ignore() {} });
    return set !== undefined && Object.keys(set).join() === name;
  } catch (error) {
    if (!(error instanceof BadValue)) throw error;
    return false;
  }
}

/** Returns the comment at the end of a directive, with the space before it. */
function commentOf(line: string): string {
  const { length } = wordsOf(line);
  const start = [...line.matchAll(/\s+#/g)].find(
    ({ index }) => wordsOf(line.slice(0, index)).length === length,
  );
  return start === undefined ? "" : line.slice(start.index);
}

function setUsers(lines: string[], users: readonly string[]): void {
  const quotedWord = (word: string) => (/["']|[^!-~]/.test(word) ? quoted(word, /[^!-~]/g) : word);
  const left = new Map(
    users
      .map((user) => user.split(" ").map(quotedWord))
      .map((words) => [words[1]!, words.join(" ")]),
  );
  for (const [index, line] of lines.entries()) {
    const [directive, name = ""] = wordsOf(line);
    if (directive?.toLowerCase() !== "user") continue;
    lines[index] = `${left.get(name) ?? ""}${commentOf(line)}`.trimStart();
    left.delete(name);
  }
  for (const line of left.values()) append(lines, line);
}

const CONTROL = /[^ -~\x80-\uffff]/g;

/** Puts a value in double quotes, and writes the characters that match `escaped` as \xHH. */
function quoted(text: string, escaped: RegExp): string {
  return `"${text.replace(/["\\]/g, "\\$&").replace(escaped, hexEscape)}"`;
}

// ---- YAML

function setKey(lines: string[], { entries }: NodeConfiguration, name: ValueName, text: string) {
  const value = /^[a-z\d][\w-]*$/i.test(text) && name !== "password" ? text : yamlString(text);
  const own = [...entries].filter(([key]) => nameOf(key) === name);
  for (const [key, { line }] of own) {
    const [, indent, comment = ""] = YAML_LINE.exec(lines[line - 1]!)!;
    lines[line - 1] = `${indent}${key}: ${value}${comment}`;
  }
  if (own.length > 0) return;
  const [first] = entries.values();
  const indent = first === undefined ? "" : /^\s*/.exec(lines[first.line - 1]!)![0];
  append(lines, `${indent}${confKeyOf(rowOf(name))}: ${value}`);
}

/** Captures the indentation of a line, and the comment after its value. */
const YAML_LINE = /^(\s*)(?:[^:]*:\s*(?:"(?:[^"\\]|\\.)*"|'(?:[^']|'')*')|).*?(\s+#.*)?$/s;

const yamlString = (text: string): string =>
  JSON.stringify(text).replace(
    /[\x7f-\xa0\u2028\u2029\ufeff]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
