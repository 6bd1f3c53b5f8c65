// HTTP endpoints for the cluster-wide map: read the whole map, read one key, or delete a key.

import { RingletError } from "../../base/errors.ts";
import { quotedText } from "../../base/shown-text.ts";
import type { MapEntry } from "../../gossip/map-entry.ts";
import { DELETE, type Page, READ_METHODS, type StatsSource } from "./page.ts";
import { json, text } from "./responses.ts";

export const MAP_PAGES: readonly Page[] = [
  {
    path: "/map",
    methods: READ_METHODS,
    about: "The cluster-wide map as JSON",
    hasData: true,
    answer: (source) => json(describeMap(source)),
  },
  {
    path: "/map/{key}",
    methods: [...READ_METHODS, DELETE],
    about: "One key of the map; DELETE deletes it on all members",
    hasData: true,
    takesRest: true,
    answer: answerKey,
  },
];

/**
 * Converts the map to JSON. 64-bit numbers are strings, because most JSON parsers keep only 53
 * bits.
 */
function describeMap({ map, gossip }: StatsSource): unknown {
  const entries = Array.from(map.entries(), (entry) => [entry.key, describeEntry(entry)]);
  const peers = gossip?.peers() ?? [];
  const refused = gossip?.refused() ?? [];
  return {
    size: map.size,
    deleted: map.deletedKeys,
    entries: Object.fromEntries(entries),
    ...(peers.length === 0 ? {} : { peers }),
    ...(refused.length === 0
      ? {}
      : { refused: refused.map((one) => ({ ...one, version: String(one.version) })) }),
  };
}

const describeEntry = ({ value, version, writer, isDeleted }: MapEntry) => ({
  value: isDeleted ? null : String(value),
  version: String(version),
  writer,
});

function answerKey(
  { map }: StatsSource,
  [encoded = ""]: readonly string[],
  { method }: Request,
): Response {
  const key = decoded(encoded);
  if (key === undefined) return text(400, "The key is not text in UTF-8, encoded for a URL.\n");
  const entry = map.newest(key);
  const isThere = entry !== undefined && !entry.isDeleted;
  if (!isThere) return text(404, `The map has no key ${quotedText(key)} here.\n`);
  if (method !== DELETE) return json(describeEntry(entry));
  try {
    map.delete(key);
    return text(200, `Deleted ${quotedText(key)}.\n`);
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    return text(409, `${error.code}: ${error.message}\n`);
  }
}

function decoded(word: string): string | undefined {
  try {
    return decodeURIComponent(word);
  } catch {
    return undefined;
  }
}
