/** Handles the HTTP requests and WebSocket upgrades that a Durable Object receives. */

import { CLIENT_PATH } from "./client-path.ts";
import type { MemberParts, Running } from "./object-node.ts";
import { opened } from "./socket.ts";

export async function answer(running: Running, request: Request): Promise<Response> {
  const { door, member, maxBodyBytes, share } = running;
  // Without a proxy, the client can forge this header, so no client is treated as local.
  const remoteAddress = `worker/${request.headers.get("cf-connecting-ip") ?? "unknown"}:0`;
  if (request.headers.get("upgrade")?.toLowerCase() !== "websocket") {
    if (Number(request.headers.get("content-length") ?? 0) > maxBodyBytes()) {
      const reason = `the body is longer than ${maxBodyBytes()} bytes`;
      return door.refuse({ status: 413, reason }, request.headers.get("origin"));
    }
    if (Number(request.headers.get("content-length") ?? 0) > share.clientBudget) {
      const reason = `the objects of this isolate have no memory left for the body: together they may take ${share.limitBytes} bytes (isolateMemoryBytes); nothing was run`;
      return door.refuse({ status: 503, reason }, request.headers.get("origin"));
    }
    return door.answer(request, { isLocal: false, remoteAddress, openPipe });
  }
  const isClient = new URL(request.url).pathname === CLIENT_PATH;
  const origin = request.headers.get("origin");
  const refusal = isClient ? door.refuseSocket(origin) : refuseMember(member, origin);
  if (refusal) return new Response(`${refusal}\n`, { status: 403 });
  const { 0: theirs, 1: ours } = new WebSocketPair();
  if (!isClient) member!.accept(opened(ours, remoteAddress));
  else if (running.hibernation?.acceptsSockets) running.hibernation.accept(ours, remoteAddress);
  else door.acceptSocket(opened(ours, remoteAddress));
  return new Response(null, { status: 101, webSocket: theirs } as ResponseInit);
}

/**
 * Workers do not cancel a ReadableStream when its client disconnects, but fail writes to this pipe.
 */
const openPipe = () => new IdentityTransformStream();

function refuseMember(member: MemberParts | undefined, origin: string | null): string | undefined {
  if (member === undefined) return `this is a standalone node: clients connect at ${CLIENT_PATH}`;
  return origin === null ? undefined : "only members connect here, not web pages";
}
