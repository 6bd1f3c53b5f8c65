/** Sets up proxy mode on Node.js. This module is loaded only if a node has a backend. */

import { BACKEND_LIMITS } from "../../backend/limits.ts";
import type { BackendOptions } from "../../backend/options.ts";
import type { Codec } from "../../codec/codec.ts";
import { serveFromBackend } from "../../doors/resp/proxy-mode.ts";
import type { ServedNodeParts } from "../../doors/served-node.ts";
import { proxyBackend } from "../../node-lifecycle/backend.ts";
import type { NodeParts } from "../../node-lifecycle/node.ts";
import { ContainedStream } from "../../store/kernel/contained-stream.ts";
import { dialBackend } from "./net/tcp-transport.ts";
import { loadRelays } from "./wasm/relays.ts";

export interface ProxyParts {
  readonly backend: NonNullable<NodeParts["backend"]>;
  readonly serve: NonNullable<ServedNodeParts["proxy"]>;
  /** The number of clients that may have their own connection to the backend. */
  readonly forwarded: number;
}

export function proxyParts(options: BackendOptions, codec: Codec): ProxyParts {
  const dial = dialBackend();
  return {
    backend: (node) =>
      proxyBackend({
        options,
        dial: async (address, timeoutMs) =>
          new ContainedStream(await dial(address, timeoutMs), node.traps),
        codec: { ...codec, ...loadRelays() },
      })(node),
    serve: serveFromBackend,
    forwarded: options.kind === "redis" ? BACKEND_LIMITS.maxOwnConnections : 0,
  };
}
