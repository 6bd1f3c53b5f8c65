/**
 * Compares a node's password and ACL file with the record of its last start, and applies the
 * differences to a UserTable. The record holds only hashes. This file does no I/O.
 */

import { fromLatin1 } from "../../base/latin1.ts";
import type { Reconfiguration } from "../../base/settings/settings.ts";
import { DEFAULT_USER } from "../client-state.ts";
import {
  ABSENT,
  type ConfiguredChange,
  isOutdated,
  wasApplied,
  withChange,
} from "../configured-changes.ts";
import { readUsers } from "./acl-file.ts";
import { hashOf, lineOf, type RuleContext, type UserRules } from "./rules.ts";
import type { UserTable } from "./user-table.ts";

export interface StartRecord {
  /** The hash of the last configured password that the users reflect, or ABSENT. */
  readonly password: string;
  /** The password before that one, while the cluster has no default user to store its history. */
  readonly earlierPassword?: string | undefined;
  /** The digest of each user in the last ACL file that the users reflect. */
  readonly users: readonly (readonly [name: string, digest: string])[];
  /**
   * The node's own password, which applies while rules do not define the default user: the hash of
   * the last configured one, and of the one in effect, which CONFIG SET may have changed.
   */
  readonly own: { readonly configured: string; readonly current: string };
  /** The users, PASSWORD or UNLISTED, whose configured values have never been applied. */
  readonly unapplied: readonly string[];
  /** In a home, Settings.configuredAt of the process that made the last change. */
  readonly at?: number | undefined;
}

/** The users of an ACL file. `digests` do not depend on the layout or on acl-pubsub-default. */
export interface UsersFile extends UserTable {
  readonly digests: ReadonlyMap<string, string>;
}

export interface Configuration {
  /** The hash of the password, or ABSENT. */
  readonly password: string;
  readonly file: UsersFile | undefined;
  /** See Settings.configuredAt. */
  readonly at: number | undefined;
}

/** Subjects that are not users, whose names cannot contain a space. */
const PASSWORD = "the password";
const UNLISTED = "unlisted users";

/** Enough for the users that fit into a table. The histories of deleted users are dropped first. */
const MAX_HISTORIES = 32_768;
const DIGEST_LENGTH = 16;
const MAX_NAMED_USERS = 5;
const MAX_NAME_LENGTH = 40;
/** Stands for the channels of acl-pubsub-default. No rule can produce it. */
const DEFAULT_CHANNELS = [" "];

export const passwordHashOf = (password: string | undefined): string =>
  password ? hashOf(new TextEncoder().encode(password)) : ABSENT;

/** Parses the text of an ACL file. Throws RingletError BAD_ACL_FILE. */
export function parseUsersFile(text: string, name: string, context: RuleContext): UsersFile {
  const neutral = readUsers(text, name, { ...context, channels: DEFAULT_CHANNELS });
  const digestOf = ({ passwords, ...rules }: UserRules) => {
    const sorted = passwords === "any" ? passwords : [...passwords].sort();
    return hashOf(fromLatin1(lineOf({ ...rules, passwords: sorted }))).slice(0, DIGEST_LENGTH);
  };
  return {
    users: readUsers(text, name, context),
    file: hashOf(fromLatin1(text)),
    digests: new Map(neutral.map((user) => [user.name, digestOf(user)])),
  };
}

export class ConfiguredUsers {
  /** Replaced after each change. */
  record: StartRecord;
  #wanted: Configuration;
  /** The differences between the configuration and the record, by subject. */
  #changes = new Map<string, ConfiguredChange>();
  /** True until the cluster's history has a password that CONFIG REWRITE has stored. */
  #isRewritten = false;
  readonly #isMember: boolean;

  /** `stored` is the table of a standalone node, and undefined for a member. */
  constructor(
    recorded: StartRecord | undefined,
    wanted: Configuration,
    stored: UserTable | undefined,
    now: number,
  ) {
    this.#isMember = stored === undefined;
    this.#wanted = wanted;
    this.record = recorded ?? firstRecord(wanted, stored);
    if (!isOutdated(wanted.at, recorded?.at, now)) this.#compare();
  }

  /** True until the users reflect the configuration. */
  get hasChanges(): boolean {
    return this.#changes.size !== 0 || this.#isRewritten;
  }

  /** The hash of the node's own password, or undefined if the setting decides. */
  get ownPassword(): string | undefined {
    const { configured, current } = this.record.own;
    const { password } = this.#wanted;
    return current === ABSENT || (password !== ABSENT && password !== configured)
      ? undefined
      : current;
  }

  /** Records the node's own password after it was set at run time. */
  setOwnPassword(current: string): void {
    const configured = this.#wanted.password || this.record.own.configured;
    this.record = { ...this.record, own: { configured, current } };
  }

  /** Replaces the configured password, after a reload or rewrite of the configuration file. */
  reconfigure(password: string, cause: Reconfiguration): void {
    this.#wanted = { ...this.#wanted, password };
    if (cause === "rewrite" && password !== ABSENT) {
      const earlierPassword = this.record.password;
      this.record = { ...this.record, password, earlierPassword };
      this.#isRewritten = true;
    }
    this.#compare();
  }

  #compare(): void {
    const { password, file, at } = this.#wanted;
    const { record } = this;
    this.#changes = file === undefined ? new Map() : differences(record, file);
    if (password !== ABSENT && password !== record.password) {
      this.#changes.set(PASSWORD, { from: record.password, to: password });
    }
    if (password !== ABSENT && password !== record.own.configured) {
      this.record = { ...record, own: { configured: password, current: password } };
    }
    if (this.hasChanges) this.record = { ...this.record, at };
  }

  /** Returns the table with the changes that no member has applied yet, or `table` itself. */
  applyTo(table: UserTable): UserTable {
    const histories = new Map(table.histories);
    const users = new Map(table.users.map((user) => [user.name, user]));
    const isDue = ([subject, change]: [string, ConfiguredChange]) =>
      !this.#isMember || !wasApplied(histories.get(subject) ?? [], change);
    const due = new Map([...this.#changes].filter(isDue));
    const { file, password } = this.#wanted;
    const newPassword = due.get(PASSWORD);
    due.delete(PASSWORD);
    if (this.#wouldLockOut(table)) due.clear();
    const listed = new Map(file?.users.map((user) => [user.name, user]));
    for (const name of due.keys()) {
      const [rules, before] = [listed.get(name), users.get(name)];
      if (rules !== undefined) users.set(name, rules);
      else if (name !== DEFAULT_USER) users.delete(name);
      // Without its line, the default user would be unrestricted, so it only takes the password.
      else if (before && password !== ABSENT) users.set(name, { ...before, passwords: [password] });
    }
    const hash = due.size === 0 ? table.file : file!.file;
    const rules = users.get(DEFAULT_USER);
    if (rules !== undefined && newPassword !== undefined) {
      // A new line for the default user takes precedence, unless it still has the old password.
      const isOverruled =
        listed.has(DEFAULT_USER) &&
        this.#changes.has(DEFAULT_USER) &&
        !accepts(rules, newPassword.from);
      if (!isOverruled) users.set(DEFAULT_USER, { ...rules, passwords: [password] });
      due.set(PASSWORD, newPassword);
    }
    // If ACL SETUSER defined the default user during a rolling restart with a new password, the
    // remaining members must not undo that command. They must still revoke the old password.
    const { earlierPassword: from, password: to } = this.record;
    if (this.#isMember && rules !== undefined && from !== undefined && !due.has(PASSWORD)) {
      const isUnknown = this.#isRewritten
        ? !wasApplied(histories.get(PASSWORD) ?? [], { from, to })
        : !histories.has(PASSWORD) && !accepts(rules, from);
      if (isUnknown) due.set(PASSWORD, { from, to });
    }
    if (due.size === 0) return table;
    return this.#withHistory({ ...table, users: [...users.values()], file: hash }, due);
  }

  /** Returns true if the file is empty, and nobody could log in without its former users. */
  #wouldLockOut({ users }: UserTable): boolean {
    if (this.#wanted.file?.users.length !== 0 || this.record.users.length === 0) return false;
    const remaining = users.filter(({ name }) => name === DEFAULT_USER || !this.#changes.has(name));
    return users.some(({ name }) => name === DEFAULT_USER) && !remaining.some(({ isOn }) => isOn);
  }

  #withHistory(table: UserTable, changes: ReadonlyMap<string, ConfiguredChange>): UserTable {
    if (!this.#isMember) return table;
    const histories = new Map(table.histories);
    for (const [subject, change] of changes) {
      const history = histories.get(subject) ?? [];
      if (wasApplied(history, change)) continue;
      histories.delete(subject);
      histories.set(subject, withChange(history, change));
    }
    return { ...table, histories: [...histories].slice(-MAX_HISTORIES) };
  }

  /** Returns the users with which the ACL file founds a cluster. */
  firstTable({ users, file, digests }: UsersFile): UserTable {
    return this.#withHistory({ users, file }, differences({ users: [] }, { digests }));
  }

  /** Records the configuration, once `table` is current and applyTo() has nothing to change. */
  settle(table: UserTable): void {
    const { record } = this;
    const { file } = this.#wanted;
    const newPassword = this.#changes.get(PASSWORD);
    const rules = table.users.find(({ name }) => name === DEFAULT_USER);
    const isIgnored = this.#wouldLockOut(table);
    const subjects = new Set(record.unapplied.filter((subject) => !this.#changes.has(subject)));
    if (newPassword !== undefined && this.#changes.has(DEFAULT_USER)) subjects.add(PASSWORD);
    const isLineRemoved = this.#changes.get(DEFAULT_USER)?.to === ABSENT;
    if (isLineRemoved && rules && !(rules.isOn && accepts(rules, this.#wanted.password))) {
      subjects.add(DEFAULT_USER);
    }
    const hasUnlisted = subjects.delete(UNLISTED) && file?.file !== table.file;
    for (const { name } of hasUnlisted || isIgnored ? table.users : []) {
      if (name !== DEFAULT_USER && !file?.digests.has(name)) subjects.add(name);
    }
    const earlierPassword = newPassword?.from ?? record.earlierPassword;
    this.record = {
      ...record,
      password: newPassword?.to ?? record.password,
      earlierPassword: rules || !this.#isMember ? undefined : earlierPassword,
      users: file && this.hasChanges && !isIgnored ? [...file.digests] : record.users,
      unapplied: this.#contradicted(subjects, table),
    };
    this.#changes = new Map();
    this.#isRewritten = false;
  }

  #contradicted(subjects: ReadonlySet<string>, table: UserTable): string[] {
    if (subjects.size === 0) return [];
    const { file, password } = this.#wanted;
    const linesOf = ({ users }: UserTable) => new Map(users.map((one) => [one.name, lineOf(one)]));
    const [stored, listed] = [linesOf(table), file && linesOf(file)];
    const rules = table.users.find(({ name }) => name === DEFAULT_USER);
    return [...subjects].filter((subject) =>
      subject === PASSWORD
        ? password !== ABSENT && rules?.isOn === true && !accepts(rules, password)
        : listed !== undefined && listed.get(subject) !== stored.get(subject),
    );
  }

  /** Returns a table whose history has a file that ACL LOAD has read or ACL SAVE has written. */
  withFile(table: UserTable, file: UsersFile, before = this.record): UserTable {
    return this.#withHistory({ ...table, file: file.file }, differences(before, file));
  }

  /** Records a file that ACL LOAD has read or ACL SAVE has written, so that it is no change. */
  adoptFile(file: UsersFile): void {
    this.#wanted = { ...this.#wanted, file };
    const unapplied = this.record.unapplied.filter((subject) => subject === PASSWORD);
    this.record = { ...this.record, users: [...file.digests], unapplied };
    this.#changes = new Map([...this.#changes].filter(([subject]) => subject === PASSWORD));
  }

  /** Describes the configured values that are not in effect, in clauses that continue "The node …". */
  contradictions(passwordFlag: string): string[] {
    const { unapplied } = this.record;
    const clauses: string[] = [];
    if (unapplied.includes(PASSWORD)) {
      clauses.push(
        `does not use ${passwordFlag}, because the ACL user "default" has another password (to change it, run ACL SETUSER default resetpass >PASSWORD, or see docs/operations/credentials.md)`,
      );
    }
    const names = unapplied.filter((subject) => subject !== PASSWORD && subject !== UNLISTED);
    if (names.length > 0) {
      const shown = names.slice(0, MAX_NAMED_USERS).map((name) => name.slice(0, MAX_NAME_LENGTH));
      const more = names.length > shown.length ? ` and ${names.length - shown.length} more` : "";
      clauses.push(
        `uses the stored ACL users, which differ from its ACL file or user lines in ${shown.join(", ")}${more} (run ACL LOAD or ACL SETUSER to change the users, or ACL SAVE to change the file)`,
      );
    }
    return clauses;
  }
}

/** Returns the record of a node that has none, under which the stored users win. */
function firstRecord({ password, file, at }: Configuration, stored?: UserTable): StartRecord {
  const record = { password, own: { configured: password, current: password }, at };
  const users = [...(file?.digests ?? [])];
  if (stored === undefined) {
    const ofFile = file === undefined ? [] : [UNLISTED, ...file.digests.keys()];
    return { ...record, users, unapplied: [PASSWORD, ...ofFile] };
  }
  if (file === undefined || file.file === stored.file) {
    return { ...record, users, unapplied: [PASSWORD] };
  }
  // The hash in a standalone node's table shows that the file was edited, but not where.
  const loaded = stored.file === undefined ? [] : stored.users;
  return { ...record, users: loaded.map(({ name }) => [name, "unknown"]), unapplied: [PASSWORD] };
}

function differences(
  { users }: Pick<StartRecord, "users">,
  { digests }: Pick<UsersFile, "digests">,
): Map<string, ConfiguredChange> {
  const recorded = new Map(users);
  const changes = new Map<string, ConfiguredChange>();
  for (const name of new Set([...recorded.keys(), ...digests.keys()])) {
    const [from, to] = [recorded.get(name) ?? ABSENT, digests.get(name) ?? ABSENT];
    if (from !== to) changes.set(name, { from, to });
  }
  return changes;
}

/** Returns true if a user has the password with this hash, or needs none if the hash is ABSENT. */
const accepts = ({ passwords }: UserRules, hash: string): boolean =>
  passwords === "any" ? hash === ABSENT : passwords.includes(hash);
