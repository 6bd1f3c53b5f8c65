// Authenticates clients by password or by ticket (JWT). If neither is configured, every client that
// a listener accepts has full access.

import { RingletError } from "../base/errors.ts";
import { latin1 } from "../base/latin1.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { sameBytes } from "../base/same-bytes.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import type { LaterReply } from "../engine/kernel-driver.ts";
import { hostOf } from "../link/failure.ts";
import { RepeatedLog } from "../link/repeated-log.ts";
import { CommandError } from "../store/commands/command.ts";
import type { ClientState } from "./client-state.ts";
import type { ClientHandle, ClientRegistry } from "./clients.ts";
import { looksLikeTicket, type Ticket, type Tickets } from "./tickets/tickets.ts";

/** The name of the only user. */
export const USER = "default";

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
}

/** The parts of a SessionCall that a login (AUTH or HELLO) needs. */
interface LoginCall {
  readonly session: ClientState;
  readonly reply: RespWriter;
  readonly inTransaction: boolean;
}

export class Access {
  readonly #parts: AccessParts;
  readonly #refusalLog: RepeatedLog;
  /** Clients that authenticated with a ticket. */
  readonly #holders = new Set<ClientHandle>();
  readonly tickets: Record<(typeof TICKET_OUTCOMES)[number], number> = {
    accepted: 0,
    refused: 0,
    expired: 0,
  };

  constructor(parts: AccessParts) {
    this.#parts = parts;
    this.#refusalLog = new RepeatedLog(parts.log);
  }

  /** True if clients do not need to authenticate. */
  get isOpen(): boolean {
    return this.#parts.tickets === undefined && this.#parts.settings.get("password") === "";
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
    if (this.#parts.tickets === undefined || !looksLikeTicket(text)) {
      if (user !== USER || !this.#isPassword(secret)) throw wrongPassword();
      session.admit(undefined);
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
    const handle = this.#parts.clients.get(session.facts.id);
    if (handle !== undefined) this.#holders.add(handle);
    return welcome;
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

  get #now(): number {
    return this.#parts.runtime.now();
  }

  /** Checks a password. If none is set, any password is accepted unless tickets are required. */
  #isPassword(given: Uint8Array): boolean {
    const password = this.#parts.settings.get("password");
    return password === "" ? this.isOpen : sameBytes(TEXT.encode(password), given);
  }
}

const wrongPassword = (): CommandError =>
  new CommandError("WRONGPASS invalid username-password pair or user is disabled.");
