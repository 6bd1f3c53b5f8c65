/**
 * The report on what more members would change, and its wording. `ringlet ring plan`, a joining
 * member, `ringlet status` and the console all show these sentences.
 */
import { type Advice, flagName } from "../../base/advice.ts";
import { age } from "../../base/ages.ts";
import { bytesText, numberText } from "../../base/quantity-texts.ts";
import { type Capacities, type Capacity, SAME_CAPACITY } from "./capacity.ts";

/** The JSON of the /growth endpoint and of RINGLET GROWTH. */
export interface GrowthReport {
  /** The cross-tag commands of all members that responded, by name, the most frequent first. */
  readonly commands: Readonly<Record<string, number>>;
  /** The scripts that they refused because of undeclared keys, by database. Omitted if none. */
  readonly refusedScripts?: Readonly<Record<string, number>>;
  /** The time for which all of these members have counted, in ms. */
  readonly countedMs: number;
  /** The number of these members, and of those among them that refuse cross-tag commands. */
  readonly members: number;
  readonly refusing: number;
  /** The addresses of the other members. */
  readonly unanswered: readonly string[];
  /** The two characters that enclose a hash tag. Omitted if the ring hashes whole keys. */
  readonly hashTag?: string | undefined;
  /** Which databases are strict. The report is about the others. */
  readonly strict: "none" | "some" | "all";
  /** Present if the strict databases are divided into shards. */
  readonly hasShards?: true;
  /** Omitted if the members cannot change while the cluster runs. */
  readonly capacity?: Capacities | undefined;
}

export const crossTagTotal = ({ commands }: GrowthReport): number =>
  Object.values(commands).reduce((sum, count) => sum + count, 0);

/** Returns true if there are cross-tag commands that are not refused on purpose. */
export const needsAttention = (report: GrowthReport): boolean =>
  crossTagTotal(report) > 0 && report.refusing < report.members;

export const refusedScriptsAdvice = (advice?: Advice): string =>
  `Some libraries hide this error: Symfony Cache, for example, then serves stale items. Pass all keys of the script after numkeys, or use ${advice?.insteadOfStrict ?? "a strict database: run `ringlet make-strict 1` for an empty database such as 1, and connect the library to that database"}.`;

/** Describes the refused scripts and the remedy. Returns "" if there are none. */
export function refusedScriptsText(report: GrowthReport): string {
  if (report.refusedScripts === undefined) return "";
  const counts = Object.entries(report.refusedScripts).map(
    ([database, count]) => `${numberText(count)} in database ${database}`,
  );
  return `Scripts refused because of undeclared keys: ${listed(counts)}, ${periodText(report)}. ${refusedScriptsAdvice()} CONFIG RESETSTAT resets a member's count.`;
}

const SHARDS_TEXT =
  "Capacity of the strict databases: each shard holds a part of the keys. A new member of an existing rack is a spare, and adds capacity after ringlet shard split, which needs a spare in every rack. The keys of a script, a transaction or another atomic command need a common hash tag.";

/** Returns the paragraphs of the report. */
export function growthTexts(report: GrowthReport): string[] {
  if (report.strict === "all") {
    return [
      report.hasShards
        ? SHARDS_TEXT
        : "Capacity: every member holds all strict databases, so more members add no capacity. Commands need no hash tags.",
    ];
  }
  return [
    capacityText(report),
    `${countText(report)} ${effectText(report)}`.trim(),
    report.hasShards ? SHARDS_TEXT : "",
  ].filter(Boolean);
}

/** Describes the capacity before and after the current or planned change, or after the next one. */
export function capacityText({ capacity, strict }: GrowthReport): string {
  if (capacity === undefined) return "";
  const { before, after } = capacity;
  const head = `Capacity${strict === "some" ? " of the ring databases" : ""}: ${bytesText(before.bytes)}`;
  if (after === undefined) {
    return before.smallestRacks.length === 1
      ? `${head}. ${nextStepText(before)}`
      : `${head}. One more member adds no capacity, ${EVERY_RACK}. ${nextStepText(before)}`;
  }
  const both = `${head} before the change, ${bytesText(after.bytes)} after it.`;
  if (after.bytes > before.bytes * SAME_CAPACITY) return both;
  if (after.bytes * SAME_CAPACITY < before.bytes) return `${both} The change reduces the capacity.`;
  if (after.members <= before.members) return both;
  return `${both} The change adds no capacity, ${EVERY_RACK}. ${nextStepText(after)}`;
}

const EVERY_RACK = "because every rack holds all keys";

function nextStepText({ bytes, smallestRacks: racks, grownBytes }: Capacity): string {
  if (grownBytes <= bytes * SAME_CAPACITY)
    return "Raise the lowest --maxmemory or --memory-ceiling to add capacity.";
  const where = racks.length === 1 ? `the rack ${racks[0]}` : `each of the racks ${listed(racks)}`;
  return `With one more member in ${where}, the capacity is ${bytesText(grownBytes)}.`;
}

function countText(report: GrowthReport): string {
  const total = crossTagTotal(report);
  const names = Object.entries(report.commands).map(
    ([name, count]) => `${commandLabel(name)} ${numberText(count)}`,
  );
  const count = total === 0 ? "none" : `${numberText(total)} (${names.join(", ")})`;
  return `Atomic commands whose keys span hash tags: ${count}, ${periodText(report)}.`;
}

export const periodText = ({ members, countedMs }: GrowthReport): string =>
  `counted on ${members} member${members === 1 ? "" : "s"} for at least ${age(countedMs)}`;

export const commandLabel = (name: string): string =>
  name === "redis.call" ? "scripts with undeclared keys" : name.toUpperCase();

/** Describes what happens to cross-tag commands, what to do, and what the count leaves out. */
export function effectText(report: GrowthReport): string {
  const { members, refusing, unanswered } = report;
  const sentences = [
    needsAttention(report) && `${failuresText(report)} ${hashTagAdvice(report.hashTag)}.`,
    needsAttention(report) &&
      refusing === 0 &&
      "To test an application, refuse all of them with CONFIG SET require-hash-tags yes.",
    refusing === members && "Such commands are refused, because require-hash-tags is on.",
    refusing > 0 &&
      refusing < members &&
      `Only ${refusing} of these members ${refusing === 1 ? "has" : "have"} require-hash-tags on: set it on all with CONFIG SET.`,
    unanswered.length > 0 && `The count leaves out ${listed(unanswered)} (down or not responding).`,
  ];
  return sentences.filter(Boolean).join(" ");
}

/** Returns the remedy for cross-tag commands, without a full stop. */
export function hashTagAdvice(hashTag: string | undefined, advice?: Advice): string {
  const [open, close] = hashTag ?? "{}";
  const tag = `${open}user1${close}`;
  const start =
    hashTag === undefined
      ? `Start all members with ${flagName(advice, "--hash-tag")} {}, and give`
      : "Give";
  return `${start} the keys a common hash tag, as in ${tag}:a ${tag}:b`;
}

function failuresText({ capacity }: GrowthReport): string {
  if (capacity === undefined) return "They fail whenever their keys have different owners.";
  const { before, after } = capacity;
  if (after === undefined) {
    return before.apart === 0
      ? "They work now, but about half of them will fail as soon as a rack has two members."
      : `About ${percentOf(before)} of them fail, because their keys have different owners.`;
  }
  const was = before.apart === 0 ? "They work" : `About ${percentOf(before)} of them fail`;
  const will = after.apart === 0 ? "all will work" : `about ${percentOf(after)} will fail`;
  return `${was} before the change, and ${will} after it.`;
}

/** The share is that of commands with two tags. Commands with more tags fail more often. */
const percentOf = ({ apart }: Capacity): string => `${Math.round(apart * 100)} %`;

const listed = (items: readonly string[]): string =>
  items.length < 2 ? items.join("") : `${items.slice(0, -1).join(", ")} and ${items.at(-1)}`;
