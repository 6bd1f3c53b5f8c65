// Sends commands as the console's page does. Unlike fetch(), node:http can set any Host header.
import { once } from "node:events";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest, type RequestOptions } from "node:https";
import { buffer } from "node:stream/consumers";

export interface ConsoleRequest {
  readonly database?: number;
  readonly credentials?: string;
  /** Headers that replace the page's own. Undefined removes a header. */
  readonly headers?: Readonly<Record<string, string | undefined>>;
  readonly tls?: Pick<RequestOptions, "ca" | "cert" | "key">;
}

/** Resolves to the status and the body, which has one character per byte. */
export async function postCommands(
  origin: string,
  commands: readonly (readonly string[])[],
  { database = 0, credentials, headers, tls }: ConsoleRequest = {},
): Promise<{ status: number; body: string }> {
  const all = {
    origin,
    "ringlet-credentials": credentials && encodeURIComponent(credentials),
    ...headers,
  };
  const request = (tls ? httpsRequest : httpRequest)(`${origin}/console/commands`, {
    method: "POST",
    headers: Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined)),
    agent: false,
    ...tls,
  });
  request.end(JSON.stringify([["SELECT", database], ...commands]));
  const [response] = (await once(request, "response")) as [IncomingMessage];
  return { status: response.statusCode!, body: (await buffer(response)).toString("latin1") };
}
