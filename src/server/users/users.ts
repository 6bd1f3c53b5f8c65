/**
 * The ACL users of a node: where they come from, how they change, and when a member may rely on
 * them. A standalone node stores them itself. A cluster holds them in a VotedRecord.
 */

import { flagName } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import { RING_FORMAT } from "../../base/ring-format.ts";
import { sameBytes } from "../../base/same-bytes.ts";
import type { StoredVote, VotedRecord } from "../../cluster/replicated-metadata/voted-record.ts";
import { fastRulesByDatabase } from "../../engine/permissions/fast-rules.ts";
import { AREA, type Persistence } from "../../store/persistence.ts";
import { DEFAULT_USER, type User } from "../client-state.ts";
import { ABSENT } from "../configured-changes.ts";
import type { CommandHost } from "../session-command.ts";
import type { AclSource } from "./acl-file.ts";
import {
  ConfiguredUsers,
  parseUsersFile,
  passwordHashOf,
  type StartRecord,
  type UsersFile,
} from "./configured-users.ts";
import {
  hashOf,
  isBound,
  lineOf,
  permissionsOf,
  type RuleContext,
  ruleContextOf,
  type UserRules,
} from "./rules.ts";
import type { UserDirectory } from "./user-directory.ts";
import { type UserTable, withUser } from "./user-table.ts";

export { type UserTable, withUser } from "./user-table.ts";

type Edit = (table: UserTable) => UserTable;

/** The maximum size of all users as JSON. Every change sends all of them to every member. */
const MAX_TABLE_BYTES = 4 * 1024 * 1024;
const DISK_KEY = Uint8Array.of(AREA.users);
const START_KEY = Uint8Array.of(AREA.users, 1);
const NO_USERS: UserTable = { users: [] };
/** The pause after a member has failed to apply its configuration to the cluster, in ms. */
const RETRY_MS = 1000;

/** Returns the users of a node with all commands. */
export const usersOf = ({ access }: Pick<CommandHost, "access">): Users => access.users as Users;

export class Users implements UserDirectory {
  source: AclSource | undefined;
  keptDefault: User | undefined;
  contradictions: readonly string[] = [];
  startRecordStored: Promise<boolean> | undefined;
  /** Called after `table` or `startRecord` has changed. */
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
  #configured: ConfiguredUsers | undefined;
  /** The table with which the configuration was last compared. */
  #settledFor: UserTable | undefined;
  /** The StartRecord on disk, as JSON. */
  #savedStart: string | undefined;
  /** True until a member has tried once to apply the changes with which it started. */
  #isStarting = false;
  /** True while this node is applying its configuration to the users. */
  #isSharing = false;
  #retryAt = 0;

  constructor(host: CommandHost) {
    this.#host = host;
    this.#record = host.ring?.votedRecord<UserTable>({
      save: (state) => this.#save(state),
      changed: () => this.#apply(),
      veto: () => this.veto && `a member ${this.veto}`,
    });
  }

  /**
   * Loads the stored users, after the stored cluster-wide settings, because rules depend on
   * acl-pubsub-default. A standalone node applies the changes of its password and ACL file at once,
   * and a member when it has reached a majority. Must be called before the node meets other members.
   * With `isLazy`, a node without stored users stores its StartRecord only with the first change.
   * Throws RingletError BAD_ACL_FILE.
   */
  async open(
    persistence: Persistence | undefined,
    source?: AclSource,
    { isLazy = false } = {},
  ): Promise<void> {
    const { ring, settings, runtime } = this.#host;
    this.source = source;
    await ring?.sharedSettings?.open(persistence);
    const stored = parse<StoredVote<UserTable>>(await persistence?.get(DISK_KEY));
    const recorded = parse<StartRecord>(await persistence?.get(START_KEY));
    // Nothing may overwrite the stored users before they have been read.
    this.#persistence = persistence;
    const file = source && this.#readFile();
    const wanted = { password: this.#configuredPassword, file, at: settings.configuredAt };
    const own = this.#record === undefined ? (stored?.value ?? NO_USERS) : undefined;
    const configured = new ConfiguredUsers(recorded, wanted, own, runtime.now());
    this.#configured = configured;
    // A password that CONFIG SET has removed returns with the flag.
    const password = passwordHashOf(settings.get("password"));
    if (configured.record.own.current === ABSENT) configured.setOwnPassword(password);
    if (own === undefined) {
      this.#own = file ? configured.firstTable(file) : NO_USERS;
      if (stored !== undefined) this.#record!.restore(stored);
    } else {
      this.#own = checkSize(configured.applyTo(own));
      configured.settle(this.#own);
      this.#settledFor = this.#own;
      if (this.#own !== own) await this.#saveOwn();
    }
    const isNeedless =
      own !== undefined && this.#own === NO_USERS && (isLazy || password === ABSENT);
    if (recorded !== undefined) this.#savedStart ??= JSON.stringify(recorded);
    if (recorded !== undefined || !isNeedless) this.#saveStart();
    this.#isStarting = own === undefined && configured.hasChanges;
    this.#followSettings(configured);
    this.#updateKeptDefault();
    this.#apply();
    if (own !== undefined) this.#report();
  }

  get #configuredPassword(): string {
    return passwordHashOf(this.#host.settings.configured.password);
  }

  #followSettings(configured: ConfiguredUsers): void {
    const { settings } = this.#host;
    settings.onChange("password", (password) => {
      configured.setOwnPassword(passwordHashOf(password));
      this.#updateKeptDefault();
      this.#saveStart();
    });
    let before = this.#configuredPassword;
    settings.onReconfigure.push((cause) => {
      if (this.#configuredPassword === before) return;
      before = this.#configuredPassword;
      configured.reconfigure(before, cause);
      this.#updateKeptDefault();
      this.#applyConfiguration();
    });
  }

  #updateKeptDefault(): void {
    const hash = this.#configured!.ownPassword;
    const isKept =
      hash !== undefined && hash !== passwordHashOf(this.#host.settings.get("password"));
    this.keptDefault = isKept ? this.#compile(this.rulesOf(DEFAULT_USER, NO_USERS)!) : undefined;
  }

  /** The record of the password and the ACL file. Undefined before open(). */
  get startRecord(): StartRecord | undefined {
    return this.#configured?.record;
  }

  get isDefined(): boolean {
    return this.#byName.size !== 0;
  }

  get isPending(): boolean {
    // The member must not accept the credentials that its configuration revokes.
    const isApplying = this.#isStarting && this.isDefined && this.#record!.isConfirmed;
    return isApplying || this.#mayBeOutdated;
  }

  get #mayBeOutdated(): boolean {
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
    // A node that can have no users, such as a region, follows only its password setting.
    if (reason !== undefined && this.keptDefault !== undefined) {
      this.#configured!.setOwnPassword(passwordHashOf(this.#host.settings.get("password")));
      this.keptDefault = undefined;
    }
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
    const password =
      this.#configured?.ownPassword ?? passwordHashOf(this.#host.settings.get("password"));
    return {
      name,
      isOn: true,
      passwords: password === ABSENT ? "any" : [password],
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

  #compile(rules: UserRules): User {
    const { name, isOn, passwords } = rules;
    const all = permissionsOf(rules);
    const isFree = all.selectors.some((selector) => selector.hasEverything);
    return {
      name,
      permissions: isFree ? undefined : all,
      fastRulesIn: isFree ? undefined : fastRulesByDatabase(all, this.#host.table),
      needsNoPassword: isOn && passwords === "any",
      accepts: (password) => {
        if (!isOn || passwords === "any") return isOn;
        const given = fromLatin1(hashOf(password));
        return passwords.some((hash) => sameBytes(fromLatin1(hash), given));
      },
    };
  }

  /** Parses the ACL file. Throws RingletError. */
  #readFile(): UsersFile {
    const { name } = this.source!;
    const file = parseUsersFile(this.source!.read(), name, this.context);
    if (fits(file)) return file;
    throw new RingletError(
      "BAD_ACL_FILE",
      `${name}: its users would take more than ${MAX_TABLE_BYTES} bytes: remove some users or rules. No user was changed`,
    );
  }

  /** Replaces all users with those of the ACL file. Throws or rejects like change(). */
  loadFile(): Promise<void> {
    const file = this.#readFile();
    const loaded = this.change((table) =>
      this.#configured!.withFile({ ...table, users: file.users }, file),
    );
    return loaded.then(() => this.#adoptFile(file));
  }

  /** Writes the ACL file, and resolves when the node has recorded that. Throws RingletError. */
  saveFile(): Promise<void> {
    const text = this.all.map((user) => `${lineOf(user)}\n`).join("");
    this.source!.write!(text);
    return this.noteSaved(text);
  }

  /** Records that the source has the current users, so that the next start sees no change. */
  async noteSaved(text: string): Promise<void> {
    const configured = this.#configured;
    if (configured === undefined) return;
    const file = parseUsersFile(text, "", this.context);
    const recorded = configured.record;
    const stored = this.#adoptFile(file);
    if (this.#record !== undefined && this.#record.value === undefined) return stored;
    const noted = (async () =>
      this.change((table) => configured.withFile(table, file, recorded)))();
    // The history serves the members that get a copy of the file. Saving needs no majority.
    await Promise.all([stored, this.#record === undefined ? noted : noted.catch(() => {})]);
  }

  async #adoptFile(file: UsersFile): Promise<void> {
    this.#configured!.adoptFile(file);
    this.#saveStart();
    this.#report();
    if ((await this.startRecordStored) === false) throw notStored();
  }

  /**
   * Changes the users, and resolves when the change is stored. Throws or rejects with the error of
   * `edit`, or with RingletError. `edit` may be called more than once.
   */
  change(edit: Edit): Promise<void> {
    const { backend, ring, store } = this.#host;
    if (backend !== undefined) throw refused("a node in proxy mode cannot enforce ACL rules");
    if (this.veto !== undefined) throw refused(`this node ${this.veto}`);
    const checked = (table: UserTable | undefined) => {
      const edited = checkSize(edit(table ?? this.#own));
      if (ring?.ring.bindsDatabases === "no" && bindsFurtherUser(edited, table)) {
        throw refused(
          "a member runs release 0.9.0, which cannot bind users to databases (db=). Upgrade all members first",
        );
      }
      return edited;
    };
    if (this.#record === undefined) {
      this.#own = checked(this.#own);
      this.#saveStart();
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
    const passwords = password === "" ? "any" : [passwordHashOf(password)];
    return this.change((table) =>
      withUser(table, { ...this.rulesOf(DEFAULT_USER, table)!, passwords }),
    );
  }

  tick(): void {
    this.#record?.compare();
    this.#applyConfiguration();
  }

  /** Applies the changes of the configuration once the users are current, and records them. */
  #applyConfiguration(): void {
    const [configured, record, table] = [this.#configured, this.#record, this.table];
    if (configured === undefined || this.#isSharing) return;
    if (table === this.#settledFor && !configured.hasChanges && !this.#hasFirstFile) return;
    const { runtime, ring } = this.#host;
    if (this.#mayBeOutdated || runtime.monotonic() < this.#retryAt) return;
    if (record?.isConfirmed === false) {
      if (configured.hasChanges && this.isDefined) this.#report("the members have no majority");
      return;
    }
    const format = ring?.ring.format?.current ?? RING_FORMAT.initial;
    const isDue = this.#hasFirstFile || configured.applyTo(table) !== table;
    if (!isDue || (record !== undefined && format < RING_FORMAT.jsonAndSearch)) {
      if (!isDue) this.#settle(configured);
      this.#isStarting = false;
      this.#apply();
      return;
    }
    this.#isSharing = true;
    const applied = (async () => this.change((current) => configured.applyTo(current)))();
    void applied
      .then(
        () => {
          const isDone = record === undefined || configured.applyTo(this.table) === this.table;
          if (isDone) this.#settle(configured);
        },
        (error: Error) => {
          if (!configured.hasChanges) return;
          this.#retryAt = runtime.monotonic() + RETRY_MS;
          this.#report(error.message);
        },
      )
      .then(() => {
        this.#isSharing = this.#isStarting = false;
        this.#apply();
      });
  }

  /** True if this member's ACL file is to become the users of a cluster that has none. */
  get #hasFirstFile(): boolean {
    return this.#record !== undefined && this.#record.value === undefined && this.#own !== NO_USERS;
  }

  #settle(configured: ConfiguredUsers): void {
    const before = JSON.stringify(configured.record);
    configured.settle(this.table);
    this.#settledFor = this.table;
    if (JSON.stringify(configured.record) !== before) this.#saveStart();
    this.#report();
  }

  /** Updates `contradictions`, and logs the new ones. `failure` has prevented a change. */
  #report(failure?: string): void {
    const { settings, log } = this.#host;
    const clauses = failure
      ? [NOT_APPLIED]
      : this.#configured!.contradictions(flagName(settings.advice, "--requirepass"));
    for (const clause of clauses) {
      if (this.contradictions.includes(clause)) continue;
      log.warn(`This node ${clause}.`, failure === undefined ? {} : { reason: failure });
    }
    this.contradictions = clauses;
  }

  /** The users that are in effect. */
  get table(): UserTable {
    return this.#record?.value ?? this.#own;
  }

  #apply(): void {
    const { access } = this.#host;
    const table = this.table;
    if (this.isUninformed && this.#record!.isBehind && !access.isPending) this.#dropUnchecked();
    if (table !== this.#applied) {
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
      throw notStored(cause);
    }
  }

  /** Stores the StartRecord if it has changed. If that fails, the next start repeats the comparison. */
  #saveStart(): void {
    const { startRecord } = this;
    const text = JSON.stringify(startRecord);
    if (startRecord === undefined || text === this.#savedStart) return;
    this.#savedStart = text;
    this.onChange?.();
    if (this.#persistence === undefined) return;
    this.startRecordStored = writeJson(this.#persistence, START_KEY, startRecord).then(
      () => true,
      (cause) => {
        this.#savedStart = undefined;
        const message = "Could not write the record of the password and the ACL file to disk.";
        this.#host.log.warn(message, { error: String(cause) });
        return false;
      },
    );
  }
}

/** Stores the users of a standalone node where Users.open() finds them. */
export async function storeUsers(persistence: Persistence, table: UserTable, start?: StartRecord) {
  await writeVote(persistence, withoutVotes(table));
  if (start !== undefined) await writeJson(persistence, START_KEY, start);
}

/** Copies the stored users and the StartRecord of a standalone node, for a cluster of one. */
export async function copyUsers(from: Persistence, to: Persistence): Promise<void> {
  const value = parse<StoredVote<UserTable>>(await from.get(DISK_KEY))?.value;
  // Members copy only a version above 0.
  if (value !== undefined) await writeVote(to, { version: 1, promised: 1, changes: [], value });
  const start = parse<StartRecord>(await from.get(START_KEY));
  if (start !== undefined) await writeJson(to, START_KEY, start);
}

/**
 * Resolves to true if users are stored, or a password that CONFIG SET has changed. A member stores
 * its vote even if there are no users.
 */
export async function hasStoredUsers(persistence: Persistence): Promise<boolean> {
  if (parse<StoredVote<UserTable>>(await persistence.get(DISK_KEY))?.value) return true;
  const own = parse<StartRecord>(await persistence.get(START_KEY))?.own;
  return own?.current !== own?.configured;
}

const parse = <T>(bytes: Uint8Array | undefined): T | undefined =>
  bytes && JSON.parse(UTF8.decode(bytes));

function withoutVotes(value: UserTable): StoredVote<UserTable> {
  return { version: 0, promised: 0, changes: [], value };
}

const writeVote = (persistence: Persistence, state: StoredVote<UserTable>): Promise<void> =>
  writeJson(persistence, DISK_KEY, state);

async function writeJson(persistence: Persistence, key: Uint8Array, json: object): Promise<void> {
  await persistence.write([{ kind: "put", key, value: TEXT.encode(JSON.stringify(json)) }], true);
}

const fits = ({ users, file }: UserTable): boolean =>
  JSON.stringify({ users, file }).length <= MAX_TABLE_BYTES;

function bindsFurtherUser(edited: UserTable, before: UserTable | undefined): boolean {
  const known = new Set(before?.users.filter(isBound).map(({ name }) => name));
  return edited.users.some((user) => isBound(user) && !known.has(user.name));
}

function checkSize(table: UserTable): UserTable {
  if (fits(table)) return table;
  throw refused(`all users together would take more than ${MAX_TABLE_BYTES} bytes`);
}

const NOT_APPLIED =
  "has not yet applied its changed password or ACL users, so the earlier credentials are still valid (it tries again every second, and its log has the reason)";

const notStored = (cause?: unknown) =>
  new RingletError("OUTCOME_UNKNOWN", "the change is in effect, but could not be written to disk", {
    cause,
  });
const refused = (reason: string) => new RingletError("REFUSED", reason);
const TEXT = new TextEncoder();
const UTF8 = new TextDecoder();
