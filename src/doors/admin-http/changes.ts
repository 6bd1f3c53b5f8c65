// Authorizes the HTTP requests that change the node or read stored data. They need the node's
// password or token. Without either, only programs on the node's own machine may change it.

import { fromLatin1 } from "../../base/latin1.ts";
import { sameBytes } from "../../base/same-bytes.ts";
import { USERS_PENDING } from "../../server/access.ts";
import type { StatsSource } from "./page.ts";

const TEXT = new TextEncoder();

/** Headers that browsers add to requests made by a web page, which could be from any site. */
const BROWSER_HEADERS = ["origin", "referer", "sec-fetch-site"];

/**
 * Resolves to the reason why a request is refused, or to undefined if it is allowed.
 *
 * A browser on this machine can show a page from any site, so its changes count as remote. So do
 * requests that address the node by a host name: a third party's name can resolve to this machine
 * (DNS rebinding), which makes that party's pages same-origin.
 */
export async function refuseRequest(
  request: Request,
  client: { readonly isLocal: boolean },
  { settings, operators }: Pick<StatsSource, "settings" | "operators">,
  isChange: boolean,
): Promise<string | undefined> {
  const refused = (why: string) => `Nothing was ${isChange ? "changed" : "read"}: ${why}.`;
  const token = settings.get("statsToken");
  // A header has one character per byte.
  const given = /^Bearer +(.+)$/i.exec(request.headers.get("authorization") ?? "")?.[1];
  const secret = given === undefined ? undefined : fromLatin1(given);
  if (secret !== undefined && isToken(secret, token)) return undefined;
  if ((await operators?.areKnown()) === false) return refused(USERS_PENDING);
  if (secret !== undefined && (await operators?.accepts(secret))) return undefined;
  const needed = [
    ...(operators?.mustLogIn() ? ["an administrator's password or ticket"] : []),
    ...(token === "" ? [] : ["the token of --stats-token"]),
  ].join(", or ");
  if (needed !== "") {
    return refused(
      given === undefined
        ? `this request needs ${needed} (Authorization: Bearer …)`
        : `this is not ${needed}`,
    );
  }
  if (!isChange) return undefined;
  if (given !== undefined) {
    return refused(
      "this node has no token; set --stats-token, or send the request without a token from the node's own machine",
    );
  }
  const isFromBrowser = BROWSER_HEADERS.some((name) => request.headers.has(name));
  if (client.isLocal && !isFromBrowser && isAddress(request.headers.get("host"))) return undefined;
  return refused(
    "only programs on the node's own machine may change it without the token of --stats-token (Authorization: Bearer …)",
  );
}

export const isToken = (secret: Uint8Array, token: string): boolean =>
  token !== "" && sameBytes(TEXT.encode(token), secret);

/** Returns true if the Host header is absent, an IP address or localhost. */
export function isAddress(host: string | null): boolean {
  return host === null || /^(?:localhost|[\d.]+|\[[\da-f:.]+\])(?::\d+)?$/i.test(host);
}
