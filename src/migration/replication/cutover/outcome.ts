// Words the result of a cut-over's verification.

import { shownKey } from "../../../base/shown-key.ts";
import { MAX_CLOCK_LEAD_MS } from "../../../digest/difference-rules.ts";

export interface NamedKey {
  readonly database: number;
  readonly key: Uint8Array;
  readonly how?: string;
}

type Predicate = readonly [singular: string, plural: string];

const withWas = (rest: string): Predicate => [`was ${rest}`, `were ${rest}`];

const PREDICATES = {
  repaired: withWas("copied again from the source, and then verified"),
  large: withWas(
    "large and busy, and not fully verified (--short-check compares length, last ID and expiry)",
  ),
  unreplicated: withWas(
    "verified without idle consumers and delivery counts, which the source does not replicate",
  ),
  clock: withWas(`not verified (expired only by a clock over ${MAX_CLOCK_LEAD_MS / 1000} s ahead)`),
  undecided: withWas("not verified (expiring during the comparison)"),
} as const;

const MAX_NAMES = 20;

/** Returns a clause such as `2 keys differ: "a", "b"`. `keys` may have fewer than `count` items. */
export function countedKeys(
  count: number,
  keys: readonly NamedKey[],
  predicate: Predicate,
): string {
  const names = keys.slice(0, MAX_NAMES).map(({ database, key, how }) => {
    const where = database === 0 ? "" : ` in database ${database}`;
    return `${shownKey(key)}${where}${how === undefined ? "" : ` (${how})`}`;
  });
  const more = count > names.length ? ` and ${count - names.length} more` : "";
  const subject = count === 1 ? `1 key ${predicate[0]}` : `${count} keys ${predicate[1]}`;
  return `${subject}: ${names.join(", ")}${more}`;
}

export class CutoverOutcome {
  /** The reason why some keys cannot be read. */
  obstacle: string | undefined;
  /** The difference between the two clocks, and the lead of the target's in ms. */
  clocks: { readonly difference: string; readonly leadMs: number } | undefined;
  readonly #groups = new Map<keyof typeof PREDICATES, { count: number; keys: NamedKey[] }>();

  add(kind: keyof typeof PREDICATES, key: NamedKey): void {
    const group = this.#groups.get(kind) ?? { count: 0, keys: [] };
    this.#groups.set(kind, group);
    if (group.count++ < MAX_NAMES) group.keys.push(key);
  }

  /** Sentences for the summary, without the last full stop. */
  get text(): string {
    const { obstacle, clocks } = this;
    const sentences = [...this.#groups].map(([kind, { count, keys }]) =>
      countedKeys(count, keys, PREDICATES[kind]),
    );
    const isTargetEarly = (clocks?.leadMs ?? 0) > MAX_CLOCK_LEAD_MS;
    if (clocks !== undefined) {
      const effect = ", so the keys that expire within that time are gone there, and not verified";
      sentences.push(`Note that ${clocks.difference}${isTargetEarly ? effect : ""}`);
    }
    const isWhole = !isTargetEarly && [...this.#groups.keys()].every((kind) => kind === "repaired");
    if (obstacle !== undefined) {
      sentences.push(
        `Not all keys were verified (${obstacle}): check the copy with ringlet compare`,
      );
    } else if (isWhole) sentences.unshift("The keys were verified against the source");
    else sentences.push("The other keys were verified against the source");
    return sentences.join(". ");
  }
}
