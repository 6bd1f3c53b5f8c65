/** What nodes say of themselves, in the hello and whenever it changes: JSON on the wire. */
import { toHex } from "../../base/hex.ts";
import { RING_FORMAT } from "../../base/ring-format.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { FloorFrame } from "../../link/frame.ts";
import type { ServerTrouble } from "../../store/backend/server-health.ts";
import { floorsFromJson, floorsToJson } from "../stamps/floors.ts";
import { readStamp } from "../stamps/stamp-text.ts";

/** As a node says it. */
export interface NodeState {
  /** Identity of what it holds: another one when data was lost. */
  readonly epoch: string;
  /** Identity of its process. */
  readonly runId: string;
  /** It lacks its last store epoch: it takes writes and answers no read. */
  readonly fenced: boolean;
  /**
   * It is fenced because it lost its memory, and not only because others had to drop what they sent
   * to it.
   */
  readonly forgetful: boolean;
  /** Whether it coordinates requests of clients. */
  readonly coordinating: boolean;
  /** The newest stamp that it has minted or seen. */
  readonly stamp: bigint;
  /**
   * Epochs of the members, its own among them, with which it began when most replicas held no
   * state.
   */
  readonly startedWith: readonly string[];
  /** The last epoch that it knew of each member, by index. */
  readonly known: Readonly<Record<string, string>>;
  /** Members whose frames it had to drop, by index: they lack what it sent them. */
  readonly dropped: readonly number[];
  /**
   * The one that is told lacks records with at least this stamp, which this node could not send to
   * it: it keeps them for it, or has not told it of them yet.
   */
  readonly missed: bigint | undefined;
  /**
   * The point after which this node stored the recipient's undelivered writes as hints, as of the
   * end of their last session. Undefined if any write may be missing. The name `kept` is part of
   * the wire format and must not change.
   */
  readonly kept: HintsSince | undefined;
  /**
   * Its datacenter lacks records with at least this stamp that it has got from another datacenter
   * since.
   */
  readonly brought: bigint | undefined;
  /** Stamps at and below which everything is gone (FLUSHALL), by database. */
  readonly floors: readonly FloorFrame[];
  /**
   * The newest stamps of deletions whose tombstones are gone, as texts, by the name of their range
   * (placement/ranges.ts).
   */
  readonly graves: Readonly<Record<string, string>>;
  /** Its setting repairSettleMs; 0: it has none. */
  readonly repairSettleMs: number;
  /**
   * What the server behind it says while that refuses commands; undefined: it does not, or there is
   * none.
   */
  readonly trouble?: ServerTrouble | undefined;
  /** The ring format that the node uses. */
  readonly format: number;
  /** True if the node postpones the switch to a newer ring format. */
  readonly postponesFormat: boolean;
}

/**
 * What a node has written for another one, as that was in an epoch, after a stamp, and could not
 * send, it has kept as hints.
 */
export interface HintsSince {
  readonly epoch: string;
  readonly stamp: bigint;
}

/** A store epoch, or a name of a process, that no node has had. */
export function newEpoch(runtime: Runtime): string {
  return toHex(runtime.randomBytes(EPOCH_BYTES));
}

/** The state as JSON can carry it. */
export function stateToJson(state: NodeState): Record<string, unknown> {
  const { stamp, missed, kept, brought, floors } = state;
  return {
    ...state,
    stamp: String(stamp),
    missed: missed?.toString(),
    kept: kept === undefined ? undefined : { ...kept, stamp: String(kept.stamp) },
    brought: brought?.toString(),
    floors: floorsToJson(floors),
  };
}

/** Reads the state of a peer; undefined when it is none. */
export function stateFromJson(json: unknown): NodeState | undefined {
  if (typeof json !== "object" || json === null) return undefined;
  const {
    epoch,
    runId = epoch,
    fenced,
    forgetful = fenced,
    coordinating,
    stamp,
    startedWith,
    known,
    dropped,
    missed,
    kept,
    brought,
    floors = [],
    graves = {},
    repairSettleMs = 0,
    trouble,
    format = RING_FORMAT.initial,
    postponesFormat,
  } = json as Record<string, unknown>;
  if (typeof epoch !== "string" || epoch.length > MAX_EPOCH_LENGTH) return undefined;
  if (typeof runId !== "string" || runId.length > MAX_EPOCH_LENGTH) return undefined;
  if (typeof fenced !== "boolean" || typeof forgetful !== "boolean") return undefined;
  if (typeof coordinating !== "boolean") return undefined;
  const newest = readStamp(stamp);
  if (newest === undefined || !isListOf(startedWith, "string") || !isListOf(dropped, "number")) {
    return undefined;
  }
  if (!isRecordOfTexts(known) || !isRecordOfTexts(graves)) return undefined;
  if (typeof repairSettleMs !== "number" || !Number.isInteger(format)) return undefined;
  const floorsTold = floorsFromJson(floors);
  if (floorsTold === undefined) return undefined;
  return {
    epoch,
    runId,
    fenced,
    forgetful,
    coordinating,
    stamp: newest,
    startedWith: startedWith as string[],
    known,
    dropped: dropped as number[],
    missed: readStamp(missed),
    kept: readKept(kept),
    brought: readStamp(brought),
    floors: floorsTold,
    graves,
    repairSettleMs,
    trouble: readTrouble(trouble),
    format: format as number,
    postponesFormat: postponesFormat === true,
  };
}

function readTrouble(json: unknown): ServerTrouble | undefined {
  if (typeof json !== "object" || json === null) return undefined;
  const { says, answersReads } = json as Record<string, unknown>;
  if (typeof says !== "string" || says.length > MAX_TROUBLE_LENGTH) return undefined;
  return { says, answersReads: answersReads !== false };
}

function readKept(json: unknown): HintsSince | undefined {
  if (typeof json !== "object" || json === null) return undefined;
  const { epoch, stamp } = json as Record<string, unknown>;
  const read = readStamp(stamp);
  return typeof epoch !== "string" || read === undefined ? undefined : { epoch, stamp: read };
}

/** Random bytes of a store epoch. */
const EPOCH_BYTES = 12;
/** Longest epoch that is taken from a peer, in characters. */
const MAX_EPOCH_LENGTH = 64;
/** Longest text that a server behind a peer may say of itself, in characters. */
const MAX_TROUBLE_LENGTH = 1024;
/** Most elements of a list that is taken from a peer. */
const MAX_LIST_LENGTH = 4096;

function isRecordOfTexts(value: unknown): value is Record<string, string> {
  return typeof value === "object" && value !== null && isListOf(Object.values(value), "string");
}

function isListOf(value: unknown, type: "string" | "number"): boolean {
  return (
    Array.isArray(value) &&
    value.length <= MAX_LIST_LENGTH &&
    value.every((element) => typeof element === type)
  );
}
