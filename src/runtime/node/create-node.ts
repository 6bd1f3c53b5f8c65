/**
 * Starts a standalone node or cluster member on Node.js. It loads the features that the options
 * need, and opens the listeners.
 */

import type { BackendOptions } from "../../backend/options.ts";
import { messageOf, RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import { checkAnswerAs, sentinelPortOf } from "../../base/settings/answer-as.ts";
import { SettingError, Settings } from "../../base/settings/settings.ts";
import { ClientConnections } from "../../client/client-connections.ts";
import { FollowingClient } from "../../client/following-client.ts";
import { DEFAULT_CLUSTER_NAME } from "../../cluster/placement/cluster-options.ts";
import type { Codec } from "../../codec/codec.ts";
import type { startupParameter } from "../../conf/startup-parameters.ts";
import { ServedNode } from "../../doors/served-node.ts";
import type { ReplicaSwitch } from "../../migration/replication/replica.ts";
import { gossipPeers } from "../../node-lifecycle/gossip-peers.ts";
import { type NodeParts, RingletNode } from "../../node-lifecycle/node.ts";
import type { CommandSet } from "../../server/command-set.ts";
import { firstCommands } from "../../server/first-commands.ts";
import { lateCommands } from "../../server/late-commands.ts";
import type { Migrate } from "../../server/migration.ts";
import type { Forwarding } from "../../server/shards/forwarding.ts";
import type { StrictKeyspace } from "../../strict/keyspace.ts";
import type { Listener } from "../../transport/stream.ts";
import { requireBucketKey } from "./bucket-key.ts";
import { LateGroups } from "./cluster/late-groups.ts";
import { warnOfContainerMemory } from "./container-memory.ts";
import { fitMaxClients } from "./descriptors/max-clients.ts";
import { declareNeeds } from "./descriptors/needs.ts";
import { hasFreeDescriptors } from "./descriptors/probe.ts";
import { warnOfEmptyStorage } from "./empty-storage.ts";
import type { TicketKeysFile } from "./files/ticket-keys.ts";
import { warnOfIneffectiveSettings } from "./ineffective-settings.ts";
import { logLoadedKeys } from "./loaded-keys.ts";
import { withClientAddress } from "./net/client-address.ts";
import { checkTlsPort, listenAt, listenOnPorts } from "./net/client-ports.ts";
import { turnEnds } from "./net/end-of-turn.ts";
import { dialPrograms } from "./net/tcp-transport.ts";
import type { Node } from "./node-api.ts";
import {
  type CreateNodeOptions,
  type ListenAddress,
  type NodeOptions,
  readNodeOptions,
  type Supervised,
  type UsedConfFile,
  usesBucket,
} from "./node-options.ts";
import { nodeRuntime } from "./node-runtime.ts";
import { PROCESS_FACTS } from "./process-facts.ts";
import { hasRedisOptions } from "./redis-options.ts";
import { containerBytesFor, limitToContainer, loadBytesFor } from "./server-container.ts";
import { requireStorageChoice } from "./storage-choice.ts";
import type { NodeTls } from "./tls/node-tls.ts";
import type { TlsOptions } from "./tls/tls.ts";
import { ignoreTrapRejections } from "./trap-rejections.ts";
import { readyMethod } from "./until-ready.ts";
import { loadClientCodec } from "./wasm/client-codec.ts";
import { loadTypes } from "./wasm/types-kernel.ts";

export type { Node };

/**
 * Starts a standalone node or cluster member. The public createNode() in create-any-node.ts
 * documents the errors. If startup fails, nothing is left running. `confFile` is the file that the
 * caller has read the options from, and `supervised` is set for a member of `--members`.
 * `isCommand` is true for `ringlet serve`.
 */
export async function createNode(
  options: CreateNodeOptions = {},
  confFile?: UsedConfFile,
  supervised?: Supervised,
  isCommand = false,
): Promise<Node> {
  const given = await readCreateOptions(options, confFile, isCommand);
  return startWithOptions(given, supervised);
}

/** Validates the options of createNode(), and reads its configuration file. */
export async function readCreateOptions(
  options: CreateNodeOptions,
  confFile?: UsedConfFile,
  isCommand = false,
): Promise<NodeOptions> {
  const given =
    options?.confFile === undefined && !hasRedisOptions(options)
      ? { ...readNodeOptions(options, isCommand), confFile, isCommand }
      : (await import("./files/conf-file-options.ts")).readWithConfFile(options);
  requireStorageChoice(options, given);
  requireBucketKey(options, given);
  warnOfEmptyStorage(options, given);
  return given;
}

/** Starts a node with the result of readCreateOptions(). */
export async function startWithOptions(given: NodeOptions, supervised?: Supervised): Promise<Node> {
  if (supervised === undefined && (given.settings.members || given.settings.memberPort)) {
    throw new SettingError(
      given.settings.members ? "members" : "memberPort",
      "only `ringlet serve --members` can run several members, because each is a process",
    );
  }
  if (!usesBucket(given.settings)) return startInCluster(given, supervised);
  return (await import("./bucket/start-with-bucket.ts")).startWithBucket(given, startInCluster);
}

/** Like startNode(), but a member may restart to join its cluster, or to replace old data. */
async function startInCluster(given: NodeOptions, supervised?: Supervised): Promise<Node> {
  const cluster = given.cluster && {
    ...given.cluster,
    options: { ...given.cluster.options, ...(supervised && { machine: supervised.machine }) },
  };
  const hasData = Boolean(given.settings.dataFolder);
  if (cluster === undefined || (cluster.options.peers === undefined && !hasData)) {
    return startNode({ ...given, cluster }, supervised);
  }
  const { startWithPeers } = await import("./cluster/peers-node.ts");
  const member = (options: NodeOptions) =>
    startWithPeers(
      (peersStart) => startNode({ ...options, cluster: { ...cluster, peersStart } }, supervised),
      given.log,
      hasData,
    );
  if (!hasData) return member(given);
  const { startOnDirectory } = await import("./cluster/from-standalone.ts");
  return startOnDirectory({ ...given, cluster }, { member, standalone: startNode });
}

/** Starts a node with validated options. */
export async function startNode(given: NodeOptions, supervised?: Supervised): Promise<Node> {
  const { listeners, memcachedListen, gossipJsonListen, webListen, statsListen } = given;
  const { entropyListen, backend, log, shutdown, settings, bucket } = given;
  if (backend !== undefined) checkBackend(backend, given);
  const isMemcached = backend?.kind === "memcached";
  const codec = loadClientCodec();
  let wholeCodec: Codec | undefined;
  const loadCodec = async () => {
    wholeCodec ??= (await import("./wasm/whole-codec.ts")).loadCodec();
    return wholeCodec;
  };
  const wanted = new Settings(settings);
  checkAnswerAs(wanted, { hasBackend: backend !== undefined, port: listeners.ports[0]?.port });
  const isLight = isSimple(given, wanted);
  if (wanted.get("disabledCommands") !== "") {
    (await import("./files/acl-source.ts")).checkDisabledCommands(wanted, backend !== undefined);
  }
  const member =
    given.cluster &&
    (await import("./cluster/member.ts").then(async ({ memberOf }) =>
      memberOf(given.cluster!, wanted, {
        codec: await loadCodec(),
        log,
        capabilities: given.capabilities,
        isDynomiteFile: given.confFile?.isDynomite,
      }),
    ));
  const lastingTls: NodeTls = given.tls ?? {};
  const clientTls = lastingTls.clients ?? (await tlsOf(wanted, log));
  const tls = { clients: clientTls, members: lastingTls.members ?? member?.tls };
  checkTlsPort(listeners, clientTls);
  const audiences = member?.audiences ?? [DEFAULT_CLUSTER_NAME];
  const ticketKeys = await ticketKeysOf(wanted, audiences, backend, log);
  const memberTickets =
    wanted.get("groupTicketFile") === "" && wanted.get("groupTicketKeysFile") === ""
      ? undefined
      : await import("./files/member-tickets.ts").then(({ loadMemberTickets }) =>
          loadMemberTickets(wanted, audiences, log),
        );
  const folder = wanted.get("dataFolder");
  if (folder !== "" && backend !== undefined) {
    throw new RingletError(
      "DATA_BEHIND",
      "in proxy mode the backend stores the data: remove either --data or the backend",
    );
  }
  const firstStart =
    given.redisFiles &&
    new (await import("../../backup/first-start.ts")).FirstStart(given.redisFiles, {
      folder,
      isMember: member !== undefined,
      hasBackend: backend !== undefined,
      log,
    });
  const data =
    folder === ""
      ? undefined
      : await import("./disk/data-folder.ts").then(({ openDataFolder }) =>
          openDataFolder(folder, {
            log,
            hasOthers: member?.hasOthers() ?? false,
            acceptsLoss: wanted.get("acceptDataLoss"),
            canImport: firstStart !== undefined,
            replacement: given.conversion?.replacement,
          }),
        );
  const proxy = backend && (await import("./proxy-mode.ts")).proxyParts(backend, await loadCodec());
  const groups = async () => (await import("./cluster/groups.ts")).groupsWith(memberTickets);
  const parts: NodeParts = {
    runtime: { ...(given.runtime ?? nodeRuntime), ...turnEnds() },
    kernel:
      member === undefined && proxy === undefined
        ? loadTypes()
        : (await import("./wasm/kernel.ts")).loadKernel(),
    log,
    settings,
    groups: isLight
      ? (parts) => new LateGroups(async () => (await groups())(parts))
      : await groups(),
    persistence: data?.persistence,
    cluster: member?.membership,
    backend: proxy?.backend,
    gossip: gossipPeers({ dial: dialPrograms(), codec }),
    entropy:
      entropyListen === undefined && wanted.get("entropyPeers") === ""
        ? undefined
        : (await import("./native-snapshot/entropy.ts")).entropyOf(wanted, {
            codec: await loadCodec(),
            listen: entropyListen,
            // Snapshots only arrive after `served` has been created.
            connect: () =>
              new ClientConnections({ ...served.clientParts(codec), name: "snapshot" }).open({}),
            served: () => served,
            source: given.snapshotSource,
            sink: given.snapshotSink,
            strict: () => served.dispatcher.strict,
            isFenced: (database) =>
              served.dispatcher.fence?.databases.has(database) === true ||
              served.dispatcher.state.loading !== undefined,
            home: () => served.dispatcher.state.bucket?.home,
          }),
  };
  let node: RingletNode | undefined;
  let strict: StrictKeyspace | undefined;
  let commands: CommandSet;
  let findStartupParameter: typeof startupParameter | undefined;
  const loadAll = async () => {
    // The CLI needs the directives before the commands, so they must not share a chunk.
    const [{ nodeCommands, nodeValues }, { startupParameter }] = await Promise.all([
      import("./all-commands.ts"),
      import("../../conf/startup-parameters.ts"),
    ]);
    findStartupParameter = startupParameter;
    node!.store.valueFormat = nodeValues((bytes) => served.memory.admitsState(bytes));
    return nodeCommands;
  };
  let forwardingModule: { readonly Forwarding: typeof Forwarding } | undefined;
  let followImports: ((served: ServedNode, strict: StrictKeyspace) => void) | undefined;
  const openStrict = async () => {
    const module = await import("./cluster/strict.ts");
    followImports = module.followImports;
    const shards = await module.openShards(node!, data?.persistence);
    if (shards !== undefined) forwardingModule = await import("../../server/shards/forwarding.ts");
    if (closing !== undefined) throw new RingletError("CLOSED", "the node is closed");
    strict = module.openStrict({
      shards,
      node: node!,
      disk: data && { disk: data.disk, persistence: data.persistence },
      makeKernel: loadTypes,
    });
    return strict!;
  };
  let closing: Promise<void> | undefined;
  const mayBeLimited = given.isCommand === true && backend === undefined;
  const localMembers = supervised?.machine.members ?? 1;
  try {
    const endpoints = { statsListen, tls: clientTls, supervised };
    // The backup of a standalone node has been chosen by the flags, and must cover the keys.
    const stored = bucket && !member ? undefined : await data?.storedStrict();
    const met = await member?.meet(data?.persistence, settings, endpoints, backend ? "" : stored);
    const defaults = { ...met, ...(stored && { strictDatabases: stored }) };
    const allParts = { ...parts, defaults, ...bucket?.nodeParts(data?.disk) };
    const denseBytes = mayBeLimited ? loadBytesFor(settings, localMembers) : undefined;
    node =
      data === undefined || allParts.table !== undefined
        ? new RingletNode(allParts)
        : await RingletNode.open(allParts, (basis) => data.openTable({ ...basis, denseBytes }));
    commands = isLight
      ? { ...firstCommands, late: lateCommands(loadAll, hasFreeDescriptors) }
      : await loadAll();
    const isStored = member?.Conversions.applyStored(node) === true;
    if (!isStored && node.settings.get("strictDatabases") === "") await data?.refuseStrict();
    if (hasStrict(node.settings)) await openStrict();
  } catch (error) {
    await node?.close();
    const isForeign = error instanceof RingletError && /^DATA_(FOREIGN|HASH)$/.test(error.code);
    // Report the original error, and release the directory, even if the disk fails now.
    if (isForeign) await member?.undoMeet().catch(() => {});
    await data?.close();
    throw node?.traps.failure ?? error;
  }
  const migrate: Migrate = async (migration) => {
    const { migrate: move } = await import("../../server/migration.ts");
    const clients = new ClientConnections({ ...served.clientParts(codec), name: "migrate" });
    const connect = (database: number) => clients.open({ database });
    return move({ runtime: nodeRuntime, codec, dial: dialPrograms(), connect }, migration);
  };
  const served: ServedNode = new ServedNode({
    node,
    facts: PROCESS_FACTS,
    commands,
    shutdown,
    strict,
    forwarding: (...all) => new forwardingModule!.Forwarding(...all),
    migrate,
    tickets: ticketKeys?.tickets,
    member: member?.doors,
    proxy: proxy?.serve,
    loadEmbeddedWeb: async () =>
      (await import("../../doors/http-api/listen.ts")).embeddedWeb(served, codec),
  });
  if (bucket === undefined) served.dispatcher.onStrict((opened) => followImports!(served, opened));
  served.dispatcher.state.startupParameter = (name) => findStartupParameter?.(name);
  const isLimited = mayBeLimited && containerBytesFor(settings) !== undefined;
  const { confFile } = given;
  const firstLogLevel = log.level;
  served.dispatcher.state.confFile = confFile && {
    path: confFile.path,
    rewrite: async () =>
      (await import("./files/rewrite-conf-file.ts")).rewriteConfFile(
        confFile,
        served.dispatcher,
        firstLogLevel,
      ),
  };
  if (backend === undefined) {
    served.dispatcher.state.rdbDownloads = {
      clients: new WeakSet(),
      running: 0,
      send: async (session) =>
        (await import("../../backup/save/download.ts")).download(served, session),
    };
  }
  let replicas: ReplicaSwitch | undefined;
  if (member === undefined && backend === undefined && strict === undefined) {
    served.dispatcher.state.replicaOf = async (address) => {
      const { ReplicaSwitch } = await import("../../migration/replication/replica.ts");
      const whole = await loadCodec();
      if (closing !== undefined) throw new RingletError("CLOSED", "the node is closed");
      replicas ??= new ReplicaSwitch(served, whole);
      await replicas.follow(address);
    };
  }
  const keepAlive = () => node.settings.get("tcpKeepalive");
  const forwarded = proxy?.forwarded ?? 0;
  const refused = () => {
    served.dispatcher.clients.rejected++;
    served.dispatcher.clientLimit.noteRefusal(node.settings.get("maxClients"));
  };
  const partsFor = (protocol?: "redis" | "memcached") => ({
    tls: clientTls,
    keepAlive,
    log,
    admission: { protocol, forwarded, refused },
  });
  const portParts = partsFor(isMemcached ? "memcached" : "redis");
  const { traps } = node;
  let client: FollowingClient | undefined;
  let hasClosed: (failure: RingletError | undefined) => void;
  const closed = new Promise<RingletError | undefined>((resolve) => {
    hasClosed = resolve;
  });
  traps.onTrap(() => ignoreTrapRejections(closed));
  /** Set if the node closes because its data directory has gone back in time. */
  let oldData: RingletError | undefined;
  const handleOldData = async () => {
    try {
      const { mayReplace, refillsSince } = await member!.oldDirectory;
      if (mayReplace) await data!.setAside(refillsSince);
    } catch (cause) {
      const message = `${oldData!.message}. Its files could not be set aside (${messageOf(cause)}). Start this member with an empty directory`;
      oldData = new RingletError("DATA_OLD", message, { cause });
    }
    if (oldData?.code === "DATA_OLD")
      log.error(`DATA_OLD: ${oldData.message}.`, { code: oldData.code });
  };
  let isOrderly = false;
  const close = () => {
    if (closing !== undefined) return closing;
    const hold = node.runtime.holdProcess?.();
    closing = traps
      .despiteTraps([
        () => replicas?.close(),
        () => client?.close(),
        () => isOrderly && served.saveAtStop(),
        // A write that is acknowledged during the last upload would be missing from the backup.
        () => bucket?.close && served.closeDoors(),
        () => bucket?.close?.(),
        () => served.stepDown(),
        () => strict?.changes.close(),
        () => strict?.group.close(),
        () => strict?.store?.search?.close(),
        () => served.close(),
        () => oldData && handleOldData(),
        () => data?.close(),
      ])
      .finally(() => {
        hold?.cancel();
        hasClosed(traps.failure ?? oldData);
      });
    return closing;
  };
  let leaving: Promise<void> | undefined;
  /** The number of calls of leave() in progress. */
  let leaveCalls = 0;
  const stop = () => {
    isOrderly = closing === undefined;
    // `ringlet serve` leaves by itself, before it drains its clients.
    const mayLeave = !given.isCommand && closing === undefined && node.ring?.isFounding === false;
    if (!mayLeave || !node.settings.get("leaveOnStop")) return close();
    leaving ??= import("./cluster/member.ts")
      .then(({ leaveOnStop }) => leaveOnStop(served, log))
      .finally(close);
    return leaving;
  };
  try {
    if (tls.clients || tls.members) {
      (await import("./tls/node-tls.ts")).attachCertificates(served, tls);
    }
    const { scripts } = served.dispatcher;
    const ofUsers = (await bucket?.restore(served, data?.persistence)) ?? data?.persistence;
    if (scripts) await data?.persistFunctions(scripts);
    if (data) await served.dispatcher.ring?.search?.catalog.persistIn(data.persistence);
    if (!isLight) {
      const { openUsers } = await import("./files/acl-source.ts");
      await openUsers(served.dispatcher, ofUsers);
    }
    const { dispatcher } = served;
    const conversions =
      member && !backend ? new member.Conversions({ node, dispatcher, openStrict }) : undefined;
    if (!backend) dispatcher.wholeServer = member?.joinOneServer(dispatcher);
    if (member || strict || node.persisted || (given.statsListen !== undefined && !backend)) {
      (await import("../../doors/write-health/write-health.ts")).watchWrites(served);
    }
    if (strict || given.isCommand) (await import("../../doors/node-health.ts")).watchRules(served);
    if (member) (await import("../../doors/stepping-aside/member-verdict.ts")).watchVerdict(served);
    const first = strict;
    await node.start();
    await first?.group.start();
    dispatcher.conversions = conversions;
    await given.conversion?.loaded(served);
    await data?.begun();
    if (first) await data?.recordStrict(node.settings.get("strictDatabases"));
    await bucket?.begin(served, data?.persistence);
    if (data?.hasPendingSnapshot) {
      const { PendingSnapshot } = await import("../../migration/replication/pending-snapshot.ts");
      await new PendingSnapshot(served).loadAtStart();
    }
    // A home imports Redis's files only into an empty bucket, before it loads that.
    if (served.dispatcher.state.bucket?.home === undefined) await firstStart?.load(served);
    firstStart?.serveSaves(served, closed);
    // Stored data and Redis's files load whole, so the limit begins only now.
    if (mayBeLimited) limitToContainer(served, settings, localMembers);
    logLoadedKeys(served);
    const { ports, unixSocket } = listeners;
    const onPorts = ports.length === 0 ? undefined : listenOnPorts(ports, portParts);
    const forMemcached = isMemcached
      ? onPorts
      : memcachedListen && listenAt(memcachedListen, partsFor("memcached"));
    const redis = isMemcached || !onPorts ? undefined : await served.listen(onPorts);
    const sentinelPort = redis && sentinelPortOf(wanted, ports[0]!.port);
    const sentinel =
      sentinelPort === undefined
        ? undefined
        : await served.listenAsSentinel(
            listenOnPorts([{ ...ports[0]!, port: sentinelPort }], portParts),
            redis!,
          );
    if (unixSocket !== undefined) {
      served.requireRedis();
      const { listenUnix } = await import("./net/unix-socket.ts");
      served.addRespListener(
        await listenUnix(unixSocket, (stream) => served.acceptSocket(stream), portParts.admission),
      );
    }
    const memcached =
      forMemcached &&
      (await import("../../doors/memcached/listen.ts").then(async ({ listenMemcached }) =>
        listenMemcached(served, forMemcached, await loadCodec()),
      ));
    const gossipJson =
      gossipJsonListen &&
      (await import("../../doors/gossip-json/listen.ts").then(({ listenGossipJson }) =>
        listenGossipJson(served, listenAt(gossipJsonListen, partsFor()), codec),
      ));
    const http = webListen || statsListen ? await import("./net/http-doors.ts") : undefined;
    const web =
      webListen &&
      (await http!.listenForWeb(served, webListen, { ...portParts, codec: await loadCodec() }));
    const stats = statsListen && (await http!.listenForOperators(served, statsListen, clientTls));
    await supervised?.attach(served, { redis, memcached, web });
    if (traps.failure !== undefined) throw traps.failure;
    const hasLinks = Boolean(member || backend || bucket || node.entropy);
    declareNeeds({ hasLinks, hasOperators: stats !== undefined, explicitClients: 0 }, closed);
    // The clients of a node without listeners use no descriptors.
    if (redis || memcached || web || unixSocket || given.isOfInstance) {
      const { settings, state } = dispatcher;
      const isExplicit = given.settings.maxClients !== undefined;
      state.highestMaxClients = fitMaxClients({ settings, isExplicit, log, forwarded, closed });
    }
    warnOfIneffectiveSettings(given, node.settings);
    // A supervisor warns for all of its members, and a proxy stores no data.
    if (supervised === undefined && given.backend === undefined && !isLimited) {
      warnOfContainerMemory(node.settings, given.log, { isCluster: member?.hasOthers() === true });
    }
    const yields = member !== undefined || bucket !== undefined;
    // A spread would read the getter `refusal` only once.
    client = new FollowingClient(
      Object.assign(served.clientParts(codec, yields), { as: given.as }),
    );
    traps.onTrap(() => void close().catch(() => {}));
    void member?.oldDirectory.then(({ error }) => {
      if (closing !== undefined) return;
      oldData = error;
      close().catch(() => {});
    });
    // `ringlet serve`, its members and the instances of joinCluster() follow a removal themselves.
    if (!given.isCommand && !given.isOfInstance && supervised === undefined) {
      node.ring?.keeper.onLeave(() => {
        if (closing !== undefined || leaveCalls > 0) return;
        leaving ??= import("./cluster/member.ts")
          .then(({ followRemoval }) => followRemoval(served, log))
          .finally(close);
        leaving.catch(() => {});
      });
    }
    const { health } = served;
    const isPlain = clientTls === undefined || ports[0]?.tls === false;
    const scheme = isMemcached ? "memcached" : isPlain ? "redis" : "rediss";
    return withClientAddress<Omit<Node, "address" | "url">>(
      scheme,
      isMemcached ? memcached : redis,
      {
        get: client.get.bind(client),
        set: client.set.bind(client),
        del: client.del.bind(client),
        execute: client.execute.bind(client),
        transaction: client.transaction.bind(client),
        changes: client.changes.bind(client),
        subscribe: client.subscribe.bind(client),
        ready: readyMethod({ node, strict: first?.group, state: dispatcher.state, closed, health }),
        health: async () => {
          if (closing !== undefined) throw new RingletError("CLOSED", "the node is closed");
          if (served.clusterHealth !== undefined) return served.clusterHealth();
          const { watchRules, healthOfStandalone } = await import("../../doors/node-health.ts");
          watchRules(served);
          return healthOfStandalone(dispatcher);
        },
        members: () => served.ring?.members() ?? [],
        onMember: (listener) => node.ring?.onMembers(listener) ?? (() => {}),
        capability: (member, name) => {
          if (node.ring !== undefined) return node.ring.capabilities.of(member, name);
          throw new RingletError(
            "BAD_ARGUMENT",
            "this is a standalone node, so there are no other members",
          );
        },
        onCapability: (listener) => node.ring?.capabilities.onChange(listener) ?? (() => {}),
        sentinelAddress: sentinel === undefined ? undefined : addressOf(sentinel),
        memcachedAddress: memcached === undefined ? undefined : addressOf(memcached),
        gossipJsonAddress: gossipJson === undefined ? undefined : addressOf(gossipJson),
        webAddress: web === undefined ? undefined : addressOf(web),
        map: node.map,
        get group() {
          return node.groups!.machinesOf();
        },
        groupOf: (choice) => node.groups!.machinesOf(choice),
        statsAddress: stats === undefined ? undefined : addressOf(stats),
        peerAddress: node.ring?.listener === undefined ? undefined : addressOf(node.ring.listener),
        entropyAddress:
          node.entropy?.listener === undefined ? undefined : addressOf(node.entropy.listener),
        served,
        reloadCertificates: () => {
          // Load all certificates before switching to any of them.
          const uses = [tls.clients, tls.members].map((one) => one?.identity.reload());
          for (const use of uses) use?.();
        },
        reloadTicketKeys: async () => {
          await ticketKeys?.reload();
          await memberTickets?.reload();
        },
        drain: () => served.drain(),
        leave: async (options) => {
          leaveCalls++;
          try {
            await (await import("./cluster/member.ts")).leave(served, log, options);
            await close();
          } finally {
            leaveCalls--;
          }
        },
        closed,
        close: stop,
        [Symbol.asyncDispose]: stop,
      },
    );
  } catch (error) {
    await firstStart?.abandon();
    // Closing can fail for the same cause, and must not hide the first error.
    await close().catch(() => {});
    throw traps.failure ?? error;
  }
}

/**
 * Returns true for an in-memory standalone node that serves only Redis clients, as is typical in
 * tests. Such a node starts with a reduced command set and loads the rest on demand.
 */
function isSimple(options: NodeOptions, settings: Settings): boolean {
  const { cluster, backend, bucket, memcachedListen, webListen, statsListen } = options;
  const others = [cluster, backend, bucket, memcachedListen, webListen, statsListen];
  return (
    others.every((other) => other === undefined) &&
    settings.get("dataFolder") === "" &&
    settings.get("aclFile") === "" &&
    settings.get("aclUsers") === "" &&
    settings.get("disabledCommands") === "" &&
    !hasStrict(settings)
  );
}

const hasStrict = (settings: Settings): boolean =>
  settings.get("strictDatabases") !== "" || settings.get("strictShards");

/**
 * Returns the TLS options for client listeners; see doorTls(). The TLS modules are loaded only if
 * TLS is configured.
 */
async function tlsOf(settings: Settings, log: Logger): Promise<TlsOptions | undefined> {
  const files = [
    settings.get("tlsCertFile"),
    settings.get("tlsKeyFile"),
    settings.get("tlsCaFile"),
  ];
  if (files.every((file) => file === "")) return undefined;
  const { doorTls } = await import("./tls/settings.ts");
  return doorTls(settings, log);
}

/**
 * Loads the ticket keys, or returns undefined if tickets are disabled. Rejects with TICKETS_BEHIND
 * or any error of loadTicketKeys().
 */
async function ticketKeysOf(
  settings: Settings,
  audiences: readonly string[],
  backend: BackendOptions | undefined,
  log: Logger,
): Promise<TicketKeysFile | undefined> {
  const path = settings.get("ticketKeysFile");
  if (path === "") return undefined;
  if (backend !== undefined) {
    throw new RingletError(
      "TICKETS_BEHIND",
      "a node in proxy mode cannot enforce the permissions of tickets: remove either --ticket-keys or the backend",
    );
  }
  const { loadTicketKeys } = await import("./files/ticket-keys.ts");
  return loadTicketKeys(path, audiences, log);
}

function checkBackend({ kind }: BackendOptions, { memcachedListen }: NodeOptions): void {
  if (kind === "memcached" && memcachedListen !== undefined) {
    throw new RingletError(
      "BACKEND_LISTEN",
      "with a memcached backend, memcached clients connect to --listen: remove --memcached-listen",
    );
  }
}

function addressOf({ host, port }: Listener): ListenAddress {
  return { host, port };
}
