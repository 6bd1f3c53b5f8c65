// Parses the command line into a command and its flags, and suggests corrections for unknown words.

import { parseArgs } from "node:util";
import { nearest } from "../../base/nearest.ts";
import { type Flag, usageOf } from "../../base/settings/flag.ts";
import { escapeHidden, withoutPasswords } from "../../base/shown-text.ts";
import { CONF_FILE_NAME, DIRECTIVES, takeDirectives } from "../serve/redis-flags.ts";
import { COMMAND_NAMES, COMMANDS, type Command, type CommandName } from "./commands.ts";
import { UsageError } from "./given.ts";

/** A parsed command line. */
export type CommandLine =
  /** `isWhole` requests the help with all flags. */
  | { readonly asks: "help"; readonly of: CommandName | undefined; readonly isWhole: boolean }
  | { readonly asks: "version" }
  | {
      readonly asks: "run";
      readonly command: Exclude<CommandName, "cli">;
      /** The subcommand, or "" if there is none. */
      readonly action: string;
      /** The values of each flag that was given. */
      readonly flags: ReadonlyMap<string, readonly string[]>;
      /** The positional arguments of a command that reads them itself. */
      readonly operands: readonly string[];
    };

/** Parses the arguments that follow the program name. Throws UsageError. */
export function readCommandLine(written: readonly string[]): CommandLine {
  // Find the command first, because a flag may take a value in one command and none in another.
  const [named] = withCommand(written.filter((arg) => !arg.startsWith("-"))).filter((word) =>
    (COMMAND_NAMES as readonly string[]).includes(word),
  );
  // `ringlet cli` has its own parser, and its letters mean other flags here.
  const inOrder = [
    ...COMMAND_NAMES.filter((name) => name !== named),
    ...COMMAND_NAMES.filter((name) => name === named),
  ].filter((name) => name !== "cli");
  const { args, directives } =
    named === "serve"
      ? takeDirectives(withImpliedYes(written, "--strict-shards"), COMMANDS.serve.flags)
      : { args: named === "dev" ? withImpliedYes(written, "--strict") : written, directives: [] };
  const { tokens } = parseArgs({
    args: args.map((arg, i) => (isFlag(args[i - 1]) ? arg : withHyphens(arg))),
    options: Object.fromEntries([
      ...inOrder.flatMap((command) => COMMANDS[command].flags.map(optionOf)),
      ["help", { type: "boolean", short: "h" }] as const,
      ["version", { type: "boolean", short: "v" }] as const,
    ]),
    strict: false,
    allowPositionals: true,
    tokens: true,
  });
  const words = withCommand(
    tokens.flatMap((token) => (token.kind === "positional" ? token.value : [])),
  );
  const options = tokens.filter((token) => token.kind === "option");
  const isAsked = (name: string) => options.some((token) => token.name === name);
  const valued = options.find(
    ({ name, value }) => value && (name === "help" || name === "version"),
  );
  if (valued !== undefined && valued.value !== "all") {
    throw new UsageError(`--${valued.name} takes no value`);
  }
  const [word, ...more] = words;
  if (isAsked("help") || word === "help") {
    const asked = [...(word === "help" ? more : words), valued?.value];
    const of = asked[0] === undefined || asked[0] === "all" ? undefined : commandOf(asked[0]);
    return { asks: "help", of, isWhole: asked.includes("all") };
  }
  if (isAsked("version")) return { asks: "version" };
  if (word === undefined) {
    // Without a command, the most helpful errors are those about the flags of `serve`.
    for (const token of options) readOption(token, "serve");
    throw new UsageError(
      "give a command: `ringlet serve` runs a node, `ringlet dev` runs three, and `ringlet --help` lists all",
    );
  }
  const command = commandOf(word);
  if (command === "cli") throw new UsageError("write the flags after cli: ringlet cli [flags]");
  const { actions = [], takes, runsWithoutAction, hasOperands }: Command = COMMANDS[command];
  // Check flags before positional arguments. Otherwise the value of an unknown flag would be
  // reported as an unexpected argument.
  const flags = new Map<string, string[]>();
  for (const token of options) {
    const value = readOption(token, command);
    flags.set(token.name, [...(flags.get(token.name) ?? []), value]);
  }
  if (directives.length > 0) {
    flags.set(
      DIRECTIVES.name,
      directives.map((directive) => JSON.stringify(directive)),
    );
  }
  if (command === "serve" && isPath(more[0])) {
    if (flags.has("conf-file") || isPath(more[1])) {
      throw new UsageError("give one configuration file: a redis.conf can include other files");
    }
    flags.set("conf-file", more.splice(0, 1));
  }
  const operands = hasOperands ? more.splice(0) : [];
  const [action = "", value] = actions.length === 0 ? ["", ...more] : more;
  const isTaken = value !== undefined && takes !== undefined && !flags.has(takes);
  if (isTaken) flags.set(takes, [value]);
  const unexpected = more[(actions.length === 0 ? 0 : 1) + (isTaken ? 1 : 0)];
  if (unexpected !== undefined) {
    const before =
      tokens[
        tokens.findIndex((token) => token.kind === "positional" && token.value === unexpected) - 1
      ];
    // The word may be the rest of a time, or of a password, which must not be printed.
    if (before?.kind === "option" && /pass|secret|^at$/.test(before.name)) {
      throw new UsageError(`--${before.name} takes one value: quote a value with spaces`);
    }
    const mayBeFile =
      command === "serve" && !flags.has("conf-file") && before?.kind === "positional";
    const hint = mayBeFile
      ? `. If it is a configuration file, write ./${shownWord(unexpected)}`
      : "";
    throw new UsageError(
      `${shownWord(unexpected)} is not expected here: values follow their flags${hint}`,
    );
  }
  const hasNoAction = runsWithoutAction === true && action === "";
  if (actions.length > 0 && !actions.includes(action) && !hasNoAction) {
    throw new UsageError(wrongAction(command, actions, action));
  }
  return { asks: "run", command, action, flags, operands };
}

/** Completes a `flag` that has no value, so that it also works as a switch. */
const withImpliedYes = (args: readonly string[], flag: string): string[] =>
  args.map((arg, at) =>
    arg === flag && (args[at + 1] ?? "-").startsWith("-") ? `${arg}=yes` : arg,
  );

/** Returns true for a path, as opposed to a stray word or address. */
const isPath = (word = ""): boolean => /[./\\]/.test(word) && !/^[\d.]+$|:\d+$/.test(word);

/** Prepends the command to a shortcut, so that `leave` becomes `member leave`. */
function withCommand(words: readonly string[]): readonly string[] {
  const command = COMMAND_NAMES.find((name) => {
    const { shortcuts = [] }: Command = COMMANDS[name];
    return shortcuts.includes(words[0] ?? "");
  });
  return command === undefined ? words : [command, ...words];
}

function optionOf({ name, short, isSwitch }: Flag) {
  const type = isSwitch === true ? ("boolean" as const) : ("string" as const);
  return [name, { type, ...(short === undefined ? {} : { short }) }] as const;
}

/** Returns true if the argument is a long flag without "=", so that a value may follow. */
const isFlag = (arg = ""): boolean => /^--[^=]+$/.test(arg);

/**
 * Repairs a known flag that has only one hyphen, or whose hyphens a word processor has turned into
 * a dash.
 */
function withHyphens(arg: string): string {
  const parts = /^(?:[\u2010-\u2015\u2212]{1,2}|-)([\w-]{2,})(=.*)?$/s.exec(arg);
  const [, name = "", value = ""] = parts ?? [];
  const flags: readonly Flag[] = COMMAND_NAMES.flatMap((command) => [...COMMANDS[command].flags]);
  const isKnown = ["help", "version", ...flags.map((flag) => flag.name)].includes(name);
  return isKnown ? `--${name}${value}` : arg;
}

function commandOf(word: string): CommandName {
  const known = COMMAND_NAMES.find((name) => name === word);
  if (known !== undefined) return known;
  const called = COMMAND_NAMES.find((name) => {
    const { alsoCalled = [] }: Command = COMMANDS[name];
    return alsoCalled.includes(word.toLowerCase());
  });
  const withFile = CONF_FILE_NAME.test(word) ? `ringlet serve ${word}` : undefined;
  const near = called ?? withFile ?? nearest(word, COMMAND_NAMES);
  throw new UsageError(
    `there is no command ${shownWord(word)}.${didYouMean(near)} There are ${COMMAND_NAMES.join(", ")} (see ringlet --help)`,
  );
}

function wrongAction(command: CommandName, actions: readonly string[], action: string): string {
  const all = `${actions.join(", ")} (see ringlet ${command} --help)`;
  if (action === "") return `ringlet ${command} needs one of ${all}`;
  const near = nearest(action, actions);
  const meant = didYouMean(near && `ringlet ${command} ${near}`);
  return `there is no ringlet ${command} ${shownWord(action)}.${meant} There are ${all}`;
}

const shownWord = (word: string): string => escapeHidden(withoutPasswords(word));

const didYouMean = (near: string | undefined): string =>
  near === undefined ? "" : ` Did you mean ${near}?`;

interface OptionToken {
  readonly name: string;
  readonly rawName: string;
  readonly value?: string | undefined;
  readonly inlineValue?: boolean | undefined;
}

function readOption(
  { name, rawName, value, inlineValue }: OptionToken,
  command: CommandName,
): string {
  const flags: readonly Flag[] = COMMANDS[command].flags;
  const flag = flags.find((known) => known.name === name);
  if (flag === undefined) throw new UsageError(unknownFlag(rawName, name, command));
  if (flag.isSwitch === true) {
    if (value !== undefined) throw new UsageError(`--${name} takes no value`);
    return "";
  }
  // In `--listen --maxmemory 1gb` the value is missing, and the next flag must not be used as the
  // value.
  if (value === undefined || (value.startsWith("--") && inlineValue !== true)) {
    throw new UsageError(`--${name} needs a value: ${usageOf(flag)}`);
  }
  return value;
}

/**
 * Builds the error for an unknown flag. It suggests the closest flag, or another command that has
 * this flag.
 */
function unknownFlag(written: string, name: string, command: CommandName): string {
  if (name === "bucket-key") {
    return `there is no flag ${shownWord(written)}, because other users can read the arguments of a process: set RINGLET_BUCKET_KEY`;
  }
  const near = nearestFlag(name, COMMANDS[command].flags);
  const others = COMMAND_NAMES.filter((known) =>
    COMMANDS[known].flags.some((flag) => flag.name === name),
  );
  // The flags that `ringlet cli` shares are more typical of the other command.
  const other = others.find((known) => known !== "cli") ?? others[0];
  const isLong = "first" in COMMANDS[command];
  const list = `ringlet ${command} --help${isLong ? " all" : ""} lists all flags`;
  if (near !== undefined)
    return `there is no flag ${shownWord(written)}. Did you mean --${near}? ${list}`;
  const where = other === undefined ? "" : ` for ringlet ${command}, but for ringlet ${other}`;
  return `there is no flag ${shownWord(written)}${where}. ${list}`;
}

/** Returns the flag that the user most likely meant, or undefined if no flag is close. */
export function nearestFlag(name: string, flags: readonly Flag[]): string | undefined {
  const called = flags.find(({ alsoCalled = [] }) => alsoCalled.includes(name));
  return (
    called?.name ??
    nearest(
      name,
      flags.map((flag) => flag.name),
    )
  );
}
