/**
 * Collects what a node knows about itself, for the tests of the health rules. A fact that is a text
 * is only shown, or tested for presence. A fact that is costly to compute is a function.
 */

import { RequestQuorums } from "../cluster/report/request-quorums.ts";
import { isDiskOutdone } from "../cluster/report/tolerance.ts";
import type { RingView } from "../cluster/report/view.ts";
import type { RingletNode } from "../node-lifecycle/node.ts";
import type { Ring } from "../ring/ring.ts";
import { USERS_PENDING } from "../server/access.ts";
import { defaultLevels } from "../server/default-levels.ts";
import type { Dispatcher } from "../server/dispatcher.ts";
import { type Evidence, reachOf } from "./reach.ts";

export type HealthFacts = ReturnType<typeof factsOf>;

interface FactSource {
  readonly node: RingletNode;
  readonly dispatcher: Dispatcher;
  readonly ring: RingView | undefined;
  readonly isDraining: boolean;
}

export function factsOf({ node, dispatcher, ring: view, isDraining }: FactSource) {
  const { ring, backend, settings, groups } = node;
  const { state, access, strict } = dispatcher;
  const hasShards = strict?.shards !== undefined;
  const hasRingDatabases = view !== undefined && settings.get("strictDatabases") !== "all";
  return {
    isDraining,
    hasShards,
    hasRingDatabases,
    levels: defaultLevels(settings),
    readiness: ring?.readiness,
    isRemoved: ring?.keeper.isOut,
    isFenced: ring?.isFenced,
    backendOutage:
      backend?.isUp === false &&
      `the server at ${backend.address} does not answer (${backend.error.message})`,
    backendRefusal: backend?.refusal && `the backend refuses commands: ${backend.refusal}`,
    /** Like `backendRefusal`, for the backend of one member among several. */
    trouble: ring && troubleOf(ring),
    operatorRefusal: state.name !== "normal" && state.refusal(false),
    pendingUsers: access.isPending && USERS_PENDING,
    outdoneDisk: view?.writeRefusal !== undefined && isDiskOutdone(view) && view.writeRefusal,
    reach: (evidence: Evidence) => ring && reachOf(ring, evidence, hasShards),
    /** Returns true if the requests of clients get their quorum in no range. */
    lacksEveryQuorum: (countsRemote: boolean) =>
      hasRingDatabases &&
      new RequestQuorums(view.placement, view.members()).lacksEveryQuorum(countsRemote),
    strictDelay:
      strict?.group.isReady === false &&
      (strict.group.unavailableReason ?? "the node is copying their state"),
    hasStrictOutage: strict?.group.outageReason !== undefined,
    loading: state.loading?.reason,
    /** A Raft group in which the node is about to regain its vote, for which it needs a majority. */
    groupWithoutVote: [...(groups?.all ?? [])].find(
      ([, { status }]) => status?.role === "returns" && status.votes.present >= status.votes.needed,
    )?.[0],
    probes: state.verdict,
  };
}

/** A backend is outdone if another member can reach a backend that accepts all commands. */
function troubleOf(ring: Ring) {
  if (ring.serverTrouble === undefined) return undefined;
  const { says, answersReads } = ring.serverTrouble;
  const isOutdone = ring.peers.some(({ member, session }) => session && !ring.troubleOf(member));
  const others = isOutdone
    ? "other members keep serving, and this backend catches up when it recovers"
    : "the backends of all other reachable members refuse commands too";
  const text = `the backend reports: ${says.replace(/\.$/, "")}; ${others}`;
  return { answersReads, isOutdone, text };
}
