// What the keyspace's commands get, one object for all: they do not run each other.

import type { RespWriter } from "../codec/resp-writer.ts";
import type { ClientState } from "../server/client-state.ts";
import type { Arguments } from "../store/arguments.ts";
import type { Call, Command } from "../store/commands/command.ts";
import type { Database, Key } from "../store/database.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { LongWork } from "../store/slices/steps.ts";
import type { WaitRequest } from "../store/waits/wait-request.ts";

export class KeyspaceCall implements Call {
  readonly store: EmbeddedStore;
  database: Database;
  args!: Arguments;
  reply!: RespWriter;
  client: unknown;
  #work: LongWork | undefined;
  #waitRequest: WaitRequest | undefined;

  constructor(store: EmbeddedStore) {
    this.store = store;
    this.database = store.databases[0]!;
  }

  of(session: Pick<ClientState, "database">, args: Arguments, reply: RespWriter): this {
    this.database = this.store.databases[session.database]!;
    this.args = args;
    this.reply = reply;
    this.client = session;
    this.#work = undefined;
    this.#waitRequest = undefined;
    return this;
  }

  /** Runs a command, with whoever wants to know what it does to its keys. */
  run(command: Command): void {
    const { store, args, database } = this;
    const watched = { store, command, args, database: database.index };
    if (store.watch === undefined) command.run(this);
    else store.watch.around(watched, () => command.run(this));
  }

  key(index: number): Key {
    return { pointer: this.args.pointer(index), length: this.args.size(index) };
  }

  goOn(work: LongWork): void {
    this.#work = work;
  }

  waitFor(waitRequest: WaitRequest): void {
    this.#waitRequest = waitRequest;
  }

  /** What the command waits for; undefined: it does not. */
  get waitRequest(): WaitRequest | undefined {
    return this.#waitRequest;
  }

  /** What the command has left to be done; undefined: nothing. */
  get work(): LongWork | undefined {
    return this.#work;
  }
}
