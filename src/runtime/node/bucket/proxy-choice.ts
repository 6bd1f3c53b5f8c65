// Decides whether the requests to an S3 store go through an HTTP proxy.
import { BlockList, isIP } from "node:net";
import { RingletError } from "../../../base/errors.ts";
import type { S3Location } from "./bucket-options.ts";
import { type Environment, optionalVariable } from "./s3-access.ts";

export interface ProxyChoice {
  /** May contain a password, so messages show only its origin. */
  readonly url?: URL;
  /** A sentence for the user, if a variable names a proxy that nobody has asked Ringlet to use. */
  readonly advice?: string;
}

/** Throws RingletError BAD_SETTING. */
export function chooseProxy(
  { proxy }: S3Location,
  store: URL,
  environment: Environment,
): ProxyChoice {
  if (proxy === "none") return {};
  if (proxy !== undefined && proxy !== "env") return { url: new URL(proxy) };
  const read = (name: string) => optionalVariable(environment, name);
  const name = store.protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY";
  const value = read(name.toLowerCase()) ?? read(name);
  const exceptions = (read("no_proxy") ?? read("NO_PROXY") ?? "").toLowerCase().split(/[\s,]+/);
  if (value === undefined || exceptions.some((entry) => covers(entry, store))) return {};
  const flags = [...process.execArgv, ...(read("NODE_OPTIONS") ?? "").split(/\s+/)];
  if (proxy !== "env" && read("NODE_USE_ENV_PROXY") !== "1" && !flags.includes("--use-env-proxy")) {
    return {
      advice: `Ringlet does not use the proxy in ${name}. Add proxy=env to the bucket URL to use it, or proxy=none to confirm the direct connection.`,
    };
  }
  const text = value.includes("://") ? value : `http://${value}`;
  if (/^https?:\/\/[^/?#]+\/?$/i.test(text) && URL.canParse(text)) return { url: new URL(text) };
  throw new RingletError(
    "BAD_SETTING",
    `${name} must have the form http://host:port or http://user:password@host:port, with percent escapes in the password. SOCKS is not supported. To reach the bucket directly, add proxy=none to its URL.`,
  );
}

/** Returns the host as node:net expects it, which is without the brackets of an IPv6 address. */
export const hostOf = (url: URL): string => url.hostname.replace(/^\[|\]$/g, "");

export const portOf = (url: URL): number =>
  Number(url.port) || (url.protocol === "https:" ? 443 : 80);

/** An entry of NO_PROXY is *, a network, or an address or a domain with an optional port. */
function covers(entry: string, store: URL): boolean {
  const host = hostOf(store);
  if (entry === "*" || entry === host) return true;
  const [, network, bits] = /^(.+)\/(\d+)$/.exec(entry) ?? [];
  if (network !== undefined) return isInNetwork(host, network, Number(bits));
  const suffix = `.${entry.replace(/^\*?\./, "")}`;
  const name = `.${store.hostname}`;
  return entry !== "" && (name.endsWith(suffix) || `${name}:${portOf(store)}`.endsWith(suffix));
}

function isInNetwork(host: string, network: string, bits: number): boolean {
  const version = isIP(host);
  if (version === 0 || version !== isIP(network) || bits > (version === 4 ? 32 : 128)) return false;
  const family = version === 4 ? "ipv4" : "ipv6";
  const list = new BlockList();
  list.addSubnet(network, bits, family);
  return list.check(host, family);
}
