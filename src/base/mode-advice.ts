/** The advice of every error that refuses a data directory of another mode. */
export const HOW_TO_CHANGE_MODE =
  "To move the data to another mode, start the node as before, stop its writes, and run `ringlet snapshot export move.rdb --node <old address>`. Then start the new nodes with empty directories, and run `ringlet snapshot import move.rdb --node <new address>`. The export has no ACL users: see docs/operations/changing-modes.md";
