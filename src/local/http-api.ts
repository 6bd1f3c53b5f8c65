/** Serves the HTTP API of a local database to upstashRequester(), over RESP connections. */
import { SILENT } from "../base/logger.ts";
import { Settings } from "../base/settings/settings.ts";
import { limitsOf } from "../client/request-limits.ts";
import { WebDoor } from "../doors/http-api/door.ts";
import { EMBEDDED_ADDRESS } from "../transport/embedded-address.ts";
import type { ByteStream } from "../transport/stream.ts";
import type { ClientParts } from "./node-access.ts";

/** Returns a function that answers requests. `connect` connects a client to the node. */
export function httpApi(
  { runtime, codec }: ClientParts,
  connect: (client: ByteStream) => void,
): (request: Request) => Promise<Response> {
  const settings = new Settings({ outputLimitBytes: 0 });
  const door = new WebDoor({
    runtime,
    codec,
    settings,
    log: SILENT,
    limits: limitsOf(settings, false),
    maxBodyBytes: Infinity,
    isOpen: () => true,
    hasUsers: () => false,
    accept(client) {
      connect(client);
      return { session: { isRestricted: false } };
    },
  });
  return (request) => door.answer(request, { isLocal: true, remoteAddress: EMBEDDED_ADDRESS });
}
