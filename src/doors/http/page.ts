// A page of the HTTP door: where it is, who may ask for it, and what it is made of.

import type { Logger } from "../../base/logger.ts";
import type { MetricRegistry } from "../../base/metrics.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { GroupView } from "../../engine/group-view.ts";
import type { DescribedGroup } from "../../group/described-group.ts";
import type { Groups } from "../../group/groups.ts";
import type { LinkHub } from "../../link/hub.ts";
import type { ClusterMap } from "../../members/cluster-map.ts";
import type { NodeMap } from "../../node/node-map.ts";
import type { RingView } from "../../ring/report/view.ts";
import type { ServingState } from "../../server/serving-state.ts";
import type { Backend } from "../../store/backend/backend.ts";
import { text } from "./responses.ts";
import type { TimeoutFactor } from "./timeout-factor.ts";

/** What the door tells of, and changes. */
export interface StatsSource {
  /** Whether the node takes no more clients because it is closing. */
  readonly isDraining: () => boolean;
  readonly metrics: MetricRegistry;
  /** The facts that INFO tells, by section, in a form that JSON can hold. */
  readonly info: () => unknown;
  readonly settings: Settings;
  /** The ring that the node is a member of; undefined: it is alone. */
  readonly ring: RingView | undefined;
  /** The cluster-wide map. */
  readonly map: Pick<ClusterMap, "size" | "deletedKeys" | "entries" | "newest" | "delete">;
  /** Programs that share it by gossip JSON. */
  readonly gossip?: Pick<NodeMap, "peers" | "refused"> | undefined;
  /** The links to the other members; undefined for a node that is alone. */
  readonly links?: Pick<LinkHub, "hold" | "release" | "reset"> | undefined;
  readonly groups?: Pick<Groups, "all"> | undefined;
  /** Who agrees on strict databases; undefined: there are none. */
  readonly strict?: Pick<GroupView, "isReady" | "unavailableReason"> | undefined;
  /** The same for people; undefined: there are none. */
  readonly strictView?: (() => DescribedGroup | undefined) | undefined;
  /** The server that keeps the data; undefined: the node does. */
  readonly backend?: Pick<Backend, "isUp" | "address" | "error"> | undefined;
  /** Asks the server that has all the data why it refuses commands; undefined: it does not, or there is none. */
  readonly askServer?: (() => Promise<string | undefined>) | undefined;
  readonly state: ServingState;
  readonly timeoutFactor: TimeoutFactor;
  readonly log: Logger;
}

export interface Page {
  /** A part in braces stands for any one word. */
  readonly path: string;
  readonly methods: readonly string[];
  /** What it tells or does, for the index: a sentence without its end. */
  readonly about: string;
  /** Only members of a ring have it: its answer is of ofRing(). */
  readonly isOfRing?: true;
  /** The last part in braces stands for all that follows, as it was sent. */
  readonly takesRest?: true;
  /** `words`: what the path has in the place of each part in braces, and behind the first part. */
  readonly answer: (
    source: StatsSource,
    words: readonly string[],
    method: string,
  ) => Response | Promise<Response>;
}

/** Methods of a page that tells, and of one that changes the node; Dynomite tools change by GET. */
export const TELL: readonly string[] = ["GET", "HEAD"];
export const CHANGE: readonly string[] = ["GET", "POST"];
/** It changes the node on every page that has it. */
export const DELETE = "DELETE";

/** Whether a request with this method changes the node. */
export function isChange({ methods }: Page, method: string): boolean {
  return methods === CHANGE || method === DELETE;
}

/** What a page of a ring answers on a node that is alone. */
export function ofRing(
  answer: (ring: RingView, source: StatsSource, words: readonly string[]) => Response,
): Page["answer"] {
  return (source, words) =>
    source.ring === undefined
      ? text(404, "This node is not a member of a ring: start it with --tokens.\n")
      : answer(source.ring, source, words);
}
