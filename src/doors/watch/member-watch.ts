/** Connects the watch over a member's clients to the state of its ring and its strict databases. */

import type { Member } from "../../cluster/placement/member.ts";
import { beatOf } from "../../link/beat.ts";
import type { Ring } from "../../ring/ring.ts";
import type { Dispatcher } from "../../server/dispatcher.ts";
import { type Served, watchRules } from "../node-health.ts";
import type { RespConnection } from "../resp/connection.ts";
import { ClientWatch } from "./client-watch.ts";
import { CutOffClients } from "./cut-off-clients.ts";
import { NetworkOutages } from "./network-outages.ts";

export interface MemberWatch {
  readonly clients: ClientWatch;
  readonly cutOff: CutOffClients;
  readonly connections: Iterable<RespConnection>;
  /** Must be called on each of the node's ticks. */
  tick(): void;
}

export function watchMember(served: Served, connections: Iterable<RespConnection>): MemberWatch {
  const { node, dispatcher: host } = served;
  const { runtime, log, table } = host;
  const [ring, health] = [node.ring!, watchRules(served)];
  const clients = new ClientWatch(runtime, node.pauses, outagesOf(ring, host));
  const mayLackMajority = () => {
    const { strict } = host;
    const isSpare = strict?.shards !== undefined && strict.shards.map.own === undefined;
    return (!!strict && !isSpare && strict.group.leader === undefined) || health.mayLackMajority;
  };
  const hasDelayed = (member: Member) => ring.responsiveness.hasDelayed(member);
  clients.isTroubled = () =>
    host.strict?.group.isStuck === true ||
    mayLackMajority() ||
    ring.topology.members.some(hasDelayed);
  host.onStrict(({ shards }) => shards?.map.onChange(() => clients.noteTrouble()));
  const cutOff = new CutOffClients({
    runtime,
    log,
    watch: clients,
    isInDoubt: () => mayLackMajority() || host.state.verdict?.isInDoubt === true,
    closesClients: () => health.closing("ring").length + health.closing("strict").length > 0,
    affects({ session: { database, reads, levels } }) {
      if (host.strict?.covers(database))
        return health.closing("strict").length > 0 && reads !== "here";
      const isWeakest = levels?.read === "DC_ONE" && levels.write === "DC_ONE";
      const isProbed = health.facts!.levels.write === "DC_ONE";
      return health
        .closing("ring")
        .some(({ closes }) => !isWeakest || (closes === "stalled" && isProbed));
    },
    connections,
    isOperatorCommand: (name) => table.get(name)?.facts.flags.includes("admin") === true,
    isOfTool: (session) => host.clustering.ports.forwarded.has(session),
  });
  return {
    clients,
    cutOff,
    connections,
    tick() {
      clients.tick();
      cutOff.tick();
    },
  };
}

function outagesOf(ring: Ring, { settings, facts }: Dispatcher): NetworkOutages {
  const beat = beatOf({
    linkTimeoutMs: settings.get("linkTimeoutMs"),
    pingIntervalMs: settings.get("pingIntervalMs"),
  });
  return new NetworkOutages({
    pingMs: beat.ms * beat.perPing,
    heardAt() {
      let latest = Number.NEGATIVE_INFINITY;
      for (const { heardAt = latest, session } of ring.peers)
        latest = Math.max(latest, heardAt, session?.keptAliveAt ?? latest);
      return latest;
    },
    isLinked: () => ring.peers.some(({ session }) => session !== undefined),
    hasHalfOpenConnections: async () => (await facts.hasHalfOpenConnections?.()) ?? true,
  });
}
