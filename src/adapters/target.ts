/** The nodes that an adapter can connect to, and how each kind is reached. */
import { RingletError } from "../base/errors.ts";
import { readOptions } from "../base/options/options.ts";
import { callable, text } from "../base/options/readers.ts";
import { SettingError } from "../base/settings/setting-error.ts";
import type { ServedNode } from "../doors/served-node.ts";
import { nodeDialer } from "../runtime/web/dial-node.ts";
import { httpBase, httpUrl, NO_ORIGIN, readUrl } from "../runtime/web/node-url.ts";
import { noWebSocket, type WebSocketClass } from "../runtime/web/web-socket.ts";
import { CLIENT_PATH } from "../runtime/workers/client-path.ts";
import type { WorkerResponse } from "../runtime/workers/platform.ts";
import { opened } from "../runtime/workers/socket.ts";
import { EMBEDDED_ADDRESS } from "../transport/embedded-address.ts";
import { memoryPipe } from "../transport/memory-pipe.ts";
import type { ByteStream } from "../transport/stream.ts";
import type { AdapterOptions, AdapterTarget, ObjectStub } from "./options.ts";

/** A way to reach one node. */
export interface Route {
  /** The node, if it runs in this process. */
  readonly embedded?: Embedded;
  /**
   * Opens a stream for RESP. Throws if trying again cannot help. The returned promise rejects if the
   * node is unreachable for now.
   */
  open(): ByteStream | Promise<ByteStream>;
  /** Sends a request to the HTTP API. `path` begins with a slash. */
  fetch(path: string, request: RequestInit): Promise<Response>;
}

/** A target and its options, after validation. */
export interface Target {
  readonly password: string | undefined;
  /** True for an embedded node or a promise of one. */
  readonly isEmbedded: boolean;
  /** Returns the route for a new connection or request. */
  route(): Route | Promise<Route>;
}

/**
 * The part of a node that adapters use. A bundler may give the node and the adapter separate copies
 * of this package, so nodes are recognized by their shape, never by their class.
 */
type Embedded = Pick<ServedNode, "acceptEmbedded" | "answerEmbedded" | "isDraining">;

/** Loads a WebSocket class for a runtime that has no global one. */
export type LoadWebSocket = () => Promise<WebSocketClass>;

export const READERS = { password: text, WebSocket: callable<WebSocketClass>() } as const;
export const NAMING = { alsoCalled: { requirepass: "password", token: "password" } } as const;

/** Validates the arguments of an adapter. Throws RingletError BAD_SETTING or BAD_URL. */
export function readTarget(
  target: AdapterTarget,
  options: AdapterOptions = {},
  loadWebSocket?: LoadWebSocket,
): Target {
  const { password, WebSocket } = readOptions(READERS, options, NAMING);
  if (typeof target === "string" || target instanceof URL) {
    const url = readUrl(String(target));
    const route = remoteRoute(url.withoutPassword, WebSocket, loadWebSocket);
    return { password: password ?? url.password, isEmbedded: false, route: () => route };
  }
  if (typeof target === "function") {
    return { password, isEmbedded: false, route: async () => routeTo(await target()) };
  }
  if (isPromise(target)) {
    return { password, isEmbedded: true, route: async () => routeTo(await target) };
  }
  const route = routeTo(target);
  return { password, isEmbedded: route.embedded !== undefined, route: () => route };
}

function isPromise(target: unknown): target is PromiseLike<unknown> {
  return typeof (target as Partial<PromiseLike<unknown>> | undefined)?.then === "function";
}

function routeTo(target: unknown): Route {
  const { served, fetch, idFromName } = (target ?? {}) as Record<string, unknown>;
  // Every property of a stub is a function, because it might be a remote method.
  if (typeof served === "object" && served !== null && "acceptEmbedded" in served) {
    return embeddedRoute(served as Embedded);
  }
  if (typeof fetch === "function") return objectRoute(target as ObjectStub);
  throw new SettingError(
    "target",
    typeof idFromName === "function"
      ? 'this is a Durable Object namespace: pass one of its objects, as in env.NAME.getByName("main")'
      : "expected a node from createNode() or openLocal(), a Durable Object stub, or the URL of a node's --web-listen address (ws://host:port). For an edge node or a client, pass the URL that it connects to",
  );
}

function embeddedRoute(embedded: Embedded): Route {
  return {
    embedded,
    open() {
      const [ours, theirs] = memoryPipe(EMBEDDED_ADDRESS);
      embedded.acceptEmbedded(theirs);
      return ours;
    },
    fetch: (path, request) => embedded.answerEmbedded(new Request(NO_ORIGIN + path, request)),
  };
}

function objectRoute(stub: ObjectStub): Route {
  const fetch: Route["fetch"] = (path, request) =>
    stub.fetch(new Request(NO_ORIGIN + path, request));
  return {
    fetch,
    async open() {
      const response = await fetch(CLIENT_PATH, { headers: { upgrade: "websocket" } });
      const { status, webSocket } = response as WorkerResponse;
      if (webSocket) return opened(webSocket, "object");
      throw new RingletError(
        "DIAL_FAILED",
        `the Durable Object refused the WebSocket (HTTP status ${status}): its class must come from nodeObject() or memberObject()`,
      );
    },
  };
}

function remoteRoute(
  url: URL,
  given: WebSocketClass | undefined,
  loadWebSocket: LoadWebSocket | undefined,
): Route {
  const socketUrl = url.href.replace(/^http/, "ws");
  const dial = nodeDialer();
  return {
    open() {
      const implementation = given ?? globalThis.WebSocket;
      if (implementation !== undefined) return dial(socketUrl, implementation);
      if (loadWebSocket === undefined) throw noWebSocket();
      return loadWebSocket().then((loaded) => dial(socketUrl, loaded));
    },
    fetch: (path, request) =>
      fetch(httpUrl(url, path), request).catch((cause: unknown) => {
        if (request.signal?.aborted) throw cause;
        throw new RingletError(
          "DIAL_FAILED",
          `no response from ${httpBase(url)}, which must be the node's --web-listen address; if the request arrived, its commands may have been run`,
          { cause },
        );
      }),
  };
}
