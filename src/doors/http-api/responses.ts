// Adds the headers to the answers of the web door.

import { LARGE_REPLY_BYTES } from "../client-output.ts";
import type { WebAnswer } from "./commands.ts";
import { JSON_TYPE } from "./formats.ts";
import type { PlainResponse } from "./plain-http.ts";
import { streamOf, WrittenReply, wholeBody } from "./written-reply.ts";

export function responseOf(
  { status, type = JSON_TYPE, body }: WebAnswer,
  origin: string | null,
): PlainResponse {
  const headers: PlainResponse["headers"] = {
    "content-type": type,
    "cache-control": "no-store",
    "x-content-type-options": "nosniff",
  };
  if (status === 401) headers["www-authenticate"] = "Bearer";
  return { status, headers: sharedWith(origin, headers), body };
}

export const preflightResponse = (origin: string | null): PlainResponse => ({
  status: NO_CONTENT,
  headers: sharedWith(origin, { ...PREFLIGHT }),
  body: "",
});

/** `takesParts` is true if the runtime sends a stream with the length that its header declares. */
export function fetchResponse(
  { status, headers, body }: PlainResponse,
  takesParts = false,
): Response {
  const head = { status, headers };
  if (status === NO_CONTENT) return new Response(null, head);
  if (body instanceof ReadableStream) return new Response(body, head);
  if (!takesParts || !(body instanceof WrittenReply) || body.length < LARGE_REPLY_BYTES)
    return new Response(wholeBody(body), head);
  headers["content-length"] = String(body.length);
  return new Response(streamOf(body), head);
}

const NO_CONTENT = 204;
/** How long a browser may cache a CORS preflight response, in seconds. */
const PREFLIGHT_SECONDS = 600;
const PREFLIGHT = {
  "access-control-allow-methods": "GET, HEAD, POST, PUT",
  "access-control-allow-headers": "*, authorization",
  "access-control-max-age": String(PREFLIGHT_SECONDS),
};

/** Adds the CORS headers that let a page from this origin read the response. */
function sharedWith(origin: string | null, headers: PlainResponse["headers"]) {
  if (origin === null) return headers;
  return Object.assign(headers, { "access-control-allow-origin": origin, vary: "origin" });
}
