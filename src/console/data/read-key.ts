// Reads the current type, size, expiry and value of a key.

import type { Bytes } from "../../client/text/bytes.ts";
import type { Connection } from "./connection.ts";
import { KEY_TYPES, labelOf, type Row } from "./key-types.ts";
import type { Page } from "./use-pages.ts";

/** One page of a value, with the metadata that was read with the first page. */
export interface KeyPart {
  /** The reply of TYPE. */
  readonly type: string;
  /** Undefined if the type has no size. */
  readonly size: number | undefined;
  /** In ms since the Unix epoch, by the browser's clock. Null if the key does not expire. */
  readonly expiresAt: number | null;
  readonly rows: readonly Row[];
}

/** Rejects if the key does not exist. The type may differ from the one that a search has found. */
export async function readKey(connection: Connection, name: Bytes): Promise<Page<KeyPart>> {
  const [{ status: type }, ttl] = await connection.read<[{ status: string }, bigint]>(
    ["TYPE", name],
    ["PTTL", name],
  );
  if (type === "none" || ttl === -2n) throw new Error("The key has expired or has been deleted.");
  const expiresAt = ttl === -1n ? null : Date.now() + Number(ttl);
  const known = KEY_TYPES.get(type);
  if (known === undefined) {
    throw new Error(`The console cannot show the type ${labelOf(type)}. Use the command line.`);
  }
  const [first, lengths] = await Promise.all([
    known.read(connection, name),
    known.size && connection.read<[bigint]>([known.size[0], name]),
  ]);
  const size = lengths && Number(lengths[0]);
  const partOf = ({ items: rows, next }: Page<Row>): Page<KeyPart> => ({
    items: [{ type, size, expiresAt, rows }],
    next: next && (async () => partOf(await next())),
  });
  return partOf(first);
}
