// Reads the options of `ringlet migrate`.

import type { ExportTarget } from "../../backup/rdb/for-server.ts";
import { MIGRATE_FLAGS, SOURCE_TLS_FLAGS } from "../arguments/flags.ts";
import { type GivenFlags, readChoice, UsageError } from "../arguments/given.ts";
import { type NodeAccess, readNodeAccess, readSourceAccess } from "../connect/node-access.ts";

export type CutoverRequest = "cutover" | "full" | "short" | "force";

export type MigrateOptions = { readonly target: NodeAccess } & (
  | {
      readonly action: "run";
      readonly source: NodeAccess;
      readonly replaces: boolean;
      /** The value of --target. */
      readonly server: ExportTarget | undefined;
    }
  | { readonly action: "status" }
  | { readonly action: "cutover"; readonly request: CutoverRequest }
);

/** Throws UsageError. */
export function readMigrate(action: string, given: GivenFlags): MigrateOptions {
  const [from, replace, force, fullCheck, shortCheck, kind] = MIGRATE_FLAGS;
  const others = [
    ...(action === "" ? [] : [from, replace, kind, ...SOURCE_TLS_FLAGS]),
    ...(action === "cutover" ? [] : [force, fullCheck, shortCheck]),
  ];
  const other = others.find((flag) => given.last(flag) !== undefined);
  if (other !== undefined) {
    const command = `ringlet migrate ${action}`.trim();
    throw new UsageError(`--${other.name} is not for ${command}: leave it out`);
  }
  const target = readNodeAccess(given);
  if (action === "status") return { action, target };
  if (action === "cutover") {
    const flags = [force, fullCheck, shortCheck];
    const [first, second] = flags.filter((flag) => given.last(flag) !== undefined);
    if (second !== undefined) {
      throw new UsageError(`--${first!.name} excludes --${second.name}: leave one out`);
    }
    const requests = ["force", "full", "short"] as const;
    return { action, target, request: first ? requests[flags.indexOf(first)]! : "cutover" };
  }
  const address = given.last(from);
  if (address === undefined) {
    throw new UsageError("ringlet migrate needs the source: add --from redis://host:6379");
  }
  const source = readSourceAccess(given, address);
  if (source.database || target.database) {
    throw new UsageError(
      "a migration copies all databases to the same numbers: remove the database number from the URL",
    );
  }
  const named = given.last(kind);
  const server = named && readChoice(named, ["redis", "valkey"] as const);
  return { action: "run", source, target, replaces: given.last(replace) !== undefined, server };
}
