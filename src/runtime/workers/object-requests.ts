/** Handles the HTTP requests and WebSocket upgrades that a Durable Object receives. */

import { RingletError } from "../../base/errors.ts";
import { MIN_CLIENT_BYTES } from "../../base/shared-memory.ts";
import { CLIENT_PATH } from "./client-path.ts";
import type { MemberParts } from "./member-parts.ts";
import type { Running } from "./object-node.ts";
import { opened } from "./socket.ts";
import { answerWithBodyLimits } from "./stranger-limits.ts";

export async function answer(running: Running, request: Request): Promise<Response> {
  const { door, member, maxBodyBytes } = running;
  const remoteAddress = remoteAddressOf(request);
  if (request.headers.get("upgrade")?.toLowerCase() !== "websocket") {
    if (Number(request.headers.get("content-length") ?? 0) > maxBodyBytes()) {
      const reason = `the body is longer than ${maxBodyBytes()} bytes`;
      return door.refuse({ status: 413, reason }, request.headers.get("origin"));
    }
    return answerHttp(running, request, remoteAddress);
  }
  const isClient = new URL(request.url).pathname === CLIENT_PATH;
  const origin = request.headers.get("origin");
  const refusal = isClient ? door.refuseSocket(origin) : refuseMember(member, origin);
  if (refusal) return new Response(`${refusal}\n`, { status: 403 });
  const { 0: theirs, 1: ours } = new WebSocketPair();
  if (!isClient) member!.accept(opened(ours, remoteAddress));
  else if (running.hibernation?.acceptsSockets) running.hibernation.accept(ours, remoteAddress);
  else door.acceptSocket(running.storage.guard(opened(ours, remoteAddress)));
  return new Response(null, { status: 101, webSocket: theirs } as ResponseInit);
}

/** Without a proxy, the client can forge its address, so no client is treated as local. */
const remoteAddressOf = ({ headers }: Request): string =>
  `worker/${headers.get("cf-connecting-ip") ?? "unknown"}:0`;

/** Answers an HTTP request, and counts its body against the memory of the isolate. */
async function answerHttp(running: Running, request: Request, remoteAddress: string) {
  const { door, share, served } = running;
  let charged = 0;
  const chargeBody = (bytes: number) => {
    // A small body is always accepted, and does not count against the bodies of other requests.
    if (bytes <= MIN_CLIENT_BYTES) return;
    if (bytes + running.largeBodyBytes - charged > share.clientBudget) {
      throw new RingletError(
        "MEMORY_SHARED",
        `nothing was run: the objects of this isolate have no memory left for the body: together they may take ${share.limitBytes} bytes (isolateMemoryBytes)`,
      );
    }
    running.largeBodyBytes += bytes - charged;
    charged = bytes;
    share.makeRoom(running.largeBodyBytes);
  };
  try {
    const client = { isLocal: false, remoteAddress, openPipe, chargeBody };
    return await answerWithBodyLimits(door, request, client, served.node.runtime);
  } finally {
    running.largeBodyBytes -= charged;
  }
}

/**
 * Workers do not cancel a ReadableStream when its client disconnects, but fail writes to this pipe.
 */
const openPipe = () => new IdentityTransformStream();

function refuseMember(member: MemberParts | undefined, origin: string | null): string | undefined {
  if (member === undefined) return `this is a standalone node: clients connect at ${CLIENT_PATH}`;
  return origin === null ? undefined : "only members connect here, not web pages";
}
