// Defines what the supervisor of `--members` and its members ask of each other.

import type { SaveTarget } from "../../backup/save/saves.ts";
import type { HostPort } from "../../base/host-port.ts";
import type { LogLevel } from "../../base/logger.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import type { MachineOptions } from "../../cluster/placement/cluster-options.ts";
import type { HttpClient } from "../../doors/admin-http/page.ts";
import type { Machine, Plan, RepairReport } from "../../server/machine.ts";
import type { RdbFile, SaveStatus } from "../../server/rdb-file.ts";
import type { Answers, MemberMessage, Question } from "../../server/whole-server/messages.ts";
import type { NodeServeOptions } from "../serve/serve-options.ts";
import type { RedisImport } from "./redis-files.ts";

/** The first argument of a member process. Its options follow over IPC, because of the secrets. */
export const MEMBER_COMMAND = "supervised-member";

/**
 * The descriptor of a pipe that closes when the supervisor exits. The member writes a byte to it
 * after each LIFE_CHECK_MS in which it has used the processor. If the supervisor writes to it, the
 * member measures its processor time for COMPUTING_CHECK_MS, and reports the result.
 */
export const LIFELINE_FD = 4;
export const LIFE_CHECK_MS = 5000;
export const COMPUTING_CHECK_MS = 200;
/** The bytes that a member writes to the pipe. */
export const LIFELINE = { alive: ".", computing: "+", idle: "-" } as const;

export interface MemberStart {
  /** The member's number on its machine. */
  readonly index: number;
  readonly machine: MachineOptions;
  /** The member's own listeners and directory, with the `maxmemory` of the whole machine. */
  readonly options: NodeServeOptions;
  /** The shared client port, which CONFIG GET reports. */
  readonly publicPort: number;
  /** The address at which the supervisor serves the HTTP endpoints and the console. */
  readonly statsAddress: HostPort | undefined;
  /** The settings that have changed since the supervisor started. */
  readonly changes: Partial<SettingValues>;
  /** True if the server already takes clients. Otherwise the supervisor calls open() later. */
  readonly isOpen: boolean;
  /** The machine's RDB file, if it has one. */
  readonly rdb: { readonly target: SaveTarget; readonly status: SaveStatus } | undefined;
}

/** The public listener that has accepted a connection. */
export type Entrance = (
  | { readonly kind: "redis" | "memcached" | "web"; readonly port: number }
  | { readonly kind: "unix"; readonly path: string }
) & {
  /** True if the connection has waited for so long that its client may have given up. */
  readonly isDelayed?: boolean;
};

export interface RelayedRequest {
  readonly url: string;
  readonly method: string;
  readonly headers: [string, string][];
  readonly body: ArrayBuffer | null;
  /** Functions cannot be sent to another process. */
  readonly client: Pick<HttpClient, "isLocal" | "remoteAddress" | "target">;
}

export interface RelayedResponse {
  readonly status: number;
  readonly headers: [string, string][];
  readonly body: ArrayBuffer;
}

/** A member's position in a cluster that has formed. */
export interface Position {
  readonly address: HostPort;
  readonly datacenter: string;
  readonly rack: string;
  /** The peer addresses of all members of the rack. */
  readonly rackMates: readonly HostPort[];
}

export interface MemberData {
  /** See loadedKeys(). */
  readonly keys: number | undefined;
  /** The number of changes that the RDB file lacks. */
  readonly unsavedChanges: number;
  /** True after SHUTDOWN NOSAVE. */
  readonly isSaveDeclined: boolean;
}

export interface MemberCalls {
  /** Resolves when the member listens, or to the reason why it cannot start. */
  start(start: MemberStart): Promise<string | undefined>;
  /** Imports Redis's files if that is due. Throws the reason why the server cannot start. */
  importRedisFiles(wanted: RedisImport): Promise<void>;
  /** Writes the machine's RDB file. See replaceDump(). */
  writeRdb(isLast: boolean): Promise<string | undefined>;
  setSaveStatus(status: SaveStatus): void;
  describeData(): MemberData;
  /** Serves the connection whose handle comes with the call. */
  adopt(entrance: Entrance, handle?: object): void;
  /** Reports that the data is loaded, and that the server takes clients. */
  open(): void;
  /** Does nothing. Its reply shows that all earlier calls have been handled or lost. */
  ping(): void;
  configure(changes: Partial<SettingValues>): void;
  /** Like configure(), for the changes of a reloaded configuration file. */
  reconfigure(changes: Partial<SettingValues>): void;
  /** Stores a membership plan for RINGLET MEMBER COMMIT. */
  plan(plan: Plan): void;
  /** Handles a message from another member. Returns undefined while this member is starting. */
  answer(message: MemberMessage): unknown;
  repair(): Promise<RepairReport[]>;
  setLogLevel(level: LogLevel): void;
  /** Reloads the certificates and ticket keys. */
  reloadFiles(): void;
  /** Answers a request to the HTTP endpoints for operators. */
  http(request: RelayedRequest): Promise<RelayedResponse>;
  /** Disconnects the clients, and goes on serving the other members. */
  drain(): Promise<void>;
  /** Closes the node, and exits. */
  close(): Promise<void>;
}

export interface SupervisorCalls
  extends Pick<Machine, "share" | "shareLogLevel" | "sharePlan" | "repairOthers"> {
  requestSave: RdbFile["request"];
  setSaveRules: RdbFile["setRules"];
  askOthers(question: Question): Promise<Answers>;
  placed(position: Position): void;
  ready(): void;
  /** Stops all members, for SHUTDOWN. */
  shutdown(): void;
  /** Reports that the member has received SIGTERM or SIGINT itself. */
  signalled(): void;
  /** Reports that the member has left the cluster. */
  left(): void;
}
