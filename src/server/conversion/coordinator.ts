/** Runs the "fencing" step of a conversion, on the member that has received RINGLET MAKE-STRICT. */
import { RingletError } from "../../base/errors.ts";
import { toHex } from "../../base/hex.ts";
import { formatHostPort } from "../../base/host-port.ts";
import { latin1 } from "../../base/latin1.ts";
import { LATEST_RING_FORMAT } from "../../base/ring-format.ts";
import type { TopologyDocument } from "../../cluster/membership/document.ts";
import { refused, requireQuiet } from "../../cluster/membership/edits.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import { strictDatabasesIn, strictNameOf } from "../../store/strict-setting.ts";
import type { ConversionParts } from "./conversion-parts.ts";
import { cancelled, completed } from "./edits.ts";
import { ask, type Check, check, until } from "./member-checks.ts";

/** See Conversions.makeStrict(). `coordinated` holds the conversion's id while it is running. */
export async function coordinate(
  parts: ConversionParts,
  coordinated: Set<string>,
  database: number,
): Promise<string> {
  const { settings, runtime } = parts.node;
  const { keeper, topology, runId } = parts.node.ring!;
  const id = toHex(runtime.randomBytes(8));
  const objectionTo = (is: Check["is"]) => firstObjection(parts, { is, id, database });
  const refusal = (why: string) =>
    refused(`database ${database} was not made strict, and nothing was changed: ${why}`);
  const isStrict = () => strictDatabasesIn(settings.get("strictDatabases")).has(database);
  if (isStrict()) return `Database ${database} is already strict.`;
  requireIdle(keeper.document);
  const obstacle = (await obstacleIn(parts)) ?? (await objectionTo("empty"));
  if (obstacle !== undefined) throw refusal(obstacle);
  if (isStrict()) return `Database ${database} is already strict.`;

  const before = keeper.memberRequests.present;
  requireIdle(before);
  const by = topology.self.index;
  const conversion = { id, database, step: "fencing", by, run: runId } as const;
  coordinated.add(id);
  try {
    const fenced = await keeper.decide({ ...before, version: before.version + 1, conversion });
    if (fenced?.conversion?.id !== id) {
      if (fenced !== undefined) requireIdle(fenced);
      throw refusal("the members did not agree to start: see ringlet status, and try again");
    }
    const objection =
      (await objectionTo("fenced")) ??
      (await objectionTo("drained")) ??
      (await objectionTo("confirmed"));
    if (objection !== undefined) {
      await keeper.decide(cancelled(fenced));
      throw refusal(objection);
    }
    const decided = await keeper.decide(confirmed(fenced, settings.get("strictDatabases")));
    if (decided === undefined) {
      throw new RingletError(
        "RING_UNDECIDED",
        `most members did not answer, so whether database ${database} becomes strict is unknown: start the members that are down, and run the command again`,
      );
    }
    if (decided.conversion?.id !== id && !isStrict()) {
      throw refusal("another member has lost its link to this member: try again");
    }
  } finally {
    coordinated.delete(id);
  }
  const delay = await objectionTo("serving");
  if (delay === undefined) return `Database ${database} is now strict on all members.`;
  if (isStrict()) return `Database ${database} is now strict, but ${delay}.`;
  throw new RingletError(
    "RING_UNDECIDED",
    `database ${database} becomes strict as soon as the members have formed its Raft group, and refuses commands until then: ${delay}`,
  );
}

/** Returns the document that follows the "fencing" step when all members have confirmed. */
function confirmed(document: TopologyDocument, setting: string): TopologyDocument {
  const flag = strictNameOf(setting);
  if (flag !== "") return completed(document, flag);
  return {
    ...document,
    version: document.version + 1,
    strict: { databases: "", initial: "" },
    conversion: { ...document.conversion!, step: "opening" },
  };
}

function requireIdle(document: TopologyDocument): void {
  requireQuiet(document);
  if (document.conversion === undefined) return;
  throw new RingletError(
    "RING_BUSY",
    `database ${document.conversion.database} is being made strict: if this lasts, start the members that are down`,
  );
}

/** Resolves to the reason why this cluster cannot convert any database now, if there is one. */
async function obstacleIn(parts: ConversionParts): Promise<string | undefined> {
  const ring = parts.node.ring!;
  const { members, distribution } = ring.topology;
  if (ring.keeper.document.shards !== undefined) {
    return "the strict databases of a cluster with shards are fixed when it is created: use a database that --strict lists";
  }
  if (distribution !== "vnode") {
    return `the distribution ${distribution} has a fixed configuration: restart all members with --strict`;
  }
  // The members of a cluster that has just started may still be connecting.
  await until(parts, () => !ring.isStarting && !ring.isMeeting);
  const down = members.find((member) => !ring.isUp(member) && ring.dnode(member) === undefined);
  if (down !== undefined) return `${nameOf(down)} ${IS_DOWN}`;
  await until(parts, () => ring.format!.awaitsUnseen === false);
  if (parts.node.store.tryRingFormat(LATEST_RING_FORMAT)) return undefined;
  return `the cluster has not switched to ring format ${LATEST_RING_FORMAT}: ${ring.format!.pending ?? "upgrade all members"}`;
}

/** Runs a check on all members, and resolves to the first objection, if there is one. */
async function firstObjection(parts: ConversionParts, asked: Check): Promise<string | undefined> {
  const { members, self } = parts.node.ring!.topology;
  const objectionOf = async (member: Member): Promise<string> => {
    try {
      return member === self ? await check(parts, asked) : latin1(await ask(parts, member, asked));
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      return error.code === "UNKNOWN_KIND" ? IS_OBJECT : IS_DOWN;
    }
  };
  // An objection ends the check at once, because other members may be waiting for its cause.
  return new Promise((resolve, reject) => {
    const checks = members.map(async (member) => {
      const objection = await objectionOf(member);
      if (objection !== "") resolve(`${nameOf(member)} ${objection}`);
    });
    Promise.all(checks).then(() => resolve(undefined), reject);
  });
}

const IS_OBJECT = "is a Durable Object, which cannot have strict databases: replace that member";
const IS_DOWN = "is down: start it again, or use ringlet member remove or replace";

const nameOf = ({ address }: Member): string => `the member ${formatHostPort(address)}`;
