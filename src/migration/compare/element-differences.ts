// Finds the elements in which two collections differ. A large collection is divided into shares, and
// only the first share that differs is held in memory.

import { fnv1a } from "../../base/fnv1a.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { type Bytes, firstBytes, quoted } from "../../client/text/bytes.ts";
import { formatId } from "../../commands/stream/ids.ts";
import { ElementHash } from "../../digest/element-hash.ts";
import { expiryText } from "./key-state.ts";
import type { ElementSink, PartReader } from "./part-reader.ts";

/** The text quotes at most this much of a name or a value. */
const SHOWN_BYTES = 64;
const SHARE_ELEMENTS = 50_000;

/** An element, or another part of a value that has a name. */
interface Element {
  readonly noun: string;
  /** The strings that identify it among those with the same noun. */
  readonly names: readonly Uint8Array[];
  /** The index in a list. */
  readonly rank?: number;
  /** Returns the names for the text, or undefined if they are contents. */
  label(): string | undefined;
  readonly aspects: Readonly<Record<string, Aspect>>;
}

/** An array holds contents. A string is shown in any case. */
type Aspect = readonly Uint8Array[] | string;

/** An element with short texts and hashes in place of its strings. */
interface Summary {
  readonly noun: string;
  readonly label: string | undefined;
  readonly aspects: readonly { name: string; hash: bigint; shown: string | undefined }[];
}

export const inBoth = (a: string | number, b: string | number): string => `${a} in A, ${b} in B`;

/** Quotes the bytes from an offset on, up to a limit. */
export function excerpt(bytes: Bytes, from = 0): string {
  const part = firstBytes(bytes.slice(from, from + SHOWN_BYTES + 1), SHOWN_BYTES);
  return `${from > 0 ? "…" : ""}${quoted(part)}${from + part.length < bytes.length ? "…" : ""}`;
}

/** `readerOf` returns a new reader of side 0 or 1. Resolves to undefined if the value has changed. */
export async function describeElements(
  type: string,
  readerOf: (side: number) => PartReader,
  showsValues: boolean,
): Promise<string | undefined> {
  const both = <T>(read: (reader: PartReader, side: number) => Promise<T>) =>
    Promise.all([0, 1].map((side) => read(readerOf(side), side)));
  const readAll = async (visit: (element: Element, side: number) => void) => {
    const sinkAt = (side: number) => sinkOf((element) => visit(element, side));
    return (await both((reader, side) => reader.readInto(sinkAt(side), type))).every(Boolean);
  };
  const counts = await both((reader) => reader.countElements(type));
  const shares = Math.ceil(Math.max(1, ...counts) / SHARE_ELEMENTS);
  const shareOf = ({ rank, names }: Element) =>
    rank === undefined ? (fnv1a(names[0]!) >>> 0) % shares : Math.floor(rank / SHARE_ELEMENTS);
  let share = 0;
  if (shares > 1) {
    const sums = new BigInt64Array(shares);
    await readAll((element, side) => {
      const hash = hashOf([...element.names, ...Object.values(element.aspects).flatMap(bytesIn)]);
      sums[shareOf(element)]! += side === 0 ? hash : -hash;
    });
    share = sums.findIndex((sum) => sum !== 0n);
  }
  const [a, b] = [new Map<string, Summary>(), new Map<string, Summary>()];
  const isWhole = await readAll((element, side) => {
    if (shareOf(element) !== share) return;
    const identity = `${element.noun} ${hashOf(element.names)}`;
    (side === 0 ? a : b).set(identity, summaryOf(element, showsValues));
  });
  const clauses = isWhole ? clausesOf(a, b, type === "list") : [];
  if (clauses.length === 0) return undefined;
  const [sizeA, sizeB] = (await both((reader) => reader.readSize(type))) as [number, number];
  const length = sizeA === sizeB ? sizeA : inBoth(sizeA, sizeB);
  const rest = shares > 1 && type !== "list" ? "; there may be more" : "";
  return `${type} of length ${length}: ${clauses.join("; ")}${rest}`;
}

const bytesIn = (aspect: Aspect): readonly Uint8Array[] =>
  typeof aspect === "string" ? [fromLatin1(aspect)] : aspect;

function hashOf(strings: readonly Uint8Array[]): bigint {
  const hash = new ElementHash().begin(0).integer(strings.length);
  for (const string of strings) hash.bytes(string);
  hash.end();
  return hash.sum;
}

const shown = (bytes: Uint8Array): string => excerpt(latin1(bytes.subarray(0, SHOWN_BYTES + 1)));

function summaryOf(element: Element, showsValues: boolean): Summary {
  const show = (contents: readonly Uint8Array[]) =>
    showsValues
      ? contents.slice(0, 8).map(shown).join(" ") + (contents.length > 8 ? " …" : "")
      : undefined;
  const aspects = Object.entries(element.aspects).map(([name, aspect]) => ({
    name,
    hash: hashOf(bytesIn(aspect)),
    shown: typeof aspect === "string" ? aspect : show(aspect),
  }));
  return { noun: element.noun, label: element.label() ?? show(element.names), aspects };
}

/** Returns a clause for each kind of difference, with its first example. */
function clausesOf(a: Map<string, Summary>, b: Map<string, Summary>, isList: boolean): string[] {
  const kinds = new Map<string, { count: number; example: string }>();
  for (const identity of new Set([...a.keys(), ...b.keys()])) {
    const [one, other] = [a.get(identity), b.get(identity)];
    const { noun, label } = (one ?? other)!;
    let [how, values] = [`is missing in ${one ? "B" : "A"}`, ""];
    if (one && other) {
      const at = one.aspects.findIndex(({ hash }, index) => hash !== other.aspects[index]!.hash);
      if (at === -1) continue;
      const [ofA, ofB] = [one.aspects[at]!, other.aspects[at]!];
      how = `has a different ${ofA.name}`;
      if (ofA.shown !== undefined) values = ` (${inBoth(ofA.shown, ofB.shown!)})`;
    }
    const example = `${label === undefined ? `a ${noun}` : `${noun} ${label}`.trim()} ${how}${values}`;
    // One inserted element shifts all later ones.
    if (isList) return [`the first difference is that ${example}`];
    const kind = kinds.get(`${noun} ${how}`) ?? { count: 0, example };
    kinds.set(`${noun} ${how}`, kind);
    kind.count++;
  }
  return [...kinds.values()].map(({ count, example }) =>
    count === 1 ? example : `${example}, and ${count - 1} more likewise`,
  );
}

function sinkOf(visit: (element: Element) => void): ElementSink {
  const idText = (id: Uint8Array) => formatId(latin1(id));
  const add = (noun: string, names: Uint8Array[], label: Element["label"], aspects = {}) =>
    visit({ noun, names, label, aspects });
  const hidden = () => undefined;
  let ranks = 0;
  return {
    string() {},
    listElement(value) {
      const rank = ranks++;
      const names = [fromLatin1(String(rank))];
      visit({
        noun: "element",
        names,
        rank,
        label: () => String(rank),
        aspects: { value: [value] },
      });
    },
    setMember: (member) => add("member", [member], hidden),
    scoredMember: (member, score) =>
      add("member", [member], hidden, { score: [fromLatin1(String(score))] }),
    field: (name, value, expiry = 0) =>
      add("field", [name], () => shown(name), { value: [value], expiry: expiryText(expiry) }),
    streamEntry: (id, items) => add("entry", [id], () => idText(id), { value: items }),
    streamLastId: (id) =>
      add("the stream", [new Uint8Array(0)], () => "", { "last ID": idText(id) }),
    group: (name, id) =>
      add("group", [name], () => shown(name), { "last delivered ID": idText(id) }),
    consumer(group, name) {
      // The digest ignores the consumer without a name, and the entries that were never delivered.
      if (name.length > 0)
        add("consumer", [name, group], () => `${shown(name)} of group ${shown(group)}`);
    },
    pending(group, id, consumer, deliveries) {
      if (consumer.length === 0 && deliveries === 0) return;
      add("pending entry", [id, group], () => `${idText(id)} of group ${shown(group)}`, {
        consumer: shown(consumer),
        "delivery count": String(deliveries),
      });
    },
  };
}
