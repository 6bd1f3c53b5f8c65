/** Derives the addresses and credentials of requests from the URL of a node or a Worker. */
import { RingletError } from "../../base/errors.ts";
import { CLIENT_PATH } from "../workers/client-path.ts";

/** The origin of requests that never reach a network. */
export const NO_ORIGIN = "http://ringlet.invalid";

/** Parses a node's URL. Error messages never include the URL, because it may hold a password. */
export function readUrl(given: string): { withoutPassword: URL; password: string | undefined } {
  const url = URL.canParse(given) ? new URL(given) : undefined;
  if (url === undefined || !/^(?:ws|http)s?:$/.test(url.protocol)) {
    const hint = /^rediss?:$/.test(url?.protocol ?? "")
      ? ". A redis:// URL needs no adapter: pass it to ioredis itself"
      : "";
    throw new RingletError(
      "BAD_URL",
      `expected the URL of a node's --web-listen address, as in ws://host:port or wss://host:port, or of a Worker${hint}`,
    );
  }
  let password: string;
  try {
    password = decodeURIComponent(url.password);
  } catch {
    throw new RingletError("BAD_URL", "the password in the URL is invalid: write % as %25");
  }
  url.username = "";
  url.password = "";
  url.hash = "";
  return { withoutPassword: url, password: password || undefined };
}

/** Returns the root of the HTTP API. A Worker serves it next to the path of its WebSockets. */
export function httpBase(url: URL): string {
  const folder = url.pathname.replace(/\/$/, "");
  const prefix = folder.endsWith(CLIENT_PATH) ? folder.slice(0, -CLIENT_PATH.length) : folder;
  return url.origin.replace(/^ws/, "http") + prefix;
}

/** Returns the URL for a path of the HTTP API, with the queries of both. */
export const httpUrl = (url: URL, path: string): string =>
  httpBase(url) + path + (path.includes("?") ? url.search.replace("?", "&") : url.search);

interface Credentials {
  readonly headers: Readonly<Record<string, string>>;
  readonly query: string;
}

/** Returns the parts of a request that carry a password. */
export function credentialsOf(password: string | undefined): Credentials {
  if (!password) return { headers: {}, query: "" };
  // A header cannot hold spaces or arbitrary Unicode.
  return /^[!-~]+$/.test(password)
    ? { headers: { authorization: `Bearer ${password}` }, query: "" }
    : { headers: {}, query: `?_token=${encodeURIComponent(password)}` };
}
