// Decides where a node listens for Redis clients. `listen` is Ringlet's own option, and `bind`,
// `port`, `tlsPort` and `unixsocket` are those of redis-server.

import { type HostPort, isLoopback, LOCAL_HOST, parseHostPort } from "../base/host-port.ts";
import { type OptionReader, wrongOption } from "../base/options/options.ts";
import { text, texts, wholeNumber } from "../base/options/readers.ts";
import { SettingError } from "../base/settings/setting-error.ts";

/** The options that select the client listeners as redis-server does. */
export interface ListenerOptions {
  /**
   * The host of the client and peer listeners. Default: 127.0.0.1. Clients can have several hosts,
   * as in "127.0.0.1 -::1", where a leading "-" marks a host that is skipped if this machine does
   * not have it. `listen` and `dynListen` take precedence.
   */
  readonly bind?: string | readonly string[] | undefined;
  /**
   * The client port. Default: 8102, if `bind` is set. With `tlsPort` or `unixsocket`, 0 disables this port. Otherwise
   * 0 selects any free port. `listen` takes precedence.
   */
  readonly port?: number | undefined;
  /** The port for TLS clients. If it is set, `port` and `listen` accept clients without TLS. */
  readonly tlsPort?: number | undefined;
  /** The path of a Unix socket for Redis clients. */
  readonly unixsocket?: string | undefined;
  /** The permissions of the Unix socket, such as 0o770 or "770". By default, the umask applies. */
  readonly unixsocketperm?: number | string | undefined;
}

/** Validated ListenerOptions, with `listen`. */
export interface ListenerChoice {
  readonly listen?: HostPort | false | undefined;
  readonly bind?: readonly string[] | undefined;
  readonly port?: number | undefined;
  readonly tlsPort?: number | undefined;
  readonly unixsocket?: string | undefined;
  readonly unixsocketperm?: number | undefined;
}

/** One host of `bind`. */
export interface BindHost {
  readonly host: string;
  /** True if the host is skipped when this machine does not have it. */
  readonly isOptional?: boolean;
  /** True if the wildcard "::" must not accept IPv4 clients. */
  readonly ipv6Only?: boolean;
}

/** A client port, which is opened on one or more hosts. */
export interface ClientPort {
  readonly hosts: readonly BindHost[];
  readonly port: number;
  /** "auto" uses TLS if the node has a certificate. */
  readonly tls: boolean | "auto";
}

export interface ClientListeners {
  /** The first host of the first port is the address that the node reports. */
  readonly ports: readonly ClientPort[];
  readonly unixSocket: { readonly path: string; readonly mode: number | undefined } | undefined;
}

export const DEFAULT_PORT = 8102;
/** The maximum number of hosts in `bind`, as in Redis. */
const MAX_BIND_HOSTS = 16;

export const BIND_WANTED = `1 to ${MAX_BIND_HOSTS} IP addresses or host names without a port, as in 127.0.0.1 ::1`;
export const PORT_WANTED = "a whole number from 0 to 65535";
export const PERMISSIONS_WANTED = "octal permissions from 0 to 777, as in 770";

/** Splits the values of `bind` into hosts. Returns undefined if they are invalid. */
export function splitBind(values: readonly string[]): string[] | undefined {
  const words = values.flatMap((value) => value.split(/[\s,]+/)).filter((word) => word !== "");
  const isValid = words.every((word) => {
    const { host } = bindHostOf(word);
    const isAddress = parseHostPort(host.includes(":") ? `[${host}]:0` : `${host}:0`) !== undefined;
    // An IPv6 address has at least two colons, so a single colon precedes a port.
    return isAddress && host.split(":").length !== 2;
  });
  return isValid && words.length > 0 && words.length <= MAX_BIND_HOSTS ? words : undefined;
}

function bindHostOf(word: string): BindHost {
  const name = word.replace(/^-/, "").replace(/^\[(.*)\]$/, "$1");
  const host = name === "*" ? "0.0.0.0" : name === "::*" ? "::" : name;
  return { host, isOptional: word.startsWith("-"), ipv6Only: host === "::" };
}

/** Returns the distinct hosts of `bind`, with the required hosts first. */
function bindHosts(bind: readonly string[]): BindHost[] {
  return bind
    .map(bindHostOf)
    .toSorted((a, b) => Number(a.isOptional) - Number(b.isOptional))
    .filter(({ host }, i, all) => all.findIndex((other) => other.host === host) === i);
}

/**
 * Returns the host of the peer listener: the first host of `bind` that other machines can reach,
 * or else its first host. Returns undefined without `bind`.
 */
export function peerHostOf(bind: readonly string[] | undefined): string | undefined {
  const hosts = bindHosts(bind ?? []).map(({ host }) => host);
  return hosts.find((host) => !isLoopback(host)) ?? hosts[0];
}

/** Parses a port. Returns undefined if it is invalid. */
export function parsePort(written: string): number | undefined {
  return /^\d{1,5}$/.test(written) && Number(written) <= 65_535 ? Number(written) : undefined;
}

/** Parses octal permissions. Returns undefined if they are invalid. */
export function parsePermissions(written: string): number | undefined {
  return /^0?[0-7]{1,3}$/.test(written) ? Number.parseInt(written, 8) : undefined;
}

/** Combines the options into the listeners to open. */
export function clientListenersOf(choice: ListenerChoice): ClientListeners {
  const { listen, bind, port, tlsPort = 0, unixsocket = "", unixsocketperm } = choice;
  const bound = bind && bindHosts(bind);
  const hosts = bound ?? [{ host: listen ? listen.host : LOCAL_HOST }];
  const tls = tlsPort === 0 ? "auto" : false;
  const isPortOff = tlsPort === 0 ? port === 0 && unixsocket !== "" : !port;
  const ports: ClientPort[] = [];
  if (listen) ports.push({ hosts: [{ host: listen.host }], port: listen.port, tls });
  if (listen === undefined && !isPortOff) ports.push({ hosts, port: port ?? DEFAULT_PORT, tls });
  if (listen !== false && tlsPort !== 0) ports.push({ hosts, port: tlsPort, tls: true });
  return {
    ports,
    // As in Redis, permissions of 0 leave the socket as the umask creates it.
    unixSocket:
      unixsocket === "" ? undefined : { path: unixsocket, mode: unixsocketperm || undefined },
  };
}

const bindOption: OptionReader<readonly string[]> = (value, at) => {
  const hosts = splitBind(texts(value, at));
  if (hosts === undefined) throw new SettingError(at, `expected ${BIND_WANTED}`);
  return hosts;
};

const permissionsOption: OptionReader<number> = (value, at) => {
  const wanted = 'permissions such as 0o770 or "770"';
  if (typeof value !== "number" && typeof value !== "string") throw wrongOption(at, wanted, value);
  const mode = parsePermissions(typeof value === "number" ? value.toString(8) : value);
  if (mode === undefined) throw new SettingError(at, `expected ${wanted}, not ${value}`);
  return mode;
};

/** The validators of ListenerOptions. */
export const LISTENER_READERS = {
  bind: bindOption,
  port: wholeNumber(0, 65_535),
  tlsPort: wholeNumber(0, 65_535),
  unixsocket: text,
  unixsocketperm: permissionsOption,
} as const;
