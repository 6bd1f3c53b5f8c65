/**
 * Watches the other nodes of a `--peers` list. The survey holds a visitor's session with each node
 * that runs, and reads from its authenticated hello which cluster it belongs to.
 */
import { toHex } from "../../base/hex.ts";
import type { HostPort } from "../../base/host-port.ts";
import { SILENT } from "../../base/logger.ts";
import { LinkHub } from "../../link/hub.ts";
import type { LinkHubOptions } from "../../link/hub-options.ts";
import type { HelloFacts } from "../../link/link.ts";
import { LinkRequests } from "../../link/requests.ts";
import { readDocument } from "./document.ts";
import { VisitorFrames } from "./visitors.ts";

export type SurveyParts = Pick<
  LinkHubOptions,
  "runtime" | "transport" | "codec" | "crypto" | "secret" | "previousSecret" | "requireEncryption"
>;

/** What is known about one listed node. */
export interface Sighting {
  readonly address: HostPort;
  /** The node's hello, while the session is open. */
  readonly hello?: HelloFacts | undefined;
  /** The reason why there is no session. Undefined until the first attempt has failed. */
  readonly failure?: string | undefined;
  /** True if the last handshake was refused, for example because the secrets differ. */
  readonly isRefused?: boolean | undefined;
}

/** Returns the member ID in a hello, unless the sender is no member of the cluster with `origin`. */
export function memberIn({ state }: HelloFacts, origin: string): unknown {
  // The document of a large cluster does not fit into a hello, so its origin is unknown.
  const isOfCluster =
    "documentVersion" in state ||
    (readDocument(state.document)?.origin ?? state.topology) === origin;
  return isOfCluster && state.isFounding !== true ? state.member : undefined;
}

const LIMITS = { reconnectMinMs: 10, reconnectMaxMs: 500 };

export class PeerSurvey {
  readonly #hubs: readonly { readonly address: HostPort; readonly hub: LinkHub }[];

  /** Starts to dial the addresses, and dials again whenever a session ends. */
  constructor(parts: SurveyParts, addresses: readonly HostPort[]) {
    this.#hubs = addresses.map((address) => ({ address, hub: visitorHub(parts, address) }));
    for (const { hub } of this.#hubs) hub.start();
  }

  get sightings(): Sighting[] {
    return this.#hubs.map(({ address, hub }) => {
      const { session, failure } = hub.describe()[0]!;
      const { refusals, refusalsByPeers } = hub.counters;
      const codes = Object.keys({ ...refusals, ...refusalsByPeers });
      const isRefused = codes.some((code) => code !== "DUPLICATE" && failure?.includes(code));
      return { address, hello: session?.peer, failure, isRefused };
    });
  }

  /** True once every node has answered or failed. */
  get hasTriedAll(): boolean {
    return this.#hubs.every(({ hub }) => hub.hasTriedAll);
  }

  async close(): Promise<void> {
    await Promise.all(this.#hubs.map(({ hub }) => hub.close()));
  }
}

function visitorHub(parts: SurveyParts, address: HostPort): LinkHub {
  const { runtime } = parts;
  const frames = new VisitorFrames(new LinkRequests(runtime));
  const visitor = toHex(runtime.randomBytes(4));
  // The other node sends its hello first, so the visitor can repeat the cluster name in its own.
  let cluster = "";
  return new LinkHub({
    ...parts,
    self: 0,
    peers: [{ link: 1, address }],
    log: SILENT,
    limits: LIMITS,
    events: {
      facts: () => ({
        cluster,
        datacenter: "",
        rack: "",
        tokens: [],
        epoch: visitor,
        now: runtime.now(),
        state: { visitor },
      }),
      admit: (facts) => {
        cluster = facts.cluster;
        return { link: 1 };
      },
      opened() {},
      received: (session, bytes) => frames.received(session, bytes),
      closed() {},
    },
  });
}
