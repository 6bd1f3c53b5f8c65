// Reads the command line of `ringlet cli`. As in redis-cli, the flags end at the first other word,
// so that a command can have arguments such as -1 or --help.

import { formatHostPort } from "../../base/host-port.ts";
import { type Flag, usageOf } from "../../base/settings/flag.ts";
import { nearestFlag } from "../arguments/command-line.ts";
import { type Environment, GivenFlags, readNumber, UsageError } from "../arguments/given.ts";
import { type NodeAccess, readNodeAccess, readTls } from "../connect/node-access.ts";
import { areIntact } from "./argument-encoding.ts";
import { REMEDIES, SHELL_FLAGS } from "./shell-flags.ts";

export interface ShellOptions {
  readonly access: NodeAccess;
  /** The command and its arguments. Empty for the shell, and for commands from a pipe. */
  readonly words: readonly string[];
  /** Undefined to choose the format by whether the output is a terminal. */
  readonly isRaw: boolean | undefined;
  readonly asksPassword: boolean;
  readonly readsLastArgument: boolean;
  readonly followsRedirects: boolean;
  readonly isResp3: boolean;
  readonly isPipe: boolean;
  /** The options of SCAN, or undefined without --scan. */
  readonly scanOptions: readonly string[] | undefined;
  /** A path, "none", or undefined for the default. */
  readonly history: string | undefined;
}

/** Matches a word that names a node, which no command name does. */
const ADDRESS = /:\/\/|:\d+$/;

const CONFLICTS = [
  ["raw", "no-raw"],
  ["resp2", "resp3"],
  ["scan", "pipe"],
] as const;

const NOT_UTF8 =
  'an argument is not valid UTF-8, or contains U+FFFD, so nothing was sent. Pass the last argument on standard input with -x, or the whole command with escapes, such as SET key "caf\\xe9"';

/** Reads the arguments after `cli`. Throws UsageError. */
export function readShell(
  args: readonly string[],
  environment: Environment,
): ShellOptions | "help" | "all flags" | "version" {
  const flags = new Map<string, string[]>();
  const words = [...args];
  while (words.length > 0) {
    const word = words[0]!;
    if (!word.startsWith("-")) {
      if (!ADDRESS.test(word)) break;
      flags.set("node", [words.shift()!]);
      continue;
    }
    words.shift();
    if (word === "--") break;
    if (word === "--help=all" || (word === "--help" && words[0] === "all")) return "all flags";
    if (word === "--help" || (word === "-h" && words.length === 0)) return "help";
    if (word === "--version" || word === "-v") return "version";
    const [flag, value] = readFlag(word, words);
    flags.set(flag.name, [value]);
  }
  for (const [one, other] of CONFLICTS) {
    if (flags.has(one) && flags.has(other))
      throw new UsageError(`give only one of --${one} and --${other}`);
  }
  for (const name of ["scan", "pipe"]) {
    if (flags.has(name) && words.length > 0) {
      throw new UsageError(
        `--${name} takes no command. Put a pattern in quotes, so that your shell does not expand it`,
      );
    }
  }
  const scanOptions = readScan(flags);
  if (!areIntact([...words, ...(scanOptions ?? [])])) throw new UsageError(NOT_UTF8);
  if (flags.has("stdin") && words.length === 0) {
    throw new UsageError("-x needs a command, as in ringlet cli -x SET key < file");
  }
  return {
    access: readAccess(flags, environment),
    words,
    isRaw: flags.has("raw") || (flags.has("no-raw") ? false : undefined),
    asksPassword: flags.has("askpass"),
    readsLastArgument: flags.has("stdin"),
    followsRedirects: flags.has("cluster-redirects"),
    isResp3: flags.has("resp3"),
    isPipe: flags.has("pipe"),
    scanOptions,
    history: new GivenFlags(flags, environment).last(flagNamed("history")!)?.value,
  };
}

const MAX_SCAN_COUNT = 2 ** 31 - 1;

function readScan(flags: Map<string, string[]>): string[] | undefined {
  if (!flags.has("scan")) {
    const orphan = ["pattern", "count"].find((name) => flags.has(name));
    if (orphan !== undefined) throw new UsageError(`--${orphan} needs --scan`);
    return undefined;
  }
  const text = (name: string) => flags.get(name)?.[0] ?? flagNamed(name)!.default;
  const count = readNumber({ from: "--count", value: text("count") }, 1, MAX_SCAN_COUNT);
  return ["MATCH", text("pattern"), "COUNT", String(count)];
}

const flagNamed = (name: string) => SHELL_FLAGS.find((flag) => flag.name === name);

/** Reads one flag. If its value is a separate word, removes that word from `rest`. */
function readFlag(word: string, rest: string[]): [Flag, string] {
  const [, long, letter, attached] = /^(?:--([^=]*)|-(.?))(?:=?(.+)|=?)$/s.exec(word)!;
  const flag =
    long === undefined ? SHELL_FLAGS.find(({ short }) => short === letter) : flagNamed(long);
  const written = long === undefined ? `-${letter}` : `--${long}`;
  // Read literally, -host would be the flag -h with the value "ost".
  if (long === undefined && flagNamed(word.slice(1)) !== undefined)
    return readFlag(`-${word}`, rest);
  if (flag === undefined) throw new UsageError(unknownFlag(written));
  if (flag.isSwitch === true) {
    if (attached !== undefined) throw new UsageError(`${written} takes no value`);
    return [flag, ""];
  }
  const value = attached ?? (word.endsWith("=") ? "" : rest.shift());
  if (value === undefined || (value.startsWith("-") && flag.name !== "pass")) {
    throw new UsageError(`${written} needs a value: ${usageOf(flag)}`);
  }
  return [flag, value];
}

function unknownFlag(written: string): string {
  const remedy = REMEDIES.find(([flags]) => flags.includes(written))?.[1];
  if (remedy !== undefined) return `ringlet cli has no flag ${written}. ${remedy}`;
  const near = written.startsWith("--") ? nearestFlag(written.slice(2), SHELL_FLAGS) : undefined;
  const meant = near === undefined ? "" : ` Did you mean --${near}?`;
  return `there is no flag ${written}.${meant} ringlet cli --help all lists all flags`;
}

const MAX_DATABASE = 999_999_999;

function readAccess(flags: Map<string, string[]>, environment: Environment): NodeAccess {
  const text = (name: string) => flags.get(name)?.[0];
  const number = (name: string, min: number, max: number) =>
    flags.has(name) ? readNumber({ from: `--${name}`, value: text(name)! }, min, max) : undefined;
  const [host, port, socket] = [text("host"), number("port", 1, 65_535), text("socket")];
  const names = [text("node"), host ?? port, socket, text("instance")];
  if (names.filter((one) => one !== undefined).length > 1) {
    throw new UsageError(
      "name the node only once: with -h and -p, with -s, with a URL (--node), or with --instance",
    );
  }
  if (socket !== undefined) flags.set("node", [`unix:${socket}`]);
  else if (host !== undefined) flags.set("node", [host]);
  const given = new GivenFlags(flags, environment);
  const named = readNodeAccess(given);
  const node = "path" in named.node || port === undefined ? named.node : { ...named.node, port };
  if (flags.has("tls") && named.tls === undefined && ("path" in node || named.web !== undefined)) {
    const at = "path" in node ? "a Unix socket" : `http://${formatHostPort(node)}`;
    throw new UsageError(`${at} does not use TLS: leave out --tls, or give a URL with https://`);
  }
  const other = flags.has("pass")
    ? { from: "--pass", value: text("pass")! }
    : named.password === undefined && named.instance === undefined
      ? given.variable("REDISCLI_AUTH")
      : undefined;
  const access = {
    ...named,
    node,
    tls: named.tls ?? readTls(given, flags.has("tls")),
    user: text("user") ?? named.user,
    database: number("database", 0, MAX_DATABASE) ?? named.database,
    ...(other && { password: other.value, passwordFrom: other.from }),
  };
  if (access.user !== undefined && access.password === undefined && !flags.has("askpass")) {
    throw new UsageError("the user needs a password: set RINGLET_PASSWORD, or give --askpass");
  }
  return access;
}
