// RINGLET: the container for commands that are specific to Ringlet.

import { container, type SessionCommand } from "../../session-command.ts";
import { activity } from "./activity.ts";
import { changes } from "./changes.ts";
import { collection } from "./collection.ts";
import { consistency } from "./consistency.ts";
import { copy, copyAck, copyNow } from "./copy.ts";
import { describe } from "./describe.ts";
import { digest } from "./digest.ts";
import { exportFile } from "./export.ts";
import { forward } from "./forward.ts";
import { group } from "./group.ts";
import { growth } from "./growth.ts";
import { incomplete } from "./incomplete.ts";
import { makeStrict } from "./make-strict.ts";
import { member } from "./member.ts";
import { members } from "./members.ts";
import { countFlags, getFlags, setWithFlags } from "./memcached-flags.ts";
import { migration } from "./migration.ts";
import { once } from "./once.ts";
import { pipelineOrder } from "./pipeline-order.ts";
import { repair } from "./repair.ts";
import { resume } from "./resume.ts";
import { ring } from "./ring.ts";
import { shard } from "./shard.ts";
import { snapshot } from "./snapshot.ts";
import { status } from "./status.ts";
import { sync, syncAck, syncWrite } from "./sync.ts";

export const ringletCommand: SessionCommand = container(
  {
    name: "ringlet",
    redisServer: { way: "local" },
    group: "server",
    since: "1.0.0",
    summary: "Provides the commands that are specific to Ringlet.",
  },
  [
    activity,
    changes,
    collection,
    consistency,
    copy,
    copyAck,
    copyNow,
    countFlags,
    incomplete,
    pipelineOrder,
    describe,
    digest,
    exportFile,
    forward,
    getFlags,
    group,
    growth,
    makeStrict,
    member,
    members,
    migration,
    once,
    repair,
    resume,
    ring,
    setWithFlags,
    shard,
    snapshot,
    status,
    sync,
    syncAck,
    syncWrite,
  ],
);
