/** Persists a node's function libraries across restarts, if the node has a disk. */
import { FieldReader, FieldWriter } from "../base/fields.ts";
import { AREA, type Persistence } from "../store/persistence.ts";
import type { Libraries } from "./libraries.ts";

const KEY = Uint8Array.of(AREA.functions);

export async function persistFunctions(
  libraries: Libraries,
  persistence: Persistence,
): Promise<void> {
  const persisted = await persistence.get(KEY);
  if (persisted !== undefined) libraries.remember(new FieldReader(persisted).list());
  libraries.persistWith((codes) => {
    const value = new FieldWriter().list(codes).done();
    return persistence.write([{ kind: "put", key: KEY, value }], true);
  });
}
