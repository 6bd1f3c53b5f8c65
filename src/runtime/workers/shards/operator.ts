/** Serves the `ringlet` command in a Worker with shards. See base/shard-protocol.ts. */
import { RingletError } from "../../../base/errors.ts";
import { fromLatin1 } from "../../../base/latin1.ts";
import {
  CONNECT,
  COUNT_HEADER,
  LOCATE,
  LOGIN_HEADER,
  MAX_LOCATE_BYTES,
  OPERATOR_HEADER,
} from "../../../base/shard-protocol.ts";
import { readBody } from "../../../doors/http-api/body.ts";
import { refusal } from "./http.ts";
import type { Shards } from "./methods.ts";
import { FIRST_SHARD, type Planner } from "./plan.ts";

export async function answerOperator(shards: Shards, request: Request): Promise<Response> {
  const { planner, objects } = shards;
  const asked = request.headers.get(OPERATOR_HEADER)!;
  const connect = (shard: number) => objects.fetch(shard, () => new Request(request.clone()));
  if (asked === CONNECT) {
    if (planner.count === 1) return connect(FIRST_SHARD);
    const response = refusal(400, "a WebSocket reaches only one shard");
    response.headers.set(COUNT_HEADER, String(planner.count));
    return response;
  }
  const shard = asked === LOCATE ? FIRST_SHARD : /^\d+$/.test(asked) ? Number(asked) : Infinity;
  if (shard >= planner.count) return refusal(400, "there is no such shard");
  try {
    const refused = await refuseLogin(shards, shard, request);
    return refused ?? (await (asked === LOCATE ? locate(planner, request) : connect(shard)));
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    return refusal(503, `shard ${shard} has failed: ${error.message}`);
  }
}

/** The response of shard(key).fetch(), where a backup would silently miss the other shards. */
export const refuseOneShard = (): Response =>
  refusal(
    400,
    "this address reaches only one of several shards. Use an address whose requests, including WebSockets, the Worker passes to shardedClient().fetch()",
  );

/**
 * Resolves to the shard's refusal unless the client may read all keys. A connection to one shard
 * can write keys that belong to another, so the tickets of ordinary clients must not get one.
 */
async function refuseLogin({ objects }: Shards, shard: number, request: Request) {
  const url = new URL("/", request.url);
  const login = request.headers.get(LOGIN_HEADER);
  const headers = new Headers();
  // URLs end up in logs, so the query is used only for what a bearer token cannot hold.
  if (login?.includes("%")) url.search = `_token=${login}`;
  else if (login) headers.set("authorization", `Bearer ${login}`);
  for (const name of ["origin", "cf-connecting-ip"]) {
    if (request.headers.has(name)) headers.set(name, request.headers.get(name)!);
  }
  // Unlike SCAN, this does not keep the object awake. No restricted client can read a random key.
  const body = JSON.stringify(["TYPE", crypto.randomUUID()]);
  const init = { method: "POST", headers, body };
  const response = await objects.fetch(shard, () => new Request(url, init));
  if (!response.ok) return response;
  await response.arrayBuffer();
  return undefined;
}

async function locate(planner: Planner, request: Request): Promise<Response> {
  const body = await readBody(request, MAX_LOCATE_BYTES);
  if (body === undefined) return refusal(413, `the body is longer than ${MAX_LOCATE_BYTES} bytes`);
  let commands: Uint8Array[][];
  try {
    const written = JSON.parse(new TextDecoder().decode(body)) as string[][];
    commands = written.map((words) => words.map((word) => fromLatin1(String(word))));
  } catch {
    return refusal(400, "the body is not a JSON array of commands");
  }
  const shardOf = (command: Uint8Array[]) => {
    try {
      return planner.shardOfTransaction([command]);
    } catch (error) {
      if (error instanceof RingletError) return error.message;
      throw error;
    }
  };
  return Response.json(commands.map(shardOf));
}
