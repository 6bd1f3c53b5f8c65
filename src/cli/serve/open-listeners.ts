// Warns about listeners that other machines can reach without authentication.

import { formatHostPort, type HostPort, isLoopback } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import { clientListenersOf } from "../../conf/client-listeners.ts";
import type { ServeOptions } from "./serve-options.ts";

export function warnOfOpenListeners(options: ServeOptions, log: Logger): void {
  if (options.backend?.kind !== "memcached") warnOfOpenDoor(options, log);
  warnOfOpenMemcached(options, log);
  warnOfOpenGossip(options, log);
  warnOfOpenEntropy(options, log);
}

/** Returns the first client address that other machines can reach, if there is one. */
function openAddressOf({ listeners }: ServeOptions): HostPort | undefined {
  return clientListenersOf(listeners)
    .ports.flatMap(({ hosts, port }) => hosts.map(({ host }) => ({ host, port })))
    .find(({ host }) => !isLoopback(host));
}

function warnOfOpenDoor(options: ServeOptions, log: Logger): void {
  const { web, settings } = options;
  const open = openAddressOf(options) ?? (web && !isLoopback(web.host) ? web : undefined);
  if (open === undefined || settings.password) return;
  if (settings.ticketKeysFile !== undefined || settings.aclFile || settings.aclUsers) return;
  log.warn(
    settings.protectedMode === false
      ? "Anyone who can reach this address can read and change the data. Set --requirepass, or listen on 127.0.0.1."
      : "No password is set, so clients on other machines are refused. Set --requirepass to let them in.",
    { listen: formatHostPort(open) },
  );
}

function warnOfOpenMemcached(options: ServeOptions, log: Logger): void {
  const { backend, settings } = options;
  const memcached = backend?.kind === "memcached" ? openAddressOf(options) : options.memcached;
  if (memcached === undefined || isLoopback(memcached.host)) return;
  log.warn(
    settings.protectedMode === false
      ? "Anyone who can reach this address can read and change the data, because memcached clients send no password. Listen on 127.0.0.1, or on an address that only trusted machines can reach."
      : "Memcached clients on other machines are refused, because they send no password. Set --protected-mode no if only trusted machines can reach this address.",
    { listen: formatHostPort(memcached) },
  );
}

function warnOfOpenGossip({ gossipJson, settings }: ServeOptions, log: Logger): void {
  if (gossipJson === undefined || isLoopback(gossipJson.host)) return;
  log.warn(
    settings.protectedMode === false
      ? "Anyone who can reach this address can change the cluster-wide map, because gossip JSON has no password. Listen on 127.0.0.1, or on an address that only trusted machines can reach."
      : "Gossip JSON from other machines is refused, because it has no password. Set --protected-mode no if only trusted machines can reach this address.",
    { listen: formatHostPort(gossipJson) },
  );
}

function warnOfOpenEntropy({ entropy, settings }: ServeOptions, log: Logger): void {
  if (entropy === undefined || isLoopback(entropy.host)) return;
  log.warn(
    settings.entropyAllowPlain === true
      ? "Anyone who can reach this address can change the data, because the node accepts snapshots without encryption (--entropy-allow-plain)."
      : "The encryption of snapshots has a fixed IV and does not detect forgery. Let only trusted machines reach this address.",
    { listen: formatHostPort(entropy) },
  );
}
