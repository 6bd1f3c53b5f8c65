/** Tests which requests are refused because they may come from a web page of an unknown origin. */
import { expect, it } from "vitest";
import { refusePage } from "../../../../src/doors/web/origins.ts";

const SHOP = "https://shop.example";

function isRefused(
  headers: Record<string, string>,
  { isOpen = true, url = "http://localhost/get/a", method = "GET" } = {},
): boolean {
  const request = { url, method };
  const rule = { allowed: SHOP, isOpen };
  return refusePage({ ...request, headers: new Headers(headers) }, rule) !== undefined;
}

const REFUSED: readonly (readonly [string, Record<string, string>])[] = [
  ["of another page", { origin: "https://evil.example" }],
  ["of a page without an origin", { origin: "null" }],
  ["that a page elsewhere leads to", { "sec-fetch-site": "cross-site" }],
  ["that a page elsewhere leads to, in an old browser", { referer: "https://evil.example/a" }],
  ["under a name that may be anybody's", { host: "evil.example:8104" }],
];

it.each(REFUSED)("a request %s is refused", (_, headers) => {
  expect(isRefused(headers)).toBe(true);
});

const TAKEN: readonly (readonly [string, Record<string, string>])[] = [
  ["of a page that may", { origin: SHOP }],
  ["that such a page leads to", { referer: `${SHOP}/cart`, "sec-fetch-site": "cross-site" }],
  ["that somebody has typed", { "sec-fetch-site": "none", host: "127.0.0.1:8104" }],
  ["under an address", { host: "[::1]:8104" }],
  ["under a name without a dot", { host: "ringlet:8104" }],
  ["under a name of the own network", { host: "a.ns.svc.cluster.local" }],
];

it.each(TAKEN)("a request %s is not", (_, headers) => {
  expect(isRefused(headers)).toBe(false);
});

it("names do not matter where clients show a password, or a certificate shows the name", () => {
  const headers = { host: "cache.example:8104" };
  expect(isRefused(headers, { isOpen: false })).toBe(false);
  expect(isRefused(headers, { url: "https://localhost/get/a" })).toBe(false);
  expect(isRefused(headers, { method: "POST" })).toBe(false);
});
