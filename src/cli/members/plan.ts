// Derives the ports, directory and options of each member from the options of the server.

import { randomBytes, randomInt } from "node:crypto";
import { createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { formatHostPort, type HostPort, LOCAL_HOST } from "../../base/host-port.ts";
import { SILENT } from "../../base/logger.ts";
import { checkAnswerAs, sentinelPortOf } from "../../base/settings/answer-as.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import { Settings } from "../../base/settings/settings.ts";
import { canonicalStrict } from "../../base/settings/strict-value.ts";
import type { ClusterOptions, MachineOptions } from "../../cluster/placement/cluster-options.ts";
import { memberPeerAddress, readPeerList } from "../../cluster/placement/peer-list.ts";
import {
  type BindHost,
  type ClientPort,
  clientListenersOf,
  type ListenerChoice,
} from "../../conf/client-listeners.ts";
import { readAdvertised } from "../../doors/advertised.ts";
import type { IncompleteCluster } from "../../runtime/node/cluster/complete-cluster.ts";
import { openPorts } from "../../runtime/node/net/client-ports.ts";
import { ListenError } from "../../runtime/node/net/listen-error.ts";
import { listenOn } from "../../runtime/node/net/tcp.ts";
import { CannotServeError } from "../refusals.ts";
import type { NodeServeOptions, ServeOptions } from "../serve/serve-options.ts";
import type { Position } from "./calls.ts";

/** The distance from the client port to the members' own client ports. */
const CLIENT_OFFSET = 100;
/** On a single machine, the distance from the members' client ports to their peer ports. */
const ALONE_PEER_OFFSET = 100;
/** If any free port will do, the distance from the members' client ports to their Sentinel ports. */
const ANY_SENTINEL_OFFSET = 200;
/** The ports that are tried if any free port will do. Linux assigns lower ones to clients. */
const ANY_PORTS = [61_000, 65_000] as const;
const ANY_PORT_ATTEMPTS = 50;
/** How long a port may stay in use, in ms. The members of a killed server take a moment to exit. */
const PORT_WAIT_MS = 2000;
const PORT_RETRY_MS = 100;
const LAST_PORT = 65_535;

/** The settings that `--members` implies, unless the user sets them. */
export const impliedBy = ({ settings }: ServeOptions): Partial<SettingValues> => ({
  // A member that has joined stores its cluster's order, which the user may not have chosen.
  pipelineOrder: "all",
  ...(canonicalStrict(settings.strictDatabases ?? "") && { strictShards: true }),
});

const ANY_LOCAL: HostPort = { host: LOCAL_HOST, port: 0 };

export interface PlanParts {
  readonly options: ServeOptions;
  readonly machine: MachineOptions;
  /** The machine's peer addresses. Undefined for a single machine. */
  readonly peer: Pick<ClusterOptions, "listen" | "advertise"> | undefined;
  /** The bound client port, or 0 if clients use only a Unix socket. */
  readonly publicPort: number;
  /** The bound address of the HTTP endpoints, if there are any. */
  readonly statsAddress: HostPort | undefined;
}

export class MachinePlan {
  readonly machine: MachineOptions;
  readonly publicPort: number;
  readonly statsAddress: HostPort | undefined;
  /** The Sentinel port of member 0, which those of the other members follow. */
  readonly firstSentinelPort: number | undefined;
  readonly #options: ServeOptions;
  readonly #ports: readonly ClientPort[];
  readonly #firstPort: number;
  readonly #peer: NonNullable<PlanParts["peer"]>;
  /** Keeps other users of a single machine from linking as a member, which needs no password. */
  readonly #secret = randomBytes(32).toString("base64");

  constructor({ options, machine, peer, publicPort, statsAddress }: PlanParts, firstPort: number) {
    this.machine = machine;
    this.publicPort = publicPort;
    this.statsAddress = statsAddress;
    this.#options = options;
    this.#ports = clientListenersOf(options.listeners).ports;
    this.#firstPort = firstPort;
    const sentinelPort = sentinelPortOf(new Settings(options.settings), this.#ports[0]?.port ?? 0);
    this.firstSentinelPort = sentinelPort === 0 ? firstPort + ANY_SENTINEL_OFFSET : sentinelPort;
    const local = { host: LOCAL_HOST, port: firstPort + ALONE_PEER_OFFSET };
    this.#peer = peer ?? { listen: local, advertise: local };
  }

  /** Returns a plan whose ports are free. Throws CannotServeError or RingletError. */
  static async make(parts: PlanParts): Promise<MachinePlan> {
    const { options, machine } = parts;
    const { cluster, listeners, settings } = options;
    if (cluster!.options.peers !== undefined) readPeerList({ ...cluster!.options, machine });
    const wanted = clientListenersOf(listeners).ports[0]?.port;
    checkAnswerAs(new Settings(settings), { hasBackend: false, port: wanted });
    const fixed = settings.memberPort || (wanted && wanted + CLIENT_OFFSET);
    const deadline = performance.now() + PORT_WAIT_MS;
    for (let attempt = 1; ; attempt++) {
      const plan = new MachinePlan(parts, fixed || randomInt(...ANY_PORTS));
      const outOfRange = plan.#checkAdvertised();
      // Waiting helps only against a port that is in use.
      if (fixed && outOfRange !== undefined) throw outOfRange;
      const trouble = outOfRange ?? (await plan.#probe());
      if (trouble === undefined) return plan;
      if (fixed ? performance.now() > deadline : attempt === ANY_PORT_ATTEMPTS) throw trouble;
      if (fixed) await sleep(PORT_RETRY_MS);
    }
  }

  /** Returns the address on which a member listens for other members. */
  peerAddressOf(index: number): HostPort {
    return memberPeerAddress(this.#peer.listen, index, this.machine);
  }

  /** Returns the address on which a member receives snapshots, if it does. */
  entropyAddressOf(index: number): HostPort | undefined {
    const { entropy } = this.#options;
    return entropy && { ...entropy, port: entropy.port && entropy.port + index };
  }

  /** Describes the members for the ready line. */
  describe(): string {
    const { members } = this.machine;
    const [first, last] = [this.#firstPort, this.#firstPort + members - 1];
    if (this.#ports.length === 0) return members === 1 ? "1 member" : `${members} members`;
    return members === 1
      ? `1 member on port ${first}`
      : `${members} members on ports ${first}-${last}`;
  }

  /** `sibling` is the position of another member of this machine, if one has joined the cluster. */
  optionsOf(index: number, folder: string, sibling: Position | undefined): NodeServeOptions {
    const options = this.#options;
    const { confFile, settings, memcached, web } = options;
    const advertised = this.#advertisedBy(index);
    return {
      ...options,
      listeners: this.#listenersOf(index),
      // These listeners serve the connections that the supervisor hands out.
      memcached: memcached && ANY_LOCAL,
      web: web && ANY_LOCAL,
      stats: undefined,
      // The map is cluster-wide, so one member can take all writes to it.
      gossipJson: index === 0 ? options.gossipJson : undefined,
      entropy: this.entropyAddressOf(index),
      redisFiles: undefined,
      warnings: [],
      cluster: this.#clusterOf(index, sibling),
      settings: {
        ...impliedBy(options),
        // The supervisor already makes a single machine one server.
        ...(this.machine.isAlone && { oneServer: false }),
        ...settings,
        members: String(this.machine.members),
        memberPort: this.#firstPort,
        ...(this.firstSentinelPort && { sentinelPort: this.firstSentinelPort + index }),
        ...(folder !== "" && { dataFolder: folder }),
        clientAddress: advertised ? formatHostPort(advertised) : (settings.clientAddress ?? ""),
      },
      confFile: confFile && {
        path: confFile.path,
        pool: confFile.pool,
        entries: confFile.entries,
        overridden: confFile.overridden,
      },
    };
  }

  /** Returns the same kinds of port as the server has, in the same order. */
  #listenersOf(index: number): ListenerChoice {
    const [first, second] = this.#ports;
    if (first === undefined) return { listen: false };
    const bind = first.hosts.map(bindWord);
    const port = this.#firstPort + index;
    if (first.tls === true) return { bind, tlsPort: port };
    return { bind, port, ...(second && { tlsPort: port + this.machine.members }) };
  }

  #clusterOf(index: number, sibling: Position | undefined): IncompleteCluster {
    const cluster = this.#options.cluster!;
    const { join, secret = this.#secret } = cluster.options;
    const { listen, advertise } = this.#peer;
    const options: ClusterOptions = {
      ...cluster.options,
      hash: "slot",
      listen: this.peerAddressOf(index),
      ...(advertise && { advertise: memberPeerAddress(advertise, index, this.machine) }),
      ...(this.machine.isAlone && { peers: [formatHostPort(listen)], secret }),
      ...(join &&
        sibling && {
          join: [formatHostPort(sibling.address), ...join],
          datacenter: sibling.datacenter,
          rack: sibling.rack,
        }),
    };
    return { ...cluster, options };
  }

  /**
   * Returns the address that a member advertises, or undefined if `--advertise` has no port. If the
   * member listens 100 above the client port, it advertises 100 above the port of `--advertise`.
   */
  #advertisedBy(index: number): HostPort | undefined {
    const address = readAdvertised(this.#options.settings.clientAddress ?? "");
    if (!address?.port) return undefined;
    return { host: address.host, port: address.port + this.#firstPort + index - this.publicPort };
  }

  /** Returns the error for the first member whose advertised port would be out of range. */
  #checkAdvertised(): CannotServeError | undefined {
    for (let index = 0; index < this.machine.members; index++) {
      const port = this.#advertisedBy(index)?.port;
      if (port === undefined || (port > 0 && port <= LAST_PORT)) continue;
      return new CannotServeError(
        `member ${index} would advertise port ${port}, because its port ${this.#firstPort + index} is mapped with the same offset as the client port ${this.publicPort}: change the port of --advertise, or --member-port`,
      );
    }
    return undefined;
  }

  /** Opens all ports of the members at once, and returns the error for the first that fails. */
  async #probe(): Promise<CannotServeError | undefined> {
    const ofClients = "move the members' ports with --member-port";
    const ofPeers = this.machine.isAlone
      ? ofClients
      : "choose another peer port in --peers or --dyn-listen";
    const at = ({ host, port }: HostPort): ClientPort => ({ hosts: [{ host }], port, tls: false });
    const wanted = Array.from({ length: this.machine.members }, (_, index) => {
      const { ports } = clientListenersOf(this.#listenersOf(index));
      const entropy = this.entropyAddressOf(index);
      const sentinel = this.firstSentinelPort && {
        ...ports[0]!,
        port: this.firstSentinelPort + index,
      };
      return [
        ...ports.map((port) => [port, "Cluster clients", ofClients] as const),
        ...(sentinel ? [[sentinel, "Sentinel clients", "change --sentinel-port"] as const] : []),
        [at(this.peerAddressOf(index)), "other members", ofPeers] as const,
        ...(entropy ? [[at(entropy), "snapshots", "change --entropy-listen"] as const] : []),
      ].map(([port, use, remedy]) => ({ index, port, use, remedy }));
    }).flat();
    const opened = [];
    try {
      for (const { index, port, use, remedy } of wanted) {
        const needs = `member ${index} needs port ${port.port} for ${use}`;
        if (port.port > LAST_PORT) {
          return new CannotServeError(`${needs}, and ports end at ${LAST_PORT}: ${remedy}`);
        }
        try {
          opened.push(
            await openPorts([port], SILENT, (address) =>
              listenOn(
                createServer((socket) => socket.destroy()),
                address,
              ),
            ),
          );
        } catch (error) {
          if (!(error instanceof ListenError) || error.code !== "LISTEN_IN_USE") throw error;
          return new CannotServeError(`${needs}, and it is in use: free that port, or ${remedy}`);
        }
      }
      return undefined;
    } finally {
      await Promise.all(opened.map((listener) => listener.close()));
    }
  }
}

const bindWord = ({ host, isOptional }: BindHost): string => (isOptional ? `-${host}` : host);
