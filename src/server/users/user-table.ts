/** The value that holds all ACL users of a node or cluster. */

import type { UserRules } from "./rules.ts";

export interface UserTable {
  /** Has the default user only if rules define it. Otherwise that follows --requirepass. */
  readonly users: readonly UserRules[];
  /** The hash of the ACL file that was last applied or saved. */
  readonly file?: string | undefined;
  /**
   * In a cluster, the history (configured-changes.ts) of each configured user and of the password.
   * The latest change is last.
   */
  readonly histories?: readonly (readonly [subject: string, values: readonly string[]])[];
}

export const withUser = (table: UserTable, user: UserRules): UserTable => ({
  ...table,
  users: [...table.users.filter(({ name }) => name !== user.name), user],
});
