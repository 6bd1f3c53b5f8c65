// What authentication needs from the ACL users, whose code is loaded with the ACL command.

import type { User } from "../client-state.ts";

export interface UserDirectory {
  /** True if rules define any user. */
  readonly isDefined: boolean;
  /** True if this member has no users, but has not confirmed that the cluster has none. */
  readonly isUninformed: boolean;
  /** Why this node rejects all changes of users, as a phrase that starts with a verb. */
  veto: string | undefined;
  /**
   * The default user with the password that this node had before its restart, if that applies
   * instead of the setting. A default user that rules define takes precedence.
   */
  readonly keptDefault: User | undefined;
  /** The configured values that are not in effect, as clauses that continue "The node …". */
  readonly contradictions: readonly string[];
  /** Resolves to true when the record with the node's own password is on disk, if it has one. */
  readonly startRecordStored: Promise<boolean> | undefined;
  /** Returns a user that rules define. The object is replaced when the user changes. */
  get(name: string): User | undefined;
  /** Applies CONFIG SET requirepass to the default user's rules. Throws or rejects with RingletError. */
  setDefaultPassword(password: string): Promise<void>;
  tick(): void;
}
