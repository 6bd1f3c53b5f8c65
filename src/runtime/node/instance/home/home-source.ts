/**
 * Provides the data of an instance whose home is a bucket. The bucket's writer is the only owner, and
 * runs a standalone node. All other instances are standbys, which forward their clients to it. See
 * src/bucket/README.md.
 */

import { createHash } from "node:crypto";
import type { Departure } from "../../../../autopilot/autopilot.ts";
import { acceptClients, dialClient } from "../../../../autopilot/forwarding/client-sessions.ts";
import { answerHealth, askHealth } from "../../../../autopilot/health.ts";
import { InstanceLinks } from "../../../../autopilot/instance-links.ts";
import { serveOperators } from "../../../../autopilot/operators.ts";
import { SharedPort } from "../../../../autopilot/shared-port.ts";
import { hasCode, messageOf } from "../../../../base/errors.ts";
import { formatHostPort, type HostPort } from "../../../../base/host-port.ts";
import type { Timer } from "../../../../base/runtime.ts";
import { LINK_SETTINGS } from "../../../../base/settings/link-settings.ts";
import { Settings } from "../../../../base/settings/settings.ts";
import { unknownTolerance } from "../../../../cluster/report/tolerance.ts";
import { healthOfStandalone } from "../../../../doors/node-health.ts";
import { summarized } from "../../../../health/status.ts";
import type { ByteStream } from "../../../../transport/stream.ts";
import type { Transport } from "../../../../transport/transport.ts";
import { type BucketLink, linkBucket } from "../../bucket/bucket-link.ts";
import { readBucketSettings } from "../../bucket/bucket-settings.ts";
import { HomeKeeper } from "../../bucket/home-keeper.ts";
import { nodeLinkCrypto } from "../../cluster/link-crypto.ts";
import { transportOf } from "../../cluster/member.ts";
import type { Node } from "../../create-node.ts";
import { checkClientFiles } from "../../files/check-client-files.ts";
import type { NodeOptions } from "../../node-options.ts";
import { nodeRuntime } from "../../node-runtime.ts";
import { performance } from "../../real-time.ts";
import type { NodeTls } from "../../tls/node-tls.ts";
import { warnVisibly } from "../../visible-warning.ts";
import { loadCodec } from "../../wasm/whole-codec.ts";
import { type HostingNode, startHostingNode } from "../hosting-node.ts";
import type { InstanceHealth, InstanceStatus } from "../instance-api.ts";
import { notReady, type Source, type SourceEvents, waitingFor } from "../source.ts";
import { Conditions } from "./conditions.ts";
import type { HomeInstanceOptions } from "./home-options.ts";
import { listenForPeers, publishedAddress } from "./peer-address.ts";
import { SecretProof } from "./secret-proof.ts";
import { Standby } from "./standby.ts";
import { StandbySessions } from "./standby-sessions.ts";

/** How long the start waits for a role, so that it can reject if the bucket is unusable, in ms. */
const START_MS = 3000;
/** The interval between attempts to find this instance's own address, in ms. */
const RETRY_MS = 1000;
/** How long one attempt of a connection waits for an owner, in ms. */
const OPEN_MS = 1000;
/** How long a stopping owner waits for its successor to load, in ms. It suits a grace of 10 s. */
const SUCCESSOR_MS = 5000;
/** The largest share of the time for close() that the successor gets, and that the clients get. */
const STEP_SHARE = 1 / 3;
/** A stop that has lasted for this many ms may end in a kill, so replies then wait for the upload. */
const SLOW_STOP_MS = 5000;

/** Rejects like createNode(). An instance that must wait, or cannot reach the bucket, does not fail. */
export async function startHomeSource(
  given: NodeOptions,
  home: HomeInstanceOptions,
  events: SourceEvents,
): Promise<Source> {
  const read = readBucketSettings(given.settings, { isMember: false, hasBackend: false });
  const settings = new Settings(read.settings);
  // A mistake must not show only when the instance becomes the owner.
  await checkClientFiles(settings, given.listeners, false);
  const transport = await transportOf(settings, (given.tls as NodeTls | undefined)?.members);
  const link = await linkBucket(read.bucket, given);
  // The node has no links, and would warn that their settings have no effect.
  const ofNode = Object.entries(read.settings).filter(([name]) => !(name in LINK_SETTINGS));
  const options = { ...given, cluster: undefined, settings: Object.fromEntries(ofNode) };
  const source = new HomeSource({ options, home, link, transport, settings });
  try {
    await source.start(events);
    return source;
  } catch (error) {
    await source.close(undefined).catch(() => {});
    throw error;
  }
}

interface HomeSourceParts {
  /** The options of the nodes. */
  readonly options: NodeOptions;
  readonly home: HomeInstanceOptions;
  readonly link: BucketLink;
  readonly transport: Transport;
  /** The settings of the links between instances. */
  readonly settings: Settings;
}

class HomeSource implements Source {
  readonly #parts: HomeSourceParts;
  readonly #conditions = new Conditions();
  readonly #port: SharedPort;
  readonly #links: InstanceLinks;
  readonly #standbys: StandbySessions;
  /** Both are set once the instance knows its address. */
  #standby: Standby | undefined;
  #keeper: HomeKeeper<HostingNode> | undefined;
  /** Why it does not know its address yet. */
  #reason = "it is starting";
  #failed: (error: unknown) => void = () => {};
  #slowStop: Timer | undefined;
  #isStopSlow = false;
  #isClosed = false;

  constructor(parts: HomeSourceParts) {
    const { options, home, transport, settings } = parts;
    const { log } = options;
    const runtime = nodeRuntime;
    this.#parts = parts;
    this.#port = new SharedPort(runtime, transport);
    const links = new InstanceLinks({
      runtime,
      log,
      codec: loadCodec(),
      crypto: nodeLinkCrypto,
      secret: home.secret,
      previousSecret: home.previousSecret,
      port: this.#port,
      settings,
      origin: () => this.#origin,
    });
    this.#links = links;
    this.#standbys = new StandbySessions({
      links,
      conditions: this.#conditions,
      state: () => this.#ownerState,
      subscribers: () => this.#keeper?.node?.clients.subscriberCount ?? 0,
      requireSynchronous: () => this.#makeSynchronous("a standby has bucketSync set to always"),
    });
    acceptClients(links, () => this.#serving?.clients);
    answerHealth(links, () => this.#ownHealth());
    serveOperators({
      runtime,
      log,
      links,
      route: {
        open: () => this.open(),
        whyNot: () => this.status.reason ?? "the owner is changing",
      },
      hasOwner: () => this.#hasOwner,
      admitted: (message) => warnVisibly(log, "RINGLET_OPERATOR", message),
    });
  }

  async start(events: SourceEvents): Promise<void> {
    const { options, home, link } = this.#parts;
    const listening = await listenForPeers(home, link.address, (address) =>
      this.#port.listen(address, this.#links.accept),
    );
    const failures: unknown[] = [];
    this.#failed = (error) => {
      failures.push(error);
      this.#conditions.check();
    };
    this.#run(listening, events).catch((error) => this.#failed(error));
    await this.#conditions.until(
      () => failures.length > 0 || this.#hasOwner || this.#standby?.isWaiting === true,
      START_MS,
    );
    if (failures.length > 0) throw failures[0];
    options.signal?.throwIfAborted();
    this.#failed = events.failed;
  }

  get node(): Node | undefined {
    return this.#keeper?.isServing ? this.#keeper.node!.node : undefined;
  }

  get status(): InstanceStatus {
    const own = this.#ownerState;
    if (own === undefined) return this.#standby?.status ?? waitingFor(this.#reason);
    // Without a lease, another instance may already be the owner.
    const role = own.hasLease ? "owner" : "waiting";
    return { role, isReady: !own.outage, reason: own.outage && `its node ${own.outage}` };
  }

  get holdsData(): boolean {
    return this.#keeper?.term !== undefined;
  }

  async open(): Promise<ByteStream> {
    await this.#conditions.until(() => this.#hasOwner || this.#isClosed, OPEN_MS);
    const own = this.#serving;
    if (own !== undefined) return own.clients.connect();
    const address = this.#standby?.ownerAddress;
    if (address === undefined) throw notReady(this.status);
    return dialClient(this.#links, address);
  }

  async health(): Promise<InstanceHealth> {
    // An instance stays ready during a planned change of the owner.
    await this.#conditions.until(() => this.#hasOwner || !this.status.isReady, OPEN_MS);
    const own = this.#ownHealth();
    if (own !== undefined) return own;
    const address = this.#standby?.ownerAddress;
    if (address === undefined) {
      const none = { members: -1, machines: -1, limitedBy: "this instance has no owner" };
      const why = `the instance has no owner: ${this.status.reason ?? "the owner is changing"}`;
      return {
        ...summarized(["Unavailable", why], { availability: none, data: none }),
        standbys: 0,
      };
    }
    return askHealth(this.#links, address).catch((error) => {
      const why = `the owner ${formatHostPort(address)} did not answer (${messageOf(error)})`;
      return { ...summarized(["Unknown", why], unknownTolerance(why)), standbys: 0 };
    });
  }

  prepareStop(): void {
    this.#standby?.leave();
    this.#slowStop ??= nodeRuntime.after(SLOW_STOP_MS, () => {
      this.#isStopSlow = true;
      this.#makeSynchronous(SLOW_STOP);
    });
  }

  /** Rejects with RingletError BUCKET_UNSAVED. */
  async close(handoverMs: number | undefined): Promise<Departure> {
    const { link } = this.#parts;
    const timeoutMs = handoverMs ?? link.stopTimeoutMs;
    const endsAt = performance.now() + timeoutMs;
    const keeper = this.#keeper;
    this.#isClosed = true;
    keeper?.finish();
    this.#standby?.close();
    this.#conditions.check();
    try {
      const hasSuccessor =
        handoverMs !== undefined && (await this.#handOver(timeoutMs * STEP_SHARE));
      const failure = await keeper?.close(Math.max(0, endsAt - performance.now()), hasSuccessor);
      if (hasCode(failure, "BUCKET_UNSAVED")) throw failure;
      return "released";
    } finally {
      this.#slowStop?.cancel();
      this.#links.close();
      await this.#port.close();
      link.close();
    }
  }

  /** Lets a standby load, and returns all connections to their relays. Resolves like handOver(). */
  async #handOver(stepMs: number): Promise<boolean> {
    const node = this.#serving;
    if (node === undefined) return false;
    const loadMs = Math.min(SUCCESSOR_MS, stepMs);
    const endsAt = performance.now() + loadMs;
    // A successor would not notice that the last records are missing.
    if (this.#standbys.count > 0) await this.#waitFor(this.#keeper!.term!.repair(), loadMs / 2);
    const hasSuccessor = await this.#standbys.handOver(Math.max(0, endsAt - performance.now()));
    // The keeper reports a failure of the node.
    await this.#waitFor(node.clients.moveAway(), stepMs);
    return hasSuccessor;
  }

  async #waitFor(work: Promise<unknown>, timeoutMs: number): Promise<void> {
    let isSettled = false;
    const settled = () => {
      isSettled = true;
      this.#conditions.check();
    };
    work.then(settled, settled);
    await this.#conditions.until(() => isSettled, timeoutMs);
  }

  /** Finds this instance's address, and then alternates between the roles until the instance stops. */
  async #run(listening: HostPort, events: SourceEvents): Promise<void> {
    const { options, home, link } = this.#parts;
    const { log } = options;
    const address = await this.#ownAddress(listening);
    if (address === undefined || this.#isClosed) return;
    log.info("The instance accepts standbys and operators.", { address });
    // A former owner that cannot reach the bucket never learns that it has been replaced, so it
    // would keep its idle clients and subscribers.
    const ownerChanged = () => events.routeChanged();
    const standby = new Standby({
      link,
      log,
      address,
      links: this.#links,
      conditions: this.#conditions,
      proof: new SecretProof(home.secret, home.previousSecret),
      refusesHandover: () => this.#standbys.count > 0 || this.#isClosed,
      ownerChanged,
      failed: (error) => this.#failed(error),
    });
    this.#standby = standby;
    if (this.#slowStop !== undefined) standby.leave();
    const keeper = new HomeKeeper<HostingNode>({
      link,
      log,
      standby,
      settings: options.settings,
      start: (term) => this.#startNode({ ...options, ...term }, address),
      changed: () => {
        if (keeper.node !== undefined) {
          log.info("This instance is the owner.");
          standby.noteServing();
          ownerChanged();
          if (this.#isStopSlow) this.#makeSynchronous(SLOW_STOP);
        }
        this.#standbys.update();
      },
    });
    this.#keeper = keeper;
    const failure = await keeper.closed;
    if (!this.#isClosed) throw failure;
  }

  /** Resolves to undefined if the instance closes first. */
  async #ownAddress(listening: HostPort): Promise<string | undefined> {
    const { home, link } = this.#parts;
    while (!this.#isClosed) {
      const address = await publishedAddress(listening, home.advertise, link.address);
      if (address !== undefined) return formatHostPort(address);
      const reason = `it finds no route to ${link.address?.host ?? link.url}, from which it derives its own address. Check the bucket's endpoint and the name servers. For IPv6, set dynListen (--dyn-listen) to [::]:${listening.port}`;
      if (reason !== this.#reason) link.log.warn(`The instance is waiting: ${reason}.`);
      this.#reason = reason;
      await this.#conditions.until(() => this.#isClosed, RETRY_MS);
    }
    return undefined;
  }

  async #startNode(options: NodeOptions, address: string): Promise<HostingNode> {
    // The keeper reports a failure of the node.
    const node = await startHostingNode(options, { routeChanged() {}, failed() {} });
    node.clients.expectSubscribers(this.#standby!.subscribers);
    const { state } = node.served.dispatcher;
    const { home, check, info } = state.bucket!;
    state.bucket = {
      home,
      check,
      info: () => [...info(), ["bucket_owner", address], ["bucket_standbys", this.#standbys.count]],
    };
    return node;
  }

  /**
   * Identifies the cluster in handshakes. It includes the URL, because a copy of the bucket names the
   * owner of the original. The endpoint may differ between instances.
   */
  get #origin(): string | undefined {
    const { link, home } = this.#parts;
    const head = this.#keeper?.term?.head ?? this.#standby?.head;
    const names = head && [head.dataset, link.url.split("?")[0], home.clusterName];
    return names && createHash("sha256").update(JSON.stringify(names)).digest("hex");
  }

  get #ownerState() {
    const keeper = this.#keeper;
    if (!keeper?.isServing || !keeper.node!.clients.isAccepting) return undefined;
    const { state, verdict, problem } = keeper.status;
    const outage = verdict === "Unavailable" ? problem : undefined;
    return { hasLease: state !== "no-lease", outage };
  }

  /** The own node, if it takes new connections. Without a lease they wait, so that nothing is run. */
  get #serving(): HostingNode | undefined {
    return this.#ownerState?.hasLease ? this.#keeper!.node : undefined;
  }

  get #hasOwner(): boolean {
    return (this.#serving ?? this.#standby?.ownerAddress) !== undefined;
  }

  #ownHealth(): InstanceHealth | undefined {
    if (!this.#keeper?.isServing) return undefined;
    const health = healthOfStandalone(this.#keeper.node!.served.dispatcher);
    const spare = (members: number, limitedBy: string) => ({
      members,
      machines: members,
      limitedBy,
    });
    return {
      ...health,
      availability: spare(
        0,
        "commands wait after a crash of the owner, until it has been replaced",
      ),
      data: this.#keeper.term!.isSynchronous
        ? spare(1, "the bucket has every acknowledged write")
        : spare(0, "a crash of the owner loses the writes that it has not uploaded"),
      standbys: this.#standbys.count,
    };
  }

  #makeSynchronous(reason: string): void {
    const term = this.#keeper?.term;
    if (!this.#keeper?.isServing || term!.isSynchronous) return;
    term!.makeSynchronous();
    this.#parts.link.log.info(
      `The owner now uploads each write before its reply, because ${reason}.`,
    );
  }
}

const SLOW_STOP = "its stop is taking long";
