// Gives commands of a standalone node back to the kernel instead of dispatching them: transactions
// that have arrived whole, and commands that the host only observes for keyspace notifications or
// client-side caching. The dispatcher gets everything else, and so produces all refusals.

import type { Settings } from "../base/settings/settings.ts";
import { type CommandRow, type CommandTable, fitsArity } from "../engine/command-table.ts";
import type { FeedClient, KernelDriver } from "../engine/kernel-driver.ts";
import type { Keyspaces } from "../engine/keyspace.ts";
import { allowsTransactions } from "../engine/permissions/fast-rules.ts";
import { runHandedCommand } from "../engine/run-command.ts";
import type { Arguments } from "../store/arguments.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { ClientState } from "./client-state.ts";
import type { ClientHandle } from "./clients.ts";
import { runTransaction } from "./run-transaction.ts";
import type { Statistics } from "./statistics.ts";

export interface ShortcutsHost {
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly table: Pick<CommandTable, "get" | "ofKernel" | "findFrom">;
  readonly keyspaces: Pick<Keyspaces, "guard">;
  readonly statistics: Statistics;
  readonly timings: { readonly timesQueued: boolean };
  asTransaction(run: () => void): void;
  isLoaded(args: Arguments): boolean;
}

type Connection = FeedClient & Pick<ClientHandle, "session" | "countCommands">;

export class KernelShortcuts {
  readonly #host: ShortcutsHost;
  #multi: CommandRow | undefined;
  #exec: CommandRow | undefined;

  constructor(host: ShortcutsHost) {
    this.#host = host;
  }

  /** See FeedClient.giveBack(). */
  giveBack(client: Connection, driver: KernelDriver): boolean {
    if (!client.session.mayUseKernel) return false;
    return this.#runsTransaction(client, driver) || this.#runsObserved(client, driver);
  }

  #runsTransaction(client: Connection, driver: KernelDriver): boolean {
    const { session } = client;
    if (session.tracker !== undefined || this.#host.timings.timesQueued) return false;
    const commands = driver.scanTransaction((args) => this.#wouldQueue(session, args));
    if (commands === 0 || client.mustWait?.() || !allowsTransactions(session.fastRules))
      return false;
    const { store, settings, table, statistics } = this.#host;
    // The rows are missing until the dispatcher has loaded all commands.
    this.#multi ??= table.get("multi");
    this.#exec ??= table.get("exec");
    const exec = this.#exec;
    const mayBeTooLong = driver.bytesAfterCommand > settings.get("maxRequestBytes");
    if (exec === undefined || mayBeTooLong) return false;
    if (session.watched.size !== 0) {
      if (session.watched.remote.length !== 0 || session.watched.haveChanged()) return false;
      session.watched.clear();
    }
    this.#host.asTransaction(() =>
      runTransaction(store, () => driver.runTransaction(client, commands)),
    );
    this.#multi!.counters.calls.total++;
    exec.counters.calls.total++;
    statistics.hostCommands.total += 2;
    client.countCommands(2, exec.fullName);
    session.lastCommandAt = store.now;
    return true;
  }

  /** Returns true if the dispatcher would certainly queue a command, which leaves the session alone. */
  #wouldQueue({ permissions, fastRules }: ClientState, args: Arguments): boolean {
    const { table, keyspaces } = this.#host;
    const row = permissions || fastRules ? undefined : table.findFrom(args, 0);
    if (row === undefined || row.noMulti || !fitsArity(row, args.length)) return false;
    if (!this.#host.isLoaded(args)) return false;
    if (row.keyspace === undefined) return row.fullName === "publish";
    return !keyspaces.guard.concerns(row.fullName);
  }

  #runsObserved(client: Connection, driver: KernelDriver): boolean {
    const { store, table } = this.#host;
    const { tracker, database } = client.session;
    if (tracker === undefined && store.watch === undefined) return false;
    const row = table.ofKernel(driver.handedNumber);
    if (row === undefined) return false;
    if (tracker === undefined) return runHandedCommand(store, row, driver, database);
    // The host admits a write by the size of its request, and the next tracked read evicts.
    if (row.denyOom && store.maxMemoryBytes !== 0) return false;
    // If the dispatcher runs the command after all, it does no harm that its keys are tracked twice.
    driver.append(client, (reply) => tracker.before(row, driver.handedArgs, reply));
    if (client.closing || !runHandedCommand(store, row, driver, database)) return false;
    driver.append(client, (reply) => tracker.after(undefined, reply));
    return true;
  }
}
