/** What the commands on keys get that a script calls. */
import type { RespWriter } from "../codec/resp-writer.ts";
import type { Arguments } from "../store/arguments.ts";
import type { Call } from "../store/commands/command.ts";
import type { Database, Key } from "../store/database.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { type LongWork, runNow } from "../store/slices/steps.ts";

export class NestedCall implements Call {
  readonly store: EmbeddedStore;
  readonly args: Arguments;
  readonly reply: RespWriter;
  readonly isOfScript = true;
  database: Database;
  client: unknown;

  constructor(store: EmbeddedStore, args: Arguments, reply: RespWriter) {
    this.store = store;
    this.args = args;
    this.reply = reply;
    this.database = store.databases[0]!;
  }

  of(database: Database, client: unknown): this {
    this.database = database;
    this.client = client;
    return this;
  }

  key(index: number): Key {
    return { pointer: this.args.pointer(index), length: this.args.size(index) };
  }

  goOn(work: LongWork): void {
    runNow(work.steps(this.reply));
  }
}
