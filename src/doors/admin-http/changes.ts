// Authorizes administrative HTTP requests. They must come from the node's own machine, or carry the
// token.

import { sameBytes } from "../../base/same-bytes.ts";

const TEXT = new TextEncoder();

/** Headers that browsers add to requests made by a web page, which could be from any site. */
const BROWSER_HEADERS = ["origin", "referer", "sec-fetch-site"];

/**
 * Returns the reason why a request may not change the node, or undefined if it may.
 *
 * A browser on this machine can show a page from any site, so requests from web pages need the
 * token like remote requests. So do requests that address the node by a host name: a third party's
 * name can resolve to this machine (DNS rebinding), which makes that party's pages same-origin.
 */
export function refuseChange(
  request: Request,
  client: { readonly isLocal: boolean },
  token: string,
): string | undefined {
  const given = /^Bearer +(\S+)$/i.exec(request.headers.get("authorization") ?? "")?.[1];
  if (given !== undefined && token !== "" && sameBytes(TEXT.encode(token), TEXT.encode(given))) {
    return undefined;
  }
  if (given !== undefined) {
    return token === ""
      ? "Nothing was changed: this node has no token; set --stats-token, or send the request without a token from the node's own machine."
      : "Nothing was changed: this is not the token of --stats-token.";
  }
  const isFromBrowser = BROWSER_HEADERS.some((name) => request.headers.has(name));
  if (client.isLocal && !isFromBrowser && isAddress(request.headers.get("host"))) return undefined;
  return "Nothing was changed: only programs on the node's own machine may change it without the token of --stats-token (Authorization: Bearer …).";
}

/** Returns true if the Host header is absent, an IP address or localhost. */
export function isAddress(host: string | null): boolean {
  return host === null || /^(?:localhost|[\d.]+|\[[\da-f:.]+\])(?::\d+)?$/i.test(host);
}
