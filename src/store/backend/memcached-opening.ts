// Opens a connection to a memcached server behind a node: hears that it answers, and whether it is
// memcached itself.

import { collect } from "./collect.ts";
import type { BackendConnection } from "./connection.ts";
import { BackendError } from "./failure.ts";

const VERSION = new TextEncoder().encode("version\r\n");

/**
 * What memcached calls itself; what passes requests on to several servers has versions of its own.
 */
const MEMCACHED = /^VERSION 1\.\d+\.\d/;

/**
 * Prepares a connection that has just been made. Resolves to whether the server is memcached, which
 * answers the keys of a get in their order. Rejects with BackendError BACKEND_REFUSED or that of
 * the connection.
 */
export async function prepare(connection: BackendConnection): Promise<boolean> {
  const refusal = (said: string) => (/^[A-Z_]*ERROR/.test(said) ? said : undefined);
  const said = new TextDecoder().decode(await collect(connection, 1, VERSION, refusal)).trim();
  if (said.startsWith("VERSION ")) return MEMCACHED.test(said);
  const error = new BackendError(
    "BACKEND_REFUSED",
    /unauthenticated/.test(said)
      ? "the server asks for a name and a password, which a node cannot send"
      : `the server does not speak the text protocol of memcached: ${said}`,
  );
  connection.close(error);
  throw error;
}
