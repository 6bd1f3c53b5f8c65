/**
 * Pushes the cluster-wide map to gossip JSON peers. In each interval, this node picks some peers
 * and connects to those that have pending entries or are due for a ping. It periodically resends
 * the whole map, because a peer may have lost its data.
 */
import { RingletError } from "../base/errors.ts";
import { formatHostPort, type HostPort } from "../base/host-port.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { Crc32Face } from "../codec/crc32.ts";
import { Backoff } from "../link/backoff.ts";
import { RepeatedLog } from "../link/repeated-log.ts";
import type { Transport } from "../transport/transport.ts";
import type { ClusterMap } from "./cluster-map.ts";
import { Draw } from "./draw.ts";
import { defaultFanout, type Fanout, fanoutOf } from "./fanout.ts";
import { type GossipEnding, GossipExchange } from "./gossip-exchange.ts";
import { type GossipJsonLimits, gossipJsonLimits } from "./gossip-json-peer.ts";
import { readGossipPeers } from "./gossip-peer-list.ts";
import type { GossipRefusals } from "./gossip-refusals.ts";
import type { MapEntry } from "./map-entry.ts";

export interface GossipPeersParts {
  readonly map: ClusterMap;
  readonly refusals: GossipRefusals;
  readonly settings: Settings;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly codec: Crc32Face;
  readonly dial: Transport["dial"];
}

/** The status of a gossip JSON peer, as this node sees it. */
export interface GossipPeerView {
  readonly address: string;
  /** The name that the peer reported. Undefined if it has not reported one. */
  readonly name: string | undefined;
  /**
   * The state of the peer.
   *
   * - "new": it has not been contacted yet.
   * - "up": it replies.
   * - "silent": it accepts data but does not reply.
   * - "down": it cannot be reached.
   */
  readonly state: "new" | "up" | "silent" | "down";
  /** The reason why the peer is down. */
  readonly error: string | undefined;
  /** The number of keys whose latest write has not been sent to the peer. */
  readonly pending: number;
  /**
   * The number of keys whose latest write the peer has rejected, for example because it has a newer
   * one.
   */
  readonly refused: number;
}

interface Target {
  readonly address: HostPort;
  readonly name: string;
  readonly pending: Set<string>;
  readonly refused: Set<string>;
  readonly backoff: Backoff;
  isDialling: boolean;
  exchange: GossipExchange | undefined;
  view: Pick<GossipPeerView, "name" | "state" | "error">;
  /** The monotonic times of the next ping, the next full resend and the next connection attempt. */
  pingAt: number;
  allAt: number;
  retryAt: number;
}

/** How often an up-to-date peer is pinged, in ms. */
const PING_MS = 1000;
/** The interval between full resends is ALL_MS plus ALL_MS_PER_KEY for each key. */
const ALL_MS = 2000;
const ALL_MS_PER_KEY = 1;
const RETRY_MS = { reconnectMinMs: 200, reconnectMaxMs: 5000 } as const;

export class GossipPeers {
  readonly #parts: GossipPeersParts;
  readonly #limits: GossipJsonLimits;
  readonly #repeatedLog: RepeatedLog;
  readonly #draw: Draw;
  readonly #targets = new Map<string, Target>();
  /** The peers from the setting `gossipJsonPeers`. */
  #configured: readonly HostPort[] = [];
  #unwatch: (() => void) | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  /** Throws SettingError if `gossipJsonPeers` contains an invalid address. */
  constructor(parts: GossipPeersParts) {
    const { settings, log, runtime } = parts;
    this.#parts = parts;
    this.#limits = gossipJsonLimits(settings);
    this.#repeatedLog = new RepeatedLog(log);
    const seed = runtime.randomBytes(4);
    this.#draw = new Draw(new DataView(seed.buffer, seed.byteOffset).getUint32(0));
    this.#configure(settings.get("gossipJsonPeers"));
    settings.onChange("gossipJsonPeers", (text) => this.#configure(text));
  }

  get all(): readonly GossipPeerView[] {
    return [...this.#targets.values()].map(({ name, view, pending, refused }) => ({
      address: name,
      ...view,
      pending: pending.size,
      refused: refused.size,
    }));
  }

  /**
   * Starts sending the map to a peer. Does nothing if the peer was already added. Throws CLOSED if
   * the node is closed.
   */
  add(address: HostPort): void {
    if (this.#isClosed) {
      throw new RingletError("CLOSED", "the node is closed; nothing was added");
    }
    const name = formatHostPort(address);
    if (this.#targets.has(name)) return;
    this.#targets.set(name, {
      address,
      name,
      pending: new Set(),
      refused: new Set(),
      backoff: new Backoff(RETRY_MS),
      isDialling: false,
      exchange: undefined,
      pingAt: 0,
      allAt: 0,
      retryAt: 0,
      view: { name: undefined, state: "new", error: undefined },
    });
    this.#unwatch ??= this.#parts.map.onChange((entry) => this.#changed(entry));
    this.#timer ??= this.#parts.runtime.after(0, () => this.#round());
  }

  /** Stops sending the map to a peer. Returns false if the peer was unknown. */
  remove(address: HostPort): boolean {
    const name = formatHostPort(address);
    this.#targets.get(name)?.exchange?.kill();
    return this.#targets.delete(name);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#unwatch?.();
    for (const { exchange } of this.#targets.values()) exchange?.kill();
    this.#targets.clear();
  }

  #configure(text: string): void {
    const wanted = readGossipPeers(text);
    const names = wanted.map(formatHostPort);
    for (const one of this.#configured) if (!names.includes(formatHostPort(one))) this.remove(one);
    for (const one of wanted) this.add(one);
    this.#configured = wanted;
  }

  #changed({ key }: MapEntry): void {
    for (const { pending } of this.#targets.values()) pending.add(key);
  }

  #round(): void {
    const { runtime, settings } = this.#parts;
    this.#timer =
      this.#targets.size === 0
        ? undefined
        : runtime.after(settings.get("gossipJsonIntervalMs"), () => this.#round());
    const targets = [...this.#targets.values()];
    const count = fanoutOf(fanoutFor(settings, targets.length), targets.length);
    for (const target of this.#draw.some(targets, count)) this.#visit(target);
  }

  #visit(target: Target): void {
    const { map, runtime } = this.#parts;
    const now = runtime.monotonic();
    if (target.isDialling || now < target.retryAt) return;
    if (now >= target.allAt) {
      target.allAt = now + ALL_MS + map.size * ALL_MS_PER_KEY;
      for (const { key } of map.entries()) target.pending.add(key);
    }
    if (target.exchange !== undefined) target.exchange.goOn();
    else if (target.pending.size > 0 || now >= target.pingAt) this.#dial(target);
  }

  #dial(target: Target): void {
    const { dial, settings } = this.#parts;
    target.isDialling = true;
    dial(target.address, settings.get("requestTimeoutMs"))
      .then(
        (stream) => {
          target.isDialling = false;
          if (this.#targets.get(target.name) === target) this.#begin(target, stream);
          else stream.destroy();
        },
        (error: unknown) => {
          target.isDialling = false;
          if (!(error instanceof RingletError)) throw error;
          this.#ended(target, { name: undefined, error });
        },
      )
      .catch((error: unknown) =>
        this.#parts.log.error(`Gossip JSON failed because of an internal error: ${error}`),
      );
  }

  #begin(target: Target, stream: Awaited<ReturnType<Transport["dial"]>>): void {
    const { map, codec, runtime, settings, refusals } = this.#parts;
    target.exchange = new GossipExchange({
      stream,
      map,
      codec,
      runtime,
      limits: this.#limits,
      timeoutMs: settings.get("requestTimeoutMs"),
      next: () => this.#next(target),
      answered: (key, isHeld) => {
        if (isHeld) target.refused.delete(key);
        else target.refused.add(key);
      },
      refused: (why, entry) => {
        if (why !== "superseded") refusals.add(entry, why);
      },
      ended: (ending) => {
        target.exchange = undefined;
        this.#ended(target, ending);
      },
    });
    target.exchange.begin();
  }

  /**
   * Returns the next pending entry. Tombstones are skipped because the protocol has no deletion, so
   * a peer retains its value for a deleted key.
   */
  #next({ pending }: Target): MapEntry | undefined {
    for (const key of pending) {
      pending.delete(key);
      const entry = this.#parts.map.newest(key);
      if (entry !== undefined && !entry.isDeleted) return entry;
    }
    return undefined;
  }

  #ended(target: Target, { name, error }: GossipEnding): void {
    const { runtime, map } = this.#parts;
    const now = runtime.monotonic();
    const topic = `peer ${target.name}`;
    target.pingAt = now + PING_MS;
    if (error === undefined) {
      target.backoff.reset();
      target.view = { name, state: name === undefined ? "silent" : "up", error: undefined };
      if (name === map.self) this.#logNameConflict(target, topic);
      else this.#repeatedLog.forget(topic);
      return;
    }
    // The peer may come back without its data, so resend everything.
    target.allAt = 0;
    target.retryAt = now + target.backoff.next(runtime);
    target.view = { name: target.view.name, state: "down", error: error.message };
    const reason = error.message;
    this.#repeatedLog.say(
      topic,
      reason,
      `The map cannot be sent to the gossip JSON peer ${target.name}: ${reason}.`,
    );
  }

  #logNameConflict({ name }: Target, topic: string): void {
    const { self } = this.#parts.map;
    this.#repeatedLog.say(
      topic,
      "name",
      `The gossip JSON peer ${name} has the same name as this node, ${self}. Give each its own name (--map-name), or remove the peer if it is this node.`,
    );
  }
}

function fanoutFor(settings: Settings, peers: number): Fanout {
  const fanout = settings.get("gossipJsonFanout");
  if (fanout === "auto") return defaultFanout(peers);
  return fanout === "bounded" ? settings.get("gossipJsonFanoutBound") : fanout;
}
