// The serving state, which operators use to restrict client commands around maintenance. The states
// are those of Dynomite's /state endpoint. They affect only clients: the node continues to act as a
// replica for other members.

import type { WriteFindings } from "../base/bottlenecks.ts";
import type { RingletError } from "../base/errors.ts";
import type { HostPort } from "../base/host-port.ts";
import type { RingDescription } from "../cluster/report/view.ts";
import type { CommandRow } from "../engine/command-table.ts";
import type { LaterReply } from "../engine/kernel-driver.ts";
import type { CertificateStatus } from "./certificate-status.ts";
import type { ClientState } from "./client-state.ts";
import type { SettableParameter } from "./config-parameters.ts";
import type { Machine } from "./machine.ts";
import type { NodeBucket } from "./node-bucket.ts";
import type { RdbDownloads, RdbFile } from "./rdb-file.ts";

/**
 * "normal" allows all commands. "standby" allows no commands on keys. "writes_only" and "resuming"
 * allow writes but not reads.
 */
export const SERVING_STATES = ["normal", "standby", "writes_only", "resuming"] as const;

export type ServingStateName = (typeof SERVING_STATES)[number];

/** The Redis or Valkey server that a standalone node follows after REPLICAOF. */
export interface Primary {
  readonly address: HostPort;
  /** The state of the link, as ROLE names it. */
  readonly state: "connect" | "sync" | "connected";
  /** The replication offset that the node has applied, or -1 before it has the snapshot. */
  readonly offset: number;
  /** True while the node has only a part of a snapshot. */
  readonly isLoading: boolean;
  /** The progress and duration of loading a snapshot. Undefined at other times. */
  readonly load: Readonly<Record<"loadedBytes" | "totalBytes" | "ms", number>> | undefined;
  /** The fields of INFO replication that describe the link. */
  readonly info: Readonly<Record<string, string | number>>;
  /** The ID of the connection that applies the primary's writes. Nothing is refused to it. */
  readonly clientId: number | undefined;
  /** Returns the error reply if another client may not read or write keys now. */
  refusal(writes: boolean): string | undefined;
}

/** Keeps clients away from strict databases that may have to be restored from a bucket first. */
export interface Loading {
  /** Why clients are refused, on one line. */
  readonly reason: string;
  /** The reason for an error reply, which has one character per byte. */
  readonly replyText: string;
  /** Set if only an operator can end the wait. */
  readonly error: RingletError | undefined;
  /** True until the node has found that it must import data, or that it cannot start. */
  readonly isChecking: boolean;
  /** If set, commands wait for it instead of being refused. */
  readonly wait: Promise<void> | undefined;
  /** Resolves when clients are admitted. */
  readonly ended: Promise<void>;
  /** The ID of the connection that imports the data. Nothing is refused to it. */
  readonly clientId: number | undefined;
  /** Returns true for a command that cannot run without the data. */
  blocks(row: CommandRow): boolean;
}

/** Refuses the writes of other clients while `ringlet migrate` copies into the node. */
export interface MigrationLease {
  /** The error reply for a write. */
  readonly refusal: string;
  /** Returns true for a connection of the migration, or of the node itself. */
  admits(clientId: number): boolean;
}

/** The options of RINGLET EXPORT START. */
export interface RunningExport {
  /** The server that will load the file. Without one, values keep the node's encoding. */
  readonly target: "redis" | "valkey" | undefined;
  readonly skipsFunctions: boolean;
  /** Set by RdbDownloads.send(). Runs RINGLET EXPORT NEXT. */
  next?: () => LaterReply;
}

/** The results of a member's probes. See src/doors/stepping-aside/. */
export interface ServingVerdict {
  /** True if the member has stepped aside, or may be about to. */
  readonly isInDoubt: boolean;
  /** Tests whether a member that has just started completes a command. Takes at most a second. */
  testFirstCommand(): Promise<void>;
  /**
   * Returns true if a path of `databases`, or by default of any, has made the member step "aside", is
   * "unproven" since the start, is "stalled" for seconds, or is stalled and may be so here "alone".
   */
  shows(result: "aside" | "unproven" | "stalled" | "alone", databases?: "ring" | "strict"): boolean;
}

export class ServingState {
  /** Undefined without `--members`. */
  machine: Machine | undefined;
  /** With `--one-server`, returns the addresses of the members that CLIENT LIST may leave out. */
  unlistedMembers: (() => readonly string[]) | undefined;
  /** The node's configuration file, if any. `rewrite` rejects with RingletError. */
  confFile: { readonly path: string; rewrite(): Promise<void> } | undefined;
  /** Looks up a directive or flag that CONFIG SET cannot change, in runtimes that have them. */
  startupParameter: ((name: string) => SettableParameter | undefined) | undefined;
  /** Returns the highest `maxclients` for which the process has file descriptors. */
  highestMaxClients: (() => number) | undefined;
  /** Undefined on a standalone node without a disk or strict databases, and in Durable Objects. */
  writeFindings: (() => WriteFindings) | undefined;
  /** Both are set on a cluster member. The description is the JSON of /ring. */
  verdict: ServingVerdict | undefined;
  describeRing: (() => RingDescription) | undefined;
  /** Returns the codes of the health rules that the status must report, if the node tests them. */
  findings: (() => readonly string[]) | undefined;
  /** Implements REPLICAOF. Undefined if the node cannot be a replica. */
  replicaOf: ((address: HostPort | undefined) => Promise<void>) | undefined;
  /** Undefined unless the node has Redis's `dir` or `dbfilename`. */
  rdbFile: RdbFile | undefined;
  /** Undefined in proxy mode, and in runtimes without files. */
  rdbDownloads: RdbDownloads | undefined;
  /** The downloads of RINGLET EXPORT. */
  readonly exports = new WeakMap<ClientState, RunningExport>();
  /** Undefined without a bucket. A home sets it before the first client connects. */
  bucket: NodeBucket | undefined;
  /** Returns the TLS certificates in use. Undefined without TLS. */
  certificates: (() => readonly CertificateStatus[]) | undefined;
  #primary: Primary | undefined;
  #loading: Loading | undefined;
  #migration: MigrationLease | undefined;
  /** Resolves when a REPLICAOF that has already been confirmed takes effect. */
  #switching: Promise<void> | undefined;
  readonly #listeners: ((state: ServingStateName) => void)[] = [];
  /** The error for commands on keys while a script is busy, in any state. Otherwise undefined. */
  busyText: string | undefined;
  #name: ServingStateName = "normal";

  get name(): ServingStateName {
    return this.#name;
  }

  set(name: ServingStateName): void {
    this.#name = name;
    for (const listener of this.#listeners) listener(name);
  }

  /** Undefined unless the node is a replica. */
  get primary(): Primary | undefined {
    return this.#primary;
  }

  /** Sets the primary. Call it again when the primary's `clientId` has changed. */
  setPrimary(primary: Primary | undefined): void {
    this.#primary = primary;
    this.set(this.#name);
  }

  get loading(): Loading | undefined {
    return this.#loading;
  }

  /** Call it again when the `clientId` has changed. */
  setLoading(loading: Loading | undefined): void {
    this.#loading = loading;
    this.set(this.#name);
  }

  /** Undefined unless a migration is copying into the node. */
  get migration(): MigrationLease | undefined {
    return this.#migration;
  }

  setMigration(lease: MigrationLease | undefined): void {
    this.#migration = lease;
    this.set(this.#name);
  }

  /** Makes the commands of clients wait until the node has changed its role. */
  awaitSwitch(switched: Promise<void>): void {
    const end = () => {
      if (this.#switching !== switching) return;
      this.#switching = undefined;
      this.set(this.#name);
    };
    const switching = switched.then(end, end);
    this.#switching = switching;
    this.set(this.#name);
  }

  /** Returns the promise that a client's command must wait for, if any. */
  untilSwitched(): Promise<void> | undefined {
    // A replica first finishes loading its snapshot. That can take long, so it replies LOADING.
    return this.#switching && this.#primary?.isLoading !== true ? this.#switching : undefined;
  }

  /** Returns true if some commands on keys may be refused to a client, or delayed. */
  restricts(clientId: number): boolean {
    if (this.#switching !== undefined || this.#migration?.admits(clientId) === false) return true;
    if (this.#loading !== undefined) return this.#loading.clientId !== clientId;
    const primary = this.#primary;
    return primary === undefined ? this.#name !== "normal" : primary.clientId !== clientId;
  }

  /** Calls `listener` with the new state after each change. */
  onChange(listener: (state: ServingStateName) => void): void {
    this.#listeners.push(listener);
  }

  /** Returns the error text if a command on keys may not run now, on any port. */
  refusal(writes: boolean): string | undefined {
    return this.refusalForAll(writes) ?? (writes ? this.#migration?.refusal : undefined);
  }

  /** Like refusal(), for the reasons that also apply to the connections of a migration. */
  refusalForAll(writes: boolean): string | undefined {
    if (this.busyText !== undefined) return this.busyText;
    if (this.#loading !== undefined) return this.#loading.replyText;
    if (this.#name === "normal" || (writes && this.#name !== "standby")) {
      return this.#primary?.refusal(writes);
    }
    return `Dynomite: Dynomite's current state does not allow this request (${this.#name}: set by an operator; request /state/normal at the node's HTTP address to reset it)`;
  }
}
