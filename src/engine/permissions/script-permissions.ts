/**
 * Checks the commands of a script on a member that knows its client only by encoded permissions.
 *
 * Release 0.9.0 would ignore a binding to databases. Bound permissions therefore travel as the third
 * element of a user without permissions, which is all that such a member reads.
 */

import type { ArgumentReader } from "../../store/arguments.ts";
import { CommandError } from "../../store/command.ts";
import type { CommandRow } from "../command-table.ts";
import { type Grant, readGrant } from "./grant.ts";
import type { Permissions } from "./permissions.ts";
import { UserPermissions } from "./user-permissions.ts";

const MAX_CACHED = 64;

/** The name appears in the error of a member that reads only this user. */
const ENVELOPE_START = `["(bound to databases, which needs a release after 0.9.0 on every member)",[{"commands":["-@all"],"keys":[],"channels":[]}],`;

/** Returns the text that travels with a client's scripts. `encoded` may exclude further commands. */
export const scriptPermissionsOf = (permissions: Permissions, encoded = permissions.encoded) =>
  permissions.isBound ? `${ENVELOPE_START}${encoded}]` : encoded;

/** Returns true if a result of scriptPermissionsOf() is bound to databases. */
export const isBoundText = (text: string | undefined): boolean =>
  text?.startsWith(ENVELOPE_START) === true;

export class ScriptPermissions {
  readonly #cache = new Map<string, Permissions>();

  /**
   * Throws a NOPERM CommandError unless a result of scriptPermissionsOf() allows the command in
   * `database`, or is undefined.
   */
  require(text: string | undefined, row: CommandRow, args: ArgumentReader, database: number): void {
    if (text === undefined) return;
    const permissions = this.#cache.get(text) ?? this.#decode(text);
    const denial = permissions.check(row, args, database);
    if (denial !== undefined) throw new CommandError(permissions.errorOf(denial));
  }

  #decode(text: string): Permissions {
    const outer = JSON.parse(text);
    const json = isBoundText(text) ? outer[2] : outer;
    const permissions = Array.isArray(json)
      ? new UserPermissions(json[0], json[1])
      : (readGrant(json) as Grant);
    if (this.#cache.size === MAX_CACHED) this.#cache.clear();
    this.#cache.set(text, permissions);
    return permissions;
  }
}
