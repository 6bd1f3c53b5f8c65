/** Clients that see which commands come (MONITOR). While there are any, the kernel runs none by itself. */
import { fromLatin1, latin1 } from "../base/latin1.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { CommandRow } from "../engine/command-table.ts";
import type { Arguments } from "../store/arguments.ts";
import type { ClientState } from "./client-state.ts";
import type { ClientHandle, ClientRegistry } from "./clients.ts";

/** From which argument on commands have secrets, by their names. */
const SECRET_FROM: Readonly<Record<string, number>> = { auth: 1, hello: 2 };

type ShownRow = Pick<CommandRow, "facts" | "fullName">;

export class Monitors {
  readonly #runtime: Pick<Runtime, "now">;
  readonly #settings: Settings;
  readonly #clients: ClientRegistry;
  /** What ends that a client may be silent for as long as it likes. */
  readonly #all = new Map<ClientHandle, () => void>();

  constructor(runtime: Pick<Runtime, "now">, settings: Settings, clients: ClientRegistry) {
    this.#runtime = runtime;
    this.#settings = settings;
    this.#clients = clients;
    clients.onAdd(({ session }) => {
      if (this.areThere) session.setHostOnly("monitors", true);
    });
  }

  get areThere(): boolean {
    return this.#all.size !== 0;
  }

  /** Has a client see all commands from now on. */
  join(session: ClientState): void {
    const client = this.#clients.get(session.facts.id);
    if (client === undefined || this.#all.has(client)) return;
    const closed = () => this.#leave(client);
    this.#all.set(client, client.addPusher({ drained: () => {}, closed }));
    if (this.#all.size === 1) this.#note();
  }

  leave(session: ClientState): void {
    const client = this.#clients.get(session.facts.id);
    const release = client && this.#all.get(client);
    if (release === undefined) return;
    release();
    this.#leave(client!);
  }

  #leave(client: ClientHandle): void {
    if (this.#all.delete(client) && this.#all.size === 0) this.#note();
  }

  #note(): void {
    for (const { session } of this.#clients as Iterable<ClientHandle>) {
      session.setHostOnly("monitors", this.areThere);
    }
  }

  /** Shows a command that a client has sent. */
  tell(session: ClientState, row: CommandRow, args: Arguments): void {
    this.#show(`${session.database} ${session.facts.remoteAddress}`, row, args, session);
  }

  /** Shows a command that a script calls. */
  tellOfScript(database: number, row: ShownRow, args: Arguments): void {
    this.#show(`${database} lua`, row, args, undefined);
  }

  /** Like Redis, leaves out administrative commands. */
  #show(source: string, row: ShownRow, args: Arguments, session: ClientState | undefined): void {
    if (row.facts.flags.includes("admin")) return;
    const secretFrom = SECRET_FROM[row.fullName] ?? args.length;
    const words = Array.from({ length: args.length }, (_, index) =>
      index < secretFrom ? quoted(latin1(args.view(index))) : '"(redacted)"',
    );
    const time = (this.#runtime.now() / 1000).toFixed(6);
    const line = `+${time} [${source}] ${words.join(" ")}\r\n`;
    const bytes = fromLatin1(line);
    const most = this.#settings.get("subscriberLimitBytes") || Number.POSITIVE_INFINITY;
    for (const client of this.#all.keys()) {
      // It waits for the reply, and is no monitor any more.
      if (client.session === session && row.fullName === "reset") continue;
      if (client.unsentBytes !== 0 && client.unsentBytes + bytes.length > most) {
        client.cutOff(`client-output-buffer-limit pubsub: ${most}`);
      } else client.pushBytes(bytes);
    }
  }
}

const ESCAPED: Readonly<Record<string, string>> = {
  "\\": "\\\\",
  '"': '\\"',
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\x07": "\\a",
  "\b": "\\b",
};

/** A text with one character per byte as Redis shows it: all in one line. */
const quoted = (text: string): string =>
  `"${text.replace(
    /[^ !#-[\]-~]/g,
    (letter) => ESCAPED[letter] ?? `\\x${letter.charCodeAt(0).toString(16).padStart(2, "0")}`,
  )}"`;
