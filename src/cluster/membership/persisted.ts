/**
 * Persists a member's topology state across restarts: the newest document, the member's own index,
 * its Paxos votes, and the settings that it received when it joined. A damaged value is treated as
 * missing. The document and the votes are then recovered from the other members.
 *
 *   key     0  u8   AREA.topology
 *           1  u8   1 for the document and the member's index, 2 for the votes, 3 for the settings,
 *                   4 for the mark of a provisional topology, 5 for the databases of a strict log
 *   value   0  u32  checksum of the JSON, little-endian
 *           4       JSON in UTF-8
 */
import { crc32 } from "../../base/crc32.ts";
import { AREA, type Persistence } from "../../store/persistence.ts";
import type { Votes } from "./ballots.ts";
import { readDocument, type TopologyDocument } from "./document.ts";
import { type SharedSettings, sharedAmong } from "./shared-settings.ts";

/** A topology document and this member's index in it. */
export interface PersistedTopology {
  readonly document: TopologyDocument;
  readonly self: number;
  /** True if the member has learned that a forced recovery has removed it. */
  readonly isDeclaredLost?: boolean;
  /** True if a Durable Object has left its cluster. Unlike a server, it starts at every request. */
  readonly hasLeft?: boolean;
}

const DOCUMENT = Uint8Array.of(AREA.topology, 1);
export const VOTES = Uint8Array.of(AREA.topology, 2);
const SETTINGS = Uint8Array.of(AREA.topology, 3);
const PROVISIONAL = Uint8Array.of(AREA.topology, 4);
export const STRICT_DATABASES = Uint8Array.of(AREA.topology, 5);

/**
 * Reads the persisted topology. Returns undefined if it is missing or damaged. Rejects if
 * Persistence.get() does.
 */
export async function readTopology(
  persistence: Persistence,
): Promise<PersistedTopology | undefined> {
  const persisted = (await readJson(persistence, DOCUMENT)) as
    | Partial<PersistedTopology>
    | undefined;
  const document = readDocument(persisted?.document);
  const isMember = document?.members.some(({ index }) => index === persisted!.self);
  return isMember === true
    ? { ...persisted, document: document!, self: persisted!.self! }
    : undefined;
}

export const keepTopology = (
  persistence: Persistence,
  persisted: PersistedTopology,
): Promise<void> => writeJson(persistence, DOCUMENT, persisted);

export const readVotes = async (persistence: Persistence): Promise<Votes | undefined> =>
  (await readJson(persistence, VOTES)) as Votes | undefined;

export const keepVotes = (persistence: Persistence, votes: Votes): Promise<void> =>
  writeJson(persistence, VOTES, votes);

/** Reads the settings that the cluster supplied. Returns undefined if the member has not joined. */
export async function readSharedSettings(
  persistence: Persistence,
): Promise<SharedSettings | undefined> {
  const settings = (await readJson(persistence, SETTINGS)) as SharedSettings | undefined;
  return settings && sharedAmong(settings);
}

export const keepSharedSettings = (
  persistence: Persistence,
  settings: SharedSettings,
): Promise<void> => writeJson(persistence, SETTINGS, settings);

/** Returns true if a Durable Object last started with a provisional topology. */
export const isProvisional = async (persistence: Persistence): Promise<boolean> =>
  (await readJson(persistence, PROVISIONAL)) === true;

/** Writes the mark only if it changes. */
export async function markProvisional(persistence: Persistence, value: boolean): Promise<void> {
  if ((await isProvisional(persistence)) !== value)
    await writeJson(persistence, PROVISIONAL, value);
}

/** Deletes the topology and the settings that the cluster supplied. */
export const forgetTopology = (persistence: Persistence): Promise<void> =>
  persistence.write(
    [DOCUMENT, SETTINGS].map((key) => ({ kind: "delete", key })),
    true,
  );

/** Reads a value in the format above. Returns undefined if it is missing or damaged. */
export async function readJson(persistence: Persistence, key: Uint8Array): Promise<unknown> {
  const value = await persistence.get(key);
  if (value === undefined || value.length < SUM_BYTES) return undefined;
  const json = value.subarray(SUM_BYTES);
  const sum = new DataView(value.buffer, value.byteOffset).getUint32(0, true);
  return sum === crc32(json) ? JSON.parse(new TextDecoder().decode(json)) : undefined;
}

/** Resolves when the value is synced. */
export function writeJson(
  persistence: Persistence,
  key: Uint8Array,
  content: unknown,
): Promise<void> {
  const json = new TextEncoder().encode(JSON.stringify(content));
  const value = new Uint8Array(SUM_BYTES + json.length);
  value.set(json, SUM_BYTES);
  new DataView(value.buffer).setUint32(0, crc32(json), true);
  return persistence.write([{ kind: "put", key, value }], true);
}

const SUM_BYTES = 4;
