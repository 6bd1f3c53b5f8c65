// Opens the connections to one HTTP server, directly or through a proxy. The packages for proxy
// agents call require(), which fails in applications that esbuild bundles as ES modules.

import type { LookupAddress } from "node:dns";
import type {
  ClientRequest,
  Agent as HttpAgent,
  IncomingMessage,
  OutgoingHttpHeaders,
  RequestOptions,
} from "node:http";
import * as https from "node:https";
import { isIP, type LookupFunction } from "node:net";
import { unescape as percentDecoded } from "node:querystring";
import type { Duplex } from "node:stream";
import * as tls from "node:tls";
import { http } from "../net/http-module.ts";
import { lookupFunction, lookupTimeout, NameLookups } from "../net/name-lookups.ts";
import { clearTimeout, setTimeout } from "../real-time.ts";
import { within } from "./objects.ts";
import { hostOf, portOf } from "./proxy-choice.ts";

/** Includes the DNS lookup, which a dead name server delays by 5 s. */
export const CONNECT_MS = 12_000;

/** A proxy has refused to open a tunnel. */
export class TunnelRefusal extends Error {
  readonly status: number;

  constructor({ statusCode, statusMessage }: IncomingMessage) {
    super(`HTTP ${statusCode} ${statusMessage}`);
    this.status = statusCode!;
  }
}

export const withCode = (code: string): Error => Object.assign(new Error(code), { code });

export class HttpRoute {
  readonly #agent: HttpAgent;
  readonly #lookup: LookupFunction;
  /** The proxy of a server without TLS, which gets whole requests instead of opening tunnels. */
  readonly #forwarder: URL | undefined;
  readonly #openingTunnels = new Set<ClientRequest>();

  constructor(server: URL, proxy: URL | undefined) {
    const isSecure = server.protocol === "https:";
    this.#lookup = sharedLookup(hostOf(proxy ?? server));
    this.#forwarder = isSecure ? undefined : proxy;
    const { Agent } = protocolOf(this.#forwarder ?? server);
    this.#agent = new Agent({ keepAlive: true, timeout: MAX_IDLE_MS });
    if (proxy === undefined || !isSecure) return;
    const createConnection = (_: unknown, done: Connected) => this.#tunnel(server, proxy, done);
    Object.assign(this.#agent, { createConnection });
  }

  request(method: string, url: URL, headers: OutgoingHttpHeaders): ClientRequest {
    const agent = this.#agent;
    if (this.#forwarder === undefined) {
      return protocolOf(url).request(url, { method, headers, agent, lookup: this.#lookup });
    }
    // A cached reply would hide the records of another writer.
    const uncached = method === "GET" && { "cache-control": "no-cache, no-store" };
    const all = { ...headers, ...uncached, host: url.host };
    return this.#askProxy(this.#forwarder, { method, path: url.href, agent }, all);
  }

  /** Closes all connections. Idle connections never keep the process alive. */
  close(): void {
    this.#agent.destroy();
    for (const request of this.#openingTunnels) request.destroy();
  }

  #tunnel(server: URL, proxy: URL, done: Connected): void {
    const path = `${server.hostname}:${portOf(server)}`;
    const headers = { host: path, connection: "keep-alive" };
    const request = this.#askProxy(proxy, { method: "CONNECT", path, agent: false }, headers);
    const timer = setTimeout(() => request.destroy(withCode("ETIMEDOUT")), CONNECT_MS);
    const finish: Connected = (error, socket) => {
      clearTimeout(timer);
      if (this.#openingTunnels.delete(request)) done(error, socket);
    };
    this.#openingTunnels.add(request);
    request.on("error", finish).on("connect", (response, socket) => {
      if (response.statusCode === 200) {
        finish(null, tls.connect({ ...identityOf(server), socket }));
      } else {
        socket.destroy();
        finish(new TunnelRefusal(response));
      }
    });
    request.end();
  }

  #askProxy(proxy: URL, options: RequestOptions, headers: OutgoingHttpHeaders) {
    const user = Buffer.from(percentDecoded(`${proxy.username}:${proxy.password}`));
    const login = { "proxy-authorization": `Basic ${user.toString("base64")}` };
    return protocolOf(proxy).request({
      ...options,
      ...identityOf(proxy),
      port: portOf(proxy),
      lookup: this.#lookup,
      headers: proxy.username === "" ? headers : { ...headers, ...login },
    });
  }
}

type Connected = (error: Error | null, socket?: Duplex) => void;

/** Many servers close an idle connection after 5 s, which could coincide with a request. */
const MAX_IDLE_MS = 4000;
/** A connection waits this long for a lookup, if the previous answer can replace it. */
const REPEATED_LOOKUP_MS = 250;

const protocolOf = (url: URL) => (url.protocol === "https:" ? https : http);

/** Returns the options that make TLS check the certificate against the URL's host. */
function identityOf(url: URL) {
  const host = hostOf(url);
  return { host, servername: isIP(host) === 0 ? host : "" };
}

/**
 * Shares one lookup among all connections. They use the previous answer if a name server or a full
 * thread pool delays the next one.
 */
function sharedLookup(host: string): LookupFunction {
  const lookups = new NameLookups();
  const late = () => lookupTimeout(host, REPEATED_LOOKUP_MS);
  let latest: LookupAddress[] | undefined;
  return lookupFunction((options) => {
    const previous = latest;
    const next = lookups.addressesOf(host, CONNECT_MS, options).then((found) => (latest = found));
    if (previous === undefined) return next;
    return within(REPEATED_LOOKUP_MS, next, late, undefined).catch((error) => {
      if (error.code === "ENOTFOUND") throw error;
      return previous;
    });
  });
}
