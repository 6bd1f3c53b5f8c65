// Turns a redis.conf, and the flags of redis-server that follow it, into the options of a node.

import type { LogLevel } from "../../base/logger.ts";
import { nearest } from "../../base/nearest.ts";
import { ownValue } from "../../base/own-value.ts";
import { LISTEN_FLAGS } from "../../base/settings/listen-flags.ts";
import { confKeyOf } from "../../base/settings/setting.ts";
import { SETTINGS, type SettingValues, settingNames } from "../../base/settings/setting-table.ts";
import { shown } from "../../cluster/placement/seed.ts";
import type { ListenerChoice } from "../client-listeners.ts";
import { AUTOPILOT_FLAGS, CLUSTER_FLAGS } from "../cluster-settings.ts";
import type { ConfiguredEntry } from "../configuration.ts";
import {
  BEGINNING,
  COMMAND_LINE,
  type Diagnostic,
  Findings,
  type Position,
} from "../diagnostic.ts";
import { disabledByAny } from "../disabled-lists.ts";
import { overrideListeners } from "../listener-precedence.ts";
import { type ConfFiles, type Directive, DirectiveReader } from "./directives.ts";
import { isModuleTuning } from "./modules.ts";
import { DIRECTIVE_NAMES } from "./names.ts";
import { BadValue, type DirectiveValues, SUPPORTED } from "./supported.ts";
import { TUNING, UNSUPPORTED } from "./unsupported.ts";

export interface Sources {
  readonly file: { readonly path: string; readonly text: string } | undefined;
  /** The directives that were given as flags, each as its words. They follow the file. */
  readonly flags: readonly (readonly string[])[];
  /** The listeners that Ringlet's own flags or options select. They override the directives. */
  readonly listeners: ListenerChoice;
  /** The keys that flags, variables or options set. They override the file, which may omit them. */
  readonly given: ReadonlySet<string>;
  /** True if the node runs as redis-server, whose defaults then also apply without a file. */
  readonly isRedisServer?: boolean;
}

export interface RedisConfiguration {
  readonly listeners: ListenerChoice;
  readonly settings: Partial<SettingValues>;
  /** The data directory, unless `data` names another. Undefined if persistence is off. */
  readonly dataFolder: string | undefined;
  /** True if `save ""` has turned persistence off. */
  readonly declinesFolder: boolean;
  /** Where Redis has stored its data. Undefined if nothing refers to Redis's files. */
  readonly redisFiles: RedisFileNames | undefined;
  readonly logLevel: LogLevel | undefined;
  /** The absolute path of the log. Undefined for standard error. */
  readonly logFile: string | undefined;
  /** The effective directives, under the keys that they would have in a YAML file. */
  readonly entries: ReadonlyMap<string, ConfiguredEntry>;
  /** All errors and warnings. If there is an error, the other properties must not be used. */
  readonly diagnostics: readonly Diagnostic[];
}

export type RedisFileNames = { readonly dir: string } & Pick<
  DirectiveValues,
  "dbfilename" | "appendonly" | "appenddirname" | "appendfilename" | "save"
>;

/** The name of the data directory in `dir`, unless `data` names another. */
export const DEFAULT_FOLDER = "ringlet";

/** What Redis does if its file has no `bind` or no `port`. */
const REDIS_DEFAULTS: ListenerChoice = { bind: ["*", "-::*"], port: 6379 };

const TLS_FILES = ["tlsCertFile", "tlsKeyFile", "tlsCaFile"] as const;

/** The maximum number of errors to report, in case the file is not a configuration at all. */
const MAX_ERRORS = 20;

/** Reads the directives. Never throws, whatever the input. */
export function readRedisConfiguration(sources: Sources, files: ConfFiles): RedisConfiguration {
  const findings = new Findings();
  const reader = new DirectiveReader(files, findings);
  const { file, flags, isRedisServer = false } = sources;
  if (file !== undefined) {
    reader.addFile(file.path, file.text);
    if (reader.directives.length === 0 && !findings.hasErrors) {
      const message = "the file has no directives, so the defaults of Redis apply: is it complete?";
      findings.warn({ ...BEGINNING, file: file.path }, undefined, message);
    }
  }
  for (const [i, words] of flags.entries()) {
    reader.add(words, { file: COMMAND_LINE, line: i + 1, column: 1 });
  }
  const directives = new Directives(findings);
  for (const directive of reader.directives) directives.apply(directive);

  const { dir } = reader;
  const whyNoDirectory = directives.values.dir && files.whyNoDirectory(dir);
  if (whyNoDirectory) {
    directives.refuse("dir", `cannot be used: ${whyNoDirectory}; create it, or correct the path`);
  }
  // Redis for Windows takes this name for the terminal.
  if (files.isWindows && directives.values.logfile === "stdout") directives.values.logfile = "";
  // Redis changes its working directory to `dir`, so its other paths are relative to `dir`.
  for (const name of ["unixsocket", "logfile", "aclFile", ...TLS_FILES] as const) {
    const path = directives.values[name];
    if (path) directives.values[name] = files.resolve(dir, path);
  }
  const listeners = listenersOf(directives, sources);
  // Redis serves TLS only on `tls-port`, whereas a certificate alone enables it in Ringlet.
  if (listeners.tlsPort) checkTls(directives, sources, files);
  else for (const name of TLS_FILES) directives.discard(name);
  if (listeners.unixsocket && sources.listeners.unixsocket === undefined) {
    const why = files.whyNoDirectory(files.resolve(listeners.unixsocket, ".."));
    if (why) directives.refuse("unixsocket", `cannot be created: ${why}; create that directory`);
  }
  directives.summarize();

  const { values } = directives;
  if (values.enableDebugCommand === false) {
    Object.assign(values, disabledByAny(values, { disabledCommands: "debug" }));
  }
  const { dbfilename, appendonly, appenddirname, appendfilename, save } = values;
  const usesFiles =
    hasRedisDefaults(sources) || Boolean(values.dir || dbfilename || appendonly || save);
  const persists = isPersistent(values, isRedisServer) || savesOnSignal(reader.directives);
  const names = Object.entries({ dbfilename, appendonly, appenddirname, appendfilename, save });
  return {
    listeners,
    settings: Object.fromEntries(
      settingNames.filter((name) => name in values).map((name) => [name, values[name]]),
    ),
    dataFolder: usesFiles && persists ? files.resolve(dir, DEFAULT_FOLDER) : undefined,
    declinesFolder: !persists,
    redisFiles: usesFiles
      ? { dir, ...Object.fromEntries(names.filter(([, value]) => value !== undefined)) }
      : undefined,
    logLevel: values.logLevel,
    logFile: values.logfile || undefined,
    entries: directives.entries(),
    diagnostics: limited(findings.all()),
  };
}

/**
 * Returns false if both of Redis's ways to persist are off. With `dir`, `appendonly no` must be
 * explicit, because losing data is worse than storing it needlessly. redis-server has no such rule.
 */
function isPersistent({ save, appendonly, dir }: DirectiveValues, isRedisServer: boolean): boolean {
  return save !== false || (appendonly ?? (dir !== undefined && !isRedisServer));
}

/** Returns true if Redis would save at SIGTERM or SIGINT, even without `save` rules. */
function savesOnSignal(directives: readonly Directive[]): boolean {
  return ["shutdown-on-sigterm", "shutdown-on-sigint"].some((signal) => {
    const last = directives.findLast(({ name }) => name === signal);
    return /\bsave\b/i.test(last?.values.join(" ") ?? "");
  });
}

function hasRedisDefaults({ file, isRedisServer = false }: Sources): boolean {
  return file !== undefined || isRedisServer;
}

function listenersOf(directives: Directives, sources: Sources) {
  const { listeners: given } = sources;
  if (given.listen === false) return given;
  const { bind, port, tlsPort, unixsocket, unixsocketperm } = directives.values;
  const defaults = hasRedisDefaults(sources) && given.listen === undefined ? REDIS_DEFAULTS : {};
  const written = overrideListeners(defaults, { bind, port, tlsPort, unixsocket, unixsocketperm });
  const listeners = overrideListeners(written, given);
  const hasOther = given.listen !== undefined || listeners.tlsPort || listeners.unixsocket;
  if (port === 0 && given.port === undefined && !hasOther) {
    directives.refuse("port", "0 leaves no listener: set a port, tls-port or unixsocket");
  }
  return listeners;
}

/** Reports missing TLS files at their lines. The node checks the contents when it starts. */
function checkTls(directives: Directives, { file, listeners, given }: Sources, files: ConfFiles) {
  const { values } = directives;
  const isGiven = (name: ValueName) => given.has(keyOf(name));
  for (const name of TLS_FILES) {
    const why = values[name] && !isGiven(name) && files.whyUnreadable(values[name]);
    if (why) directives.refuse(name, `cannot be read: ${why}; correct the path or its permissions`);
  }
  if (file === undefined || listeners.tlsPort !== undefined) return;
  const isMissing = (name: ValueName) => !values[name] && !isGiven(name);
  if (isMissing("tlsCertFile")) {
    directives.refuse("tlsPort", "needs tls-cert-file and tls-key-file: add them");
  } else if (
    isMissing("tlsCaFile") &&
    values.tlsAuthClients !== "no" &&
    !isGiven("tlsAuthClients")
  ) {
    const why = "needs tls-ca-cert-file to verify clients: add it, or set tls-auth-clients no";
    directives.refuse("tlsPort", why);
  }
}

function limited(diagnostics: readonly Diagnostic[]): readonly Diagnostic[] {
  let errors = 0;
  return diagnostics.filter(({ severity }) => severity !== "error" || ++errors <= MAX_ERRORS);
}

type ValueName = keyof DirectiveValues;

/** Applies directives in order. A later directive replaces an earlier one, as in Redis. */
class Directives {
  readonly values: { -readonly [Name in ValueName]?: DirectiveValues[Name] } = {};
  readonly #findings: Findings;
  /** The directive that has set each value. */
  readonly #sources = new Map<ValueName, Directive>();
  /** The uses of each directive in UNSUPPORTED since it last had a harmless value. */
  readonly #unsupported = new Map<string, Position[]>();
  readonly #ignored = new Map<string, Position>();

  constructor(findings: Findings) {
    this.#findings = findings;
  }

  apply(directive: Directive): void {
    const { name, values, at } = directive;
    const unsupported = ownValue(UNSUPPORTED, name);
    if (unsupported !== undefined) {
      if (unsupported.harmless?.test(values.join(" "))) this.#unsupported.delete(name);
      else if (this.#unsupported.has(name)) this.#unsupported.get(name)!.push(at);
      else this.#unsupported.set(name, [at]);
    } else if (TUNING.has(name)) this.#ignore(name, at);
    else if (Object.hasOwn(SUPPORTED, name)) this.#read(directive);
    else if (isModuleTuning(name)) this.#ignore(name, at);
    else this.#findings.error(at, undefined, unknown(name));
  }

  /** Reports an error at the directive that has set a value. */
  refuse(name: ValueName, why: string): void {
    const { name: directive, at } = this.#sources.get(name)!;
    this.#findings.error(at, directive, `${spelled(directive, at)} ${why}`);
  }

  /** Ignores a value, if it is set. */
  discard(name: ValueName): void {
    const source = this.#sources.get(name);
    if (source === undefined) return;
    this.#ignore(`${source.name} (without tls-port)`, source.at);
    this.#sources.delete(name);
    delete this.values[name];
  }

  /** Adds the errors and warnings for unsupported and ignored directives. */
  summarize(): void {
    for (const [name, uses] of this.#unsupported) {
      const { severity, advice } = UNSUPPORTED[name]!;
      if (severity === "warning") {
        const at = uses.at(-1)!;
        this.#findings.warn(at, name, `${spelled(name, at)} has no effect: ${advice}`);
        continue;
      }
      for (const at of uses) {
        const message = `${spelled(name, at)} is not supported: ${advice}. To start anyway, remove ${spelled(name, at)}`;
        this.#findings.error(at, name, message);
      }
    }
    const [first] = this.#ignored.values();
    if (first === undefined) return;
    const names = [...this.#ignored.keys()].join(", ");
    this.#findings.warn(first, undefined, `these directives have no effect in Ringlet: ${names}`);
  }

  entries(): Map<string, ConfiguredEntry> {
    return new Map(
      [...this.#sources].map(([name, { at }]) => [
        keyOf(name),
        { ...at, written: JSON.stringify(this.values[name]) },
      ]),
    );
  }

  #read(directive: Directive): void {
    const { name, values, at } = directive;
    try {
      const read = SUPPORTED[name]!(values, {
        warn: (message) => this.#findings.warn(at, name, `${spelled(name, at)} ${message}`),
        ignore: (part) => this.#ignore(`${name} (${part})`, at),
      });
      const { aclUsers = "", save } = this.values;
      Object.assign(this.values, read, disabledByAny(this.values, read));
      // Save rules add up.
      if (save && read.save) this.values.save = `${save} ${read.save}`;
      if (read.aclUsers !== undefined) {
        // Users add up. Blank lines give each user the line number that it has in the file.
        const blank = Math.max(aclUsers === "" ? 0 : 1, at.line - aclUsers.split("\n").length);
        this.values.aclUsers = aclUsers + "\n".repeat(blank) + read.aclUsers;
      }
      for (const set of Object.keys(read)) this.#sources.set(set as ValueName, directive);
    } catch (error) {
      if (!(error instanceof BadValue)) throw error;
      this.#findings.error(at, name, `${spelled(name, at)} ${error.message}`);
    }
  }

  #ignore(name: string, at: Position): void {
    if (!this.#ignored.has(name)) this.#ignored.set(name, at);
  }
}

/** Returns the key under which a reload tracks a value. */
function keyOf(name: ValueName): string {
  const setting = settingNames.find((known) => known === name);
  if (setting !== undefined) return confKeyOf(SETTINGS[setting])!;
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

function spelled(name: string, { file }: Position): string {
  return file === COMMAND_LINE ? `--${name}` : name;
}

function unknown(name: string): string {
  if ([...LISTEN_FLAGS, ...CLUSTER_FLAGS, ...AUTOPILOT_FLAGS].some((flag) => flag.name === name)) {
    return `${name} is not a directive of redis.conf: pass the flag --${name} after the file`;
  }
  // The rest of a word such as requirepass=… is omitted, because it may be a password.
  const [start = "", separator] = /^([^:=]*)([:=])?/.exec(name)!.slice(1);
  if (separator !== undefined && DIRECTIVE_NAMES.has(start)) {
    return `write a space after ${start}, without "${separator}"`;
  }
  const near = nearest(start, DIRECTIVE_NAMES);
  const remedy = near === undefined ? "remove it" : `write ${near}, or remove it`;
  return `unknown directive ${shown(start)}: ${remedy}`;
}
