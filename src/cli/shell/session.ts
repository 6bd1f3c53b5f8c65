// Runs the commands of `ringlet cli` one at a time, and connects again when necessary. A command
// is never sent twice, unless a redirection says that it has not run.

import { parseAddress } from "../../base/host-port.ts";
import { bytesOf, withoutControls } from "../../client/text/bytes.ts";
import { isAggregate, isError, type Reply } from "../../client/text/replies.ts";
import { addressOf, type NodeAccess } from "../connect/node-access.ts";
import { loginAdvice, NO_PASSWORD } from "../connect/node-session.ts";
import type { WebAccess } from "../connect/web-access.ts";
import { CannotAskError, ShardedError } from "../refusals.ts";
import {
  type Args,
  ClientState,
  firstWords,
  isStreaming,
  keyword,
  settingsOf,
} from "./client-state.ts";
import { ClosedError, type Connection, SocketConnection } from "./connection.ts";
import type { Output } from "./output.ts";
import type { ShellOptions } from "./shell-options.ts";

const MAX_REDIRECTS = 16;
const REDIRECT = /^(MOVED|ASK) (\d+) (\S*):(\d+)$/;
const CONFIRMED_BY_NAME = /^[ps]?(?:un)?subscribe$/;
/** Matches the commands after which the server's replies cannot be matched with commands. */
const UNSUPPORTED = /^(?:p?sync .*|client reply (?:off|skip))$/;

const isUnsupported = (args: Args): boolean =>
  UNSUPPORTED.test(`${firstWords(args)} ${keyword(args, 2)}`);

export const hasOneReply = (args: Args): boolean =>
  !isUnsupported(args) && !isStreaming(args) && !CONFIRMED_BY_NAME.test(keyword(args));

export class Session {
  readonly state = new ClientState();
  readonly #output: Output;
  readonly #followsRedirects: boolean;
  #access: NodeAccess;
  #connection: Connection | undefined;
  /** The names of the settings that the connection does not have yet. */
  #missing = new Set<string>();
  /** True if the connection has been asked to serve all members of a cluster. */
  #isForwarding = false;
  /** Stops the running command. Undefined between commands. */
  #running: AbortController | undefined;

  constructor({ access, isResp3, followsRedirects }: ShellOptions, output: Output) {
    this.#access = access;
    this.#output = output;
    this.#followsRedirects = followsRedirects;
    const { user, password, database } = access;
    if (password !== undefined) {
      this.state.set(["AUTH", ...(user ? [user] : []), password].map(bytesOf));
    }
    if (isResp3) this.state.set(["HELLO", "3"]);
    if (database) this.state.set(["SELECT", String(database)]);
  }

  /** The address of the node, without credentials. */
  get at(): string {
    return addressOf(this.#access);
  }

  /** Opens the first connection. Rejects with CannotAskError. */
  open(): Promise<void> {
    return this.#exclusively(async (signal) => {
      await this.#ready([], signal);
    });
  }

  /**
   * Runs a command and prints its replies. Resolves to false if they contain an error. Rejects with
   * CannotAskError if the command has no reply, or when its subscription has ended.
   */
  run(args: Args): Promise<boolean> {
    return this.#exclusively(async (signal) => {
      if (isUnsupported(args)) {
        throw new CannotAskError("ringlet cli cannot follow this command, and has not sent it");
      }
      if (this.state.isTransactionLost && this.#leaveLostTransaction(args)) {
        await this.#output.print({ status: "OK" }, args);
        return true;
      }
      return this.#run(args, signal);
    });
  }

  /** Passes the connection to `work`, which reads its own replies, and then closes it. */
  handOver<T>(work: (connection: Connection) => Promise<T>): Promise<T> {
    return this.#exclusively(async (signal) =>
      work(await this.#ready([], signal)).finally(() => this.close()),
    );
  }

  /** Stops the running command by closing its connection. Returns false if none is running. */
  interrupt(): boolean {
    if (this.#running === undefined) return false;
    this.#running.abort();
    this.#connection?.close();
    return true;
  }

  close(): void {
    if (this.#connection === undefined) return;
    this.#connection.onChange = undefined;
    this.#connection.close();
    this.#connection = undefined;
    this.state.disconnected();
  }

  async #exclusively<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    this.#running = new AbortController();
    try {
      return await work(this.#running.signal);
    } finally {
      this.#running = undefined;
      this.#whileIdle();
    }
  }

  /** Prints what the server sends between commands, and reports a lost connection. */
  #whileIdle(): void {
    const connection = this.#connection;
    if (connection === undefined || this.#running !== undefined) return;
    while (connection.unread > 0) void this.#output.print(connection.take(), []);
    if (connection.closed === undefined) return;
    this.#output.note(this.#loss(connection.closed, "The next command connects again"));
    this.close();
  }

  #loss({ message }: ClosedError, outcome: string): string {
    const next = this.state.isInTransaction ? "The transaction was discarded" : outcome;
    return `the connection to ${this.at} was lost${message && ` (${message})`}. ${next}`;
  }

  /** Returns true if the command ends a lost transaction. Refuses all commands except RESET. */
  #leaveLostTransaction(args: Args): boolean {
    const name = keyword(args);
    const isDiscarded = name === "discard" || (name === "unwatch" && !this.state.queued);
    if (isDiscarded || name === "exec" || name === "reset") this.state.endTransaction();
    if (isDiscarded || name === "reset") return isDiscarded;
    throw new CannotAskError(
      name === "exec"
        ? "the transaction was lost, and none of its commands has run"
        : "the command was not sent, because its transaction was lost. Type DISCARD to continue",
    );
  }

  async #run(args: Args, signal: AbortSignal): Promise<boolean> {
    const name = keyword(args);
    const started = name === "exec" ? (this.state.queued ?? []) : this.state.queued ? [] : [args];
    let isAnswered = false;
    try {
      const [connection, reply] = await this.#ask(args, signal);
      isAnswered = true;
      this.#answered(args, reply);
      await this.#output.print(reply, args);
      if (isError(reply)) {
        this.#advise(reply.error);
        return false;
      }
      if (reply !== null && started.some(isStreaming)) {
        this.#output.progress("Reading messages... (press Ctrl-C to stop)");
        for (;;) await this.#output.print(await connection.next(), []);
      }
      // UNSUBSCRIBE has a reply for each channel.
      const more = started[0] === args && CONFIRMED_BY_NAME.test(name) ? args.length - 2 : 0;
      for (let i = 0; i < more; i++) await this.#output.print(await connection.next(), args);
      if (name === "quit") this.close();
      return !(name === "exec" && Array.isArray(reply) && reply.some(isError));
    } catch (error) {
      if (error instanceof ClosedError) {
        const outcome = isAnswered ? "No more messages arrive" : "The command may have run";
        if (name === "exec") this.state.endTransaction();
        const loss = this.#loss(error, outcome);
        this.close();
        this.state.unanswered(args);
        if (signal.aborted && isAnswered) return true;
        // A server that shuts down closes the connection without a reply.
        if (!signal.aborted && name === "shutdown" && !this.state.isInTransaction) return true;
        throw new CannotAskError(signal.aborted ? `interrupted. ${outcome}` : loss);
      }
      if (!isAnswered) this.state.unanswered(args);
      throw error;
    }
  }

  #answered(args: Args, reply: Reply): void {
    this.state.answered(args, reply);
    if (isError(reply)) return;
    const names = settingsOf(args).map(([name]) => name);
    for (const name of names) this.#missing.delete(name);
    if (names.includes("auth") || keyword(args) === "reset") this.#isForwarding = false;
  }

  /** Sends a command, follows redirections, and resolves to its first reply. */
  async #ask(args: Args, signal: AbortSignal): Promise<[Connection, Reply]> {
    let isAsking = false;
    for (let redirects = 0; ; redirects++) {
      const connection = await this.#ready(args, signal);
      if (isAsking) await this.#request(connection, ["ASKING"]);
      const reply = await this.#request(connection, args);
      const redirect = isError(reply) ? REDIRECT.exec(reply.error) : null;
      const { node, web } = this.#access;
      const mayFollow = this.#followsRedirects && !web && !this.state.isInTransaction;
      if (redirect === null || !mayFollow || redirects === MAX_REDIRECTS)
        return [connection, reply];
      const [, kind, slot, host = "", port] = redirect;
      // Without a host, the redirection is to another port of the same machine.
      const named = host || ("host" in node ? node.host : "127.0.0.1");
      const target = parseAddress(`${/^[^[].*:/.test(named) ? `[${named}]` : named}:${port}`);
      if (target === undefined) return [connection, reply];
      this.close();
      this.#access = { ...this.#access, node: target };
      this.#output.progress(`-> Redirected to slot [${slot}] located at ${this.at}`);
      isAsking = kind === "ASK";
    }
  }

  /** Sends a command, and prints the pushes that arrive before its reply. */
  async #request(connection: Connection, args: Args): Promise<Reply> {
    connection.send(args);
    for (;;) {
      const reply = await connection.next();
      if (!isAggregate(reply) || reply.kind !== "push") return reply;
      if (CONFIRMED_BY_NAME.test(keyword(args)) && reply.items[0] === keyword(args)) return reply;
      await this.#output.print(reply, []);
    }
  }

  /** Returns a connection with the login, database and other settings that `args` must run with. */
  async #ready(args: Args, signal: AbortSignal): Promise<Connection> {
    const connection = this.#connection ?? (await this.#connect(signal));
    if (this.#missing.size === 0 && this.#isForwarding) return connection;
    const changed = settingsOf(args).map(([name]) => name);
    // These commands are the way out if a setting cannot be restored.
    if (changed.includes("auth") || keyword(args) === "reset") return connection;
    try {
      for (const name of new Set(["auth", ...this.state.settings.keys()])) {
        if (!changed.includes(name)) await this.#restore(connection, name);
      }
      // Without this command, a member with --cluster-redirects serves only its own keys. Redis
      // replies with an error.
      if (!this.#isForwarding && this.#access.web === undefined && !this.state.queued) {
        await this.#request(connection, ["RINGLET", "FORWARD"]);
      }
      this.#isForwarding = true;
      return connection;
    } catch (error) {
      this.close();
      if (!(error instanceof ClosedError)) throw error;
      const loss = signal.aborted ? NOT_SENT : this.#loss(error, "The command was not sent");
      throw new CannotAskError(loss);
    }
  }

  async #restore(connection: Connection, name: string): Promise<void> {
    const command = this.state.settings.get(name);
    if (command === undefined || !this.#missing.has(name)) return;
    const reply = await this.#request(connection, command);
    if (isError(reply) && !NO_PASSWORD.test(reply.error)) {
      const what = name === "auth" ? "AUTH" : withoutControls(command.join(" "));
      const why = withoutControls(reply.error).replace(/\.$/, "");
      const advice = loginAdvice(why, this.#access.passwordFrom);
      throw new CannotAskError(
        `no command was sent, because the node at ${this.at} refuses ${what}: ${why}${advice && `. ${advice}`}`,
      );
    }
    this.#missing.delete(name);
  }

  async #connect(signal: AbortSignal): Promise<Connection> {
    const opening = openConnection(this.#access);
    const connection = await new Promise<Connection>((resolve, reject) => {
      signal.addEventListener("abort", () => reject(new CannotAskError(NOT_SENT)));
      opening.then((opened) => (signal.aborted ? opened.close() : resolve(opened)), reject);
    });
    connection.onChange = () => this.#whileIdle();
    this.#connection = connection;
    this.#missing = new Set(this.state.settings.keys());
    this.#isForwarding = false;
    return connection;
  }

  #advise(error: string): void {
    if (error.startsWith("NOAUTH")) {
      this.#output.note("set RINGLET_PASSWORD to the password, give --askpass, or send AUTH");
    } else if (REDIRECT.test(error) && this.state.isInTransaction) {
      this.#output.note("a transaction cannot be redirected: connect to the node of its keys");
    } else if (REDIRECT.test(error) && !this.#followsRedirects) {
      this.#output.note("give -c to follow the redirections of a Redis Cluster");
    }
  }
}

const NOT_SENT = "interrupted. The command was not sent";

async function openConnection(access: NodeAccess): Promise<Connection> {
  try {
    return await SocketConnection.open(access);
  } catch (error) {
    if (!(error instanceof ShardedError)) throw error;
    return new (await import("./sharded-connection.ts")).ShardedConnection(access as WebAccess);
  }
}
