// Translates the commands of the playground into a JavaScript program for a local database.

import { CONNECTION_COMMANDS } from "../../base/generated/commands.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import { decodeUtf8 } from "../../base/utf8.ts";
import { type Bytes, bytesOf } from "../../client/text/bytes.ts";
import { secretsOf } from "../../client/text/secrets.ts";

const OPENING = [
  'import { openLocal } from "ringlet/local";',
  "",
  "// This database starts empty, without the data of earlier visits, other tabs or imports.",
  'const db = await openLocal({ as: "plain" });',
];
const ON_MESSAGE = "onMessage(({ message }) => console.log(new TextDecoder().decode(message)))";
/** Later commands are left out rather than earlier ones, on which the others may depend. */
const MAX_STATEMENTS = 1000;
const TOO_LONG = "// Later commands are left out. Type CLEAR to start a new program.";
const LEFT_OUT = "// A command that may contain a password is left out.";

export class Program {
  readonly #statements: string[] = [];
  /** The commands of the open transaction. */
  #queued: string[] = [];
  #subscriptions = 0;
  /** The indexes and subscriptions that the statements create, as creationOf() names them. */
  readonly #created = new Set<string>();

  get text(): string {
    return [...OPENING, ...this.#statements].join("\n");
  }

  clear(): void {
    this.#statements.length = 0;
    this.#created.clear();
  }

  /** Adds a command that has succeeded. */
  add(args: readonly Bytes[], database: number, isInTransaction: boolean): void {
    const name = args[0]!.toLowerCase();
    if (name === "multi") {
      this.#queued = [];
    } else if (name === "exec") {
      const commands = this.#queued.map((command) => `  ${command}\n`).join("");
      this.#push(`await db.transaction([\n${commands}]${optionsOf(database)});`);
    } else if (name === "watch") {
      this.#push("// Instead of WATCH, give transaction() the option `watch` and a function.");
    } else if (!changesConnection(args)) {
      if (name === "ft.create") this.#created.add(creationOf(args));
      if (isInTransaction) this.#queued.push(unlessSecret(args, `${arrayOf(args)},`));
      else this.#push(unlessSecret(args, `await ${callOf(args, database)};`));
    }
  }

  /**
   * Adds an FT.CREATE or SUBSCRIBE that the playground has skipped, because the index or subscription
   * exists. The program needs the command unless it has created them itself.
   */
  addReused(args: readonly Bytes[], database: number): void {
    if (this.#created.has(creationOf(args))) return;
    if (args[0]!.toLowerCase() === "subscribe") this.addJob(args, database);
    else this.add(args, database, false);
  }

  /** Adds a subscription or a blocking command, which later statements must not wait for. */
  addJob(args: readonly Bytes[], database: number): void {
    const name = args[0]!.toLowerCase();
    if (name === "subscribe" || name === "psubscribe") {
      this.#created.add(creationOf(args));
      const variable = `subscription${++this.#subscriptions}`;
      const names = arrayOf(args.slice(1));
      const to = name === "subscribe" ? names : `{ patterns: ${names} }`;
      this.#push(
        `const ${variable} = db.subscribe(${to});\n${variable}.${ON_MESSAGE};\nawait ${variable}.ready;`,
      );
    } else if (!changesConnection(args)) {
      this.#push(unlessSecret(args, `${callOf(args, database)}.then(console.log);`));
    }
  }

  #push(statement: string): void {
    const { length } = this.#statements;
    if (length <= MAX_STATEMENTS)
      this.#statements.push(length < MAX_STATEMENTS ? statement : TOO_LONG);
  }
}

const creationOf = ([command, name]: readonly Bytes[]): string =>
  `${command!.toLowerCase()} ${name}`;

const unlessSecret = (args: readonly Bytes[], code: string): string =>
  secretsOf(args).length === 0 ? code : LEFT_OUT;

const callOf = (args: readonly Bytes[], database: number): string =>
  `db.execute(${arrayOf(args)}${optionsOf(database)})`;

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
