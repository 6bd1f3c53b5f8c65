/**
 * Lets clients that do not know Redis Cluster use all strict shards through any member. This module
 * connects the parts, and is loaded only if the cluster has shards. See src/strict/shards/README.md.
 */

import { RingletError } from "../../base/errors.ts";
import { keySlot } from "../../base/key-slot.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { Client, RequestDriver } from "../../engine/client.ts";
import type { KernelDriver } from "../../engine/kernel-driver.ts";
import type { RingletNode } from "../../node-lifecycle/node.ts";
import type { ProposalClient } from "../../strict/clients/strict-driver.ts";
import type { StrictKeyspace, StrictSeries } from "../../strict/keyspace.ts";
import type { OwnedSlots } from "../../strict/shards/owned-slots.ts";
import { ClientState } from "../client-state.ts";
import { countsOf } from "../commands/info/keyspace.ts";
import type { Notifier } from "../messages/notifier.ts";
import type { CommandHost } from "../session-command.ts";
import { CHEAP_READ, commandCall } from "./all-shards.ts";
import { CallLinks } from "./call-links.ts";
import { NOBODY, NOTHING } from "./calls.ts";
import { ClusterHosts } from "./cluster-hosts.ts";
import { DefinitionCoordinator, writeInOrder } from "./definition-coordinator.ts";
import { ForwardedTransactions } from "./forwarded-transactions.ts";
import { ForwardingDriver } from "./forwarding-driver.ts";
import { countKeys } from "./key-counts.ts";
import { Router } from "./router.ts";
import { changesServer } from "./served-changes.ts";
import { ShardChanges } from "./shard-changes.ts";
import type { ClusterCounts, ShardForwarding } from "./shard-forwarding.ts";
import { ShardScripts } from "./shard-scripts.ts";
import { ShardServer } from "./shard-server.ts";
import { serveSearch } from "./shard-source.ts";
import { ShardedKeyspace } from "./sharded-keyspace.ts";
import { StandIn } from "./stand-in.ts";

/** A shutdown waits this many ms for an unavailable shard, whose members may be stopping too. */
const DRAIN_TIMEOUT_MS = 500;

/** Returns true for a client that has not shown that it understands MOVED. */
const isRouted = (client: Client | ProposalClient): boolean =>
  client instanceof ClientState && !client.knowsMoved;

export class Forwarding implements ShardForwarding {
  readonly keyspace: ShardedKeyspace;
  readonly series: StrictSeries | undefined;
  /** This class is drained and closed like a door, but has no clients of its own. */
  readonly connections = { size: 0 };
  readonly #host: CommandHost;
  readonly #strict: StrictKeyspace;
  readonly #links: CallLinks;
  readonly #router: Router;
  readonly #scripts: ShardScripts;
  readonly #changes: ShardChanges;
  readonly #hosts: ClusterHosts;
  readonly #slotsAtConnect = new WeakMap<ClientState, OwnedSlots | undefined>();
  #maxTimeoutMs = Number.POSITIVE_INFINITY;

  /** `strict` must have shards. For `untilCaughtUp`, see ClientWatch. */
  constructor(
    node: RingletNode,
    host: CommandHost,
    strict: StrictKeyspace,
    untilCaughtUp: () => Promise<void> | undefined,
  ) {
    const { runtime, settings, monitors, log } = host;
    const shards = strict.shards!;
    const { map } = shards;
    this.#host = host;
    this.#strict = strict;
    shards.isForwarded = (client) => client instanceof StandIn || isRouted(client);
    const server = new ShardServer({
      host,
      strict,
      shards,
      untilCaughtUp,
      search: (call) => serveSearch(host, strict.store!, call),
      changes: changesServer(strict, runtime),
      announced: ({ kind, body }) =>
        kind === "flushed" ? this.#scripts.forget() : hosts.add(latin1(body)),
    });
    const links: CallLinks = new CallLinks(node.agreeing.links, runtime, (served) =>
      served.call.isOrdered ? definitions.serve(served) : server.serve(served),
    );
    const timeoutMs = () => Math.min(settings.get("requestTimeoutMs"), this.#maxTimeoutMs);
    const router = new Router({ map, links, runtime, timeoutMs });
    const definitions = new DefinitionCoordinator({ router, strict, runtime, log, timeoutMs });
    const announce = (kind: "flushed" | "clusterHost", body: Uint8Array, to?: string) => {
      const call = { kind, caller: NOBODY, body, writes: false };
      const places = to === undefined ? map.members.map(({ place }) => place) : [to];
      for (const place of places) if (links.isServing(place)) links.open(place, call);
    };
    const scripts = new ShardScripts(router, () => announce("flushed", NOTHING));
    const hosts: ClusterHosts = new ClusterHosts(runtime, (name) =>
      announce("clusterHost", fromLatin1(name)),
    );
    links.onServing = (member) => {
      for (const name of hosts.names) announce("clusterHost", fromLatin1(name), member);
    };
    host.clients.onAdd(({ session }) => this.#slotsAtConnect.set(session, map.own?.slots));
    host.clustering.onClusterClient = (session) => hosts.note(session);
    host.clustering.shares.mayBeOfCluster = (session) =>
      session.knowsMoved || hosts.isOfCluster(session, strict.group.leads);
    const covers = (database: number) => strict.covers(database);
    const transactions = new ForwardedTransactions({ router, runtime, covers, table: host.table });
    const maxBytes = () => settings.get("changesBufferBytes");
    const changes = new ShardChanges({ router, runtime, timeoutMs, maxBytes });
    this.#links = links;
    this.#hosts = hosts;
    this.#router = router;
    this.#scripts = scripts;
    this.#changes = changes;
    this.series = strict.series && transactions;
    this.keyspace = new ShardedKeyspace({
      host,
      strict,
      router,
      scripts,
      transactions,
      changes,
      isRouted,
      hosts,
      noteForeignKey: this.#noteForeignKey,
      seesAllShards: (session) => this.seesAllShards(session),
    });
    strict.attach({
      clients: server.blockedClients(host.clients),
      monitors,
      publish: (...message) => this.#publish(...message),
    });
    map.onChange(() => changes.followMap());
    map.onChange(() => definitions.compareSoon());
    node.onTick(() => {
      definitions.tick();
      links.tick();
    });
  }

  inFrontOf(driver: KernelDriver): RequestDriver {
    const parts = {
      host: this.#host,
      strict: this.#strict,
      isRouted,
      noteForeignKey: this.#noteForeignKey,
    };
    return new ForwardingDriver({ ...parts, router: this.#router, scripts: this.#scripts }, driver);
  }

  /** Runs a cheap read through the log of a shard, and resolves to its reply. */
  async readThroughLog(shard: number): Promise<Uint8Array> {
    const call = commandCall({ ...NOBODY, reads: "logged" }, CHEAP_READ, false);
    return (await this.#router.callWhole(this.#router.map.all[shard]!, call, true))[0]!.bytes;
  }

  /** A Cluster client sends a key of another shard only if it has not learned of a split. */
  readonly #noteForeignKey = (session: ClientState, slot: number): void => {
    if (this.#slotsAtConnect.get(session)?.has(slot)) this.#hosts.noteOutdated(session);
    else this.#host.clustering.shares.exempt(session);
  };

  seesAllShards(session: ClientState): boolean {
    return !session.knowsMoved && this.#host.clustering.shares.scopeOf(session) === "cluster";
  }

  countKeys(): Promise<ClusterCounts> {
    return countKeys(this.#router, this.#host.runtime);
  }

  countOwnKeys(): ClusterCounts {
    const { all, own } = this.#router.map;
    const databases = (own && this.#strict.store?.usedDatabases.map(countsOf)) ?? [];
    return { databases, missingShards: all.filter((one) => one !== own).map((one) => one.number) };
  }

  /** Runs a command whose only key is its first argument, or a write without keys in all shards. */
  runFor(client: ProposalClient, words: readonly Uint8Array[], isRead: boolean) {
    const call = commandCall({ ...client, id: 0 }, words, !isRead);
    if (words.length === 1) return writeInOrder(this.#router, call);
    return this.#router.call({ ...call, slot: keySlot(words[1]!) });
  }

  /** Returns the notifier of the shard. `base` decides which notifications are enabled. */
  notifier(base: Notifier): Notifier {
    return {
      get wanted() {
        return base.wanted;
      },
      onChange: (listener) => base.onChange(listener),
      reportsExpiry: () => true,
      send: (channel, message) => {
        if (this.#strict.group.leadsEntry) this.#host.channels.broadcast(channel, message);
      },
    };
  }

  drain(): Promise<void> {
    this.#maxTimeoutMs = DRAIN_TIMEOUT_MS;
    return this.#links.drain();
  }

  close(): void {
    this.#changes.close();
    this.#links.close();
  }

  /** Every member of a shard applies a script's messages. Only the leader sends them. */
  #publish(kind: "channel" | "shard", channel: Uint8Array, text: Uint8Array): void {
    if (!this.#strict.group.leadsEntry) return;
    const { channels, log } = this.#host;
    try {
      channels.publish(kind, channel, text);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      log.warn(`A script's message was dropped: ${error.message}.`);
    }
  }
}
