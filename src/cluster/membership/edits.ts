/**
 * Builds the topology documents that start, advance, complete or cancel a membership change. Errors
 * are RingletErrors with code RING_BUSY or RING_REFUSED and a message that says what to do.
 */
import { RingletError } from "../../base/errors.ts";
import { placeName } from "../placement/member.ts";
import { MAX_TOKENS_PER_MEMBER, type Topology } from "../placement/topology.ts";
import {
  type DocumentMember,
  type FreeIndex,
  type GoneMember,
  MAX_GONE,
  STEPS,
  type TopologyChange,
  type TopologyDocument,
} from "./document.ts";
import { leavingWithRack } from "./rack-changes.ts";

/** The unique id of a change, and its start time in ms since the Unix epoch. */
export interface Beginning {
  readonly id: string;
  readonly since: number;
}

const WRITING = STEPS[1];
/** The maximum length of a document in characters. A joining member gets it in one response. */
const MAX_DOCUMENT_LENGTH = 2_000_000;

export const refused = (message: string): RingletError => new RingletError("RING_REFUSED", message);

/** A refusal that ends when a member restarts, or when the cluster notices a restart. */
export class TemporaryRefusal extends RingletError {
  constructor(message: string) {
    super("RING_REFUSED", message);
  }
}

/** The code with which a joining node receives a TemporaryRefusal. */
export const REFUSED_FOR_NOW = "RING_REFUSED_FOR_NOW";

/**
 * Returns version 0, the document of a cluster whose membership has never changed. It is the same
 * on all members, except for the addresses.
 */
export function firstDocument(topology: Topology): TopologyDocument {
  const { cluster, hash, hashTag, digest, members } = topology;
  return {
    version: 0,
    cluster,
    hash,
    hashTag: String.fromCharCode(...(hashTag ?? [])),
    origin: digest,
    members: members.map((member) => ({
      index: member.index,
      id: member.id,
      place: placeName(member),
      address: member.address,
      datacenter: member.datacenter,
      rack: member.rack,
      tokens: member.tokenTexts,
    })),
    next: members.at(-1)!.index + 1,
    began: 0,
    gone: [],
  };
}

/**
 * Returns a cached version of firstDocument(), because the document is read many times per second.
 * The document is rebuilt when a member's address changes.
 */
export function firstDocuments(
  topology: Topology,
  shards?: TopologyDocument["shards"],
): () => TopologyDocument {
  let addresses: readonly unknown[] = [];
  let document: TopologyDocument | undefined;
  return () => {
    const { members } = topology;
    if (document === undefined || members.some(({ address }, i) => address !== addresses[i])) {
      document = { ...firstDocument(topology), ...(shards && { shards }) };
      addresses = members.map(({ address }) => address);
    }
    return document;
  };
}

/** Returns the document that cancels the current change and restores the previous membership. */
export function withoutChange(document: TopologyDocument): TopologyDocument {
  const { change, members, ...rest } = document;
  if (change === undefined) throw refused("no change is under way");
  if (change.step === "reading" || change.step === "settling") {
    throw refused(
      `${change.what}: the new owners of the keys already serve reads, so this change cannot be cancelled and will complete`,
    );
  }
  const isNew = ({ index }: DocumentMember) => change.comes.includes(index);
  return {
    ...rest,
    version: document.version + 1,
    members: members.filter((member) => !isNew(member)),
    gone: goneOf(document, members.filter(isNew)),
    free: freeOf(document, members.filter(isNew)),
  };
}

/** Returns the document that advances the current change by one step. */
export function nextStep(document: TopologyDocument): TopologyDocument {
  const { change, members, ...rest } = document;
  if (change === undefined) return document;
  const version = document.version + 1;
  const step = STEPS[STEPS.indexOf(change.step) + 1];
  if (step === undefined) {
    const leaves = ({ index }: DocumentMember) => change.goes.includes(index);
    return {
      ...rest,
      version,
      members: members.filter((member) => !leaves(member)),
      gone: goneOf(document, members.filter(leaves)),
      free: freeOf(document, members.filter(leaves)),
    };
  }
  if (step !== "reading") return { ...document, version, change: { ...change, step } };
  // Swap the owners. From now on, the former owners only receive writes, except for members that
  // were given up, which receive nothing.
  const beside = Object.fromEntries(
    members.flatMap(({ index, tokens }) =>
      index in change.beside ? [[index, change.givenUp?.includes(index) ? [] : tokens]] : [],
    ),
  );
  const moving = members.filter(({ index }) => change.racks?.[index] !== undefined);
  const racks = Object.fromEntries(moving.map(({ index, rack }) => [index, rack]));
  return {
    ...document,
    version,
    change: { ...change, step, beside, ...(change.racks && { racks }) },
    members: members.map((member) => ({
      ...member,
      rack: change.racks?.[member.index] ?? member.rack,
      tokens: change.beside[member.index] ?? member.tokens,
    })),
  };
}

/** Returns the document in which the current change no longer waits for some leaving members. */
export function withoutWritesOf(
  document: TopologyDocument,
  indexes: readonly number[],
): TopologyDocument {
  const change = document.change!;
  const withRack = leavingWithRack(document).flatMap(({ index }) =>
    indexes.includes(index) ? index : [],
  );
  const givenUp = [...new Set([...(change.givenUp ?? []), ...withRack])];
  return {
    ...document,
    version: document.version + 1,
    change: {
      ...change,
      awaited: change.awaited?.filter((index) => !indexes.includes(index)),
      ...(givenUp.length > 0 && { givenUp }),
    },
  };
}

/** Returns a human-readable description of a change and its progress. */
export const changeText = ({ what, since, step }: TopologyChange): string =>
  `${what} (since ${new Date(since).toISOString()}, ${step})`;

export function requireQuiet({ change, conversion, split }: TopologyDocument): void {
  if (split !== undefined) {
    throw new RingletError(
      "RING_BUSY",
      `shard ${split.shard} is being split. Wait for that to finish, or cancel it with ringlet shard cancel`,
    );
  }
  // The "opening" step may wait for a failed member, so it must be possible to replace that member.
  if (conversion?.step === "fencing") {
    throw new RingletError(
      "RING_BUSY",
      `database ${conversion.database} is being made strict: try again in a few seconds`,
    );
  }
  if (change === undefined) return;
  throw new RingletError(
    "RING_BUSY",
    `another change is under way: ${changeText(change)}. Wait for it to finish, or cancel it with ringlet member cancel`,
  );
}

/**
 * Returns the document that starts a change. Throws if the members would have too many tokens for
 * the document to be transmitted.
 */
export function begun(
  document: TopologyDocument,
  beginning: Beginning,
  change: Omit<TopologyChange, keyof Beginning | "step">,
): TopologyDocument {
  const version = document.version + 1;
  const next = {
    ...document,
    version,
    began: version,
    change: { ...beginning, ...change, step: change.comes.length === 0 ? WRITING : STEPS[0] },
  };
  const most = Math.max(...Object.values(change.beside).map(({ length }) => length));
  if (most > MAX_TOKENS_PER_MEMBER || JSON.stringify(next).length > MAX_DOCUMENT_LENGTH) {
    throw refused(
      "the members have too many tokens for members to join or leave while the cluster runs",
    );
  }
  return next;
}

function goneOf(
  { version, gone }: TopologyDocument,
  members: readonly DocumentMember[],
): GoneMember[] {
  const leaving = members.map(({ id, place }) => ({ id, place, version: version + 1 }));
  return [...leaving, ...gone].slice(0, MAX_GONE);
}

function freeOf(
  { version, free = [] }: TopologyDocument,
  members: readonly DocumentMember[],
): FreeIndex[] {
  const freed = members.map(({ index, datacenter }) => ({
    index,
    datacenter,
    version: version + 1,
  }));
  return [...free, ...freed];
}
