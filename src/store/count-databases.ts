// Finds the number of databases of a server, and explains how a node gets more.

import { DATABASES, MAX_DATABASES } from "./kernel/kernel.ts";

/** Redis takes a database number as a signed 32-bit integer. */
const LAST_NUMBER = 2 ** 31 - 1;

/**
 * Returns the number of databases of any server, without CONFIG, which may be disabled or forbidden.
 * `trySelect` sends SELECT, and resolves to false if the server refuses the database. The connection
 * has an arbitrary database selected afterwards.
 */
export async function countDatabases(
  trySelect: (database: number) => Promise<boolean>,
): Promise<number> {
  let accepted = 0;
  let refused: number = DATABASES;
  while (await trySelect(refused)) {
    if (refused === LAST_NUMBER) return LAST_NUMBER + 1;
    [accepted, refused] = [refused, Math.min(2 * refused, LAST_NUMBER)];
  }
  // Most servers have a power of two, so try the database before it first.
  for (let next = refused - 1; next > accepted; next = Math.floor((accepted + refused) / 2)) {
    if (await trySelect(next)) accepted = next;
    else refused = next;
  }
  return refused;
}

/** Returns a sentence without a full stop, for data in a database that a node does not have. */
export const howToGetDatabase = (database: number): string =>
  database < MAX_DATABASES
    ? `Use a standalone node, or a cluster with --strict all, that has --databases ${database + 1} or more`
    : `Ringlet has at most ${MAX_DATABASES} databases, so move these keys to a lower one first`;
