// Refuses commands and values until a ring has switched to the format that has them.

import { LATEST_RING_FORMAT, RING_FORMAT, type RingFormatName } from "../base/ring-format.ts";
import { type CommandFacts, RingRefusal } from "../store/command.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";

/** What the commands of a group work on, if they need a ring format. */
const FEATURES: Readonly<Partial<Record<CommandFacts["group"], string>>> = {
  generic: "lists, sets and sorted sets",
  hash: "hash fields that expire",
  geo: "sorted sets",
  "sorted-set": "sorted sets",
  json: "JSON documents",
  bf: "Bloom filters",
  search: "search commands",
};

/** Throws CommandError if a command's row names a format that the store's ring cannot use yet. */
export function requireFormatOf(store: EmbeddedStore, command: CommandFacts): void {
  if (store.ringFormat >= LATEST_RING_FORMAT) return;
  const { name, ring, group } = command;
  if (ring?.format === undefined || store.ringFormat >= RING_FORMAT[ring.format]) return;
  // Newer formats also add single commands to types that older formats have.
  const isSingle =
    ring.format === "orderedWrites" ||
    ring.format === "keyDigests" ||
    (RING_FORMAT[ring.format] > RING_FORMAT.allTypes && (group === "string" || group === "stream"));
  const features = isSingle ? `${name.toUpperCase()} command` : (FEATURES[group] ?? `${group}s`);
  requireRingFormat(store, ring.format, features);
}

/**
 * Throws CommandError if the store belongs to a ring that cannot use a format yet. `features` names
 * what the caller needs, without an article.
 */
export function requireRingFormat(
  store: EmbeddedStore,
  name: RingFormatName,
  features: string,
): void {
  const format = RING_FORMAT[name];
  const reason = store.ringFormat >= format ? undefined : store.switchRingFormat?.();
  if (store.ringFormat >= format) return;
  throw new RingRefusal(
    `ERR a ring has no ${features} until it has switched to ring format ${LATEST_RING_FORMAT}; nothing was changed${reason === undefined ? "" : `. ${reason}`}`,
  );
}
