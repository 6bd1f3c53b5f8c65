// Translates the commands of the playground into a JavaScript program for a local database.

import { CONNECTION_COMMANDS } from "../../base/generated/commands.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import { decodeUtf8 } from "../../base/utf8.ts";
import { type Bytes, bytesOf } from "../../client/text/bytes.ts";
import { MAX_ENTRIES } from "../data/command-session.ts";

const OPENING = [
  'import { openLocal } from "ringlet/local";',
  "",
  'const db = await openLocal({ as: "plain" });',
];
const ON_MESSAGE = "onMessage(({ message }) => console.log(new TextDecoder().decode(message)))";

export class Program {
  readonly #statements: string[] = [];
  /** The commands of the open transaction. */
  #queued: string[] = [];
  #subscriptions = 0;

  get text(): string {
    return [...OPENING, ...this.#statements].join("\n");
  }

  clear(): void {
    this.#statements.length = 0;
  }

  /** Adds a command that has succeeded. */
  add(args: readonly Bytes[], database: number, isInTransaction: boolean): void {
    const name = args[0]!.toLowerCase();
    if (name === "multi") {
      this.#queued = [];
    } else if (name === "exec") {
      const commands = this.#queued.map((command) => `  ${command},\n`).join("");
      this.#push(`await db.transaction([\n${commands}]${optionsOf(database)});`);
    } else if (name === "watch") {
      this.#push("// Instead of WATCH, give transaction() the option `watch` and a function.");
    } else if (!changesConnection(args)) {
      if (isInTransaction) this.#queued.push(arrayOf(args));
      else this.#push(`await db.execute(${arrayOf(args)}${optionsOf(database)});`);
    }
  }

  /** Adds a subscription or a blocking command, which later statements must not wait for. */
  addJob(args: readonly Bytes[], database: number): void {
    const name = args[0]!.toLowerCase();
    if (name === "subscribe" || name === "psubscribe") {
      const variable = `subscription${++this.#subscriptions}`;
      const names = arrayOf(args.slice(1));
      const to = name === "subscribe" ? names : `{ patterns: ${names} }`;
      this.#push(
        `const ${variable} = db.subscribe(${to});\n${variable}.${ON_MESSAGE};\nawait ${variable}.ready;`,
      );
    } else if (!changesConnection(args)) {
      this.#push(`db.execute(${arrayOf(args)}${optionsOf(database)}).then(console.log);`);
    }
  }

  #push(statement: string): void {
    if (this.#statements.push(statement) > MAX_ENTRIES) this.#statements.shift();
  }
}

/** Returns true for commands such as SELECT and AUTH, which execute() refuses. */
const changesConnection = ([name, subcommand]: readonly Bytes[]): boolean =>
  [name!, `${name} ${subcommand}`].some((one) => CONNECTION_COMMANDS.includes(one.toLowerCase()));

/** Returns the last argument of a call, with its comma. */
const optionsOf = (database: number): string =>
  database === 0 ? "" : `, { database: ${database} }`;

const arrayOf = (args: readonly Bytes[]): string => `[${args.map(literalOf).join(", ")}]`;

function literalOf(argument: Bytes): string {
  if (/^(0|-?[1-9]\d{0,14})$/.test(argument)) return argument;
  const bytes = fromLatin1(argument);
  const text = decodeUtf8(bytes);
  return bytesOf(text) === argument ? JSON.stringify(text) : `Uint8Array.of(${bytes.join(", ")})`;
}
