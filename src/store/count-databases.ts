// Finds the number of databases of a server, without CONFIG, which may be disabled or forbidden.

import { DATABASES } from "./kernel/kernel.ts";

/** Redis takes a database number as a signed 32-bit integer. */
const LAST_NUMBER = 2 ** 31 - 1;

/**
 * Returns the number of databases of any server. `trySelect` sends SELECT, and resolves to false if
 * the server refuses the database. The connection has an arbitrary database selected afterwards.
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
