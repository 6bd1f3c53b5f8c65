/**
 * The commands that --disable-commands and rename-command take from the clients of this node.
 *
 * The node that admits a command decides. A script may run on another member, or again when a log is
 * replayed, so it carries the list as a part of its client's permissions.
 */
import type { Arguments } from "../../store/arguments.ts";
import { type CommandRow, type CommandTable, unknownCommand } from "../command-table.ts";
import { type FastRules, rulesAllowing, rulesWithout } from "./fast-rules.ts";
import type { Permissions } from "./permissions.ts";
import { scriptPermissionsOf } from "./script-text.ts";
import { UserPermissions } from "./user-permissions.ts";

type Table = Pick<CommandTable, "get" | "rows" | "allRows" | "commandOf">;

export class DisabledCommands {
  /** True if the kernel implements a disabled command, so that scripts must not call it directly. */
  readonly isInKernel: boolean;
  readonly #names: ReadonlySet<string>;
  readonly #table: Table;
  /** The commands that scripts can call, and the names of the disabled commands among them. */
  readonly #callable: readonly CommandRow[];
  readonly #inScripts: ReadonlySet<string>;
  /** The rules and permissions of a client that is not restricted otherwise. */
  readonly #allRules: FastRules;
  readonly #everything = new UserPermissions("default", [
    { commands: ["+@all"], keys: [["*", "RW"]], channels: ["*"] },
  ]);
  readonly #rules = new WeakMap<FastRules, FastRules>();
  readonly #encoded = new WeakMap<Permissions, string>();

  constructor(names: ReadonlySet<string>, table: Table) {
    this.#names = names;
    this.#table = table;
    this.isInKernel = [...names].some((name) => table.get(name)!.kernelNumber !== 0);
    this.#callable = [...table.allRows()].filter(
      ({ facts: { flags }, subcommands }) =>
        subcommands === undefined && (!flags.includes("noscript") || flags.includes("blocking")),
    );
    this.#inScripts = new Set(this.#callable.map(commandOf).filter((name) => names.has(name)));
    // The fast path of strict databases attaches no permissions to scripts.
    const isPlain = ({ facts }: CommandRow) =>
      facts.group !== "scripting" || this.#inScripts.size === 0;
    this.#allRules = rulesAllowing([...table.rows()].filter(isPlain).map(commandOf));
  }

  has(row: CommandRow): boolean {
    return this.#names.has(commandOf(row));
  }

  /** Throws CommandError for a disabled command. As in Redis, the command is unknown. */
  require(args: Arguments): void {
    const row = this.#table.commandOf(args);
    if (row !== undefined && this.#names.has(row.fullName)) throw unknownCommand(args);
  }

  /** Returns a client's rules for the fast paths, without the disabled commands. */
  fastRules(own: FastRules = this.#allRules): FastRules {
    if (!this.#rules.has(own)) this.#rules.set(own, rulesWithout(own, this.#names));
    return this.#rules.get(own)!;
  }

  /** Returns the permissions for a client's scripts, or undefined if scripts are not affected. */
  scriptPermissions(own: Permissions = this.#everything): string | undefined {
    if (this.#inScripts.size === 0) return undefined;
    if (!this.#encoded.has(own)) {
      const encoded = own.encodedWithout(this.#inScripts, this.#callable);
      this.#encoded.set(own, scriptPermissionsOf(own, encoded));
    }
    return this.#encoded.get(own);
  }
}

function commandOf({ fullName }: CommandRow): string {
  const bar = fullName.indexOf("|");
  return bar < 0 ? fullName : fullName.slice(0, bar);
}
