/**
 * The connections over which a member of a ring works with its server. A server that is full queues
 * nothing between MULTI and EXEC, so what frees memory and its stamping stand side by side on one
 * connection, without anything in between: everything goes over that one meanwhile.
 */
import { latin1 } from "../../base/latin1.ts";
import type { Backend } from "../backend/backend.ts";
import type { BackendConnection } from "../backend/connection.ts";
import { BackendError } from "../backend/failure.ts";
import { SURE_ARGUMENT_BYTES } from "../backend/limits.ts";
import { SharedResp3 } from "../backend/shared-resp3.ts";
import { ask } from "./server-scripts.ts";

/**
 * Looks whether a command may still run, when there is a connection for it, which it may have
 * waited for: throws where it may not. A connection that leads to another server than the one
 * before is there only after that has been noticed.
 */
export type MayRun = () => void;

export class ServerConnections {
  readonly #backend: Backend;
  readonly #resp3: SharedResp3;
  /** The one that everything goes over, once all that was under way over others is done. */
  #only: { readonly connection: BackendConnection; readonly ready: Promise<unknown> } | undefined;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.#resp3 = new SharedResp3(backend);
  }

  /**
   * One that clients share and that takes requests now; of protocol 3 only for what changes
   * nothing, or does so between MULTI and EXEC. Rejects with BackendError, and with what `mayRun`
   * throws.
   */
  async take(protocol: 2 | 3 = 2, mayRun?: MayRun): Promise<BackendConnection> {
    const connection = await (protocol === 3
      ? this.#whenRoom(() => this.#resp3.take())
      : this.#only === undefined
        ? this.#whenRoom(() => this.#backend.share())
        : this.takeOnly());
    mayRun?.();
    return connection;
  }

  /**
   * Has `work` send `args` over one that nobody else uses, and that ends with it: for those that
   * the server may take for too long. Rejects as take(), and with LongArgument where the server
   * does.
   */
  async alone<T>(
    args: readonly Argument[],
    protocol: 2 | 3,
    mayRun: MayRun | undefined,
    work: (connection: BackendConnection) => Promise<T>,
  ): Promise<T> {
    const { connection } = await this.#backend.open(protocol, 0);
    const end = () =>
      connection.close(new BackendError("BACKEND_LOST", "the connection was for one command"));
    const run = async () => {
      await this.#requireTaken(args, connection);
      mayRun?.();
      return work(connection);
    };
    return run().finally(end);
  }

  /**
   * A server closes the connection on what is too long, often without a word of it: so it is asked
   * before.
   */
  async #requireTaken(args: readonly Argument[], connection: BackendConnection): Promise<void> {
    const { codec } = this.#backend;
    const answer = await ask(connection, [codec.writeRequest(["CONFIG", "GET", LIMIT])]);
    const told = /\n(\d+)\r\n$/.exec(latin1(answer));
    // Some services have no CONFIG.
    if (told === null) return;
    const most = Number(told[1]);
    const longest = Math.max(...args.map((one) => (one instanceof Uint8Array ? one.length : 0)));
    if (longest > most) throw new LongArgument(longest, most);
  }

  /** Always the same, for what must stay in its order. */
  takeFirst(): Promise<BackendConnection> {
    return this.#whenRoom(() => this.#backend.shareFor(0));
  }

  /** The one over which everything goes from now on, until spread(). */
  async takeOnly(): Promise<BackendConnection> {
    for (;;) {
      if (this.#only?.connection.isOpen !== true) this.#only = this.#choose();
      const { connection, ready } = this.#only;
      await ready;
      if (connection.isOpen) return this.#whenRoom(() => connection);
    }
  }

  /** Everything may go over any connection again, once what was sent over the one is done. */
  spread(): void {
    const only = this.#only;
    if (only === undefined) return;
    void quiet(only.connection, this.#backend).then(() => {
      if (this.#only === only) this.#only = undefined;
    });
  }

  #choose() {
    const connection = this.#backend.shareFor(0);
    if (connection === undefined) throw this.#backend.error;
    const others = this.#backend.shared.filter((other) => other !== connection);
    const ready = Promise.all(others.map((other) => quiet(other, this.#backend)));
    return { connection, ready };
  }

  async #whenRoom(
    choose: () => BackendConnection | undefined | Promise<BackendConnection>,
  ): Promise<BackendConnection> {
    for (;;) {
      const connection = await choose();
      if (connection === undefined) throw this.#backend.error;
      if (!connection.isFull) return connection;
      await new Promise<void>((resolve) => connection.whenRoom(resolve));
    }
  }
}

type Argument = Uint8Array | string | number;

/** The server accepts no argument that is so long; nothing was sent. */
export class LongArgument extends BackendError {
  constructor(bytes: number, most: number) {
    super(
      "SERVER_TAKES_LESS",
      `ERR an argument has ${bytes} bytes, but the backend accepts at most ${most} (${LIMIT})`,
    );
  }
}

const LIMIT = "proto-max-bulk-len";

/** Whether a server may close the connection on one of some arguments. */
export function isLong(args: readonly Argument[]): boolean {
  return args.some((one) => one instanceof Uint8Array && one.length > SURE_ARGUMENT_BYTES);
}

/** Resolves when all that those send who have taken a connection is answered, or it is gone. */
async function quiet(connection: BackendConnection, { codec }: Backend): Promise<void> {
  try {
    // Who has just taken it sends in the same turn: that is behind the first request, and before
    // the second.
    for (let i = 0; i < 2; i++) await ask(connection, [codec.writeRequest(["PING"])]);
  } catch (error) {
    if (!(error instanceof BackendError)) throw error;
  }
}
