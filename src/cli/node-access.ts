// Reads how an operator command reaches a node: its address or URL, credentials and TLS files.

import { isIPv6 } from "node:net";
import { type HostPort, parseAddress } from "../base/host-port.ts";
import type { Flag } from "../base/settings/flag.ts";
import { PASSWORD_VARIABLES, SOURCE_PASSWORD_VARIABLE } from "./environment.ts";
import { NODE_FLAG, SOURCE_TLS_FLAGS, TLS_FLAGS } from "./flags.ts";
import { type Given, type GivenFlags, quote, UsageError } from "./given.ts";

/** Everything that is needed to open a client connection to a node. */
export interface NodeAccess {
  /** The client address of the node, or the path of its Unix socket. */
  readonly node: HostPort | { readonly path: string };
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  /** Where the password came from, for error messages: a variable's name, or "the URL". */
  readonly passwordFrom?: string | undefined;
  /** The database number in the URL, if it has one. No connection selects it. */
  readonly database?: number | undefined;
  /** Set if the connection uses TLS. */
  readonly tls?: TlsPaths | undefined;
}

/** The paths of PEM files. */
export interface TlsPaths {
  readonly caFile: string | undefined;
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
}

const DEFAULT_PORT = 8102;
/** The port of a URL that has none. A URL must name the same server as it does for any client. */
const DEFAULT_URL_PORT = 6379;

/** Matches the scheme of a URL that names a node. */
export const NODE_SCHEME = /^\s*(rediss?|valkeys?|(?:redis\+)?unix):\/\//i;

/** Reads --node, the TLS flags and the password variables. Throws UsageError. */
export function readNodeAccess(given: GivenFlags): NodeAccess {
  const named = parseNode(given.lastOrDefault(NODE_FLAG), DEFAULT_PORT);
  return readAccess(given, named, TLS_FLAGS, PASSWORD_VARIABLES);
}

/** Reads how `ringlet migrate` reaches its source, whose address is `from`. Throws UsageError. */
export function readSourceAccess(given: GivenFlags, from: Given): NodeAccess {
  const named = parseNode(from, DEFAULT_URL_PORT);
  return readAccess(given, named, SOURCE_TLS_FLAGS, [SOURCE_PASSWORD_VARIABLE]);
}

/** The flags for the CA, the client certificate and its key. */
type TlsFlags = readonly [Flag, Flag, Flag];

function readAccess(
  given: GivenFlags,
  { isSecure, ...named }: NamedNode,
  flags: TlsFlags,
  variables: readonly string[],
): NodeAccess {
  const tls = readTls(given, isSecure === true, flags);
  if (tls !== undefined && "path" in named.node) {
    const [ca, cert, key] = flags.map(({ name }) => `--${name}`);
    throw new UsageError(`a Unix socket does not use TLS: leave out ${ca}, ${cert} and ${key}`);
  }
  if (named.password !== undefined) return { ...named, passwordFrom: "the URL", tls };
  const variable = variables.map((name) => given.variable(name)).find(Boolean);
  return { ...named, password: variable?.value, passwordFrom: variable?.from, tls };
}

/**
 * Reads the TLS flags. Returns undefined if none is given, unless `isRequired` is set. Throws
 * UsageError.
 */
export function readTls(
  given: GivenFlags,
  isRequired: boolean,
  flags: TlsFlags = TLS_FLAGS,
): TlsPaths | undefined {
  const [caFile, certFile, keyFile] = flags.map((flag) => given.last(flag)?.value);
  if ((certFile === undefined) !== (keyFile === undefined)) {
    throw new UsageError(`--${flags[1].name} and --${flags[2].name} must be used together`);
  }
  const isUsed = isRequired || caFile !== undefined || certFile !== undefined;
  return isUsed ? { caFile, certFile, keyFile } : undefined;
}

interface NamedNode extends Pick<NodeAccess, "node" | "user" | "password" | "database"> {
  readonly isSecure?: boolean;
}

function parseNode({ from, value }: Given, defaultPort: number): NamedNode {
  // Quotes remain around a value that was copied from an .env file.
  const text = value.trim().replace(/^(["'])(.*)\1$/s, "$2");
  const refuse = (advice: string) =>
    new UsageError(`${from} cannot be ${quote(withoutSecrets(text))}: ${advice}`);
  const scheme = NODE_SCHEME.exec(text);
  if (scheme !== null) {
    return parseUrl(scheme[1]!.toLowerCase(), text.slice(scheme[0].length), refuse);
  }
  if (/^https?:\/\//i.test(text)) {
    throw refuse(
      "give the node's client address (its --listen), not an HTTP address. ringlet status and ringlet ring take an HTTP address with --stats",
    );
  }
  const isPath = /^(?:unix:|\.{0,2}\/)|^[^:@]*(?:\/|\.sock(?:et)?$)/.test(text);
  if (isPath) return { node: { path: text.replace(/^unix:/, "") } };
  const node = /^\d+$/.test(text) ? parseHost(`:${text}`, 0) : parseHost(text, defaultPort);
  if (node !== undefined) return { node };
  throw refuse(
    "give host, host:port, the path of a Unix socket, or a URL such as redis://:password@127.0.0.1:8102",
  );
}

/**
 * Parses the part of a URL after the scheme. The URL class is not used, because it would read a
 * password with an unescaped "/", "?" or "#" as a host name, which error messages show.
 */
function parseUrl(scheme: string, rest: string, refuse: (advice: string) => Error): NamedNode {
  const decode = (text: string) => {
    try {
      return decodeURIComponent(text) || undefined;
    } catch {
      throw refuse("it has an invalid percent escape. Write a literal % as %25");
    }
  };
  const isUnix = scheme.endsWith("unix");
  const at = isUnix && rest.startsWith("/") ? -1 : rest.lastIndexOf("@");
  const login = rest.slice(0, Math.max(at, 0));
  const location = rest.slice(at + 1);
  // As in redis-cli, a login without a colon is a password.
  const colon = login.indexOf(":");
  const user = decode(login.slice(0, Math.max(colon, 0)));
  const password = decode(login.slice(colon + 1));
  if (location.includes("?") || /\?\w+=/.test(login)) {
    throw refuse("remove the options after the ?. For TLS, use rediss:// and --cacert");
  }
  if (isUnix && location !== "") return { node: { path: decode(location)! }, user, password };
  const [, host = "", database] = /^([^/]*)(?:\/(\d{1,9})?)?$/.exec(location) ?? [];
  const node = parseHost(host, DEFAULT_URL_PORT);
  if (node === undefined) throw refuse("write the URL as redis://user:password@host:port");
  return {
    node,
    user,
    password,
    database: database === undefined ? undefined : Number(database),
    isSecure: scheme === "rediss" || scheme === "valkeys",
  };
}

/** Parses `host` or `host:port`. Returns undefined if the input is invalid. */
function parseHost(text: string, defaultPort: number): HostPort | undefined {
  if (text === "") return undefined;
  if (isIPv6(text)) return { host: text, port: defaultPort };
  const address = parseAddress(text) ?? parseAddress(`${text}:${defaultPort}`);
  return address?.port === 0 ? undefined : address;
}

/** Hides the parts of an invalid address that may hold a password. */
function withoutSecrets(text: string): string {
  const scheme = /^[\w+]+:\/\//.exec(text)?.[0] ?? "";
  const rest = text.slice(scheme.length);
  if (rest.includes("?")) return `${scheme}***`;
  if (rest.includes("@")) return `${scheme}***${rest.slice(rest.lastIndexOf("@"))}`;
  // In a URL whose host was forgotten, the text after the colon is the password.
  return scheme === "" ? text : scheme + rest.replace(/:(?!\d+(?:\/|$)).*/s, ":***");
}
