/** The connections of a client: callers share one for each database and consistency, and a command that may wait has one to itself. */
import { RingletError } from "../base/errors.ts";
import type { RespValue } from "../codec/resp-value.ts";
import type { ExecuteOptions } from "./call-options.ts";
import type { FreshConnection, NodeConnection } from "./pipelined-client.ts";
import { replyError } from "./plain-reply.ts";
import type { Way } from "./shared-commands.ts";

export interface ConnectionsParts {
  /** Opens a connection; `introduce` makes one that is new what it is to be, and is called first with it. */
  readonly connect: (introduce: (opened: FreshConnection) => void) => NodeConnection;
  /** What the node calls the connections. */
  readonly name: string;
  /** The password that clients must send; "": none. */
  readonly password: () => string;
}

/** What a connection is for. */
type Kind = Pick<ExecuteOptions, "database" | "consistency">;

export class ClientConnections {
  readonly #parts: ConnectionsParts;
  readonly #shared = new Map<string, NodeConnection>();
  /** Those of commands that wait, and one of each kind that has none and is kept for the next. */
  readonly #lent = new Set<NodeConnection>();
  readonly #idle = new Map<string, NodeConnection>();
  /** Those that were shared, with replies that others wait for. */
  readonly #parted = new Set<NodeConnection>();

  constructor(parts: ConnectionsParts) {
    this.#parts = parts;
  }

  /** The one that callers share. */
  shared(kind: Kind): NodeConnection {
    const name = nameOf(kind);
    const open = this.#shared.get(name);
    if (open !== undefined && !open.isClosed) return open;
    const opened = this.open(kind);
    this.#shared.set(name, opened);
    return opened;
  }

  /** The one for a command; giveBack() takes it back unless it is shared. */
  take(way: Way, kind: Kind): NodeConnection {
    if (way === "shared") return this.shared(kind);
    return way === "own" ? this.#lend(kind) : this.#part(kind);
  }

  /** The one that callers have shared: they share another one, behind all that was sent over it, from now on. */
  #part(kind: Kind): NodeConnection {
    const parted = this.shared(kind);
    this.#shared.delete(nameOf(kind));
    this.#lent.add(parted);
    this.#parted.add(parted);
    const goOn = this.shared(kind).hold();
    // The reply comes behind those that others wait for.
    const free = () => {
      goOn();
      if (this.#parted.delete(parted) && !this.#isKept(parted)) parted.hangUp();
    };
    parted.send(["PING"], free, free);
    return parted;
  }

  #isKept(connection: NodeConnection): boolean {
    return this.#lent.has(connection) || [...this.#idle.values()].includes(connection);
  }

  /** One that nobody else uses until giveBack(). */
  #lend(kind: Kind): NodeConnection {
    const name = nameOf(kind);
    const idle = this.#idle.get(name);
    this.#idle.delete(name);
    const lent = idle === undefined || idle.isClosed ? this.open(kind) : idle;
    this.#lent.add(lent);
    return lent;
  }

  /** `isFree`: its command was answered; else it ends, and with it what the node does for it. */
  giveBack(lent: NodeConnection, kind: Kind, isFree: boolean): void {
    const name = nameOf(kind);
    if (!this.#lent.delete(lent)) return;
    if (isFree && !this.#idle.has(name)) this.#idle.set(name, lent);
    else if (!this.#parted.has(lent)) lent.hangUp();
  }

  /** Another one, which is the caller's to close. */
  open(kind: Kind): NodeConnection {
    return this.#parts.connect((opened) => this.#introduce(opened, kind));
  }

  close(): void {
    const all = new Set([
      ...this.#shared.values(),
      ...this.#lent,
      ...this.#idle.values(),
      ...this.#parted,
    ]);
    for (const some of [this.#shared, this.#lent, this.#idle, this.#parted]) some.clear();
    for (const connection of all) connection.hangUp();
  }

  #introduce(connection: FreshConnection, { consistency, database = 0 }: Kind): void {
    const fail = (error: RingletError) => connection.fail(error);
    // A connection that is not what it was to be must not pass for it.
    const mustBe = (value: RespValue) => {
      if (value.type === "error") fail(replyError(value.text));
    };
    let password: string;
    try {
      password = this.#parts.password();
    } catch (cause) {
      fail(new RingletError("NO_PASSWORD", "password() has thrown; nothing was sent", { cause }));
      return;
    }
    if (password !== "") connection.send(["AUTH", password], mustBe, fail);
    connection.send(["HELLO", "3"], mustBe, fail);
    connection.send(["CLIENT", "SETNAME", this.#parts.name], ignored, ignored);
    // No command may run elsewhere, or with less, than its caller has said.
    if (database !== 0) connection.sendAhead(["SELECT", database], mustBe, fail);
    if (consistency === undefined) return;
    const levels = (value: RespValue) => {
      // Nodes of 0.1.0 that are alone refuse every level, and meet them all.
      if (value.type !== "error" || !value.text.startsWith(NO_RING)) mustBe(value);
    };
    connection.sendAhead(["RINGLET", "CONSISTENCY", consistency, consistency], levels, fail);
  }
}

const nameOf = ({ database = 0, consistency = "" }: { database?: number; consistency?: string }) =>
  `${database}:${consistency}`;

const NO_RING = "ERR there is no ring";

const ignored = () => {};
