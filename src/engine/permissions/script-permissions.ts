// Checks the commands of a script on a member that knows its client only by encoded permissions.

import type { ArgumentReader } from "../../store/arguments.ts";
import { CommandError } from "../../store/command.ts";
import type { CommandRow } from "../command-table.ts";
import { type Grant, readGrant } from "./grant.ts";
import type { Permissions } from "./permissions.ts";
import { isBoundText } from "./script-text.ts";
import { UserPermissions } from "./user-permissions.ts";

const MAX_CACHED = 64;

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
