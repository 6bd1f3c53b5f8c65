// The commands by which members of a ring have items of the memcached servers behind them read and
// changed. Clients name none of them.

import { latin1 } from "../../base/latin1.ts";
import { ITEM_COMMANDS } from "../../store/commands/memcached/item-message.ts";
import type { CommandTable, KeyspaceCommand } from "../commands/local-commands.ts";

const ARITY = 4;

/** A read, and everything that the executor of the key must do. */
const COMMANDS: readonly KeyspaceCommand[] = [ITEM_COMMANDS.read, ITEM_COMMANDS.write].map(
  (name) => ({
    command: { arity: ARITY, keys: { first: 1, last: 1, step: 1 } },
    name,
    writes: name === ITEM_COMMANDS.write,
    reads: name === ITEM_COMMANDS.read,
  }),
);

export class ItemCommands implements CommandTable {
  find([name]: readonly Uint8Array[]): KeyspaceCommand | undefined {
    return name && this.get(latin1(name));
  }

  get(name: string): KeyspaceCommand | undefined {
    return COMMANDS.find((command) => command.name === name);
  }
}
