// Reads the options of `ringlet snapshot`.

import type { HostPort } from "../base/host-port.ts";
import type { SettingValues } from "../base/settings/setting-table.ts";
import { PASSWORD_VARIABLE } from "./environment.ts";
import { SNAPSHOT_FLAGS, SNAPSHOT_SETTINGS } from "./flags.ts";
import { type GivenFlags, readChoice, readHostPort, UsageError } from "./given.ts";
import { readSettings } from "./serve-options.ts";

const EXPORT_TARGETS = ["redis", "valkey"] as const;

export type ExportTarget = (typeof EXPORT_TARGETS)[number];

export interface SnapshotOptions {
  readonly action: "export" | "import";
  readonly file: string;
  /** The client address of the node. */
  readonly node: HostPort;
  readonly password: string | undefined;
  /** For export: the address to which the node sends its snapshot. */
  readonly receiveAt: HostPort;
  /** For import: the address of the node's entropy channel. */
  readonly to: HostPort;
  /** Whether an append-only file goes over the entropy channel instead of to `node`. */
  readonly prefersChannel: boolean;
  /** The server that will load an exported RDB file. */
  readonly target: ExportTarget | undefined;
  readonly skipsFunctions: boolean;
  readonly settings: Partial<SettingValues>;
}

/** Reads the options of a valid subcommand, `action`. Throws UsageError. */
export function readSnapshot(action: string, given: GivenFlags): SnapshotOptions {
  const [file, node, receiveAt, to, targetFlag, skipFunctions] = SNAPSHOT_FLAGS;
  const settings = readSettings(given, SNAPSHOT_SETTINGS);
  const target = given.last(targetFlag);
  if (target !== undefined && (action !== "export" || given.last(file) === undefined)) {
    throw new UsageError(
      "--target is for the export of an RDB file, as in: ringlet snapshot export dump.rdb --target redis",
    );
  }
  const hasKey = Boolean(settings.reconKeyFile || settings.entropyAllowPlain);
  const [hasNode, hasTo] = [node, to].map((flag) => given.last(flag) !== undefined);
  const prefersChannel = hasTo ? hasKey || !hasNode : hasKey && !hasNode;
  const skipsFunctions = given.last(skipFunctions) !== undefined;
  if (skipsFunctions && (action !== "import" || prefersChannel)) {
    throw new UsageError("--skip-functions is for an import with --node");
  }
  return {
    action: action as SnapshotOptions["action"],
    file: given.lastOrDefault(file).value,
    node: readHostPort(given.lastOrDefault(node)),
    password: given.variable(PASSWORD_VARIABLE)?.value,
    receiveAt: readHostPort(given.lastOrDefault(receiveAt)),
    to: readHostPort(given.lastOrDefault(to)),
    prefersChannel,
    target: target && readChoice(target, EXPORT_TARGETS),
    skipsFunctions,
    settings,
  };
}
