// Reaches a node at an http(s):// or ws(s):// URL: a Durable Object behind its Worker, one of several
// shards, or the --web-listen address of a server. The module is loaded only for such a URL.

import { formatHostPort, type HostPort } from "../../base/host-port.ts";
import { latin1 } from "../../base/latin1.ts";
import {
  CONNECT,
  COUNT_HEADER,
  LOCATE,
  LOGIN_HEADER,
  OPERATOR_HEADER,
} from "../../base/shard-protocol.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { openWebSocketAt, UpgradeRefusedError } from "../../runtime/node/net/web-sockets.ts";
import { CLIENT_PATH } from "../../runtime/workers/client-path.ts";
import type { ByteStream } from "../../transport/stream.ts";
import { CannotAskError, ShardedError } from "../refusals.ts";
import { type HttpAnswer, httpRequest } from "./http-request.ts";
import { addressOf, type NodeAccess, type WebAddress } from "./node-access.ts";
import { readTlsFiles } from "./tls-files.ts";

/** The timeout of a request, in ms. It may have to start an object, which first loads its data. */
const TIMEOUT_MS = 30_000;
/** The bytes of commands after which a "locate" request is sent. */
const LOCATE_BYTES = 256 * 1024;
const MAX_SHARDS = 256;
const MAX_SHOWN_CHARACTERS = 400;

export type WebAccess = NodeAccess & { readonly web: WebAddress };

/**
 * Opens the WebSocket for clients. Rejects with ShardedError, with CannotAskError for any other
 * response, or with the error of the connection.
 */
export async function dialWeb(access: WebAccess): Promise<ByteStream> {
  const { node, web, tls } = access;
  const origin = `${tls ? "wss" : "ws"}://${formatHostPort(node as HostPort)}`;
  const options = {
    ...(tls && readTlsFiles(tls)),
    headers: headersOf(access, web.shard === undefined ? CONNECT : String(web.shard)),
  };
  let answer: HttpAnswer | undefined;
  for (const path of pathsOf(web)) {
    try {
      return await openWebSocketAt(origin + path + web.query, TIMEOUT_MS, options);
    } catch (error) {
      if (!(error instanceof UpgradeRefusedError)) throw error;
      answer = error;
    }
    const count = Number(answer.headers[COUNT_HEADER]);
    if (Number.isInteger(count) && count > 1 && count <= MAX_SHARDS && web.shard === undefined) {
      const shards = Array.from({ length: count }, (_, shard) => ({
        ...access,
        web: { ...web, socketPath: path, shard },
      }));
      throw new ShardedError(addressOf(access), shards);
    }
    if (answer.status !== 404) break;
  }
  throw refusalOf(access, answer!);
}

/**
 * Lists the paths at which the WebSocket may be. The path of an object comes first, because a ring
 * member takes a WebSocket at any other path for another member.
 */
function pathsOf({ path, socketPath }: WebAddress): string[] {
  if (socketPath !== undefined) return [socketPath];
  const base = path.replace(/(?:\/client)?\/*$/i, "");
  return [...new Set([base + CLIENT_PATH, path || "/", `${base}/`])];
}

function headersOf({ user, password }: NodeAccess, asked: string): Record<string, string> {
  if (asked === CONNECT || password === undefined) return { [OPERATOR_HEADER]: asked };
  const login = user === undefined ? password : `${user}:${password}`;
  const encoded = /^[!-$&-~]+$/.test(login) ? login : encodeURIComponent(login);
  return { [OPERATOR_HEADER]: asked, [LOGIN_HEADER]: encoded };
}

/**
 * Asks the Worker which shard runs each command. `access` is that of any shard. Rejects with
 * CannotAskError.
 */
export async function locate(
  access: WebAccess,
  commands: readonly Command[],
): Promise<(number | string)[]> {
  const owners: (number | string)[] = [];
  let [batch, bytes] = [[] as string[], 0];
  for (const [at, command] of commands.entries()) {
    batch.push(JSON.stringify(command.map((word) => latin1(word))));
    bytes += batch.at(-1)!.length;
    if (bytes < LOCATE_BYTES && at < commands.length - 1) continue;
    owners.push(...(await locateBatch(access, batch)));
    [batch, bytes] = [[], 0];
  }
  return owners;
}

async function locateBatch(access: WebAccess, batch: readonly string[]) {
  const { node, web, tls } = access;
  const whole = { ...access, web: { ...web, shard: undefined } };
  const answer = await httpRequest(node as HostPort, web.socketPath + web.query, {
    https: tls && readTlsFiles(tls),
    headers: { ...headersOf(access, LOCATE), "content-type": "application/json" },
    body: `[${batch.join()}]`,
    timeoutMs: TIMEOUT_MS,
  }).catch((cause: Error) => {
    const message = `the Worker at ${addressOf(whole)} does not answer: ${cause.message}; nothing was written`;
    throw new CannotAskError(message, { cause });
  });
  const owners = answer.status === 200 ? parseJson(answer.body) : undefined;
  if (Array.isArray(owners) && owners.length === batch.length) return owners as (number | string)[];
  throw refusalOf(whole, answer);
}

function refusalOf(access: WebAccess, answer: HttpAnswer): CannotAskError {
  const text = reasonOf(access, answer);
  const reason = `HTTP status ${answer.status}${text && ` (${text})`}`;
  const advice = adviceOn(access, answer, text);
  const message = `${addressOf(access)} refused the connection with ${reason}${advice && `. ${advice}`}`;
  return new CannotAskError(message);
}

/** Returns the text of a response, without the secrets that it may repeat from the request. */
function reasonOf({ password, web }: WebAccess, { body }: HttpAnswer): string {
  const { error } = (parseJson(body) ?? {}) as { error?: unknown };
  let text = typeof error === "string" ? error : body.trimStart().startsWith("<") ? "" : body;
  const values = [...new URLSearchParams(web.query).values()].filter(({ length }) => length > 3);
  for (const secret of [web.query, password ?? "", ...values].filter(Boolean)) {
    text = text.replaceAll(secret, "***").replaceAll(encodeURIComponent(secret), "***");
  }
  return text
    .replace(/[\p{Cc}\s]+/gu, " ")
    .trim()
    .slice(0, MAX_SHOWN_CHARACTERS);
}

function adviceOn({ passwordFrom, tls }: WebAccess, { status }: HttpAnswer, text: string): string {
  if (text.startsWith("NOAUTH")) return "Set RINGLET_PASSWORD to the password or to a ticket";
  if (text.startsWith("WRONGPASS")) return `Check the credentials in ${passwordFrom}`;
  if (text.startsWith("NOPERM")) return 'Use the password, or a ticket with "admin": true';
  if (text.includes("a WebSocket reaches only one shard")) {
    return "Deploy the Worker with a newer release of Ringlet, and let it pass on the request's headers";
  }
  if (text.includes(`clients connect at ${CLIENT_PATH}`)) {
    return "The Worker must remove the path prefix before it passes the request to the object";
  }
  if (/^(?:ERR|DENIED|SHARDS_CHANGED) /.test(text)) return "";
  if (status >= 300 && status < 400) {
    return `Redirects are not followed: give the final URL${tls ? "" : ", which may start with https://"}`;
  }
  if (status >= 500) return "The object may have failed to start: check the log of the Worker";
  if (status === 401 || status === 403) return "Check the access rules in front of the node";
  return "Give the URL of a Worker that passes WebSockets to its object, or the --web-listen address of a server. For the --stats-listen address of a server, use --stats";
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
