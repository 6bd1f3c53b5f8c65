/// <reference path="../../platform-types.ts" preserve="true" />
/** The `ringlet/replica` entry point: local reads for createClient(). */
import { loadKernel } from "../load-kernel.ts";
import { type CreateReplica, replicaMaker } from "./replica.ts";

export type { LiveQuery, LiveResult } from "../../../client/live/live-api.ts";
export type { Replica, ReplicaOption, ReplicaState } from "../../../client/replica-api.ts";
export type { ReplicaOptions } from "../../../replica/replica-options.ts";
export type { CreateReplica };

/** Creates the option `replica` of createClient(). See {@link CreateReplica}. */
export const replica: CreateReplica = /* @__PURE__ */ replicaMaker(loadKernel);
