/** Runs the autopilot on Node.js, and routes clients to this instance's node or to another owner. */

import { isIP } from "node:net";
import { Autopilot, type Departure } from "../../../autopilot/autopilot.ts";
import { discoveryTimeout, PartialDiscoveryError } from "../../../autopilot/discovery.ts";
import { acceptClients } from "../../../autopilot/forwarding/client-sessions.ts";
import { OwnerRoute } from "../../../autopilot/forwarding/owner-route.ts";
import { serveOperators } from "../../../autopilot/operators.ts";
import { messageOf } from "../../../base/errors.ts";
import { type HostPort, isAnywhere, isLoopback } from "../../../base/host-port.ts";
import type { Timer } from "../../../base/runtime.ts";
import { Settings } from "../../../base/settings/settings.ts";
import type { BucketStatus } from "../../../bucket/status.ts";
import type { PersistedTopology } from "../../../cluster/membership/persisted.ts";
import type { ByteStream } from "../../../transport/stream.ts";
import type { InstanceBackup } from "../bucket/instance-backup.ts";
import { nodeLinkCrypto } from "../cluster/link-crypto.ts";
import { transportOf } from "../cluster/member.ts";
import type { Node } from "../create-node.ts";
import { localHostTowards } from "../net/own-address.ts";
import { type NodeOptions, usesBucket } from "../node-options.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { performance } from "../real-time.ts";
import type { NodeTls } from "../tls/node-tls.ts";
import { warnVisibly } from "../visible-warning.ts";
import { loadCodec } from "../wasm/whole-codec.ts";
import { type HostingNode, startHostingNode } from "./hosting-node.ts";
import type { InstanceHealth, InstanceStatus } from "./instance-api.ts";
import type { AutopilotOptions } from "./instance-options.ts";
import { discardMember, readMembership } from "./member-folder.ts";
import { notHandedOver, notReady, type Source, type SourceEvents, waitingFor } from "./source.ts";

/** The interval between attempts to find this instance's own address, in ms. */
const RETRY_MS = 1000;
/** How long start() waits for discovery, in ms. */
const START_MS = 3000;

export class ClusterSource implements Source {
  #options: NodeOptions;
  readonly #autopilot: AutopilotOptions;
  readonly #events: SourceEvents;
  #pilot: Autopilot<HostingNode> | undefined;
  #route: OwnerRoute | undefined;
  /** Undefined without a bucket. */
  #backup: InstanceBackup | undefined;
  /** The membership that was in the data directory at the start. */
  #stored: PersistedTopology | undefined;
  /** Why the autopilot has not started yet. */
  #reason = "";
  #retry: Timer | undefined;
  #starting: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: NodeOptions, autopilot: AutopilotOptions, events: SourceEvents) {
    this.#options = options;
    this.#autopilot = autopilot;
    this.#events = events;
  }

  /** Starts the autopilot. If the own address is still unknown, continues in the background. */
  async start(): Promise<this> {
    if (usesBucket(this.#options.settings)) {
      const { InstanceBackup } = await import("../bucket/instance-backup.ts");
      this.#backup = await InstanceBackup.open(this.#options);
      this.#options = { ...this.#options, settings: this.#backup.settings };
    }
    const settings = new Settings(this.#options.settings);
    const folder = settings.get("dataFolder");
    if (folder !== "") {
      this.#stored = await readMembership(
        folder,
        this.#options.log,
        settings.get("acceptDataLoss"),
      );
    }
    const finding = this.#ownAddress();
    const isInTime = await new Promise<boolean>((resolve) => {
      const timer = nodeRuntime.after(START_MS, () => resolve(false));
      void finding.finally(() => {
        timer.cancel();
        resolve(true);
      });
    });
    if (isInTime) await this.#startAt(finding);
    else {
      this.#noteWait(`discovery is slow: ${discoveryTimeout(START_MS)}`);
      this.#startAt(finding).catch(this.#events.failed);
    }
    return this;
  }

  get node(): Node | undefined {
    return this.#pilot?.owner?.node;
  }

  get status(): InstanceStatus {
    if (this.#pilot === undefined) return waitingFor(this.#reason);
    const { role, isReady, reason, conflict } = this.#pilot.state;
    return { role, isReady, reason: conflict ?? reason };
  }

  /** The status of the cluster's backup, for the metrics of an instance without a node. */
  get bucket(): BucketStatus | undefined {
    return this.#backup?.status;
  }

  get holdsData(): boolean {
    return this.#pilot?.holdsData ?? this.#stored !== undefined;
  }

  async health(): Promise<InstanceHealth> {
    if (this.#pilot === undefined) throw notReady(this.status);
    return this.#backup?.health(this.#pilot) ?? this.#pilot.health();
  }

  async open(): Promise<ByteStream> {
    const stream = await this.#route?.open();
    if (stream === undefined) throw notReady(this.status);
    return stream;
  }

  close(handoverMs: number | undefined): Promise<Departure> {
    return this.#leave(handoverMs).finally(() => this.#backup?.close());
  }

  async #leave(handoverMs: number | undefined): Promise<Departure> {
    const startedAt = performance.now();
    this.#isClosed = true;
    this.#retry?.cancel();
    if (handoverMs !== undefined && this.holdsData) this.#starting ??= this.#startForHandover();
    await this.#starting?.catch((error: unknown) => {
      if (!this.holdsData) return;
      throw notHandedOver("HANDOVER_FAILED", `the node could not start: ${messageOf(error)}`);
    });
    try {
      if (handoverMs === undefined || this.#pilot === undefined) return "released";
      const leftMs = Math.max(0, Math.round(startedAt + handoverMs - performance.now()));
      return await this.#pilot.handOver(leftMs);
    } finally {
      await this.#pilot?.close();
    }
  }

  async #startAt(finding: Promise<HostPort | undefined>): Promise<void> {
    const advertise = await finding;
    if (this.#isClosed) return;
    if (advertise === undefined) {
      const retry = () => this.#startAt(this.#ownAddress()).catch(this.#events.failed);
      this.#retry = nodeRuntime.after(RETRY_MS, retry);
    } else this.#starting = this.#startPilot(advertise);
    await this.#starting;
  }

  /** Starts the autopilot without discovery, because the stored member must run to hand over. */
  async #startForHandover(): Promise<void> {
    const members = this.#stored!.document.members.map(({ address }) => address);
    const advertise = await this.#addressTowards(members.filter(({ host }) => isIP(host) !== 0));
    if (advertise === undefined) throw new Error(this.#reason);
    await this.#startPilot(advertise);
  }

  /** Returns the address at which other instances reach this one, or undefined if it is unknown. */
  async #ownAddress(): Promise<HostPort | undefined> {
    const { cluster, discover } = this.#autopilot;
    const address = cluster.advertise ?? cluster.listen;
    if (!isAnywhere(address.host)) return address;
    let reason = "discover has returned no address that this machine can reach";
    try {
      const found = await discover().catch((error: unknown) => {
        if (error instanceof PartialDiscoveryError) return error.addresses;
        throw error;
      });
      const own = await this.#addressTowards(found);
      if (own !== undefined) return own;
    } catch (error) {
      reason = messageOf(error);
    }
    this.#noteWait(reason);
    return undefined;
  }

  /** Returns this instance's address on the route to `others`, or undefined if there is no route. */
  async #addressTowards(others: readonly HostPort[]): Promise<HostPort | undefined> {
    const { advertise, listen } = this.#autopilot.cluster;
    const { host: wildcard, port } = advertise ?? listen;
    // The machine's own name may resolve to a loopback address.
    const remote = others.filter((one) => !isLoopback(one.host));
    const host = await localHostTowards(remote.length > 0 ? remote : others, wildcard);
    return host === undefined ? undefined : { host, port };
  }

  #noteWait(reason: string): void {
    if (reason !== this.#reason) this.#options.log.warn(`The instance is waiting: ${reason}.`);
    this.#reason = reason;
  }

  async #startPilot(advertise: HostPort): Promise<void> {
    const { log, settings: given } = this.#options;
    const { cluster, ...options } = this.#autopilot;
    const { replicas, ...member } = cluster;
    const settings = new Settings(given);
    const folder = settings.get("dataFolder");
    const pilot = new Autopilot<HostingNode>({
      ...options,
      runtime: nodeRuntime,
      log,
      transport: await transportOf(settings, (this.#options.tls as NodeTls | undefined)?.members),
      codec: loadCodec(),
      crypto: nodeLinkCrypto,
      secret: cluster.secret,
      previousSecret: cluster.previousSecret,
      listen: cluster.listen,
      advertise,
      cluster,
      replicas,
      given,
      veto: this.#backup?.veto,
      host: {
        stored: async () => this.#stored,
        start: ({ transport, address, joined }) => {
          const hasOthers = ((joined?.topology ?? this.#stored)?.document.members.length ?? 0) > 1;
          const piloted = {
            options: { ...member, listen: address, advertise: address },
            secretFile: undefined,
            security: undefined,
            seedSource: undefined,
            piloted: { transport, joined, hasOthers },
          };
          const bucket = this.#backup?.newHooks();
          return startHostingNode({ ...this.#options, cluster: piloted, bucket }, this.#events);
        },
        discard: async (why) => {
          if (folder !== "") discardMember(folder, why);
        },
      },
    });
    acceptClients(pilot.links, () => pilot.owner?.clients);
    serveOperators({
      runtime: nodeRuntime,
      log,
      links: pilot.links,
      route: {
        open: () => this.open(),
        whyNot: () => this.status.reason ?? "all owners are down or unreachable",
      },
      hasOwner: () => pilot.owner !== undefined || pilot.owners.length > 0,
      admitted: (message) => warnVisibly(log, "RINGLET_OPERATOR", message),
    });
    await this.#watchRdbFile(pilot, folder);
    this.#route = new OwnerRoute(nodeRuntime, pilot, (choose) => this.#events.routeChanged(choose));
    try {
      await pilot.start();
    } catch (error) {
      await pilot.close();
      throw error;
    }
    this.#pilot = pilot;
    if (this.#options.statsListen !== undefined) this.#backup?.watch(pilot);
  }

  /** Retires the instance's RDB file whenever its clients begin to use another instance. */
  async #watchRdbFile(pilot: Autopilot<HostingNode>, folder: string): Promise<void> {
    const { redisFiles: files, log } = this.#options;
    if (files === undefined) return;
    const { watchStandby } = await import("../../../backup/save/stale-files.ts");
    const update = watchStandby({ files, folder, isMember: true }, log);
    pilot.onChange(() => {
      if (this.#isClosed || pilot.owners.length === 0) return;
      const { role } = pilot.state;
      update(role === "owner" || role === "standby" ? role : "joining");
    });
  }
}
