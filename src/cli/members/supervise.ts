// Implements `ringlet serve --members`. The supervisor owns the public listeners, the signals and
// the data directory, and runs each member in a child process.

import { Settings } from "../../base/settings/settings.ts";
import { MAX_PEERS } from "../../cluster/placement/peer-list.ts";
import { isDynomiteFile } from "../../conf/configuration.ts";
import { logDiagnostic } from "../../conf/diagnostic.ts";
import { requireSecret } from "../../runtime/node/cluster/require-secret.ts";
import { warnOfContainerMemory } from "../../runtime/node/container-memory.ts";
import { listenWithStatsSettings } from "../../runtime/node/net/http-doors.ts";
import { containerBytesFor, requireContainerFor } from "../../runtime/node/server-container.ts";
import { StopRequest } from "../../runtime/node/stop-request.ts";
import { doorTls } from "../../runtime/node/tls/settings.ts";
import { unknownVariables } from "../arguments/environment.ts";
import { cannotServe } from "../serve/cannot-serve.ts";
import { checkFiles } from "../serve/check-files.ts";
import { HangUp } from "../serve/hang-up.ts";
import { type LevelledLog, openLog } from "../serve/log.ts";
import { warnOfOpenListeners } from "../serve/open-listeners.ts";
import { print } from "../serve/output.ts";
import { readyLine } from "../serve/ready-line.ts";
import { Reload } from "../serve/reload.ts";
import { completed, DRAINING } from "../serve/serve.ts";
import type { ServeOptions } from "../serve/serve-options.ts";
import { autoMembers } from "./auto.ts";
import { checkMembers, isAlone, MAX_MEMBERS_PER_MACHINE } from "./check.ts";
import { endpointsOf } from "./endpoints.ts";
import { MembersFolder } from "./folder.ts";
import { HandOut } from "./hand-out.ts";
import { LocalMembers } from "./local-members.ts";
import { impliedBy, MachinePlan } from "./plan.ts";
import { checkRedisFiles } from "./redis-files.ts";

/**
 * Runs the members, and resolves to the exit code once they have stopped. Throws CannotServeError
 * if they cannot start.
 */
export async function supervise(options: ServeOptions): Promise<number> {
  const log = openLog(options.logLevel, options.logFile);
  for (const sentence of unknownVariables(process.env, "serve")) log.warn(sentence);
  for (const warning of options.warnings) logDiagnostic(log, options.confFile?.path ?? "", warning);
  const supervisor = new Supervisor(options, log);
  try {
    await supervisor.run();
  } catch (error) {
    await supervisor.close();
    throw cannotServe(error, options);
  }
  if (!(await supervisor.close())) return 1;
  log.info("Stopped.");
  return 0;
}

class Supervisor {
  readonly #options: ServeOptions;
  readonly #log: LevelledLog;
  readonly #stop = new StopRequest();
  readonly #hangUp: HangUp;
  readonly #handOut = new HandOut(() => this.#members?.takers ?? []);
  #folder: MembersFolder | undefined;
  #members: LocalMembers | undefined;
  #closeEndpoints: (() => Promise<void>) | undefined;

  constructor(options: ServeOptions, log: LevelledLog) {
    this.#options = options;
    this.#log = log;
    this.#hangUp = new HangUp(log);
  }

  /** Starts the members, and resolves when the server is asked to stop. */
  async run(): Promise<void> {
    const [options, log, stop, handOut] = [this.#options, this.#log, this.#stop, this.#handOut];
    await checkFiles(options);
    const settings = new Settings(options.settings, impliedBy(options));
    const cluster = isAlone(options) ? undefined : options.cluster;
    const peer = await Promise.race([completed(cluster, log), stop.requested]);
    if (typeof peer === "string") return;
    const isDynomite = options.confFile && isDynomiteFile(options.confFile.entries);
    if (peer !== undefined) requireSecret(peer, settings, isDynomite);
    const machine = { members: await this.#openFolder(settings), isAlone: isAlone(options) };
    const [folder, isNew] = [settings.get("dataFolder"), this.#folder?.members === undefined];
    const files = checkRedisFiles(options.redisFiles, { ...machine, folder, isNew }, log);
    requireContainerFor(options.settings, machine.members);
    if (containerBytesFor(options.settings) === undefined) {
      const where = { members: machine.members, isCluster: !machine.isAlone };
      warnOfContainerMemory(settings, log, where);
    }
    await handOut.listen(options, log);
    const tls = options.stats && settings.get("statsTls") ? doorTls(settings, log) : undefined;
    const endpoints = endpointsOf({
      members: () => this.#members?.members ?? [],
      required: () => this.#members?.required ?? [],
      isOpen: () => this.#members?.isOpen === true,
      isStopping: () => stop.isRequested,
    });
    const stats =
      options.stats && (await listenWithStatsSettings(options.stats, endpoints, settings, tls));
    this.#closeEndpoints = stats?.close;
    const publicPort = handOut.redis?.port ?? 0;
    const statsAddress = stats && { host: stats.host, port: stats.port };
    const plan = await MachinePlan.make({ options, machine, peer, publicPort, statsAddress });
    if (stop.isRequested) return;

    this.#folder?.begin(machine.members, machine.isAlone);
    const members = new LocalMembers({
      plan,
      settings,
      log,
      folder: this.#folder,
      rdb: files && { files: files.files, folder, isMember: !machine.isAlone },
      joins: peer?.join !== undefined,
      stop: (reason) => stop.request(reason),
      changed: () => handOut.pass(),
    });
    this.#members = members;
    members.start();
    const loaded = members.started.then(() => files && members.importRedisFiles(files));
    if ((await Promise.race([loaded, stop.requested])) !== undefined) return;
    const keys = folder === "" ? undefined : await members.loadedKeys();
    members.open();

    const addresses = {
      address: handOut.redis!,
      sentinelAddress:
        plan.firstSentinelPort === undefined
          ? undefined
          : { host: handOut.redis!.host, port: plan.firstSentinelPort },
      memcachedAddress: handOut.memcached,
      webAddress: handOut.web,
      statsAddress: stats,
      gossipJsonAddress: options.gossipJson,
      peerAddress: peer && plan.peerAddressOf(0),
      entropyAddress: plan.entropyAddressOf(0),
    };
    print(readyLine(addresses, options, { store: plan.describe(), keys }));
    warnOfOpenListeners(options, log);
    this.#reloadOnHangUp(members, settings, () => tls?.identity.reload()());
    log.info(DRAINING, { reason: await stop.requested });
  }

  /** Stops whatever has started. Resolves to true if all members have stopped cleanly. */
  async close(): Promise<boolean> {
    this.#stop.request("the server cannot start");
    this.#handOut.close();
    const isClean = (await this.#members?.stop()) ?? true;
    await this.#closeEndpoints?.();
    await this.#folder?.close();
    return isClean;
  }

  /** Opens the data directory, if there is one, and returns the number of members. */
  async #openFolder(settings: Settings): Promise<number> {
    const options = this.#options;
    const wanted = checkMembers(options);
    const path = settings.get("dataFolder");
    const folder = path === "" ? undefined : await MembersFolder.open(path, isAlone(options));
    this.#folder = folder;
    const machines = options.cluster!.options.peers?.length ?? 1;
    const most = Math.min(MAX_MEMBERS_PER_MACHINE, Math.floor(MAX_PEERS / machines));
    const members =
      wanted === "auto"
        ? (folder?.members ?? Math.min(autoMembers(settings.get("maxMemoryBytes")), most))
        : wanted;
    folder?.check(members, settings.get("acceptDataLoss"));
    return members;
  }

  #reloadOnHangUp(members: LocalMembers, settings: Settings, reloadCertificate: () => void): void {
    const { confFile } = this.#options;
    const reload = confFile && new Reload(confFile, this.#log);
    const files = [
      "tlsCertFile",
      "peerTlsCertFile",
      "ticketKeysFile",
      "groupTicketKeysFile",
    ] as const;
    const hasFiles = reload !== undefined || files.some((name) => settings.get(name) !== "");
    const reloadAll = () => {
      const before = this.#log.level;
      settings.changed.clear();
      reload?.run(settings);
      const changes = [...settings.changed].map((name) => [name, settings.get(name)]);
      const { level } = this.#log;
      members.reload(Object.fromEntries(changes), level === before ? undefined : level);
      try {
        reloadCertificate();
      } catch {
        // The members read the same files, and log why they cannot be used.
      }
    };
    this.#hangUp.begin(hasFiles ? [reloadAll] : []);
  }
}
