/** Connects the watch over a member's clients to the state of its ring and its strict databases. */

import type { PauseDetector } from "../../base/pause-detector.ts";
import { beatOf } from "../../link/beat.ts";
import type { Member } from "../../ring/placement/member.ts";
import { isMajority } from "../../ring/quorum/levels.ts";
import type { Ring } from "../../ring/ring.ts";
import type { ClientState } from "../../server/client-state.ts";
import type { Dispatcher } from "../../server/dispatcher.ts";
import type { RespConnection } from "../resp/connection.ts";
import { ClientWatch } from "./client-watch.ts";
import { CutOffClients, type Majorities } from "./cut-off-clients.ts";
import { NetworkOutages } from "./network-outages.ts";

/** A ring member is cut off after this many ms in a minority. Strict databases have their own delay. */
const MINORITY_MS = 2000;

export interface MemberWatch {
  readonly clients: ClientWatch;
  readonly cutOff: CutOffClients;
  /** Must be called on each of the node's ticks. */
  tick(): void;
}

export function watchMember(
  ring: Ring,
  host: Dispatcher,
  connections: Iterable<RespConnection>,
  pauses: PauseDetector,
): MemberWatch {
  const { runtime, log, table } = host;
  const clients = new ClientWatch(runtime, pauses, outagesOf(ring, host));
  const majorities = new MemberMajorities(ring, host);
  const hasDelayed = (member: Member) => ring.responsiveness.hasDelayed(member);
  clients.isTroubled = () =>
    host.strict?.group.isStuck === true ||
    majorities.isInDoubt ||
    ring.topology.members.some(hasDelayed);
  host.onStrict(({ shards }) => shards?.map.onChange(() => clients.noteTrouble()));
  const cutOff = new CutOffClients({
    runtime,
    log,
    watch: clients,
    majorities,
    connections,
    isOperatorCommand: (name) => table.get(name)?.facts.flags.includes("admin") === true,
    isOfTool: (session) => host.clustering.ports.forwarded.has(session),
  });
  return {
    clients,
    cutOff,
    tick() {
      majorities.tick();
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

class MemberMajorities implements Majorities {
  readonly #ring: Ring;
  readonly #host: Dispatcher;
  /** The time from which this member has been in a minority of its datacenter, if it is in one. */
  #minoritySince: number | undefined;
  #isStrictCutOff = false;
  #isRingCutOff = false;

  constructor(ring: Ring, host: Dispatcher) {
    this.#ring = ring;
    this.#host = host;
  }

  get isInDoubt(): boolean {
    const { strict } = this.#host;
    const lacksLeader = strict !== undefined && !this.#isSpare && strict.group.leader === undefined;
    return lacksLeader || this.#minoritySince !== undefined;
  }

  get isCutOff(): boolean {
    return this.#isStrictCutOff || this.#isRingCutOff;
  }

  affects({ database, reads, levels }: ClientState): boolean {
    if (this.#host.strict?.covers(database)) return this.#isStrictCutOff && reads !== "here";
    return this.#isRingCutOff && (levels?.read !== "DC_ONE" || levels.write !== "DC_ONE");
  }

  tick(): void {
    const { runtime, strict, settings } = this.#host;
    const now = runtime.monotonic();
    this.#minoritySince = this.#isInMinority() ? (this.#minoritySince ?? now) : undefined;
    const isLasting = now - (this.#minoritySince ?? now) >= MINORITY_MS;
    this.#isRingCutOff = isLasting && settings.get("strictDatabases") !== "all";
    const isOut = strict !== undefined && strict.group.outageReason !== undefined;
    // A member whose own shard is down still forwards to the others, as well as any member can.
    this.#isStrictCutOff = isOut && (strict.shards === undefined || isLasting);
  }

  get #isSpare(): boolean {
    const map = this.#host.strict?.shards?.map;
    return map !== undefined && map.own === undefined;
  }

  /** Returns true if some keys lack a quorum here, and most other members may well have one. */
  #isInMinority(): boolean {
    const ring = this.#ring;
    const { self, members } = ring.topology;
    const answers = (member: Member) => ring.isUp(member) && !ring.responsiveness.isSilent(member);
    if (members.every(answers)) return false;
    const hasShards = this.#host.strict?.shards !== undefined;
    const near = members.filter(({ datacenter }) => hasShards || datacenter === self.datacenter);
    const isSmallerPart = near.filter(answers).length * 2 < near.length;
    if (hasShards) return isSmallerPart;
    const lacksQuorum = ({ local }: { readonly local: readonly Member[] }) =>
      !isMajority(local.filter(answers).length, local.length);
    return isSmallerPart ? ring.sets.some(lacksQuorum) : ring.sets.every(lacksQuorum);
  }
}
