/**
 * Implements MONITOR. While any client is monitoring, the kernel hands every command to the host.
 * The fast path of strict databases reports its commands instead (observed-commands.ts).
 */

import { fromLatin1, latin1 } from "../base/latin1.ts";
import { quotedAsAscii } from "../base/redis-quoting.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import { type CommandRow, type CommandTable, fitsArity } from "../engine/command-table.ts";
import { leadingWords } from "../engine/split-requests.ts";
import type { Arguments } from "../store/arguments.ts";
import type { ClientState } from "./client-state.ts";
import type { ClientHandle, ClientRegistry } from "./clients.ts";
import { withoutSecrets } from "./secrets.ts";

type ShownRow = Pick<CommandRow, "facts" | "fullName">;

export interface MonitorsParts {
  readonly runtime: Pick<Runtime, "now">;
  readonly settings: Settings;
  readonly clients: ClientRegistry;
  readonly table: Pick<CommandTable, "get">;
}

export class Monitors {
  readonly #runtime: Pick<Runtime, "now">;
  readonly #settings: Settings;
  readonly #clients: ClientRegistry;
  readonly #table: MonitorsParts["table"];
  /** The monitoring clients, each with a function that ends its exemption from the idle timeout. */
  readonly #all = new Map<ClientHandle, () => void>();
  #relay: ((line: string) => void) | undefined;

  constructor({ runtime, settings, clients, table }: MonitorsParts) {
    this.#table = table;
    this.#runtime = runtime;
    this.#settings = settings;
    this.#clients = clients;
    clients.onAdd(({ session }) => {
      if (this.isActive) session.setHostOnly("monitors", true);
    });
  }

  get isActive(): boolean {
    return this.#all.size !== 0 || this.#relay !== undefined;
  }

  get clients(): Iterable<ClientHandle> {
    return this.#all.keys();
  }

  /** Sets a function that receives every line, for the monitors at other members. */
  relayTo(relay: ((line: string) => void) | undefined): void {
    this.#relay = relay;
    this.#note();
  }

  /** Starts streaming all commands to a client. */
  join(session: ClientState): void {
    const client = this.#clients.get(session.facts.id);
    if (client === undefined || this.#all.has(client)) return;
    const closed = () => this.#leave(client);
    this.#all.set(client, client.addPusher({ drained: () => {}, closed }));
    session.setHostOnly("monitoring", true);
    if (this.#all.size === 1) this.#note();
  }

  leave(session: ClientState): void {
    const client = this.#clients.get(session.facts.id);
    const release = client && this.#all.get(client);
    if (release === undefined) return;
    release();
    session.setHostOnly("monitoring", false);
    this.#leave(client!);
  }

  #leave(client: ClientHandle): void {
    if (this.#all.delete(client) && this.#all.size === 0) this.#note();
  }

  #note(): void {
    for (const { session } of this.#clients as Iterable<ClientHandle>) {
      session.setHostOnly("monitors", this.isActive);
    }
  }

  /** Sends a client's command to the monitors. */
  report(session: ClientState, row: CommandRow, args: Arguments): void {
    this.#show(`${session.database} ${session.facts.remoteAddress}`, row, args, session);
  }

  /**
   * Sends the requests of a client that skip the dispatcher to the monitors, in one write. The
   * monitors have already seen the first `shown` requests.
   */
  reportRequests(session: ClientState, requests: readonly Uint8Array[], shown: number): void {
    let { database } = session;
    let lines = "";
    for (const [index, request] of requests.entries()) {
      const texts = leadingWords(request).words.map((word) => latin1(word));
      const row = this.#table.get(texts[0]!.toLowerCase());
      if (row && (row.facts.flags.includes("admin") || !fitsArity(row, texts.length))) continue;
      if (index >= shown)
        lines += this.#lineOf(`${database} ${session.facts.remoteAddress}`, texts);
      const selects = row?.fullName === "select" && /^(0|[1-9]\d*)$/.test(texts[1]!);
      if (selects && session.maySelectInRun(Number(texts[1]))) database = Number(texts[1]);
    }
    if (lines === "") return;
    this.#relay?.(lines);
    this.send(lines, [...this.clients]);
  }

  /** Sends a command that a script called to the monitors. */
  reportScriptCommand(database: number, row: ShownRow, args: Arguments): void {
    this.#show(`${database} lua`, row, args, undefined);
  }

  /** Formats a command and sends it to the monitors. Admin commands are omitted, as in Redis. */
  #show(source: string, row: ShownRow, args: Arguments, session: ClientState | undefined): void {
    if (row.facts.flags.includes("admin")) return;
    const texts = Array.from({ length: args.length }, (_, index) => latin1(args.view(index)));
    const line = this.#lineOf(source, texts);
    this.#relay?.(line);
    // RESET ends monitoring, so its sender must receive only the reply.
    const leaving = row.fullName === "reset" ? session : undefined;
    this.send(
      line,
      [...this.clients].filter((client) => client.session !== leaving),
    );
  }

  #lineOf(source: string, words: readonly string[]): string {
    const time = (this.#runtime.now() / 1000).toFixed(6);
    return `+${time} [${source}] ${withoutSecrets(words).map(quotedAsAscii).join(" ")}\r\n`;
  }

  /** Sends formatted lines to monitors, and disconnects those that read too slowly. */
  send(lines: string, clients: readonly ClientHandle[]): void {
    const bytes = fromLatin1(lines);
    const most = this.#settings.get("subscriberLimitBytes") || Number.POSITIVE_INFINITY;
    for (const client of clients) {
      if (client.unsentBytes !== 0 && client.unsentBytes + bytes.length > most) {
        client.cutOff(`client-output-buffer-limit pubsub: ${most}`);
      } else client.pushBytes(bytes);
    }
  }
}
