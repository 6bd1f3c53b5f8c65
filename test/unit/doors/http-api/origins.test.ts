/** Tests which requests are refused because they may come from a web page of an unknown origin. */
import { expect, it } from "vitest";
import { refusePage } from "../../../../src/doors/http-api/origins.ts";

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
  ["from another origin", { origin: "https://evil.example" }],
  ["from a null origin", { origin: "null" }],
  ["with Sec-Fetch-Site: cross-site", { "sec-fetch-site": "cross-site" }],
  ["with only a cross-site Referer", { referer: "https://evil.example/a" }],
  ["with a public domain name as Host", { host: "evil.example:8104" }],
];

it.each(REFUSED)("a request %s is refused", (_, headers) => {
  expect(isRefused(headers)).toBe(true);
});

const TAKEN: readonly (readonly [string, Record<string, string>])[] = [
  ["from an allowed origin", { origin: SHOP }],
  [
    "with a Referer from an allowed origin",
    { referer: `${SHOP}/cart`, "sec-fetch-site": "cross-site" },
  ],
  ["typed into the address bar", { "sec-fetch-site": "none", host: "127.0.0.1:8104" }],
  ["with an IP address as Host", { host: "[::1]:8104" }],
  ["with a single-label name as Host", { host: "ringlet:8104" }],
  ["with a local network name as Host", { host: "a.ns.svc.cluster.local" }],
];

it.each(TAKEN)("a request %s is accepted", (_, headers) => {
  expect(isRefused(headers)).toBe(false);
});

it("the Host header is not checked with a password, with TLS, or for POST", () => {
  const headers = { host: "cache.example:8104" };
  expect(isRefused(headers, { isOpen: false })).toBe(false);
  expect(isRefused(headers, { url: "https://localhost/get/a" })).toBe(false);
  expect(isRefused(headers, { method: "POST" })).toBe(false);
});
