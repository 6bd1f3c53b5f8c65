// What `ringlet snapshot` is told.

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
  /** Of export: where clients of the node connect, and the password that it asks for. */
  readonly node: HostPort;
  readonly password: string | undefined;
  /** Of export: where the node is to send its snapshot. */
  readonly receiveAt: HostPort;
  /** Of import: the entropy channel of the node. */
  readonly to: HostPort;
  /** Whether an append-only file goes over the entropy channel instead of to `node`. */
  readonly prefersChannel: boolean;
  /** The server that is to load an exported RDB file. */
  readonly target: ExportTarget | undefined;
  readonly skipsFunctions: boolean;
  readonly settings: Partial<SettingValues>;
}

/** `action`: the word behind the command, one that it has. Throws UsageError. */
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
