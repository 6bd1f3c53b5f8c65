// Authenticates clients by password, ACL user or ticket (JWT), and applies changes of users to
// their connections. If none is configured, every client that a listener accepts has full access.

import { RingletError } from "../base/errors.ts";
import { latin1 } from "../base/latin1.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { sameBytes } from "../base/same-bytes.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import type { CommandRow } from "../engine/command-table.ts";
import type { LaterReply } from "../engine/kernel-driver.ts";
import { describeDenial } from "../engine/permissions/permissions.ts";
import { hostOf } from "../link/failure.ts";
import { RepeatedLog } from "../link/repeated-log.ts";
import type { ArgumentReader } from "../store/arguments.ts";
import { CommandError } from "../store/command.ts";
import { type ClientState, DEFAULT_USER, type User } from "./client-state.ts";
import type { ClientHandle, ClientRegistry } from "./clients.ts";
import { looksLikeTicket } from "./tickets/ticket-shape.ts";
import type { Ticket, Tickets } from "./tickets/tickets.ts";
import { AclLog, type DeniedAccess } from "./users/acl-log.ts";
import type { UserDirectory } from "./users/user-directory.ts";

const TEXT = new TextEncoder();

/**
 * Outcomes that are counted for tickets. "expired" means that a connection was closed because its
 * ticket was no longer valid.
 */
export const TICKET_OUTCOMES = ["accepted", "refused", "expired"] as const;

export interface AccessParts {
  readonly settings: Settings;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly clients: ClientRegistry;
  /** Verifies tickets. Undefined if the node does not accept tickets. */
  readonly tickets: Tickets | undefined;
  /** Formats a client as in CLIENT LIST. */
  describe(session: ClientState): string;
  endMonitor(session: ClientState): void;
}

/** The parts of a SessionCall that a login (AUTH or HELLO) needs. */
interface LoginCall {
  readonly session: ClientState;
  readonly reply: RespWriter;
  readonly inTransaction: boolean;
}

export class Access {
  /** Undefined until all commands have been loaded. */
  users: UserDirectory | undefined;
  readonly denials = new AclLog();
  /** Called when the users have changed. */
  readonly onUsers: (() => void)[] = [];
  /** Called when a client has logged in with a password or a ticket. */
  onLogin: (() => void) | undefined;
  /** Clients whose change of users is in progress. */
  readonly #changing = new Set<ClientState>();
  /** Set while the users are pending. The promise resolves when they are current. */
  #current: { promise: Promise<void>; resolve(): void; since: number } | undefined;
  readonly #parts: AccessParts;
  readonly #refusalLog: RepeatedLog;
  /** Clients that authenticated with a ticket. */
  readonly #holders = new Set<ClientHandle>();
  /**
   * Clients that connected while the users were pending, and have run no command yet. Whether they
   * are the default user is decided afterwards.
   */
  readonly #undecided = new WeakSet<ClientState>();
  readonly tickets: Record<(typeof TICKET_OUTCOMES)[number], number> = {
    accepted: 0,
    refused: 0,
    expired: 0,
  };

  constructor(parts: AccessParts) {
    this.#parts = parts;
    this.#refusalLog = new RepeatedLog(parts.log);
    parts.clients.onAdd(({ session }) => {
      if (this.isPending) session.setHostOnly("users", true);
      if (this.isPending && !session.isTrusted) this.#undecided.add(session);
      if (session.authenticated && this.users?.isDefined) this.admitAs(session, DEFAULT_USER);
    });
  }

  /** True if clients do not need to authenticate. */
  get isOpen(): boolean {
    return this.#parts.tickets === undefined && this.#hasNoPassword;
  }

  /**
   * Authenticates a client by password or ticket, and calls `welcome` to write the reply. A wrong
   * password throws CommandError. An invalid ticket gets an error reply and closes the connection.
   */
  login(
    { session, reply, inTransaction }: LoginCall,
    { user, secret }: { readonly user: string; readonly secret: Uint8Array },
    welcome: (reply: RespWriter) => void,
  ): LaterReply | undefined {
    const text = latin1(secret);
    const isOtherUser = user !== DEFAULT_USER && this.hasUser(user);
    if (this.#parts.tickets === undefined || isOtherUser || !looksLikeTicket(text)) {
      const name = this.#identify(user, secret);
      if (name === undefined) {
        const context = inTransaction ? "multi" : "toplevel";
        this.#record(session, { reason: "auth", context, object: "AUTH", username: user });
        throw wrongPassword();
      }
      this.admitAs(session, name);
      this.onLogin?.();
      welcome(reply);
      return undefined;
    }
    if (inTransaction) {
      throw new CommandError(
        "ERR authenticating with a ticket is not allowed inside a transaction",
      );
    }
    return this.#loginWithTicket(session, this.#parts.tickets.read(text, this.#now), welcome);
  }

  async #loginWithTicket(
    session: ClientState,
    reading: Promise<Ticket>,
    welcome: (reply: RespWriter) => void,
  ): LaterReply {
    try {
      session.admit(await reading);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      this.#refuse(session, error);
      return (reply) => reply.error(`WRONGPASS ${error.message}`);
    }
    this.tickets.accepted++;
    this.onLogin?.();
    if (!session.mayContinue("monitor")) this.#parts.endMonitor(session);
    const handle = this.#parts.clients.get(session.facts.id);
    if (handle !== undefined) this.#holders.add(handle);
    return welcome;
  }

  /**
   * Checks a password, "user:password" or a ticket without a connection. Resolves to undefined if it
   * is wrong, or proves nothing because its user needs no password.
   */
  async verify(secret: Uint8Array): Promise<Pick<User, "permissions"> | undefined> {
    const text = latin1(secret);
    if (this.#parts.tickets !== undefined && looksLikeTicket(text)) {
      try {
        return { permissions: (await this.#parts.tickets.read(text, this.#now)).grant };
      } catch (error) {
        if (!(error instanceof RingletError)) throw error;
        return undefined;
      }
    }
    const name = this.#identify(DEFAULT_USER, secret);
    if (name === undefined) return undefined;
    const user = this.users?.get(name);
    const isUnproven = name === DEFAULT_USER ? this.#hasNoPassword : user!.needsNoPassword;
    return isUnproven ? undefined : { permissions: user?.permissions };
  }

  /**
   * Authenticates a client with a ticket that an earlier run of the node has verified. Returns
   * false if the ticket is no longer valid.
   */
  readmit(client: ClientHandle, ticket: Ticket): boolean {
    if (!this.#parts.tickets!.holds(ticket, this.#now)) {
      this.tickets.expired++;
      return false;
    }
    client.session.admit(ticket);
    this.#holders.add(client);
    return true;
  }

  #refuse(session: ClientState, { code, message }: RingletError): void {
    this.tickets.refused++;
    const host = hostOf(session.facts.remoteAddress);
    this.#refusalLog.say(`host ${host}`, code, `Refused a client at ${host}: ${message}.`);
    this.#parts.clients.get(session.facts.id)?.explain("ticket");
    session.closing = true;
  }

  /** Closes clients whose tickets are no longer valid, after answering their pending commands. */
  tick(): void {
    this.users?.tick();
    const now = this.#now;
    for (const handle of this.#holders) {
      const { session } = handle;
      const isHere = this.#parts.clients.get(session.facts.id) === handle;
      if (isHere && session.ticket !== undefined) {
        if (this.#parts.tickets!.holds(session.ticket, now)) continue;
        this.tickets.expired++;
        session.dismiss();
        handle.explain("ticket");
        handle.finish();
      }
      this.#holders.delete(handle);
    }
  }

  /** Returns false if the client has not logged in, its ticket has ended, or its user is in doubt. */
  isLoggedIn({ authenticated, ticket }: ClientState): boolean {
    if (!authenticated || this.isPending) return false;
    return ticket === undefined || this.#parts.tickets!.holds(ticket, this.#now);
  }

  /** True if tick() has tickets to check. */
  get hasTicketHolders(): boolean {
    return this.#holders.size !== 0;
  }

  get #now(): number {
    return this.#parts.runtime.now();
  }

  /**
   * Returns the user that a password belongs to. A client that can send only a password may send
   * "user:password" as the default user.
   */
  #identify(name: string, secret: Uint8Array): string | undefined {
    if (this.#accepts(name, secret)) return name;
    const colon = secret.indexOf(COLON);
    if (name !== DEFAULT_USER || colon < 0) return undefined;
    const named = latin1(secret.subarray(0, colon));
    return this.#accepts(named, secret.subarray(colon + 1)) ? named : undefined;
  }

  /** Without a password, the default user accepts any password unless tickets are required. */
  #accepts(name: string, given: Uint8Array): boolean {
    if (name !== DEFAULT_USER) return this.users?.get(name)?.accepts(given) === true;
    const user = this.#defaultUser;
    if (this.#hasNoPassword) return this.isOpen && !this.#namesUser(given);
    return (
      user?.accepts(given) ?? sameBytes(TEXT.encode(this.#parts.settings.get("password")), given)
    );
  }

  /** Returns true if a password has the form "user:password" with an existing user. */
  #namesUser(secret: Uint8Array): boolean {
    const colon = secret.indexOf(COLON);
    return colon > 0 && this.users?.get(latin1(secret.subarray(0, colon))) !== undefined;
  }

  /** Returns true if AUTH with only this password is a mistake, because none is needed. */
  isNeedless(secret: Uint8Array): boolean {
    return this.isOpen && !this.#namesUser(secret);
  }

  get #hasNoPassword(): boolean {
    return this.#defaultUser?.needsNoPassword ?? this.#parts.settings.get("password") === "";
  }

  /** Undefined if the `password` setting decides. */
  get #defaultUser(): User | undefined {
    return this.users?.get(DEFAULT_USER) ?? this.users?.keptDefault;
  }

  hasUser(name: string): boolean {
    return name === DEFAULT_USER || this.users?.get(name) !== undefined;
  }

  /** Logs a client in as an existing user. The default user of the application has no limits. */
  admitAs(session: ClientState, name: string): void {
    session.admit(session.isTrusted && name === DEFAULT_USER ? undefined : this.users?.get(name));
    if (!session.mayContinue("monitor")) this.#parts.endMonitor(session);
  }

  // ---- Permissions

  /**
   * Throws a NOPERM CommandError, and records the denial, if the client may not run the command.
   * `database` is selected when the command runs. For `isIndexChecked`, see Permissions.check().
   */
  require(
    session: ClientState,
    row: CommandRow,
    args: ArgumentReader,
    database: number,
    { isIndexChecked = false, isInScript = false } = {},
  ): void {
    const { permissions, transaction, ticket } = session;
    const denial = permissions?.check(row, args, database, isIndexChecked);
    if (denial === undefined) return;
    if (ticket === undefined) {
      const context = isInScript ? "lua" : transaction === undefined ? "toplevel" : "multi";
      if (context === "toplevel") session.lastCommand = row.fullName;
      this.#record(session, { ...describeDenial(denial), context, username: session.userName });
    }
    throw new CommandError(permissions!.errorOf(denial));
  }

  #record(session: ClientState, denied: Omit<DeniedAccess, "client">): void {
    const { settings, describe } = this.#parts;
    const entry = { ...denied, client: describe(session) };
    this.denials.add(entry, Math.floor(this.#now), settings.get("aclLogEntries"));
  }

  // ---- Changes of users

  /**
   * Applies the current users to all connections. `wasUnconfirmed` is true if this member has just
   * caught up after its start, so that earlier logins may have used outdated passwords.
   */
  usersChanged(wasUnconfirmed: boolean): void {
    for (const listener of this.onUsers) listener();
    for (const client of [...this.#parts.clients]) {
      const { session } = client;
      if (!session.authenticated || session.ticket !== undefined) continue;
      if (this.#undecided.has(session)) continue;
      if (session.isTrusted && session.userName === DEFAULT_USER) continue;
      const user = this.users!.get(session.userName);
      if (user === session.user && !wasUnconfirmed) continue;
      const isLoginValid = this.hasUser(session.userName) && (!wasUnconfirmed || this.isOpen);
      if (isLoginValid && session.update(user)) continue;
      session.dismiss();
      client.explain("user");
      if (!this.#changing.has(session)) client.kill(false);
    }
  }

  /** Runs a client's change of users. If it ends the client's own login, the reply is still sent. */
  changeFor(session: ClientState, change: () => Promise<void>): Promise<void> {
    const end = () => void this.#changing.delete(session);
    this.#changing.add(session);
    try {
      return change().finally(end);
    } catch (error) {
      end();
      throw error;
    }
  }

  /** True while this member may have outdated users, and therefore serves no client. */
  get isPending(): boolean {
    return this.#current !== undefined;
  }

  setPending(isPending: boolean): void {
    if (isPending === this.isPending) return;
    this.#current?.resolve();
    this.#current = undefined;
    if (isPending) {
      let resolve!: () => void;
      const promise = new Promise<void>((end) => {
        resolve = end;
      });
      this.#current = { promise, resolve, since: this.#parts.runtime.monotonic() };
    }
    for (const { session } of this.#parts.clients) {
      session.setHostOnly("users", isPending);
      if (isPending || !this.#undecided.delete(session)) continue;
      if (this.isOpen) this.admitAs(session, DEFAULT_USER);
      else session.dismiss();
    }
  }

  /**
   * While the users are pending, returns a promise for a client's command to wait for. Returns
   * undefined once they have been pending for the request timeout.
   */
  untilCurrent(): Promise<void> | undefined {
    if (this.#current === undefined) return undefined;
    const { runtime, settings } = this.#parts;
    const { promise, since } = this.#current;
    const leftMs = since + settings.get("requestTimeoutMs") - runtime.monotonic();
    if (leftMs <= 0) {
      // Update isPending before the command is refused. A member without users waits for its peers
      // only for a limited time, which may have run out since the last tick.
      this.users?.tick();
      return undefined;
    }
    return new Promise((resolve) => {
      const timer = runtime.after(leftMs, resolve);
      void promise.then(() => timer.cancel()).then(resolve);
    });
  }
}

/** The reason why a member serves no client while its users are pending. */
export const USERS_PENDING =
  "this member serves no client until it has confirmed its ACL users with more than half of the members";

const COLON = 58;

const wrongPassword = (): CommandError =>
  new CommandError("WRONGPASS invalid username-password pair or user is disabled.");
