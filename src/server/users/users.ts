/**
 * The ACL users of a node: where they come from, how they change, and when a member may rely on
 * them. A standalone node stores them itself. A cluster holds them in a VotedRecord.
 */

import { type Advice, flagName } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import { RING_FORMAT } from "../../base/ring-format.ts";
import { sameBytes } from "../../base/same-bytes.ts";
import { UserFastRules } from "../../engine/permissions/fast-rules.ts";
import { withImpliedDenials } from "../../engine/permissions/implied-denials.ts";
import { UserPermissions } from "../../engine/permissions/user-permissions.ts";
import type { StoredVote, VotedRecord } from "../../ring/replicated-metadata/voted-record.ts";
import { AREA, type Persistence } from "../../store/persistence.ts";
import { DEFAULT_USER, type User } from "../client-state.ts";
import type { CommandHost } from "../session-command.ts";
import { type AclSource, readUsers } from "./acl-file.ts";
import { hashOf, lineOf, type RuleContext, ruleContextOf, type UserRules } from "./rules.ts";
import type { UserDirectory } from "./user-directory.ts";

export interface UserTable {
  /** Has the default user only if rules define it. Otherwise that follows --requirepass. */
  readonly users: readonly UserRules[];
  /** The hash of the ACL file that was last loaded or saved. */
  readonly file?: string | undefined;
}

type Edit = (table: UserTable) => UserTable;

/** The maximum size of all users as JSON. Every change sends all of them to every member. */
const MAX_TABLE_BYTES = 4 * 1024 * 1024;
const DISK_KEY = Uint8Array.of(AREA.users);
const NO_USERS: UserTable = { users: [] };
const lostPassword = (advice: Advice | undefined): string =>
  `If the admin password is lost, restart one node with ${flagName(advice, "--ticket-keys")}, log in with an admin ticket, and run ACL SETUSER: see docs/operations/credentials.md.`;

/** Returns the users of a node with all commands. */
export const usersOf = ({ access }: Pick<CommandHost, "access">): Users => access.users as Users;

export class Users implements UserDirectory {
  source: AclSource | undefined;
  /** Called after `table` has changed. */
  onChange: (() => void) | undefined;
  #veto: string | undefined;
  readonly #host: CommandHost;
  readonly #record: VotedRecord<UserTable> | undefined;
  #persistence: Persistence | undefined;
  /** On a standalone node, its users. On a member, those of its ACL file until the cluster has any. */
  #own = NO_USERS;
  #applied = NO_USERS;
  #byName = new Map<string, UserRules>();
  readonly #compiled = new WeakMap<UserRules, User>();
  #isSharing = false;

  constructor(host: CommandHost) {
    this.#host = host;
    this.#record = host.ring?.votedRecord<UserTable>({
      save: (state) => this.#save(state),
      changed: () => this.#apply(),
      veto: () => this.veto && `a member ${this.veto}`,
    });
  }

  /**
   * Loads the stored users and the ACL file, after the stored cluster-wide settings, because rules
   * depend on acl-pubsub-default. Must be called before the node meets other members.
   * Throws RingletError BAD_ACL_FILE.
   */
  async open(persistence: Persistence | undefined, source?: AclSource): Promise<void> {
    this.source = source;
    if (persistence) await this.#host.ring?.sharedSettings?.persistIn(persistence);
    const stored = parseVote(await persistence?.get(DISK_KEY));
    // Nothing may overwrite the stored users before they have been read.
    this.#persistence = persistence;
    const file = source && this.readFile();
    const isFileNew = file !== undefined && file.file !== stored?.value?.file;
    if (this.#record === undefined) {
      this.#own = isFileNew ? file : (stored?.value ?? NO_USERS);
      if (isFileNew) await this.#saveOwn();
    } else {
      this.#own = file ?? NO_USERS;
      if (stored !== undefined) this.#record.restore(stored);
    }
    this.#apply();
  }

  get isDefined(): boolean {
    return this.#byName.size !== 0;
  }

  get isPending(): boolean {
    const record = this.#record;
    if (record === undefined) return false;
    const isTrusted = record.isConfirmed || this.#host.settings.get("acceptDataLoss");
    if (record.isBehind) return true;
    // A member without users waits only briefly, so that a cluster without any starts as usual.
    return this.isDefined ? !isTrusted : record.isAsking && this.#veto === undefined;
  }

  get isUninformed(): boolean {
    return this.#record?.isConfirmed === false && !this.isDefined;
  }

  get veto(): string | undefined {
    return this.#veto;
  }

  set veto(reason: string | undefined) {
    this.#veto = reason;
    this.#apply();
  }

  get context(): RuleContext {
    return ruleContextOf(this.#host);
  }

  /** All users, sorted by name. */
  get all(): UserRules[] {
    const names = new Set([DEFAULT_USER, ...this.#byName.keys()]);
    return [...names].sort().map((name) => this.rulesOf(name)!);
  }

  /** Returns the rules of a user, by default from the table in use. */
  rulesOf(name: string, table?: UserTable): UserRules | undefined {
    const rules = table ? table.users.find((user) => user.name === name) : this.#byName.get(name);
    if (rules !== undefined || name !== DEFAULT_USER) return rules;
    const password = this.#host.settings.get("password");
    return {
      name,
      isOn: true,
      passwords: password === "" ? "any" : [hashOf(TEXT.encode(password))],
      sanitize: "sanitize-payload",
      selectors: [{ commands: ["+@all"], keys: [["*", "RW"]], channels: ["*"] }],
    };
  }

  get(name: string): User | undefined {
    const rules = this.#byName.get(name);
    if (rules === undefined) return undefined;
    if (!this.#compiled.has(rules)) this.#compiled.set(rules, this.#compile(rules));
    return this.#compiled.get(rules);
  }

  #compile({ name, isOn, passwords, selectors }: UserRules): User {
    const all = new UserPermissions(name, selectors.map(withImpliedDenials));
    const isFree = all.selectors.some((selector) => selector.hasEverything);
    return {
      name,
      permissions: isFree ? undefined : all,
      fastRules: isFree ? undefined : new UserFastRules(all, this.#host.table),
      needsNoPassword: isOn && passwords === "any",
      accepts: (password) => {
        if (!isOn || passwords === "any") return isOn;
        const given = fromLatin1(hashOf(password));
        return passwords.some((hash) => sameBytes(fromLatin1(hash), given));
      },
    };
  }

  /** Parses the ACL file. Throws RingletError. */
  readFile(): UserTable {
    const text = this.source!.read();
    const { name } = this.source!;
    const table = { users: readUsers(text, name, this.context), file: hashOf(fromLatin1(text)) };
    if (JSON.stringify(table).length <= MAX_TABLE_BYTES) return table;
    throw new RingletError(
      "BAD_ACL_FILE",
      `${name}: its users would take more than ${MAX_TABLE_BYTES} bytes: remove some users or rules. No user was changed`,
    );
  }

  /** Writes the ACL file, and resolves when the node has recorded that. Throws RingletError. */
  saveFile(): Promise<void> {
    const text = this.all.map((user) => `${lineOf(user)}\n`).join("");
    this.source!.write!(text);
    return this.noteSaved(text);
  }

  /** Records that the source has the current users, so that the next start does not load it. */
  noteSaved(text: string): Promise<void> {
    if (this.#record !== undefined) return Promise.resolve();
    return this.change((table) => ({ ...table, file: hashOf(fromLatin1(text)) }));
  }

  /**
   * Changes the users, and resolves when the change is stored. Throws or rejects with the error of
   * `edit`, or with RingletError. `edit` may be called more than once.
   */
  change(edit: Edit): Promise<void> {
    const { backend, ring, store } = this.#host;
    if (backend !== undefined) throw refused("a node in proxy mode cannot enforce ACL rules");
    if (this.veto !== undefined) throw refused(`this node ${this.veto}`);
    const checked = (table: UserTable | undefined): UserTable => {
      const edited = edit(table ?? this.#own);
      if (JSON.stringify(edited).length <= MAX_TABLE_BYTES) return edited;
      throw refused(`all users together would take more than ${MAX_TABLE_BYTES} bytes`);
    };
    if (this.#record === undefined) {
      this.#own = checked(this.#own);
      this.#apply();
      return this.#saveOwn();
    }
    if (!store.tryRingFormat(RING_FORMAT.jsonAndSearch)) {
      throw refused(
        `not every member is known to support ACL users. ${ring!.ring.format?.pending}`,
      );
    }
    return this.#record.change(checked);
  }

  setDefaultPassword(password: string): Promise<void> {
    const passwords = password === "" ? "any" : [hashOf(TEXT.encode(password))];
    return this.change((table) =>
      withUser(table, { ...this.rulesOf(DEFAULT_USER, table)!, passwords }),
    );
  }

  tick(): void {
    const record = this.#record;
    if (record === undefined) return;
    record.compare();
    const format = this.#host.ring!.ring.format?.current ?? RING_FORMAT.initial;
    const isDue = record.value === undefined && this.#own !== NO_USERS && !this.isPending;
    if (!isDue || this.#isSharing || format < RING_FORMAT.jsonAndSearch) return;
    // The first ACL file becomes the cluster's users. After a failure, a later tick tries again.
    this.#isSharing = true;
    void record
      .change((table) => table ?? this.#own)
      .catch(() => {})
      .then(() => {
        this.#isSharing = false;
      });
  }

  /** The users that are in effect. */
  get table(): UserTable {
    return this.#record?.value ?? this.#own;
  }

  #apply(): void {
    const { access, log } = this.#host;
    const table = this.table;
    if (this.isUninformed && this.#record!.isBehind && !access.isPending) this.#dropUnchecked();
    if (table !== this.#applied) {
      const isFirstOfCluster = this.#record?.value !== undefined && this.#applied === this.#own;
      const isStale = this.#own !== NO_USERS && table.file !== this.#own.file;
      const isFirst = isFirstOfCluster || this.#applied === NO_USERS;
      if (isFirst) this.#noteIgnoredPassword(table);
      if (isStale && isFirst) {
        log.warn(
          `The cluster has its own ACL users, so those in this member's configuration are not used. To replace the cluster's users with an ACL file, run ACL LOAD. ${lostPassword(this.#host.settings.advice)}`,
        );
      }
      this.#applied = table;
      const before = this.#byName;
      // Unchanged users keep their compiled rules, and their connections are left alone.
      const reuse = (user: UserRules) => {
        const known = before.get(user.name);
        return known !== undefined && lineOf(known) === lineOf(user) ? known : user;
      };
      this.#byName = new Map(table.users.map((user) => [user.name, reuse(user)]));
      access.usersChanged(this.#record?.isConfirmed === false);
      this.onChange?.();
    }
    access.setPending(this.isPending);
  }

  /** An operator who has changed the setting must learn that the old password is still valid. */
  #noteIgnoredPassword({ users }: UserTable): void {
    const { settings, log } = this.#host;
    const password = settings.get("password");
    const rules = users.find(({ name }) => name === DEFAULT_USER);
    if (password === "" || rules === undefined) return;
    if (rules.isOn && rules.passwords.includes(hashOf(TEXT.encode(password)))) return;
    log.warn(
      `The ACL user "default" is defined, so ${flagName(settings.advice, "--requirepass")} is not used, and that user's own passwords stay valid. To change them, run ACL SETUSER default. ${lostPassword(settings.advice)}`,
    );
  }

  /** Cancels the commands that were admitted before this member heard that the cluster has users. */
  #dropUnchecked(): void {
    const { clients, strict } = this.#host;
    for (const client of [...clients]) {
      const { session } = client;
      if (session.isTrusted || !session.authenticated || session.ticket !== undefined) continue;
      client.explain("user");
      client.kill(false);
    }
    strict?.group.cancelWaiting("this member had not yet received the cluster's ACL users");
  }

  #saveOwn(): Promise<void> {
    return this.#save(withoutVotes(this.#own));
  }

  async #save(state: StoredVote<UserTable>): Promise<void> {
    try {
      await (this.#persistence && writeVote(this.#persistence, state));
    } catch (cause) {
      this.#host.log.warn("Could not write the ACL users to disk.", { error: String(cause) });
      const text = "the change is in effect, but could not be written to disk";
      throw new RingletError("OUTCOME_UNKNOWN", text, { cause });
    }
  }
}

/** Stores the users of a standalone node where Users.open() finds them. */
export const storeUsers = (persistence: Persistence, table: UserTable): Promise<void> =>
  writeVote(persistence, withoutVotes(table));

/** Copies the stored users of a standalone node, as the users of a cluster of one. */
export async function copyUsers(from: Persistence, to: Persistence): Promise<void> {
  const value = parseVote(await from.get(DISK_KEY))?.value;
  // Members copy only a version above 0.
  if (value !== undefined) await writeVote(to, { version: 1, promised: 1, changes: [], value });
}

/** Resolves to true if users are stored. A member stores its vote even if there are none. */
export const hasStoredUsers = async (persistence: Persistence): Promise<boolean> =>
  parseVote(await persistence.get(DISK_KEY))?.value !== undefined;

const parseVote = (bytes: Uint8Array | undefined): StoredVote<UserTable> | undefined =>
  bytes && JSON.parse(UTF8.decode(bytes));

function withoutVotes(value: UserTable): StoredVote<UserTable> {
  return { version: 0, promised: 0, changes: [], value };
}

function writeVote(persistence: Persistence, state: StoredVote<UserTable>): Promise<void> {
  const value = TEXT.encode(JSON.stringify(state));
  return persistence.write([{ kind: "put", key: DISK_KEY, value }], true);
}

export const withUser = (table: UserTable, user: UserRules): UserTable => ({
  ...table,
  users: [...table.users.filter(({ name }) => name !== user.name), user],
});

const refused = (reason: string) => new RingletError("REFUSED", reason);
const TEXT = new TextEncoder();
const UTF8 = new TextDecoder();
