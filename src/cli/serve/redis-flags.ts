// Recognizes the flags of redis-server. Each is a directive of redis.conf, and can have several
// values, as in `--save 60 1`.

import type { Flag } from "../../base/settings/flag.ts";
import { isDirectiveName } from "../../conf/redis/names.ts";

/** The most common directives, for the help text. Every other directive is a flag too. */
export const REDIS_FLAGS = [
  {
    name: "dir",
    value: "path",
    description:
      "Directory of Redis's files. The node stores its data in <dir>/ringlet, and imports dump.rdb or the append-only files at the first start.",
    default: "none",
    flagOnly: true,
  },
  {
    name: "appendonly",
    value: "yes|no",
    description:
      'As in redis-server. yes enables persistence. no together with --save "" disables it.',
    default: "none",
    flagOnly: true,
  },
  {
    name: "save",
    value: "seconds changes",
    description:
      'As in redis-server. The node writes the RDB file by these rules, and when it stops. It logs every write in its data directory either way. With "", the data is only in memory, unless --data, --bucket or --appendonly yes is set, or --dir without --appendonly no.',
    default: "none",
    flagOnly: true,
  },
  {
    name: "appendfsync",
    value: "always|everysec|no",
    description: "The name of --fsync in redis-server.",
    default: "everysec",
    flagOnly: true,
  },
  {
    name: "dbfilename",
    value: "name",
    description:
      "Name of the RDB file in --dir that the node imports, and that SAVE and BGSAVE write.",
    default: "dump.rdb",
    flagOnly: true,
  },
  {
    name: "loglevel",
    value: "name",
    description:
      "--log-level with the levels of redis-server: debug, verbose, notice, warning or nothing.",
    default: "notice",
    flagOnly: true,
  },
  {
    name: "logfile",
    value: "path",
    description: "File to which the log is appended.",
    default: "standard error",
    flagOnly: true,
  },
] as const satisfies readonly Flag[];

/** Holds the directives among the parsed flags. Each value is a JSON array of words. */
export const DIRECTIVES: Flag = {
  name: "redis directives",
  value: "",
  description: "",
  default: "",
  flagOnly: true,
};

/** Matches the usual names of configuration files. */
export const CONF_FILE_NAME = /\.(conf|ya?ml)$/i;

/**
 * Separates the directives from the other arguments of `ringlet serve`, and joins the values of
 * `--bind`. A name among `own` is Ringlet's flag, even if it is also a directive.
 */
export function takeDirectives(
  written: readonly string[],
  own: readonly Flag[],
): { readonly args: string[]; readonly directives: string[][] } {
  const args: string[] = [];
  const directives: string[][] = [];
  const rest = [...written];
  const takeValues = (taken: string[]) => {
    const isValue = (arg: string) =>
      !/^(--|-[a-z]$)/.test(arg) &&
      (arg !== "serve" || args.includes("serve")) &&
      (taken.length === 0 || !CONF_FILE_NAME.test(arg));
    while (rest.length > 0 && isValue(rest[0]!)) taken.push(rest.shift()!);
    return taken;
  };
  while (rest.length > 0) {
    const arg = rest.shift()!;
    // Compose files often have a flag and its value in one argument, which redis-server accepts.
    const [, name = "", value] = /^--([\w.-]+)(?:(?:=| +)(.*))?$/s.exec(arg) ?? [];
    const values = value === undefined ? [] : [arg.includes(`${name} ""`) ? "" : value];
    // Only the directive replaces the eviction policies that Ringlet does not have.
    const isReplaced = name === "maxmemory-policy" && /-lrm$/i.test(values[0] ?? rest[0] ?? "");
    const isOwn = own.some(named(name)) && !REDIS_FLAGS.some(named(name)) && !isReplaced;
    if (name === "bind") args.push("--bind", ...joined(takeValues(values)));
    else if (!isDirectiveName(name)) args.push(arg);
    else if (!isOwn) directives.push([name, ...takeValues(values)]);
    else args.push(values.length === 0 ? arg : `--${name}=${values[0]}`);
  }
  return { args, directives };
}

const named = (name: string) => (flag: Flag) => flag.name === name;

const joined = (values: readonly string[]) => (values.length === 0 ? [] : [values.join(" ")]);
