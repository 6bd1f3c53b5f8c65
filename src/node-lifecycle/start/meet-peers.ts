/**
 * Determines the topology of a node with `--peers` that has no stored membership. The node joins
 * the cluster that runs at the listed addresses, or founds one with the other listed nodes.
 */
import { type Advice, flagName } from "../../base/advice.ts";
import { capitalised } from "../../base/capitalised.ts";
import { RingletError } from "../../base/errors.ts";
import type { HostPort } from "../../base/host-port.ts";
import { Settings } from "../../base/settings/settings.ts";
import { sleep } from "../../base/sleep.ts";
import type { TopologyDocument } from "../../cluster/membership/document.ts";
import {
  foundingTopology,
  racksPerDatacenter,
  type Verdict,
  verdictOn,
} from "../../cluster/membership/founding.ts";
import { isRefusedForNow, type Joined } from "../../cluster/membership/joiner.ts";
import { PeerSurvey, type Sighting } from "../../cluster/membership/peer-survey.ts";
import {
  keepSharedSettings,
  keepTopology,
  type PersistedTopology,
} from "../../cluster/membership/persisted.ts";
import type { SharedSettings } from "../../cluster/membership/shared-settings.ts";
import type { ClusterOptions } from "../../cluster/placement/cluster-options.ts";
import {
  layoutWarnings,
  misplacedIn,
  placeToJoin,
  rackOfMachine,
} from "../../cluster/placement/peer-layout.ts";
import {
  findAt,
  type ListedPeer,
  nameOf,
  namesOf,
  type PeerList,
  readPeerList,
} from "../../cluster/placement/peer-list.ts";
import type { HelloFacts } from "../../link/link.ts";
import type { Ring } from "../../ring/ring.ts";
import { AREA, type Persistence } from "../../store/persistence.ts";
import { strictNameOf } from "../../store/strict-setting.ts";
import type { MeetClusterParts, PendingFounding } from "./meet-parts.ts";
import { type ClusterMode, modeOf, modeQuestion, ownStrict, strictIn } from "./new-cluster.ts";

/** The settings of a cluster that was founded with `--peers`, unless the user sets them. */
export const QUORUM_LEVELS: SharedSettings = {
  readConsistency: "dc_quorum",
  writeConsistency: "dc_quorum",
};

/** Returns the default settings of a cluster. A single machine has one replica, and no quorums. */
export const defaultsOf = ({ machine }: ClusterOptions): SharedSettings =>
  machine?.isAlone === true ? {} : QUORUM_LEVELS;

/** Returns the settings that a founder stores. */
const foundersSettings = (options: ClusterOptions, mode: ClusterMode): SharedSettings => ({
  ...defaultsOf(options),
  strictDatabases: mode.strict,
  ...(mode.hasShards && { strictShards: true }),
});

/** How long the start waits for the first answer of every listed node, in ms. */
const SURVEY_MS = 2500;
/** The interval at which the survey is evaluated, in ms. */
const CHECK_MS = 25;
/** The delay before the first log message about missing nodes, and between later ones, in ms. */
const FIRST_REPORT_MS = 2000;
const REPORT_MS = 30_000;
/** The delay between attempts to join while a member is down, in ms. */
const RETRY_MS = 1000;
/** How long a node that would have to ask for the mode looks for a running member, in ms. */
const MODE_WAIT_MS = 5000;

export interface MetPeers extends Joined {
  /** Set if the topology is provisional. */
  readonly founding?: Founding;
}

type Join = (options: ClusterOptions, through: readonly HostPort[]) => Promise<Joined>;

/** Logs how `--peers` differs from the membership that the node uses instead. */
export function compareWithList(
  options: ClusterOptions,
  document: TopologyDocument,
  { log, runtime: { advice } }: Pick<MeetClusterParts, "log" | "runtime">,
) {
  const { machines, ...list } = readPeerList(options, advice);
  const { peers } = machines ?? list;
  // Member 0 reports for its machine. Other machines may run another number of members.
  if (machines && (options.machine!.isAlone || !findAt(peers, options.advertise!))) return;
  const isListed = (address: HostPort) =>
    machines ? peers.some((peer) => peer.address.host === address.host) : findAt(peers, address);
  const added = peers.filter(({ address }) => findAt(document.members, address) === undefined);
  const omitted = document.members.filter(({ address }) => !isListed(address));
  if (added.length > 0) {
    log.info(
      `${flagName(advice, "--peers")} lists nodes that are not members. Each of them joins when it starts.`,
      {
        nodes: namesOf(added),
      },
    );
  }
  if (omitted.length > 0) {
    log.warn(
      `${flagName(advice, "--peers")} omits members of the cluster. The stored membership applies: add them to ${flagName(advice, "--peers")}, or remove them with ringlet leave or ringlet member remove.`,
      { members: namesOf(omitted) },
    );
  }
  const [misplaced] = misplacedIn(list, document.members, advice);
  if (misplaced !== undefined) {
    log.warn(
      `${misplaced}. The stored membership applies: correct ${flagName(advice, "--peers")}. To move a member, remove it with ringlet leave, and start ${advice?.emptyNode ?? "it with an empty data directory"}.`,
    );
  }
  const racks = racksPerDatacenter(document).find((count) => count !== options.replicas);
  if (added.length > 0 || options.replicas === undefined || racks === undefined) return;
  const isGrowing = options.replicas === document.replicas && racks < options.replicas;
  if (!isGrowing) {
    log.warn(
      `The cluster has ${racks} replicas, and ${flagName(advice, "--replicas")} ${options.replicas} does not change that. Add or remove a rack instead.`,
    );
  }
}

/**
 * Resolves to the node's topology and default settings. If listed nodes are missing, the topology
 * is provisional, and `founding` waits for them. Rejects with RingletError PEERS_DIFFER,
 * DUPLICATE_PEER, PEER_REFUSED, MODE_NEEDED or CANNOT_JOIN.
 */
export async function meetPeers(parts: MeetClusterParts, join: Join): Promise<MetPeers> {
  const { options, persistence, runtime, log } = parts;
  const { advice } = runtime;
  const list = readPeerList(options, advice);
  const others = othersIn(topologyFor(parts, modeOf(parts)));
  const askAt = runtime.monotonic() + MODE_WAIT_MS;
  // An earlier start with a provisional topology may have stored its address under another's ID.
  if (persistence !== undefined) await forgetAddresses(persistence);
  const self = findAt(list.peers, options.advertise!)!;
  let waitedFor = "";
  let hasSeenCluster = false;
  for (;;) {
    const sightings = await surveyOnce(parts, others);
    const mode = modeOf(parts, sightings);
    const topology = topologyFor(parts, mode);
    const verdict = verdictFor(mode, topology, sightings, advice);
    if (verdict.kind === "conflict") throw new RingletError(verdict.code, verdict.reason);
    hasSeenCluster ||= verdict.kind === "join";
    // A node that has seen a running cluster never founds another.
    if (verdict.kind !== "join" && !hasSeenCluster) {
      const question = mode.isAdopted ? undefined : modeQuestion(parts, list, advice);
      if (question === undefined) {
        for (const warning of layoutWarnings(list, advice)) log.warn(warning);
        const founded = { topology, settings: foundersSettings(options, mode) };
        if (verdict.kind === "found") return founded;
        return { ...founded, founding: new Founding(parts, mode, topology, verdict.reason) };
      }
      // The missing nodes may be members that are about to start.
      if (verdict.kind === "found" || runtime.monotonic() >= askAt) {
        throw new RingletError("MODE_NEEDED", question);
      }
    }
    if (verdict.kind === "join" && mayJoin(list, self, verdict.document)) {
      const place = verdict.document
        ? placeToJoin(list, self, verdict.document.members, advice)
        : self.datacenter !== undefined && { datacenter: self.datacenter };
      try {
        const joined = await join({ ...options, ...place }, verdict.through);
        compareWithList(options, joined.topology.document, parts);
        return joined;
      } catch (error) {
        if (!isRefusedForNow(error)) throw error;
        if (error.message !== waitedFor) {
          log.warn("Waiting to join the cluster.", { reason: error.message });
        }
        waitedFor = error.message;
      }
    }
    await parts.onWait?.(waitedFor || "the cluster cannot admit it yet");
    await sleep(runtime, RETRY_MS);
    parts.peersStart?.signal.throwIfAborted();
  }
}

/** Returns version 0 of the topology that the node's list describes in a mode. */
function topologyFor({ options, runtime }: MeetClusterParts, { hash, replicas }: ClusterMode) {
  const list = readPeerList(options, runtime.advice);
  const founders = { ...options, hash, ...(replicas !== undefined && { replicas }) };
  return foundingTopology(founders, list, options.advertise!, runtime.advice);
}

/** Like verdictOn(), but does not let a node enter a running cluster that would refuse its mode. */
function verdictFor(
  { strict }: ClusterMode,
  { document }: PersistedTopology,
  sightings: readonly Sighting[],
  advice: Advice | undefined,
): Verdict {
  const members = sightings.flatMap(({ hello, address }) =>
    hello === undefined || hello.state.isFounding === true ? [] : { hello, address },
  );
  const differs = (hello: HelloFacts) => strictNameOf(strictIn(hello)) !== strictNameOf(strict);
  const other = members.find(({ hello }) => differs(hello));
  // A founder without a mode of its own restarts as soon as it hears of the mode of this node.
  const agreeing = sightings.map((one) =>
    one.hello?.state.isModeOpen === true && differs(one.hello)
      ? { address: one.address, failure: "it is changing its mode" }
      : one,
  );
  const verdict = verdictOn(document, agreeing, advice);
  if (other === undefined || verdict.kind !== "found") return verdict;
  const flag = flagName(advice, "--strict");
  return {
    kind: "conflict",
    code: "PEERS_DIFFER",
    reason: `${nameOf(other)} belongs to a running cluster with ${flag} ${strictIn(other.hello) || "no"}, and this node has ${flag} ${strict || "no"}: all members need the same. This node has not joined. Remove ${flag}, and the node takes the mode of the cluster`,
  };
}

/**
 * Returns false while a member must wait for member 0 of its machine, which chooses the rack for
 * all of them. Throws RingletError CANNOT_JOIN if that rack cannot be learned.
 */
function mayJoin(list: PeerList, self: ListedPeer, document: TopologyDocument | undefined) {
  if (self.machine === undefined || nameOf(self) === nameOf(self.machine)) return true;
  if (document !== undefined) return rackOfMachine(list, self, document.members) !== undefined;
  throw new RingletError(
    "CANNOT_JOIN",
    "the cluster is too large for new members to find their rack with --peers: use --join instead",
  );
}

/** Deletes the addresses of other members that gossip has stored. */
export function forgetAddresses(persistence: Persistence): Promise<void> {
  const [from, to] = [Uint8Array.of(AREA.members), Uint8Array.of(AREA.memberSums + 1)];
  return persistence.write([{ kind: "clear", from, to }], false);
}

/** Waits for the other listed nodes while this node runs with a provisional topology. */
export class Founding implements PendingFounding {
  /** The reason why the cluster has not formed. Undefined once it has. */
  waitsFor: string | undefined;
  /** True if the node takes the mode of any other node that has one. */
  readonly isModeOpen: boolean;
  readonly #parts: MeetClusterParts;
  readonly #mode: ClusterMode;
  readonly #topology: PersistedTopology;

  constructor(
    parts: MeetClusterParts,
    mode: ClusterMode,
    topology: PersistedTopology,
    waitsFor: string,
  ) {
    this.isModeOpen = ownStrict(parts) === undefined;
    this.#parts = parts;
    this.#mode = mode;
    this.#topology = topology;
    this.waitsFor = waitsFor;
  }

  async complete(ring: Ring): Promise<"found" | "join" | undefined> {
    const { log, persistence } = this.#parts;
    const outcome = await this.#watch(ring);
    if (outcome !== "found") return outcome;
    if (persistence !== undefined) {
      await keepSharedSettings(persistence, foundersSettings(this.#parts.options, this.#mode));
      // A member may have connected and sent a newer version, which the keeper has stored.
      if (ring.keeper.version === 0) await keepTopology(persistence, this.#topology);
    }
    this.waitsFor = undefined;
    log.info("The cluster has formed.", { members: namesOf(ring.topology.members) });
    const others = ring.topology.members.filter((member) => member !== ring.topology.self);
    ring.hub.setPeers(others.map(({ index, address }) => ({ link: index, address })));
    // The surveys of other nodes reconnect, and learn from the new hello that the cluster exists.
    for (const session of ring.hub.sessions()) {
      if (ring.keeper.messenger.isVisitor(session)) session.close("the cluster has formed");
    }
    return outcome;
  }

  async #watch(ring: Ring): Promise<"found" | "join" | undefined> {
    const { runtime, log } = this.#parts;
    const survey = surveyOf(this.#parts, othersIn(this.#topology));
    // This node serves as soon as a member links with it, which may stop before the survey reaches
    // it. So the hello of a link counts too, even after the link has closed.
    const linked = new Map<number, Sighting>();
    const noteLinks = () => {
      for (const { member, session } of ring.peers) {
        if (session) linked.set(member.index, { address: member.address, hello: session.peer });
      }
    };
    noteLinks();
    const stopNoting = ring.onMembers(noteLinks);
    const judge = (sightings: readonly Sighting[]) =>
      verdictFor(this.#mode, this.#topology, sightings, runtime.advice);
    let reportAt = runtime.monotonic() + FIRST_REPORT_MS;
    let lastConflict = "";
    try {
      while (!ring.isClosed) {
        const { sightings } = survey;
        if (this.#isOutdated(sightings)) return "join";
        const verdict = judge(sightings);
        if (verdict.kind === "found" || verdict.kind === "join") return verdict.kind;
        if (judge([...sightings, ...linked.values()]).kind === "found") return "found";
        this.waitsFor = verdict.reason;
        const isNewConflict = verdict.kind === "conflict" && verdict.reason !== lastConflict;
        if (isNewConflict || runtime.monotonic() >= reportAt) {
          log[verdict.kind === "wait" ? "warn" : "error"](`${capitalised(verdict.reason)}.`);
          reportAt = runtime.monotonic() + REPORT_MS;
        }
        if (isNewConflict) lastConflict = verdict.reason;
        await sleep(runtime, CHECK_MS);
      }
      return undefined;
    } finally {
      stopNoting();
      await survey.close();
    }
  }

  /** Returns true if the other nodes call for another mode than the one that this node runs in. */
  #isOutdated(sightings: readonly Sighting[]): boolean {
    const mode = modeOf(this.#parts, sightings);
    const compared = ["strict", "hasShards", "hash"] as const;
    if (compared.every((name) => mode[name] === this.#mode[name])) return false;
    // A node that has decided the mode may be among the missing ones.
    return mode.isAdopted || sightings.every(({ hello }) => hello !== undefined);
  }
}

/** Resolves when the node at every address has answered or failed, or after SURVEY_MS. */
export async function surveyOnce(
  parts: MeetClusterParts,
  addresses: readonly HostPort[],
): Promise<Sighting[]> {
  const { runtime } = parts;
  const survey = surveyOf(parts, addresses);
  try {
    // Checks are counted instead of the time, so that a stall of this process is not taken for silence.
    for (let left = SURVEY_MS / CHECK_MS; left > 0 && !survey.hasTriedAll; left--) {
      await sleep(runtime, CHECK_MS);
    }
    return survey.sightings;
  } finally {
    await survey.close();
  }
}

function surveyOf(
  { options, runtime, transport, codec, crypto, given }: MeetClusterParts,
  addresses: readonly HostPort[],
): PeerSurvey {
  const { security, secret = security?.key.secret } = options;
  const requireEncryption = new Settings(given).get("requireEncryption");
  return new PeerSurvey(
    {
      runtime,
      transport,
      codec,
      crypto,
      requireEncryption,
      previousSecret: options.previousSecret,
      ...(secret && { secret }),
    },
    addresses,
  );
}

const othersIn = ({ document, self }: PersistedTopology): HostPort[] =>
  document.members.flatMap(({ index, address }) => (index === self ? [] : address));
