/** The API of the cluster-wide map for applications that embed a node. */
import { RingletError } from "../base/errors.ts";
import type { HostPort } from "../base/host-port.ts";
import { type AddressOption, address } from "../base/options/readers.ts";
import { SettingError, type Settings } from "../base/settings/settings.ts";
import type { MapLinks } from "../cluster/peers/map-links.ts";
import { type Member, placeName } from "../cluster/placement/member.ts";
import type { Topology } from "../cluster/placement/topology.ts";
import { ClusterMap } from "../gossip/cluster-map.ts";
import type { GossipPeers, GossipPeersParts, GossipPeerView } from "../gossip/gossip-peers.ts";
import { GossipRefusals, type RefusedEntry } from "../gossip/gossip-refusals.ts";
import { fitsMap, MAX_MAP_WRITER_BYTES, type MapEntry } from "../gossip/map-entry.ts";

export interface NodeMapParts {
  readonly settings: Settings;
  /** Undefined on a standalone node. */
  readonly topology: Topology | undefined;
  /** Creates the links that replicate the map to other members. Undefined on a standalone node. */
  readonly links: ((map: ClusterMap) => MapLinks) | undefined;
  /**
   * Creates the sender for gossip JSON peers. Undefined if the runtime cannot open TCP connections.
   */
  readonly peers?: ((map: Pick<GossipPeersParts, "map" | "refusals">) => GossipPeers) | undefined;
}

/**
 * A small, eventually consistent map from names to unsigned 64-bit integers. Every member holds a
 * full copy.
 *
 * A write applies locally at once, and is sent to the other members in the background until they
 * acknowledge it. The last write wins: the higher version, or for equal versions the greater writer
 * name. The map is held in memory only, and is lost when all members that hold it stop.
 *
 * ```ts
 * node.map.set("build", 4711);
 * console.log(node.map.get("build")); // 4711n, soon on every member
 * ```
 */
export class NodeMap {
  readonly #map: ClusterMap;
  readonly #links: MapLinks | undefined;
  readonly #peers: GossipPeers | undefined;
  /** The record of gossip JSON entries that were rejected. Doors write to it. */
  readonly refusals = new GossipRefusals();

  /**
   * Throws SettingError if `mapName` is invalid, or if `gossipJsonPeers` is set on a runtime
   * without TCP.
   */
  constructor({ settings, topology, links, peers }: NodeMapParts) {
    const place = topology === undefined ? STANDALONE : nameOf(topology.self);
    this.#map = new ClusterMap({
      self: givenName(settings) ?? place,
      maxEntries: () => settings.get("mapMaxEntries"),
    });
    this.#links = links?.(this.#map);
    this.#peers = peers?.({ map: this.#map, refusals: this.refusals });
    if (peers !== undefined) return;
    const requireNoPeers = (text: string) => {
      if (text !== "") throw new SettingError("gossipJsonPeers", CANNOT_DIAL);
    };
    requireNoPeers(settings.get("gossipJsonPeers"));
    settings.onChange("gossipJsonPeers", requireNoPeers);
  }

  /** This node's name as a writer and in gossip JSON. See the `mapName` setting. */
  get name(): string {
    return this.#map.self;
  }

  /** The underlying map, for use by doors. */
  get shared(): ClusterMap {
    return this.#map;
  }

  /** The number of keys that have a value on this node. */
  get size(): number {
    return this.#map.size;
  }

  /** The number of tombstones of deleted keys. They count towards `mapMaxEntries`. */
  get deletedKeys(): number {
    return this.#map.deletedKeys;
  }

  /** Returns this node's value for a key, or undefined if there is none. */
  get(key: string): bigint | undefined {
    return this.#map.get(key);
  }

  /**
   * Returns the latest known write of a key, with its version and writer. The write may be a
   * deletion.
   */
  entry(key: string): MapEntry | undefined {
    return this.#map.newest(key);
  }

  /** Returns the latest write of every key, including deletions. */
  entries(): Iterable<MapEntry> {
    return this.#map.entries();
  }

  /**
   * Sets a key to a value from 0 to 2^64 - 1, and returns the version of the write. The version is
   * higher than any that this node has seen, so the write supersedes all known writes.
   *
   * Throws RingletError BAD_MAP_KEY, BAD_MAP_VALUE, MAP_FULL or MAP_VERSIONS_ENDED without writing
   * anything.
   */
  set(key: string, value: number | bigint): bigint {
    return this.#map.set(key, value);
  }

  /**
   * Sets a key with an explicit version from 1 to 2^64 - 1. Returns false and writes nothing if
   * this node already has a newer write. Throws the same errors as set(), and BAD_MAP_VERSION.
   */
  setWithVersion(key: string, value: number | bigint, version: number | bigint): boolean {
    return this.#map.setWithVersion(key, value, version);
  }

  /**
   * Deletes a key on all members. Returns true if the key had a value on this node. Throws the same
   * errors as set().
   */
  delete(key: string): boolean {
    return this.#map.delete(key);
  }

  /**
   * Calls `listener` whenever a write from any node becomes the latest on this node. Returns a
   * function that removes the listener.
   */
  onChange(listener: (entry: MapEntry) => void): () => void {
    return this.#map.onChange(listener);
  }

  /**
   * Returns the other members that are known to hold the latest write of a key. For a local write,
   * these are the members that acknowledged it. For a remote write, this is the member that sent
   * it.
   */
  holdersOf(key: string): readonly Member[] {
    return this.#links?.holdersOf(key) ?? [];
  }

  /** Returns the number of unacknowledged writes for each reachable member. */
  pending(): readonly { readonly member: Member; readonly entries: number }[] {
    return this.#links?.pending() ?? [];
  }

  /**
   * Starts sending the map to a gossip JSON peer, given as "host:port" or `{ host, port }`. The
   * node sends every value, resends values that the peer has lost, and pings the peer.
   *
   * Throws RingletError BAD_SETTING for an invalid address, CLOSED, or GOSSIP_NO_DIAL if the
   * runtime cannot open TCP connections.
   */
  addPeer(peer: AddressOption): void {
    if (this.#peers === undefined) throw new RingletError("GOSSIP_NO_DIAL", CANNOT_DIAL);
    this.#peers.add(dialled(peer));
  }

  /** Stops sending the map to a gossip JSON peer. Returns false if the address was not a peer. */
  removePeer(peer: AddressOption): boolean {
    return this.#peers?.remove(dialled(peer)) ?? false;
  }

  /** Returns the gossip JSON peers and their status. */
  peers(): readonly GossipPeerView[] {
    return this.#peers?.all ?? [];
  }

  /** Returns the gossip JSON input that this node rejected, by sender and reason, oldest first. */
  refused(): readonly RefusedEntry[] {
    return this.refusals.all;
  }

  /** Runs periodic maintenance. The node calls this method; applications do not need to. */
  tick(): void {
    this.#links?.tick();
  }

  /** Stops sending the map to gossip JSON peers. */
  close(): void {
    this.#peers?.close();
  }
}

const CANNOT_DIAL =
  "this runtime has no TCP connections, so it cannot send the map to gossip JSON peers";

function dialled(peer: AddressOption): HostPort {
  const found = address(peer, "peer");
  if (found.port !== 0) return found;
  throw new SettingError("peer", "cannot connect to port 0: use the port that the peer listens on");
}

/** Returns the `mapName` setting, or undefined if it is not set. */
function givenName(settings: Settings): string | undefined {
  const name = settings.get("mapName");
  if (fitsMap(name, MAX_MAP_WRITER_BYTES)) return name === "" ? undefined : name;
  throw new SettingError(
    "mapName",
    `expected a string of at most ${MAX_MAP_WRITER_BYTES} bytes in UTF-8`,
  );
}

/** The default writer name of a standalone node. */
const STANDALONE = "alone";

/** Returns the default writer name of a member: its position in the ring, which is unique. */
function nameOf(member: Member): string {
  const name = placeName(member);
  return fitsMap(name, MAX_MAP_WRITER_BYTES) ? name : `member ${member.index}`;
}
