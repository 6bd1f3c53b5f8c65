// Reads the options of `ringlet snapshot`.

import { existsSync } from "node:fs";
import type { ExportTarget } from "../../backup/rdb/for-server.ts";
import type { HostPort } from "../../base/host-port.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import { SNAPSHOT_FLAGS, SNAPSHOT_SETTINGS } from "../arguments/flags.ts";
import { type GivenFlags, readChoice, readHostPort, UsageError } from "../arguments/given.ts";
import { type NodeAccess, readNodeAccess } from "../connect/node-access.ts";
import { readSettings } from "../serve/serve-options.ts";

const EXPORT_TARGETS = ["redis", "valkey"] as const;
const FLUSH_CHOICES = ["apply", "skip"] as const;

export type FlushChoice = (typeof FLUSH_CHOICES)[number];

/** The default name of an exported RDB file. It must not replace a dump.rdb of Redis. */
const DEFAULT_RDB_FILE = "ringlet.rdb";
const DEFAULT_NATIVE_FILE = "ringlet.snapshot";

export const SALVAGE_ADVICE =
  "To save the incomplete data of a member that has lost its cluster, start it with --entropy-listen and the key files, and run ringlet snapshot export --salvage with the same key files";

export interface SnapshotOptions extends NodeAccess {
  readonly action: "export" | "import";
  readonly file: string;
  /** For export: whether to write an RDB file instead of a native snapshot. */
  readonly writesRdb: boolean;
  /** For export: the address to which the node sends its snapshot. */
  readonly receiveAt: HostPort;
  /** For import: the address of the node's entropy channel. */
  readonly to: HostPort;
  /** Whether `to` was given. Otherwise a cluster with several shards names its own channels. */
  readonly hasTo: boolean;
  /** Whether an append-only file goes over the entropy channel instead of to `node`. */
  readonly prefersChannel: boolean;
  /** The server that will load an exported RDB file. */
  readonly target: ExportTarget | undefined;
  readonly skipsFunctions: boolean;
  readonly skipsUnsupported: boolean;
  readonly skipsUnreadable: boolean;
  /** For import: what happens to the flushes in a native or command snapshot. */
  readonly flush: FlushChoice | undefined;
  /** For export: whether to write the data of one member that may be behind. */
  readonly salvages: boolean;
  readonly settings: Partial<SettingValues>;
}

/** Reads the options of a valid subcommand, `action`. Throws UsageError. */
export function readSnapshot(action: string, given: GivenFlags): SnapshotOptions {
  const [file, node, receiveAt, to, targetFlag, skipFunctions, skipUnsupported, salvage] =
    SNAPSHOT_FLAGS;
  const settings = readSettings(given, SNAPSHOT_SETTINGS);
  const target = given.last(targetFlag);
  if (target !== undefined && action !== "export") {
    throw new UsageError(
      "--target is for the export of an RDB file, as in: ringlet snapshot export dump.rdb --target redis",
    );
  }
  const hasKey = Boolean(settings.reconKeyFile || settings.entropyAllowPlain);
  const [hasNode, hasTo] = [node, to].map((flag) => given.last(flag) !== undefined);
  const access = readNodeAccess(given);
  const isNamed = hasNode || access.instance !== undefined;
  const prefersChannel = hasTo ? hasKey || !isNamed : hasKey && !isNamed;
  const skipsFunctions = given.last(skipFunctions) !== undefined;
  if (access.database) {
    throw new UsageError(
      `a snapshot covers all databases: remove /${access.database} from the end of the URL`,
    );
  }
  const named = given.last(file)?.value;
  const asksForNative =
    hasKey || Boolean(settings.reconIvFile) || given.last(receiveAt) !== undefined;
  const writesRdb = target !== undefined || /\.rdb$/i.test(named ?? "") || !asksForNative;
  const usesChannel = action === "export" ? !writesRdb : prefersChannel;
  if (skipsFunctions && usesChannel) {
    throw new UsageError(
      "--skip-functions is for an import with --node, or the export of an RDB file",
    );
  }
  const skipsUnsupported = given.last(skipUnsupported) !== undefined;
  if (skipsUnsupported && (action === "export" || usesChannel)) {
    throw new UsageError("--skip-unsupported is for an import with --node");
  }
  const flush = given.last(SNAPSHOT_FLAGS.find(({ name }) => name === "flush")!);
  if (flush !== undefined && action !== "import") {
    throw new UsageError("--flush is for the import of a native or command snapshot");
  }
  const skipsUnreadable =
    given.last(SNAPSHOT_FLAGS.find(({ name }) => name === "skip-unreadable")!) !== undefined;
  if (skipsUnreadable && action !== "import") {
    throw new UsageError("--skip-unreadable is for an import");
  }
  const salvages = given.last(salvage) !== undefined;
  if (salvages && (action !== "export" || writesRdb)) {
    throw new UsageError(
      `--salvage is for the export of a native snapshot. ${SALVAGE_ADVICE}. To get an RDB file, import that snapshot into a standalone node, and export from there`,
    );
  }
  const hasNoChannel = (access.web ?? access.instance) !== undefined;
  if (hasNoChannel && (usesChannel || hasTo)) {
    throw new UsageError(
      `${access.web ? "a URL with http, https, ws or wss" : "--instance"} transfers only RDB and append-only files: leave out --to, --receive-at and the key files`,
    );
  }
  const mayBeNative = !hasNoChannel && (hasKey || hasTo || existsSync(DEFAULT_NATIVE_FILE));
  const defaultsToRdb = action === "export" ? writesRdb : !mayBeNative;
  return {
    ...access,
    action: action as SnapshotOptions["action"],
    file: named ?? (defaultsToRdb ? DEFAULT_RDB_FILE : DEFAULT_NATIVE_FILE),
    writesRdb,
    receiveAt: readHostPort(given.lastOrDefault(receiveAt)),
    to: readHostPort(given.lastOrDefault(to)),
    hasTo: hasTo!,
    prefersChannel,
    target: target && readChoice(target, EXPORT_TARGETS),
    skipsFunctions,
    skipsUnsupported,
    skipsUnreadable,
    flush: flush && readChoice(flush, FLUSH_CHOICES),
    salvages,
    settings,
  };
}
