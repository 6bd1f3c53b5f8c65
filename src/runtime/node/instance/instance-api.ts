/** The public types of joinCluster(). */

import type { InstanceHealth } from "../../../autopilot/health.ts";
import type { RingletError } from "../../../base/errors.ts";
import type { HostPort } from "../../../base/host-port.ts";
import type { CommandMethods } from "../../../client/command-client.ts";
import type { AnyFormat } from "../../../client/reply-format.ts";
import type { Node } from "../create-node.ts";
import type { CreateNodeOptions } from "../node-options.ts";
import type { NodeReadyOptions } from "../until-ready.ts";

/** Names or addresses, each as `host`, `host:port` or `{ host, port }`. A string may be a list. */
export type Discovered = string | readonly (string | HostPort)[];

/** The options of joinCluster(). Give every instance the same options. */
export interface JoinClusterOptions extends CreateNodeOptions {
  /**
   * A DNS name that resolves to all instances, including those that are not ready, or a function
   * that returns their addresses. The port defaults to that of `dynListen`.
   *
   * Without this option, `bucket` makes the bucket the data's home. One instance is the owner, and the
   * others find it through the bucket. `bootstrap`, `replicas`, `data` and `dir` are then refused.
   * Without either option, the processes that have the same `data` directory share a standalone node.
   */
  readonly discover?: Discovered | (() => Discovered | Promise<Discovered>) | undefined;
  /**
   * The cluster secret: at least 16 random characters. A home stores a slow hash of it, and an instance
   * with another secret waits.
   */
  readonly secret?: string | undefined;
  /**
   * The secret that `secret` replaces, which stays valid too. Remove it when all instances have
   * restarted with the new secret. An empty string counts as none.
   */
  readonly previousSecret?: string | undefined;
  /**
   * When instances that find no cluster may create one. Required with `discover`.
   * - `{ expect }`: once this many instances have found each other.
   * - `{ claim }`: if the function returns true. It must atomically store `origin` outside Ringlet
   *   unless a value is stored, and return whether the stored value equals `origin`.
   * - `false`: never.
   *
   * With `bucket`, they create one only if the bucket is empty or holds the output of a restore.
   */
  readonly bootstrap?:
    | { readonly expect: number }
    | { claim(origin: string): boolean | Promise<boolean> }
    | false
    | undefined;
  /** How long the cluster waits for an owner that may return, in ms. Default: 30,000. */
  readonly replaceAfterMs?: number | undefined;
  /** The machine that runs this instance. Owners are spread over machines. Default: its address. */
  readonly machine?: string | undefined;
}

export interface InstanceStatus {
  /** An owner stores a copy of the data. A standby forwards commands to an owner. */
  readonly role: "waiting" | "standby" | "joining" | "owner" | "stopped";
  /** The result for a readiness probe. */
  readonly isReady: boolean;
  /** The reason why the instance is waiting, if it is. */
  readonly reason: string | undefined;
}

export type { InstanceHealth };

export interface InstanceCloseOptions {
  /** The time for the handover, in ms. Default: `leaveTimeoutMs` if it is set, or else 25,000. */
  readonly timeoutMs?: number;
}

export interface HandleSignalsOptions {
  /**
   * The time from the signal to the exit, in ms. The platform's grace period must be longer.
   * Default: `leaveTimeoutMs` if it is set, or else 25,000.
   */
  readonly timeoutMs?: number;
  /** The part of `timeoutMs` for the application's shutdown. Default: 40%, at most 10,000 ms. */
  readonly shutdownTimeoutMs?: number;
}

/** An application instance in a cluster. Its methods and connections work in every role. */
export interface ClusterInstance<F extends AnyFormat = "bytes">
  extends CommandMethods<F>,
    Pick<Node, "changes" | "subscribe" | "address" | "url" | "statsAddress"> {
  /** The connection point of `ringlet/adapters`. It is not part of the stable API. */
  readonly served: object;
  status(): InstanceStatus;
  /**
   * Resolves when the instance can serve commands, and a deployment may continue. Rejects with the
   * reason of `signal`, with RingletError NOT_READY after `timeoutMs`, or with CLOSED.
   */
  ready(options?: NodeReadyOptions): Promise<void>;
  /** Reports how many more owners can fail. Rejects with NOT_READY while a node is being opened. */
  health(): Promise<InstanceHealth>;
  /** Resolves when the instance has closed: to the error if it has failed. Never rejects. */
  readonly closed: Promise<RingletError | undefined>;
  /**
   * Stops the process on SIGTERM or SIGINT: fails the readiness probe, runs `shutdown`, hands over,
   * and exits. The handover also happens if `shutdown` throws or hangs, and further signals are
   * ignored. Call it before `ready()`, because an instance can own data before it is ready. Later
   * calls add functions, which run concurrently.
   *
   * Without this call, a signal that the application does not handle also starts the handover, but
   * requests in progress then fail, and the process exits with the signal.
   *
   * The exit code is 0 if the data is safe, 1 if the handover has failed, and 2 if all instances
   * have stopped and the data was only in memory. Throws RingletError BAD_ARGUMENT.
   *
   * @example
   * node.handleSignals(() => new Promise((done) => server.close(done)));
   */
  handleSignals(shutdown?: () => unknown, options?: HandleSignalsOptions): void;
  /**
   * Closes this instance's connections, and hands its data and vote over to other instances. Also
   * resolves if all instances are stopping, or if another process continues with the data directory.
   * Rejects with RingletError HANDOVER_TIMEOUT or HANDOVER_FAILED, or with BUCKET_UNSAVED if a home may
   * lack the last writes. The instance closes in any case.
   */
  close(options?: InstanceCloseOptions): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
