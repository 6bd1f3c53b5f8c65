// Types and helpers for defining an HTTP endpoint: its path, its methods and its handler.

import type { Backend } from "../../backend/backend.ts";
import type { Logger } from "../../base/logger.ts";
import type { MetricRegistry } from "../../base/metrics.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { RingView } from "../../cluster/report/view.ts";
import type { ClusterMap } from "../../gossip/cluster-map.ts";
import type { HealthMonitor } from "../../health/monitor.ts";
import type { LinkHub } from "../../link/hub.ts";
import type { NodeMap } from "../../node-lifecycle/node-map.ts";
import type { GrowthSurvey } from "../../ring/growth/growth-survey.ts";
import type { ServingState } from "../../server/serving-state.ts";
import type { Operators } from "./operators.ts";
import { text } from "./responses.ts";
import type { TimeoutFactor } from "./timeout-factor.ts";

/** The runtime's information about the sender of a request. */
export interface HttpClient {
  /** True if the request comes from this machine. */
  readonly isLocal: boolean;
  /** The sender's address, as "host:port". */
  readonly remoteAddress: string;
  /** The time since the first request on the same connection, in ms. Default: 0. */
  readonly connectionAgeMs?: number;
  /**
   * The raw path and query, if the runtime has them. A Request normalizes "." and ".." segments
   * away.
   */
  readonly target?: string;
  /**
   * Opens a pipe for a response body, whose writes fail after the client has disconnected. Runtimes
   * that do not reliably abort the request's signal pass it.
   */
  readonly openPipe?: () => TransformStream<Uint8Array, Uint8Array>;
  /**
   * Called with the size of the body so far, before that much of it is held in memory. Throws
   * RingletError if there is not enough memory. Runtimes that stream request bodies pass it.
   */
  readonly chargeBody?: (bytes: number) => void;
  /**
   * Passed by runtimes that buffer a response until the client reads it. They abort the request's
   * signal once the response has been sent.
   */
  readonly socket?: ResponseSocket | undefined;
}

export interface ResponseSocket {
  /** See ByteStream.quietSince. */
  readonly quietSince?: number | undefined;
  /** See ByteStream.writeProgress. */
  writeProgress(): number;
  /** Closes the connection, and discards the response. */
  destroy(): void;
}

/** Answers a request for /console/<name>. */
export type ConsoleHandler = (
  name: string,
  request: Request,
  client: HttpClient,
) => Promise<Response>;

/** The parts of the node that the HTTP endpoints report on and control. */
export interface StatsSource {
  /** Returns true if the node is shutting down and no longer accepts clients. */
  readonly isDraining: () => boolean;
  readonly metrics: MetricRegistry;
  /** Returns the INFO fields by section, as a JSON-serializable value. */
  readonly info: () => unknown;
  readonly settings: Settings;
  /** The node's ring. Undefined for a standalone node. */
  readonly ring: RingView | undefined;
  /** Undefined for a standalone node, and in proxy mode. */
  readonly growth?: Pick<GrowthSurvey, "report"> | undefined;
  /** The cluster-wide map. */
  readonly map: Pick<ClusterMap, "size" | "deletedKeys" | "entries" | "newest" | "delete">;
  /** The peers that share the map over gossip JSON. */
  readonly gossip?: Pick<NodeMap, "peers" | "refused"> | undefined;
  /** The links to the other members. Undefined for a standalone node. */
  readonly links?: Pick<LinkHub, "hold" | "release" | "reset"> | undefined;
  readonly health: HealthMonitor;
  /** The backend in proxy mode. Undefined if the node stores the data itself. */
  readonly backend?: Pick<Backend, "isUp" | "address" | "error"> | undefined;
  /** Asks the backend that holds all data whether it refuses commands, which updates `health`. */
  readonly checkBackend?: (() => Promise<unknown> | undefined) | undefined;
  readonly state: ServingState;
  readonly operators?: Operators;
  readonly timeoutFactor: TimeoutFactor;
  readonly log: Logger;
  readonly loadConsole?: (() => Promise<ConsoleHandler>) | undefined;
}

export interface Page {
  /** A segment in braces matches any single segment. */
  readonly path: string;
  readonly methods: readonly string[];
  /** The description on the index page, without a final period. */
  readonly about: string;
  /** Set if only ring members have the endpoint. Its handler must be wrapped in withRing(). */
  readonly needsRing?: true;
  /** Set if the response has stored data, which needs the node's password or token. */
  readonly hasData?: true;
  /** Set if the last segment in braces matches the rest of the path, exactly as it was sent. */
  readonly takesRest?: true;
  /** The handler. `words` holds the path segments after the first. */
  readonly answer: (
    source: StatsSource,
    words: readonly string[],
    request: Request,
    client: HttpClient,
  ) => Response | Promise<Response>;
}

/**
 * The methods of read-only endpoints, and of administrative ones. Dynomite's tools make changes
 * with GET.
 */
export const READ_METHODS: readonly string[] = ["GET", "HEAD"];
export const CHANGE_METHODS: readonly string[] = ["GET", "POST"];
/** A DELETE request counts as a change on every endpoint that accepts it. */
export const DELETE = "DELETE";

/** Returns true if a request with this method changes the node. */
export function isChange({ methods }: Page, method: string): boolean {
  return methods === CHANGE_METHODS || method === DELETE;
}

/** Wraps a handler that needs a ring, so that a standalone node responds with 404. */
export function withRing(
  answer: (ring: RingView, source: StatsSource, words: readonly string[]) => Response,
): Page["answer"] {
  return (source, words) =>
    source.ring === undefined
      ? text(404, "This node is not a member of a ring: start it with --tokens.\n")
      : answer(source.ring, source, words);
}
