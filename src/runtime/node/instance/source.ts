/** The interface between an instance's clients and whatever provides their data. */
import type { Departure } from "../../../autopilot/autopilot.ts";
import type { ChooseMove, Route } from "../../../autopilot/forwarding/relay.ts";
import { capitalised } from "../../../base/capitalised.ts";
import { RingletError } from "../../../base/errors.ts";
import type { BucketStatus } from "../../../bucket/status.ts";
import type { Node } from "../create-node.ts";
import type { InstanceHealth, InstanceStatus } from "./instance-api.ts";

export interface Source extends Pick<Route, "open"> {
  /** The node that runs in this process and serves clients, if any. */
  readonly node: Node | undefined;
  readonly status: InstanceStatus;
  /** True if the cluster would treat an exit of this process as the crash of an owner. */
  readonly holdsData: boolean;
  /** For the metrics of an instance without a node. Undefined without a bucket. */
  readonly bucket?: BucketStatus | undefined;
  health(): Promise<InstanceHealth>;
  /** Called as soon as the instance knows that it will close. Its clients still need the source. */
  prepareStop?(): void;
  /** `handoverMs` is undefined if another process will continue with the data directory. */
  close(handoverMs: number | undefined): Promise<Departure>;
}

export interface SourceEvents {
  /** Called when another node may be better for clients. By default, all connections move. */
  routeChanged(choose?: ChooseMove): void;
  /** Called when the source cannot continue. */
  failed(error: unknown): void;
}

export const waitingFor = (reason: string): InstanceStatus => ({
  role: "waiting",
  isReady: false,
  reason,
});

export const notReady = ({ reason = "no owner accepts clients" }: InstanceStatus): RingletError =>
  new RingletError("NOT_READY", `the instance is not ready: ${reason}`);

/** Turns an error's message into a sentence. Those about buckets already end with a period. */
export const sentence = (message: string): string => `${capitalised(message).replace(/\.$/, "")}.`;

/** Returns the error of close() for data that is in a directory, and whose node never ran. */
export const notHandedOver = (
  code: "HANDOVER_FAILED" | "HANDOVER_TIMEOUT",
  why: string,
): RingletError =>
  new RingletError(
    code,
    `the data was not handed over, because ${why.replace(/\.$/, "")}. The data is still in the data directory. If the machine was an owner, the cluster treats this stop as a crash: start the instance again, or wait until it has been replaced before you stop another`,
  );
