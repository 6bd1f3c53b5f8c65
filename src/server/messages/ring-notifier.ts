/**
 * Keyspace notifications of ring databases. Exactly one member produces each event, and sends it to
 * the subscribers of all members: the member that runs the command, or for an expired or evicted
 * key, the key's executor. An event is enabled if the setting of any connected member enables it.
 *
 * Until the ring has all types, it may have members that know none of this. Each member then
 * reports only expired and evicted keys, and only to its own clients.
 */
import type { Settings } from "../../base/settings/settings.ts";
import { EventSettings } from "../../cluster/messages/event-settings.ts";
import { executorOrder } from "../../cluster/placement/executors.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import type { RingKeyspace } from "../ring-keyspace.ts";
import type { Channels } from "./channels.ts";
import { knownLetters, type WantedEvents, wantedEvents } from "./event-classes.ts";
import type { Notifier } from "./notifier.ts";

type NotifierChannels = Pick<Channels, "deliver" | "broadcast" | "elsewhere">;

export class RingNotifier implements Notifier {
  wanted: WantedEvents = wantedEvents("");
  readonly #keyspace: RingKeyspace;
  readonly #channels: NotifierChannels;
  readonly #settings: EventSettings;
  readonly #listeners: (() => void)[] = [];

  constructor(keyspace: RingKeyspace, settings: Settings, channels: NotifierChannels) {
    this.#keyspace = keyspace;
    this.#channels = channels;
    this.#settings = new EventSettings(keyspace.ring, channels.elsewhere, () => this.#update());
    const share = () => {
      const { classes } = wantedEvents(settings.get("keyspaceEvents"));
      this.#settings.set([...classes].join(""));
    };
    share();
    settings.onChange("keyspaceEvents", share);
    keyspace.store.onRingFormat(() => this.#update());
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /**
   * Every datacenter has an executor of the key. The first available one by name reports. A member
   * behind a broken link is available too, because its notifications are relayed.
   */
  reportsExpiry(key: Uint8Array): boolean {
    const { ring, store } = this.#keyspace;
    if (!store.hasAllTypes) return true;
    const { self } = ring.topology;
    const { local, remote } = ring.replicasOf(key);
    const isRelayed = (member: Member) => this.#channels.elsewhere?.isRelayed(member) === true;
    const precedes = (member: Member) =>
      member.datacenter < self.datacenter &&
      ((ring.isUp(member) && ring.isReadable(member)) || isRelayed(member));
    if (remote.some((members) => members.some(precedes))) return false;
    if (this.#keyspace.executorOf(key) !== self) return false;
    if (!local.some(isRelayed)) return true;
    const order = ring.claims?.isOn ? executorOrder(local, ring) : local;
    const hasLink = (member: Member) => ring.isUp(member) && !ring.isDoubted(member);
    return !order.slice(0, order.indexOf(self)).some((one) => isRelayed(one) && !hasLink(one));
  }

  precedesStart(time: number): boolean {
    return time < (this.#keyspace.ring.boot?.startedAt ?? 0);
  }

  send(channel: Uint8Array, message: Uint8Array): void {
    if (this.#keyspace.store.hasAllTypes) this.#channels.broadcast(channel, message);
    else this.#channels.deliver("channel", channel, message);
  }

  #update(): void {
    const letters = knownLetters(this.#settings.letters);
    const { hasAllTypes } = this.#keyspace.store;
    this.wanted = wantedEvents(hasAllTypes ? letters : letters.replace(/[^KExe]/g, ""));
    for (const listener of this.#listeners) listener();
  }
}
