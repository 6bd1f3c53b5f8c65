/** Sets up proxy mode on Node.js. This module is loaded only if a node has a backend. */
import type { Codec } from "../../codec/codec.ts";
import { serveFromBehind } from "../../doors/resp/proxy-mode.ts";
import type { ServedNodeParts } from "../../doors/served-node.ts";
import { serverBehind } from "../../node/backend.ts";
import type { NodeParts } from "../../node/node.ts";
import type { BackendOptions } from "../../store/backend-options.ts";
import { ContainedStream } from "../../store/kernel/contained-stream.ts";
import { loadRelays } from "./relays.ts";
import { dialBackend } from "./tcp-transport.ts";

export interface BehindParts {
  readonly backend: NonNullable<NodeParts["backend"]>;
  readonly serve: NonNullable<ServedNodeParts["behind"]>;
}

export function partsBehind(options: BackendOptions, codec: Codec): BehindParts {
  const dial = dialBackend();
  return {
    backend: (node) =>
      serverBehind({
        options,
        dial: async (address, timeoutMs) =>
          new ContainedStream(await dial(address, timeoutMs), node.traps),
        codec: { ...codec, ...loadRelays() },
      })(node),
    serve: serveFromBehind,
  };
}
