/**
 * The request with which a member asks another to do its share of a search command. The request
 * (REQUEST_KIND.searchShare) and the result are encoded as MessagePack.
 */
import { Packr } from "msgpackr/pack";
import { RingletError } from "../../base/errors.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { IndexDefinition } from "../../search/definition.ts";
import type { ClientOptions } from "../commands/client-command.ts";
import type { TokenRange } from "./token-ranges.ts";

export interface ShareRequest {
  readonly client: ClientOptions;
  /** The receiver refuses a query if its own definition of the index differs. */
  readonly index: IndexDefinition;
  readonly ranges: readonly TokenRange[];
  /** If set, the receiver takes a survey first, and refuses the request if its LAG is higher. */
  readonly maxLag: number | undefined;
  readonly task: ShareTask;
}

export type ShareTask =
  | {
      readonly kind: "query";
      /** The name of an Operation, and its request. */
      readonly operation: string;
      readonly input: unknown;
      readonly timeoutMs: number | undefined;
    }
  | { readonly kind: "deleteDocuments" };

/** The code of an error whose message is the client's error reply. No other replica is tried. */
export const SEARCH_FAILED = "SEARCH_FAILED";

/** The part of a frame that is left for its header and encryption. */
const FRAME_MARGIN_BYTES = 1024;

export class ShareCodec {
  readonly #packr = new Packr({ useRecords: false, mapsAsObjects: true, copyBuffers: true });
  readonly #settings: Settings;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  /** Encodes a request or a result. Throws SEARCH_FAILED if it does not fit in a frame. */
  encode(message: unknown): Uint8Array {
    const encoded = this.#packr.pack(message);
    const maxBytes = this.#settings.get("maxFrameBytes");
    // Copy the result, because msgpackr reuses its buffer.
    if (encoded.length + FRAME_MARGIN_BYTES <= maxBytes) return new Uint8Array(encoded);
    throw new RingletError(
      SEARCH_FAILED,
      `ERR the query needs a message of ${encoded.length} bytes between members, and the limit is ${maxBytes} (max-frame). Ask for fewer documents or fields at a time`,
    );
  }

  decode(encoded: Uint8Array): unknown {
    return this.#packr.unpack(encoded);
  }
}
