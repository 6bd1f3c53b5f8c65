// Implements the `redis-server` program of the image that replaces those of Redis and Valkey. It runs
// a standalone node with the defaults of those images. See docs/operations/redis-image.md.

import { accessSync, constants, existsSync, readFileSync, statSync } from "node:fs";
import { RINGLET_VERSION } from "../../base/version.ts";
import { warningOf } from "../../conf/diagnostic.ts";
import {
  adviseOnDenials,
  readTextFile,
  whyNot,
  withDenialAdvice,
} from "../../runtime/node/files/named-file.ts";
import { readCommandLine } from "../arguments/command-line.ts";
import { GivenFlags, UsageError } from "../arguments/given.ts";
import { commandHelp } from "../arguments/help.ts";
import { refuseMisspelledProtection } from "../arguments/misspelled-protection.ts";
import { CannotServeError } from "../refusals.ts";
import { exitAfterOutput } from "../serve/output.ts";
import { DIRECTIVES } from "../serve/redis-flags.ts";
import { serve } from "../serve/serve.ts";
import { readServe, type ServeOptions } from "../serve/serve-options.ts";
import { readServerArguments } from "./arguments.ts";
import { defaultsOf, type Program, REDIS_VERSION } from "./defaults.ts";
import {
  becomeServerUser,
  giveFilesToServer,
  missingCapabilities,
  SERVER_ID,
} from "./server-user.ts";

/** The variables with which other images, such as Bitnami's and Redis Stack's, set a password. */
const FOREIGN_VARIABLES = ["REDIS_PASSWORD", "VALKEY_PASSWORD", "REDIS_ARGS"];

const GOING_BACK =
  "This is Ringlet, in place of Redis or Valkey. Going back takes more than changing the image, because Ringlet never updates their append-only files.";
const STEPS = "To go back, follow the steps in docs/operations/redis-image.md#going-back-to-redis.";

/** The program's name does not show which server it replaces, because Valkey's image has both. */
const IF_VALKEY =
  "If this server replaces Valkey, pass --rdb-target valkey. Otherwise Valkey refuses the RDB file if a hash has an expiring field, with: Can't handle RDB format version 12.";

/** Returns the exit code. Like redis-server, the program exits with 1 if it cannot start. */
export async function redisServer(program: Program, args: readonly string[]): Promise<number> {
  // Health checks look for this name, and the title hides a password in the arguments.
  process.title = program;
  // Without a listener, this signal would open the debugger of Node.js.
  process.on("SIGUSR1", () => {});
  try {
    const notes: string[] = [];
    const read = readOptions(program, args, notes);
    if (typeof read === "string") {
      process.stdout.write(read);
      return 0;
    }
    notes.unshift([GOING_BACK, ...(read.settings.rdbTarget ? [] : [IF_VALKEY]), STEPS].join(" "));
    const remedy = ownershipRemedy();
    // The configuration was read as root, because a script may have written it for root alone.
    const hasLeftRoot = leaveRoot(read, notes);
    const options = withUsableFolder(read, remedy, notes);
    if (hasLeftRoot) adviseOnDenials(denialAdvice(read, remedy));
    const warnings = [...notes.map(warningOf), ...options.warnings];
    const savesAtStop = Boolean(options.settings.dataFolder);
    return await exitAfterOutput(await serve({ ...options, warnings, savesAtStop }));
  } catch (error) {
    if (!(error instanceof UsageError || error instanceof CannotServeError)) throw error;
    process.stderr.write(`ringlet: ${withDenialAdvice(error.message, error)}\n`);
    return 1;
  }
}

/** Returns the options, or the text that `--version` or `--help` asks for. Throws UsageError. */
function readOptions(
  program: Program,
  args: readonly string[],
  notes: string[],
): ServeOptions | string {
  const { confFile, directives, others } = readServerArguments(args, () => readFileSync(0, "utf8"));
  const line = readCommandLine(["serve", ...others]);
  if (line.asks === "help") return commandHelp("serve", line.isWhole);
  if (line.asks === "version") {
    return `Redis server v=${REDIS_VERSION} (Ringlet ${RINGLET_VERSION})\n`;
  }
  const flags = new Map(line.flags);
  flags.set(
    DIRECTIVES.name,
    directives.map((directive) => JSON.stringify(directive)),
  );
  if (confFile !== undefined && isDirectory(confFile)) {
    notes.push(
      `The configuration file ${confFile} is a directory, so the defaults apply, as in Redis. Docker creates a directory if the mounted file does not exist.`,
    );
  } else if (confFile !== undefined) flags.set("conf-file", [confFile]);
  const options = readServe(new GivenFlags(flags, process.env), readTextFile, defaultsOf(program));
  if (options.cluster || options.autopilot || options.settings.members || flags.has("test-conf")) {
    throw new UsageError(
      "redis-server only runs a standalone node. For a cluster, --members or --test-conf, run ringlet serve in the default image",
    );
  }
  refuseMisspelledProtection(process.env, options.settings);
  const foreign = FOREIGN_VARIABLES.find((name) => process.env[name]);
  if (foreign !== undefined && !options.settings.password) {
    notes.push(
      `The variable ${foreign} has no effect, as in the official images of Redis and Valkey. To set a password, pass --requirepass.`,
    );
  }
  return options;
}

/**
 * Returns the change to the container that would let the server take over `dir`, if there is one.
 * Call it before the process stops being root.
 */
function ownershipRemedy(): string | undefined {
  if (process.getuid?.() !== 0) return "start the container as root";
  const skips = ["SKIP_DROP_PRIVS", "SKIP_FIX_PERMS"].filter((name) => process.env[name]);
  if (skips.length > 0) return `unset ${skips.join(" and ")}`;
  const missing = missingCapabilities();
  if (missing.length === 0) return undefined;
  const noun = missing.length === 1 ? "capability" : "capabilities";
  return `add the missing ${noun} ${missing.join(", ")} to the container`;
}

/** Returns the advice for a permission error of a server that was started as root. */
function denialAdvice({ redisFiles }: ServeOptions, remedy: string | undefined): string {
  const inDir = remedy ? `. For its files in ${redisFiles!.dir}, you can also ${remedy}` : "";
  return `the server has changed from root to the user ${SERVER_ID}: give that user access, or set SKIP_DROP_PRIVS=1 to stay root${inDir}`;
}

/** Returns true if the process was root, and has become the image's user. */
function leaveRoot(options: ServeOptions, notes: string[]): boolean {
  if (process.getuid?.() !== 0 || process.env.SKIP_DROP_PRIVS) return false;
  // A server that stays root may lack the capability to use the files of another user.
  const canLeave = missingCapabilities().every((name) => name === "CHOWN");
  if (canLeave && !process.env.SKIP_FIX_PERMS) giveFilesToServer(options);
  if (becomeServerUser()) return true;
  notes.push(
    `The server cannot stop being root, because the container lacks the capabilities SETUID and SETGID. Add them, or run the container as the user ${SERVER_ID}:${SERVER_ID}.`,
  );
  return false;
}

/**
 * Turns persistence off if it is only the default, and `dir` cannot be written. Redis also serves
 * in that case, and stores nothing. Throws CannotServeError if the user has asked for persistence.
 */
function withUsableFolder(
  options: ServeOptions,
  remedy: string | undefined,
  notes: string[],
): ServeOptions {
  const { dir, save, appendonly } = options.redisFiles!;
  const { dataFolder, ...settings } = options.settings;
  if (!dataFolder?.startsWith(`${dir}/`)) return options;
  const exists = existsSync(dataFolder);
  try {
    accessSync(exists ? dataFolder : dir, constants.W_OK);
    return options;
  } catch (error) {
    const otherwise = remedy
      ? `, or ${remedy}, so that the server gives it to the user ${SERVER_ID}`
      : "";
    const problem = `cannot be written: ${whyNot(dataFolder, error)}. Give ${dir} to the user ${process.getuid!()} with chown -R${otherwise}`;
    if (save || appendonly || exists || dataFolder !== `${dir}/ringlet`) {
      const instead = `To hold the data only in memory instead, pass --save "" --appendonly no`;
      const advice = options.memoryFlags === undefined ? "" : `. ${instead}`;
      throw new CannotServeError(`the data directory ${problem}${advice}`, { cause: error });
    }
    notes.push(
      `Nothing is persisted, and all writes are lost when the server stops, because the data directory ${problem}.`,
    );
    return { ...options, settings, memoryFlags: undefined };
  }
}

function isDirectory(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}
