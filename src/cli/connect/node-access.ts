// Reads how an operator command reaches a node: its address or URL, credentials and TLS files.

import { isIPv6 } from "node:net";
import { formatHostPort, type HostPort, parseAddress } from "../../base/host-port.ts";
import type { Flag } from "../../base/settings/flag.ts";
import { DEFAULT_PEER_PORT } from "../../cluster/placement/cluster-options.ts";
import { PASSWORD_VARIABLES, SOURCE_PASSWORD_VARIABLE } from "../arguments/environment.ts";
import { INSTANCE_FLAGS, NODE_FLAG, SOURCE_TLS_FLAGS, TLS_FLAGS } from "../arguments/flags.ts";
import { type Given, type GivenFlags, quote, UsageError } from "../arguments/given.ts";
import { SECRET_VARIABLE } from "../serve/cluster-flags.ts";

/** Everything that is needed to open a client connection to a node. */
export interface NodeAccess {
  /** The client address of the node, or the path of its Unix socket. */
  readonly node: HostPort | { readonly path: string };
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  /** Where the password came from, for error messages: a variable's name, or "the URL". */
  readonly passwordFrom?: string | undefined;
  /** The database number in the URL, if it has one. Only `ringlet cli` selects it. */
  readonly database?: number | undefined;
  /** Set if the connection uses TLS. */
  readonly tls?: TlsPaths | undefined;
  /** Set if the connection is a WebSocket. */
  readonly web?: WebAddress | undefined;
  /** Set if `node` is the peer address of an instance. */
  readonly instance?: InstanceLogin | undefined;
}

/** The cluster secret, or the path of its file. */
export interface InstanceLogin extends Given {
  readonly isFile: boolean;
  /** True if the instances have peerTransport "websocket". */
  readonly isWebSocket: boolean;
}

/** The parts of an http(s):// or ws(s):// URL after the host. */
export interface WebAddress {
  /** The path as it was written, which may or may not end in that of the WebSocket. */
  readonly path: string;
  /** Empty, or starts with "?". It may hold a secret, so messages never show it. */
  readonly query: string;
  /** For one of several Durable Objects: its index, and the path at which the Worker has answered. */
  readonly shard?: number | undefined;
  readonly socketPath?: string;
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
const TOKEN_PARAMETER = "_token=";

/** Matches the scheme of a URL that names a node. */
export const NODE_SCHEME = /^\s*(rediss?|valkeys?|(?:redis\+)?unix):\/\//i;

/** Matches the scheme of a URL that names a Worker, or the web listener of a server. */
export const WEB_SCHEME = /^\s*(?:http|ws)(s?):\/\//i;

/** Reads --node or --instance, the TLS flags and the credentials. Throws UsageError. */
export function readNodeAccess(given: GivenFlags): NodeAccess {
  const [instance, secretFile] = INSTANCE_FLAGS.map((flag) => given.last(flag));
  if (instance !== undefined) {
    if (given.last(NODE_FLAG) === undefined) return readInstanceAccess(given, instance, secretFile);
    throw new UsageError("--node and --instance both name the node: give only one of them");
  }
  // The variable may be meant for a server in the same environment.
  if (secretFile?.from.startsWith("--")) {
    throw new UsageError(
      `${secretFile.from} applies only with --instance: give the peer address of an instance, as in --instance 10.0.0.1`,
    );
  }
  return readAddressAccess(given, given.lastOrDefault(NODE_FLAG), TLS_FLAGS, PASSWORD_VARIABLES);
}

/** Reads an address with its TLS flags, and the first of `variables` that is set. Throws UsageError. */
export function readAddressAccess(
  given: GivenFlags,
  address: Given,
  flags: TlsFlags,
  variables: readonly string[],
): NodeAccess {
  return readAccess(given, parseNode(address, DEFAULT_PORT), flags, variables);
}

/** Reads no password, because the cluster secret grants full access. Throws UsageError. */
export function readInstanceAccess(
  given: GivenFlags,
  named: Given,
  file: Given | undefined,
  flags: TlsFlags = TLS_FLAGS,
): NodeAccess {
  const text = unquoted(named.value);
  const address = text.replace(/^ws:\/\/(.*?)\/?$/i, "$1");
  const node = /[/@?]/.test(address) ? undefined : parseHostOrPort(address, DEFAULT_PEER_PORT);
  if (node === undefined) {
    throw new UsageError(
      `--instance cannot be ${quote(withoutSecrets(text))}: give the peer address of an instance (its dynListen), as host or host:port`,
    );
  }
  const secret = file ?? given.variable(SECRET_VARIABLE);
  if (secret === undefined) {
    throw new UsageError(
      `--instance needs the cluster secret: set ${SECRET_VARIABLE}, or give --cluster-secret-file <path>`,
    );
  }
  const instance = { ...secret, isFile: file !== undefined, isWebSocket: address !== text };
  const tls = readTls(given, false, flags);
  if (tls !== undefined && instance.isWebSocket) {
    throw new UsageError("a ws:// instance does not use TLS: leave out --cacert, --cert and --key");
  }
  return { node, tls, instance };
}

/** Reads how `ringlet migrate` reaches its source, whose address is `from`. Throws UsageError. */
export function readSourceAccess(given: GivenFlags, from: Given): NodeAccess {
  const named = parseNode(from, DEFAULT_URL_PORT);
  if (named.web !== undefined) {
    throw new UsageError(
      `${from.from} needs a redis:// or rediss:// URL, because a migration connects as a replica. Copy the data of a Durable Object with ringlet snapshot export and import`,
    );
  }
  return readAccess(given, named, SOURCE_TLS_FLAGS, [SOURCE_PASSWORD_VARIABLE]);
}

/** Returns the address for messages. It never contains credentials. */
export function addressOf({ node, web, tls }: NodeAccess): string {
  if ("path" in node) return node.path;
  if (web === undefined) return formatHostPort(node);
  const { origin } = new URL(`${tls ? "https" : "http"}://${formatHostPort(node)}`);
  const url = origin + web.path.replace(/\/+$/, "");
  return web.shard === undefined ? url : `${url} (shard ${web.shard})`;
}

/** The flags for the CA, the client certificate and its key. */
export type TlsFlags = readonly [Flag, Flag, Flag];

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
  if (tls !== undefined && named.web !== undefined && !isSecure) {
    throw new UsageError("--cacert, --cert and --key need a URL with https:// or wss://");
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

interface NamedNode extends Pick<NodeAccess, "node" | "user" | "password" | "database" | "web"> {
  readonly isSecure?: boolean;
}

/** Quotes remain around a value that was copied from an .env file. */
const unquoted = (value: string): string => value.trim().replace(/^(["'])(.*)\1$/s, "$2");

const parseHostOrPort = (text: string, defaultPort: number): HostPort | undefined =>
  /^\d+$/.test(text) ? parseHost(`:${text}`, 0) : parseHost(text, defaultPort);

/** Matches the form of StackExchange.Redis and Azure, which could pass for a host or a path. */
const CONNECTION_STRING = /^(?![\w+]+:\/\/[^/]*@)(?:.*[,;]\s*)?(?:password|pwd|ssl)\s*=/is;

function parseNode({ from, value }: Given, defaultPort: number): NamedNode {
  const text = unquoted(value);
  const refuse = (advice: string) =>
    new UsageError(`${from} cannot be ${quote(withoutSecrets(text))}: ${advice}`);
  if (CONNECTION_STRING.test(text)) {
    throw refuse(
      "write a connection string as a URL: redis://:password@host:port, or rediss:// with TLS",
    );
  }
  const scheme = NODE_SCHEME.exec(text);
  if (scheme !== null) {
    return parseUrl(scheme[1]!.toLowerCase(), text.slice(scheme[0].length), refuse);
  }
  const web = WEB_SCHEME.exec(text);
  if (web !== null) return parseWebUrl(web[1] !== "", text.slice(web[0].length), refuse);
  if (/^[\w.:-]+\/(?:[^?]*\?\w+=|client\/?$)/i.test(text) && !text.startsWith(".")) {
    throw refuse("start the URL with https://, or with http:// if it does not use TLS");
  }
  const isPath = /^(?:unix:|\.{0,2}\/)|^[^:@]*(?:\/|\.sock(?:et)?$)/.test(text);
  if (isPath) return { node: { path: text.replace(/^unix:/, "") } };
  const node = parseHostOrPort(text, defaultPort);
  if (node !== undefined) return { node };
  throw refuse(
    "give host, host:port, the path of a Unix socket, or a URL such as redis://:password@127.0.0.1:8102 or https://my-redis.example.workers.dev",
  );
}

/**
 * Parses the part of a URL after the scheme. The URL class is not used, because it would read a
 * password with an unescaped "/", "?" or "#" as a host name, which error messages show.
 */
function parseUrl(scheme: string, rest: string, refuse: (advice: string) => Error): NamedNode {
  const isUnix = scheme.endsWith("unix");
  const at = isUnix && rest.startsWith("/") ? -1 : rest.lastIndexOf("@");
  const login = rest.slice(0, Math.max(at, 0));
  const location = rest.slice(at + 1);
  const { user, password } = parseLogin(login, refuse);
  if (location.includes("?") || /\?\w+=/.test(login)) {
    throw refuse("remove the options after the ?. For TLS, use rediss:// and --cacert");
  }
  if (isUnix && location !== "")
    return { node: { path: decode(location, refuse)! }, user, password };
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

/** Like parseUrl(), for HTTP and WebSockets. The query may give the password as `_token`. */
function parseWebUrl(
  isSecure: boolean,
  rest: string,
  refuse: (advice: string) => Error,
): NamedNode {
  const at = rest.replace(/\?[\w.-]+=.*/s, "").lastIndexOf("@");
  const { user, password } = parseLogin(rest.slice(0, Math.max(at, 0)), refuse);
  const [, host = "", target = ""] = /^([^/?#]*)(.*)$/s.exec(rest.slice(at + 1))!;
  const node = host.startsWith(":") ? undefined : parseHost(host, isSecure ? 443 : 80);
  if (node === undefined || !URL.canParse(`http://${host}`)) {
    throw refuse("write the URL as https://host/path, and set RINGLET_PASSWORD to the password");
  }
  const { pathname, search } = new URL(`http://host${target}`);
  const parameters = search.slice(1).split("&");
  const token = parameters.find((one) => one.startsWith(TOKEN_PARAMETER));
  const others = parameters.filter((one) => !one.startsWith(TOKEN_PARAMETER)).join("&");
  return {
    node,
    user,
    password: password ?? decode(token?.slice(TOKEN_PARAMETER.length) ?? "", refuse),
    web: { path: pathname, query: others && `?${others}` },
    isSecure,
  };
}

function parseLogin(login: string, refuse: (advice: string) => Error) {
  // As in redis-cli, a login without a colon is a password.
  const colon = login.indexOf(":");
  return {
    user: decode(login.slice(0, Math.max(colon, 0)), refuse),
    password: decode(login.slice(colon + 1), refuse),
  };
}

function decode(text: string, refuse: (advice: string) => Error): string | undefined {
  try {
    return decodeURIComponent(text) || undefined;
  } catch {
    throw refuse("it has an invalid percent escape. Write a literal % as %25");
  }
}

/** Parses `host` or `host:port`. Returns undefined if the input is invalid. */
function parseHost(text: string, defaultPort: number): HostPort | undefined {
  if (text === "") return undefined;
  if (isIPv6(text)) return { host: text, port: defaultPort };
  const address = parseAddress(text) ?? parseAddress(`${text}:${defaultPort}`);
  return address?.port === 0 ? undefined : address;
}

/** Hides the parts of an invalid address that may hold a password. */
function withoutSecrets(given: string): string {
  const text = given.replace(/^([^,;@]*[,;]).*=.*/s, "$1***");
  const scheme = /^[\w+]+:\/\//.exec(text)?.[0] ?? "";
  const rest = text.slice(scheme.length);
  if (rest.includes("?")) return `${scheme}***`;
  if (rest.includes("@")) return `${scheme}***${rest.slice(rest.lastIndexOf("@"))}`;
  // In a URL whose host was forgotten, the text after the colon is the password.
  return scheme === "" ? text : scheme + rest.replace(/:(?!\d+(?:\/|$)).*/s, ":***");
}
