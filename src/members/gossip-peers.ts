/**
 * Programs that this node tells the cluster-wide map by gossip JSON. Every interval, some of them are dialled: those that lack something, or
 * have not been pinged for a while. All is told again now and then, since a program may have lost what it had.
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

/** A program that is told the map, as this node sees it. */
export interface GossipPeerView {
  readonly address: string;
  /** What it calls itself; undefined: it has not said so. */
  readonly name: string | undefined;
  /** new: not reached yet; up: it answers; silent: it takes what it is sent, and answers nothing; down: it cannot be reached. */
  readonly state: "new" | "up" | "silent" | "down";
  /** Why it is down. */
  readonly error: string | undefined;
  /** Keys whose newest write it was not sent yet. */
  readonly pending: number;
  /** Keys whose newest write it has not taken: it has a newer one, or refuses it. */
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
  /** When it is pinged, told all again, and tried again, on the monotonic clock. */
  pingAt: number;
  allAt: number;
  retryAt: number;
}

/** How often a program is pinged that lacks nothing, in ms. */
const PING_MS = 1000;
/** How often all is told again, in ms, and how much later for each key. */
const ALL_MS = 2000;
const ALL_MS_PER_KEY = 1;
const RETRY_MS = { reconnectMinMs: 200, reconnectMaxMs: 5000 } as const;

export class GossipPeers {
  readonly #parts: GossipPeersParts;
  readonly #limits: GossipJsonLimits;
  readonly #said: RepeatedLog;
  readonly #draw: Draw;
  readonly #targets = new Map<string, Target>();
  /** Those of the setting gossipJsonPeers. */
  #configured: readonly HostPort[] = [];
  #unwatch: (() => void) | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  /** Throws SettingError where gossipJsonPeers names something else than addresses. */
  constructor(parts: GossipPeersParts) {
    const { settings, log, runtime } = parts;
    this.#parts = parts;
    this.#limits = gossipJsonLimits(settings);
    this.#said = new RepeatedLog(log);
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

  /** Tells a program the map from now on; one that is told already stays as it is. Throws RingletError CLOSED. */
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

  /** Tells a program nothing more; false: it was told nothing. */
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

  /** The protocol has no deletion: a program keeps what it has of a deleted key. */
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
      if (name === map.self) this.#sayNameIsTaken(target, topic);
      else this.#said.forget(topic);
      return;
    }
    // It may begin anew when it is back.
    target.allAt = 0;
    target.retryAt = now + target.backoff.next(runtime);
    target.view = { name: target.view.name, state: "down", error: error.message };
    const reason = error.message;
    this.#said.say(
      topic,
      reason,
      `The map cannot be sent to the gossip JSON peer ${target.name}: ${reason}.`,
    );
  }

  #sayNameIsTaken({ name }: Target, topic: string): void {
    const { self } = this.#parts.map;
    this.#said.say(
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
