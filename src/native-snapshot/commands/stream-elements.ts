// Decodes the stored elements of a Redis stream. The layout of entries and metadata is described in
// assembly/kernel/types/stream-elements.ts, and that of groups in
// commands/stream/group-elements.ts.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { STREAM_BYTES } from "../../base/layouts/collections.ts";
import { findRange } from "../../commands/stream/delivered.ts";
import {
  CONSUMERS,
  GROUPS,
  isReleasedTime,
  PENDING,
  PROGRESS,
} from "../../commands/stream/group-elements.ts";
import { NO_CONSUMER } from "../../commands/stream/groups.ts";
import { formatId, laterOf, numbered, ZERO_ID } from "../../commands/stream/ids.ts";
import { readItems } from "../../commands/stream/items.ts";
import { FIRST_EPOCH, progressOf, unionOf } from "../../commands/stream/progress.ts";
import { factsPartOf, sumOfFacts } from "../../commands/stream/stream-value.ts";
import { view } from "../../link/frame.ts";
import type {
  GroupData,
  PendingOfGroup,
  StreamData,
  StreamEntry,
  StreamState,
} from "./stream-commands.ts";

/** The length of the type and the group's number, with which the names of its elements start. */
const PREFIX_BYTES = GROUPS.length + 4;

interface Element {
  readonly name: string;
  readonly value: Uint8Array;
}

/** Decodes a stream. `items` holds alternating names and values, in stored order. */
export function streamOfElements(items: readonly Uint8Array[]): StreamData {
  const decoder = new StreamDecoder();
  const entries: StreamEntry[] = [];
  for (let at = 0; at < items.length; at += 2) {
    const entry = decoder.add(items[at]!, items[at + 1]!);
    if (entry !== undefined) entries.push(entry);
  }
  return { entries, ...decoder.state() };
}

/** Decodes the elements of a stream in stored order, in which the entries come last. */
export class StreamDecoder {
  readonly #facts: Element[] = [];
  readonly #groupElements: Element[] = [];
  readonly #owned = new Map<string, Element[]>();
  #groups: Group[] | undefined;
  #length = 0;
  #topId = ZERO_ID;

  /** Returns the entry if the element is one. */
  add(bytes: Uint8Array, value: Uint8Array): StreamEntry | undefined {
    const name = latin1(bytes);
    if (name >= CONSUMERS && !name.startsWith(ZERO_ID)) {
      this.#length++;
      this.#topId = name;
      for (const group of this.#allGroups()) group.noteEntry(name, value);
      return { id: formatId(name), items: readItems(value) };
    }
    const element = { name, value: value.slice() };
    if (name < GROUPS) this.#facts.push(element);
    else if (name < CONSUMERS) this.#groupElements.push(element);
    else {
      const prefix = name.slice(0, PREFIX_BYTES);
      if (!this.#owned.has(prefix)) this.#owned.set(prefix, []);
      this.#owned.get(prefix)!.push(element);
    }
    return undefined;
  }

  /** Returns the state for the entries so far. Only entries may be added afterwards. */
  state(): StreamState {
    const { lastId, maxDeletedId, removed } = sumOfFacts(this.#facts.map(factsPartOf));
    return {
      lastId: formatId(laterOf(lastId, this.#topId)),
      past: { added: removed + this.#length, maxDeletedId: formatId(maxDeletedId) },
      groups: this.#allGroups().map((group) => group.data()),
    };
  }

  #allGroups(): Group[] {
    this.#groups ??= this.#groupElements.map((group) => groupOf(group, this.#owned));
    return this.#groups;
  }
}

interface Group {
  noteEntry(id: string, value: Uint8Array): void;
  data(): GroupData;
}

function groupOf({ name, value }: Element, owned: ReadonlyMap<string, readonly Element[]>): Group {
  const number = view(value).getUint32(0, true);
  const ofType = (type: string) => owned.get(type + numbered(number)) ?? [];
  const { start, lastId, entriesRead, ranges } = unionOf(
    {
      number,
      lastId: latin1(value, 4, STREAM_BYTES.id),
      entriesRead: view(value).getFloat64(20, true),
    },
    latin1(value, 28) || FIRST_EPOCH,
    ofType(PROGRESS).map((element) => progressOf(element.value)),
  );
  // As in DUMP, the late entries of a ring become pending for nobody.
  const late: PendingOfGroup[] = [];
  const consumer = fromLatin1(NO_CONSUMER);
  return {
    noteEntry(id, entry) {
      if (id > start && id <= lastId && findRange(ranges, writerOf(entry), id) === undefined)
        late.push({ id: formatId(id), consumer, deliveredMs: 0, deliveries: 0 });
    },
    data: () => ({
      name: fromLatin1(name.slice(GROUPS.length)),
      lastId: formatId(lastId),
      entriesRead: entriesRead < 0 ? undefined : entriesRead,
      consumers: ofType(CONSUMERS).map((element) => fromLatin1(element.name.slice(PREFIX_BYTES))),
      pending: [...late, ...inReleaseOrder(ofType(PENDING)).map(pendingOf)],
    }),
  };
}

/** Puts the released entries last, in the order in which consumers claim them. */
function inReleaseOrder(pending: readonly Element[]): Element[] {
  const timeOf = ({ value }: Element) => view(value).getFloat64(0, true);
  const released = pending.filter((element) => isReleasedTime(timeOf(element)));
  const owned = pending.filter((element) => !isReleasedTime(timeOf(element)));
  return [...owned, ...released.sort((one, other) => timeOf(one) - timeOf(other))];
}

function pendingOf({ name, value }: Element): PendingOfGroup {
  const time = view(value).getFloat64(0, true);
  return {
    id: formatId(name.slice(PREFIX_BYTES)),
    consumer: value.subarray(12),
    deliveredMs: isReleasedTime(time) ? 0 : time,
    deliveries: view(value).getUint32(8, true),
  };
}

/** Returns the writer in the origin that follows an entry's items, or 0 if there is none. */
function writerOf(value: Uint8Array): number {
  const last = readItems(value).at(-1);
  const end = last === undefined ? 1 : last.byteOffset + last.length - value.byteOffset;
  return value.length - end === STREAM_BYTES.origin ? view(value).getUint32(end, true) : 0;
}
