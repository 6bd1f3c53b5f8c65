/**
 * The steps of a change, its beginning and its end, as documents. All of it throws RingletError
 * RING_BUSY or RING_REFUSED, with what to do.
 */
import { RingletError } from "../../base/errors.ts";
import { placeName } from "../placement/member.ts";
import { MAX_TOKENS_PER_MEMBER, type Topology } from "../placement/topology.ts";
import {
  type DocumentMember,
  type GoneMember,
  MAX_GONE,
  STEPS,
  type TopologyChange,
  type TopologyDocument,
} from "./document.ts";

/** When a change begins, in ms since the epoch, and what no other one is called. */
export interface Beginning {
  readonly id: string;
  readonly since: number;
}

const WRITING = STEPS[1];
/** Characters of a document that new members still get as one answer. */
const MAX_DOCUMENT_LENGTH = 2_000_000;

export const refused = (message: string): RingletError => new RingletError("RING_REFUSED", message);

/**
 * The document of a cluster whose members have never changed: version 0, the same on all of them
 * but for addresses.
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
 * The same for each call, while no member moves to another address: it is looked at many times a
 * second.
 */
export function firstDocuments(topology: Topology): () => TopologyDocument {
  let addresses: readonly unknown[] = [];
  let document: TopologyDocument | undefined;
  return () => {
    const { members } = topology;
    if (document === undefined || members.some(({ address }, i) => address !== addresses[i])) {
      document = firstDocument(topology);
      addresses = members.map(({ address }) => address);
    }
    return document;
  };
}

/** The change is called off: all stays as it was. */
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
  };
}

/** The next version of a document with a change: one step further. */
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
    };
  }
  if (step !== "reading") return { ...document, version, change: { ...change, step } };
  // From here on the former owners stand beside the next ones, but for those that nobody waits for.
  const beside = Object.fromEntries(
    members.flatMap(({ index, tokens }) =>
      index in change.beside ? [[index, change.givenUp?.includes(index) ? [] : tokens]] : [],
    ),
  );
  return {
    ...document,
    version,
    change: { ...change, step, beside },
    members: members.map((member) => ({
      ...member,
      tokens: change.beside[member.index] ?? member.tokens,
    })),
  };
}

/** What is under way, for people. */
export const changeText = ({ what, since, step }: TopologyChange): string =>
  `${what} (since ${new Date(since).toISOString()}, ${step})`;

export function requireQuiet({ change }: TopologyDocument): void {
  if (change === undefined) return;
  throw new RingletError(
    "RING_BUSY",
    `another change is under way: ${changeText(change)}. Wait for it to finish, or cancel it with ringlet member cancel`,
  );
}

/** Throws where the members would have more tokens than they can tell each other of. */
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
