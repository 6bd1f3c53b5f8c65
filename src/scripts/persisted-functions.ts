/** Persists a node's function libraries across restarts, if the node has a disk. */
import { FieldReader, FieldWriter } from "../base/fields.ts";
import { AREA, type Persistence } from "../store/persistence.ts";
import type { Scripts } from "./scripts.ts";

/** A standalone node stores a list with the source code of each library. */
const STANDALONE_KEY = Uint8Array.of(AREA.functions);
/** A ring member stores the encoding in cluster/replicated-metadata/record-set.ts. */
const RING_KEY = Uint8Array.of(AREA.functions, 1);

export async function persistFunctions(
  { libraries, ringLibraries }: Scripts,
  persistence: Persistence,
): Promise<void> {
  const key = ringLibraries === undefined ? STANDALONE_KEY : RING_KEY;
  const stored = await persistence.get(key);
  const save = (value: Uint8Array) => persistence.write([{ kind: "put", key, value }], true);
  if (ringLibraries !== undefined) {
    ringLibraries.persistWith(stored, save);
    return;
  }
  if (stored !== undefined) libraries.remember(new FieldReader(stored).list());
  libraries.persistWith(() => save(new FieldWriter().list(libraries.codes).done()));
}

/** Stores the libraries of a standalone node where persistFunctions() finds them. */
export function storeFunctions(persistence: Persistence, codes: Uint8Array[]): Promise<void> {
  const value = new FieldWriter().list(codes).done();
  return persistence.write([{ kind: "put", key: STANDALONE_KEY, value }], true);
}

/** Returns true if a standalone node has stored a library. It needs no scripting engine. */
export async function hasStoredFunctions(persistence: Persistence): Promise<boolean> {
  const stored = await persistence.get(STANDALONE_KEY);
  return stored !== undefined && new FieldReader(stored).list().length > 0;
}
