// Runs one member of `ringlet serve --members`, in a child process of the supervisor.

import { Socket } from "node:net";
import { Worker } from "node:worker_threads";
import { NodeRdbFile, writeRdbFile } from "../../backup/save/saves.ts";
import type { LogLevel } from "../../base/logger.ts";
import { isSharedByOneServer } from "../../base/settings/one-server.ts";
import type { Setting } from "../../base/settings/setting.ts";
import { SettingError } from "../../base/settings/setting-error.ts";
import {
  SETTINGS,
  type SettingName,
  type SettingValues,
} from "../../base/settings/setting-table.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { listenStats } from "../../doors/admin-http/listen.ts";
import { text } from "../../doors/admin-http/responses.ts";
import type { HttpHandler } from "../../doors/admin-http/stats.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import { readClusterFiles } from "../../runtime/node/cluster/complete-cluster.ts";
import type { Node } from "../../runtime/node/create-node.ts";
import { admit } from "../../runtime/node/descriptors/admission.ts";
import { loadedKeys } from "../../runtime/node/loaded-keys.ts";
import { SharedBuffers, TcpStream } from "../../runtime/node/net/tcp-stream.ts";
import type { SharedListeners } from "../../runtime/node/node-options.ts";
import { loadClientCodec } from "../../runtime/node/wasm/client-codec.ts";
import type { Machine, Plan, RepairReport } from "../../server/machine.ts";
import type { SaveStatus } from "../../server/rdb-file.ts";
import type { AskMembers } from "../../server/whole-server/messages.ts";
import { WholeServer } from "../../server/whole-server/whole-server.ts";
import { COMPUTING_SHARE } from "../probes/busy.ts";
import { CannotServeError } from "../refusals.ts";
import { cannotServe } from "../serve/cannot-serve.ts";
import { type LevelledLog, openLog } from "../serve/log.ts";
import { exitAfterOutput } from "../serve/output.ts";
import { drain, filesOf, start, whenLeft } from "../serve/serve.ts";
import {
  COMPUTING_CHECK_MS,
  type Entrance,
  LIFE_CHECK_MS,
  LIFELINE,
  LIFELINE_FD,
  type MemberCalls,
  type MemberStart,
  type RelayedRequest,
  type RelayedResponse,
  type SupervisorCalls,
} from "./calls.ts";
import { Channel } from "./channel.ts";
import { NO_LEAVE_ON_STOP } from "./check.ts";
import { followMemoryDivisor } from "./memory-share.ts";
import { firstStartOf } from "./redis-files.ts";

/**
 * Kills the process when the supervisor has exited, and notifies the supervisor while the process
 * uses more than 1% of a core, or when the supervisor asks. It runs in its own thread, because a
 * script can block the main thread. `require` is not defined in every kind of worker, so it uses
 * import().
 */
const WATCHDOG = `import("node:net").then(({ Socket }) => {
  const kill = () => process.kill(process.pid, "SIGKILL");
  const lifeline = new Socket({ fd: ${LIFELINE_FD} }).on("error", kill).on("close", kill).resume();
  let before = process.cpuUsage();
  setInterval(() => {
    const { user, system } = process.cpuUsage(before);
    before = process.cpuUsage();
    if ((user + system) / 1000 > ${LIFE_CHECK_MS / 100}) lifeline.write("${LIFELINE.alive}");
  }, ${LIFE_CHECK_MS});
  lifeline.on("data", () => {
    const start = process.cpuUsage();
    setTimeout(() => {
      const { user, system } = process.cpuUsage(start);
      const computes = (user + system) / 1000 > ${COMPUTING_SHARE * COMPUTING_CHECK_MS};
      lifeline.write(computes ? "${LIFELINE.computing}" : "${LIFELINE.idle}");
    }, ${COMPUTING_CHECK_MS});
  });
});`;

/** The interval at which a member checks whether its cluster has formed, in ms. */
const FORMED_CHECK_MS = 50;

/**
 * Returns the changes that the supervisor distributes. The cluster replicates cluster-wide settings
 * itself, and CONFIG SET accepts a startup setting only with the member's own value.
 */
const ofMachine = (changes: Partial<SettingValues>, settings: Settings): Partial<SettingValues> =>
  Object.fromEntries(
    Object.entries(changes).filter(([name]) => {
      const { atRunTime, isClusterWide }: Setting = SETTINGS[name as SettingName];
      return atRunTime && !isClusterWide && !isSharedByOneServer(settings, name);
    }),
  );

/** Waits for the calls of the supervisor. */
export function runMember(): void {
  new Worker(WATCHDOG, { eval: true, execArgv: [] }).unref();
  new Member();
}

class Member implements Machine {
  maxMemoryBytes = 0;
  /** A member learns its share of the memory after it has loaded its data. */
  memoryDivisor = 1;
  isOpen = false;
  readonly #supervisor: Channel<SupervisorCalls>;
  readonly #unixBuffers = new SharedBuffers(true);
  #start!: MemberStart;
  #log!: LevelledLog;
  /** The settings that have changed since the supervisor started. */
  #changes: Partial<SettingValues> = {};
  #node: Node | undefined;
  #settings: Settings | undefined;
  #listeners!: SharedListeners;
  #answer!: HttpHandler;
  #saveStatus: SaveStatus | undefined;
  #rdbFile: NodeRdbFile | undefined;
  #wholeServer: WholeServer | undefined;
  #hasLeft = false;

  constructor() {
    const calls: MemberCalls = {
      start: (given) => this.#run(given),
      importRedisFiles: (wanted) => firstStartOf(wanted, this.#log).load(this.#node!.served),
      writeRdb: (isLast) => writeRdbFile(this.#node!.served, this.#start.rdb!.target, isLast),
      setSaveStatus: (status) => {
        this.#saveStatus = status;
        this.#rdbFile?.update(status);
      },
      describeData: () => ({
        keys: loadedKeys(this.#node!.served),
        unsavedChanges: this.#rdbFile?.unsavedChanges ?? 0,
        isSaveDeclined: this.#rdbFile?.isSaveDeclined === true,
      }),
      adopt: (entrance, handle) => this.#adopt(entrance, handle!),
      open: () => {
        this.isOpen = true;
        this.#node?.served.node.wake();
      },
      ping: () => {},
      configure: (changes) => this.apply(changes),
      reconfigure: (changes) => {
        this.apply(changes);
        this.#settings?.reconfigure(changes, "reload");
      },
      plan: (plan) => {
        const { memberRequests } = this.#ring.keeper;
        if (typeof plan === "string") memberRequests.planHash(plan);
        else memberRequests.plan(plan);
      },
      answer: (message) => this.#wholeServer?.answer(message),
      repair: () => this.#repair(),
      setLogLevel: (level) => this.#log.setLevel(level),
      reloadFiles: () => {
        if (this.#node === undefined) return;
        for (const reload of filesOf(this.#node, undefined, this.#log)) reload();
      },
      http: (request) => this.#relay(request),
      drain: async () => this.#node && drain(this.#node, this.#log),
      close: () => this.#close(),
    };
    this.#supervisor = new Channel(process, calls);
    // Terminals and service managers signal all processes. The supervisor decides the order.
    for (const signal of ["SIGINT", "SIGTERM"]) {
      process.on(signal, () => this.#supervisor.notify("signalled"));
    }
    process.on("SIGHUP", () => {});
  }

  apply(changes: Partial<SettingValues>): void {
    if (changes.leaveOnStop === true) throw new SettingError("leaveOnStop", NO_LEAVE_ON_STOP);
    this.#settings?.setAll(this.#withShare(changes));
    this.#changes = { ...this.#changes, ...changes };
    this.maxMemoryBytes = changes.maxMemoryBytes ?? this.maxMemoryBytes;
  }

  share(changes: Partial<SettingValues>): Promise<number[]> {
    return this.#supervisor.call("share", ofMachine(changes, this.#settings!));
  }

  shareLogLevel(level: LogLevel): void {
    this.#supervisor.notify("shareLogLevel", level);
  }

  sharePlan(plan: Plan): Promise<void> {
    return this.#supervisor.call("sharePlan", plan);
  }

  repairOthers(): Promise<RepairReport[]> {
    return this.#supervisor.call("repairOthers");
  }

  get publicPort(): number {
    return this.#start.publicPort;
  }

  get #ring() {
    if (this.#node === undefined) throw new Error("it is starting");
    return this.#node.served.node.ring!;
  }

  async #repair(): Promise<RepairReport[]> {
    const { antiEntropy } = this.#ring;
    if (typeof antiEntropy === "string") throw new Error(antiEntropy);
    const outcomes = await antiEntropy.repair();
    return outcomes.map((outcome) => ({ ...outcome, member: { address: outcome.member.address } }));
  }

  #withShare(settings: Partial<SettingValues>): Partial<SettingValues> {
    const { maxMemoryBytes } = settings;
    if (!maxMemoryBytes) return settings;
    const share = Math.floor(maxMemoryBytes / this.memoryDivisor);
    return { ...settings, maxMemoryBytes: Math.max(1, share) };
  }

  #divideMemory(divisor: number): void {
    const settings = this.#settings!;
    const wasChanged = settings.changed.has("maxMemoryBytes");
    this.memoryDivisor = divisor;
    settings.setAll(this.#withShare({ maxMemoryBytes: this.maxMemoryBytes }));
    // The machine's limit is the same as before, so CONFIG REWRITE has nothing to store.
    if (!wasChanged) settings.changed.delete("maxMemoryBytes");
  }

  async #run(given: MemberStart): Promise<string | undefined> {
    const { index, machine, options, changes } = given;
    this.#start = given;
    this.isOpen = given.isOpen;
    this.#changes = changes;
    // A password from CONFIG SET must not look like a changed flag. #attach() applies it.
    const { password: _, ...others } = changes;
    const settings = { ...options.settings, ...others };
    this.maxMemoryBytes = settings.maxMemoryBytes ?? 0;
    try {
      this.#log = openLog(options.logLevel, options.logFile, { local_member: index });
      this.#node = await start(
        { ...options, settings },
        readClusterFiles(options.cluster!),
        this.#log,
        () => this.#supervisor.notify("shutdown"),
        {
          machine,
          attach: (served, listeners) => this.#attach(served, listeners),
          waiting: (reason) => {
            this.#answer = async () => text(503, reason);
          },
        },
      );
    } catch (cause) {
      const error = cannotServe(cause);
      return error instanceof CannotServeError ? error.message : ((error as Error).stack ?? "");
    }
    this.#watch(this.#node);
    return undefined;
  }

  async #attach(served: ServedNode, listeners: SharedListeners): Promise<void> {
    this.#listeners = listeners;
    this.#settings = served.node.settings;
    served.dispatcher.state.machine = this;
    const { rdb } = this.#start;
    this.#rdbFile =
      rdb &&
      new NodeRdbFile(served, rdb.target, this.#saveStatus ?? rdb.status, {
        request: (kind) =>
          this.#supervisor
            .call("requestSave", kind)
            .catch(({ message }: Error) => `ERR ${message}`),
        setRules: (rules) => this.#supervisor.notify("setSaveRules", rules),
      });
    served.dispatcher.state.rdbFile = this.#rdbFile;
    followMemoryDivisor(served, this.#start.machine.members, (divisor) =>
      this.#divideMemory(divisor),
    );
    // This also marks the settings as changed, for CONFIG REWRITE.
    this.apply(ofMachine(this.#changes, this.#settings));
    served.dispatcher.ring?.sharedSettings?.applyToMachine();
    await this.#startWholeServer(served);
    const keepHandler = async (handler: HttpHandler) => {
      this.#answer = handler;
      return { host: "", port: 0, ...this.#start?.statsAddress, close: async () => {} };
    };
    await listenStats(served, keepHandler, loadClientCodec);
  }

  async #startWholeServer({ dispatcher }: ServedNode): Promise<void> {
    this.#wholeServer = new WholeServer({
      host: dispatcher,
      member: this.#start.index,
      nameOf: String,
      local: {
        machine: this,
        members: this.#start.machine.members,
        processId: process.ppid,
        cluster: dispatcher.wholeServer,
      },
      ask: ((question) => this.#supervisor.call("askOthers", question)) as AskMembers,
    });
    dispatcher.wholeServer = this.#wholeServer;
    await this.#wholeServer.adoptState();
  }

  /** Reports the node's progress to the supervisor. */
  #watch(node: Node): void {
    const supervisor = this.#supervisor;
    whenLeft(node, () => {
      this.#hasLeft = true;
      supervisor.notify("left");
    });
    // The node has logged why it closed by itself.
    void node.closed.then((failure) => failure && exitAfterOutput(1));
    const reportWhenFormed = () => {
      const { isFounding, topology } = this.#ring;
      if (isFounding) {
        setTimeout(reportWhenFormed, FORMED_CHECK_MS);
        return;
      }
      const { address, datacenter, rack } = topology.self;
      const mates = topology.members.filter(
        (member) => member.datacenter === datacenter && member.rack === rack,
      );
      const rackMates = mates.map((member) => member.address);
      supervisor.notify("placed", { address, datacenter, rack, rackMates });
      // If a single machine can never become ready, its clients get the reason in their replies.
      node.ready().then(
        () => supervisor.notify("ready"),
        () => this.#start.machine.isAlone && supervisor.notify("ready"),
      );
    };
    reportWhenFormed();
  }

  #adopt(entrance: Entrance, handle: object): void {
    if (entrance.isDelayed) this.#node!.served.watch?.clients.expectDelayedClients();
    if (entrance.kind !== "unix") {
      this.#listeners[entrance.kind]!.adopt!(handle, entrance.port);
      return;
    }
    const options = { handle, allowHalfOpen: true, pauseOnCreate: true };
    const socket = new Socket(options);
    if (!admit(socket, { protocol: "redis" })) return;
    const stream = TcpStream.accepted(socket, this.#unixBuffers, `unix:${entrance.path}`);
    this.#node!.served.acceptSocket(stream);
  }

  async #relay({ url, client, ...request }: RelayedRequest): Promise<RelayedResponse> {
    const response = await this.#answer(new Request(url, request), client);
    const { status, headers } = response;
    return { status, headers: [...headers], body: await response.arrayBuffer() };
  }

  async #close(): Promise<void> {
    const node = this.#node;
    // A node that is still starting has served no client.
    if (node === undefined) process.exit(0);
    try {
      if (this.#hasLeft) await this.#ring.keeper.letGo();
      await node.close();
      await exitAfterOutput((await node.closed) === undefined ? 0 : 1);
    } catch (error) {
      this.#log.error("The member did not close cleanly.", { reason: String(error) });
      await exitAfterOutput(1);
    }
  }
}
