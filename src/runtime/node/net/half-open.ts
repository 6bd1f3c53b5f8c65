/** Asks Linux whether the handshake of an incoming TCP connection is incomplete. */
import { readFile } from "node:fs/promises";
import { mayReadFile } from "../descriptors/probe.ts";

const TABLES = ["/proc/net/tcp", "/proc/net/tcp6"] as const;
/** Matches the row of a socket in the state SYN_RECV. */
const HALF_OPEN = /^ *\d+: \S+ \S+ 03 /m;

/** Resolves to true if there is such a connection, or if the system does not say. Never rejects. */
export async function hasHalfOpenConnections(): Promise<boolean> {
  if (!TABLES.every(mayReadFile)) return true;
  const [ipv4, ipv6 = ""] = await Promise.all(
    TABLES.map((path) => readFile(path, "latin1").catch(() => undefined)),
  );
  return ipv4 === undefined || HALF_OPEN.test(ipv4) || HALF_OPEN.test(ipv6);
}
