/**
 * Starts the HTTP listeners for clients and for operators. This module is loaded only if one of
 * them is enabled.
 */
import type { Settings } from "../../../base/settings/settings.ts";
import type { Codec } from "../../../codec/codec.ts";
import { listenStats } from "../../../doors/admin-http/listen.ts";
import type { HttpHandler } from "../../../doors/admin-http/stats.ts";
import type { WebDoor } from "../../../doors/http-api/door.ts";
import { IdleClients } from "../../../doors/http-api/idle-clients.ts";
import { listenWeb } from "../../../doors/http-api/listen.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import type { Listener } from "../../../transport/stream.ts";
import type { ClientAdmission } from "../descriptors/admission.ts";
import type { ListenAddress } from "../node-options.ts";
import { statsTls } from "../tls/settings.ts";
import type { TlsOptions } from "../tls/tls.ts";
import { loadClientCodec } from "../wasm/client-codec.ts";
import { type HttpOptions, listenHttp, listenPlainHttp } from "./http.ts";
import { statsExtension } from "./listener-extension.ts";
import { OpenResponses } from "./open-responses.ts";
import type { KeepAlive } from "./tcp.ts";

export interface WebParts {
  readonly codec: Codec;
  readonly tls: TlsOptions | undefined;
  readonly keepAlive: KeepAlive;
  readonly admission: ClientAdmission;
}

/** Listens for HTTP and WebSocket clients. Rejects with ListenError or any error of listenWeb(). */
export function listenForWeb(
  served: ServedNode,
  address: ListenAddress,
  { codec, tls, keepAlive, admission }: WebParts,
): Promise<Listener> {
  const { settings } = served.node;
  const responses = new OpenResponses();
  served.addDoor(responses);
  const listen = (door: WebDoor) =>
    listenPlainHttp(address, door.respond.bind(door), {
      ...webOptions(door, settings, tls),
      keepAlive,
      responses,
      memory: served.memory,
      admission: { ...admission, protocol: tls === undefined ? "web" : undefined },
    });
  return listenWeb(served, listen, codec, new IdleClients(served));
}

/**
 * Serves the health, metrics and status endpoints. `tls` is the TLS configuration of the client
 * listeners. Rejects with SettingError or ListenError.
 */
export function listenForOperators(
  served: ServedNode,
  address: ListenAddress,
  tls: TlsOptions | undefined,
): Promise<Listener> {
  const { settings } = served.node;
  const secured = statsTls(settings, tls);
  const listen = (handler: HttpHandler) =>
    listenWithStatsSettings(address, handler, settings, secured, served.memory);
  return listenStats(served, listen, loadClientCodec);
}

/** Serves `handler` with the limits of the endpoints for operators. Rejects with ListenError. */
export function listenWithStatsSettings(
  address: ListenAddress,
  handler: HttpHandler,
  settings: Settings,
  tls: TlsOptions | undefined,
  memory?: HttpOptions["memory"],
): Promise<Listener> {
  return listenHttp(address, handler, {
    tls,
    memory,
    createExtension: tls === undefined ? statsExtension().create : undefined,
    nextRequestMs: nextRequestMs(settings),
    // Only the console's commands have a body.
    maxBodyBytes: settings.get("consoleData") ? settings.get("webMessageBytes") : 0,
  });
}

const nextRequestMs = (settings: Settings) => settings.get("httpKeepAliveSeconds") * 1000;

function webOptions(door: WebDoor, settings: Settings, tls: TlsOptions | undefined): HttpOptions {
  const maxBytes = settings.get("webMessageBytes");
  return {
    tls,
    maxBodyBytes: maxBytes,
    maxConnections: settings.get("maxClients"),
    nextRequestMs: nextRequestMs(settings),
    refuse: door.refuse.bind(door),
    sockets: {
      maxMessageBytes: maxBytes,
      refuse: door.refuseSocket.bind(door),
      accept: door.acceptSocket.bind(door),
      closed: door.closedSocket.bind(door),
    },
  };
}
