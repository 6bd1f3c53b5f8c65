/**
 * Counts the cross-tag commands of this member's clients, and refuses them with
 * --require-hash-tags. A cross-tag command must be atomic and has keys with different hash tags. It
 * works while every member holds all keys, and fails once its keys have different owners. Commands
 * that a ring splits or gathers, such as MGET and SUNION, are not cross-tag commands.
 *
 * The kernel counts LMOVE and RPOPLPUSH (assembly/kernel/ring/coordinate/cross-tag.ts).
 */

import { latin1 } from "../../base/latin1.ts";
import { NUMBERED_COMMANDS } from "../../base/run-commands.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { patternsIn } from "../../cluster/command-keys.ts";
import { hashedPart } from "../../cluster/placement/hash-tag.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import { Counter } from "../../engine/counters.ts";
import type { Transaction, WatchedKeys } from "../../engine/transaction.ts";
import type { Arguments } from "../../store/arguments.ts";
import { type Command, CommandError, runsScripts } from "../../store/command.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import type { ScriptReach } from "../commands/script-reach.ts";
import { hashTagAdvice } from "./growth-report.ts";

export interface CrossTagParts {
  readonly ring: Pick<RingPort, "topology">;
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly runtime: Pick<Runtime, "monotonic" | "advice">;
}

interface CrossTagKernel {
  refuseCrossTag(refuses: boolean): void;
  splitTransactions(splits: boolean): void;
  crossTagCount(command: number): number;
}

/** The hashed part that some keys share, SEVERAL if there is none, or undefined without keys. */
type Tag = Uint8Array | typeof SEVERAL | undefined;
const SEVERAL = "several";

type Words = readonly Uint8Array[];

/** The name under which scripts are counted that use keys which they have not declared. */
const UNDECLARED_KEYS = "redis.call";

/**
 * The number of scripts per second whose calls are checked only in order to count them. A checked
 * script cannot call the kernel directly, and is slower.
 */
const INSPECTED_SCRIPTS_PER_SECOND = 100;

export class CrossTagCommands {
  readonly #parts: CrossTagParts;
  readonly #kernel: CrossTagKernel;
  readonly #counters = new Map<string, Counter>();
  /** The kernel's counts that have been added to #counters, by command name. */
  readonly #fromKernel = new Map([
    ["lmove", 0],
    ["rpoplpush", 0],
    ["multi", 0],
  ]);
  /** The tag of the declared keys of each running script. */
  readonly #tags = new WeakMap<ScriptReach, Tag>();
  readonly #countedScripts = new WeakSet<ScriptReach>();
  #resetAt: number;
  #inspected = { second: 0, scripts: 0 };

  constructor(parts: CrossTagParts) {
    const { settings, store, runtime } = parts;
    this.#parts = parts;
    this.#kernel = store.kernel as unknown as CrossTagKernel;
    this.#resetAt = runtime.monotonic();
    this.#kernel.refuseCrossTag(this.isRefusing);
    settings.onChange("requireHashTags", (refuses) => this.#kernel.refuseCrossTag(refuses));
    this.#kernel.splitTransactions(settings.get("splitTransactions"));
    settings.onChange("splitTransactions", (splits) => this.#kernel.splitTransactions(splits));
  }

  get isRefusing(): boolean {
    return this.#parts.settings.get("requireHashTags");
  }

  /** The two characters that enclose a hash tag. Undefined if the ring hashes whole keys. */
  get hashTag(): string | undefined {
    const { hashTag } = this.#parts.ring.topology;
    return hashTag && String.fromCharCode(...hashTag);
  }

  /** The counters by command name. A transaction counts once, as "multi". */
  get counters(): ReadonlyMap<string, Counter> {
    for (const [name, before] of this.#fromKernel) {
      const now = this.#kernel.crossTagCount(NUMBERED_COMMANDS.indexOf(name));
      if (now <= before) continue;
      this.#counterOf(name).total += now - before;
      this.#fromKernel.set(name, now);
    }
    return this.#counters;
  }

  /** The time since the start of this member or the last reset(), in ms. */
  get countedMs(): number {
    return this.#parts.runtime.monotonic() - this.#resetAt;
  }

  reset(): void {
    for (const counter of this.counters.values()) counter.reset();
    this.#resetAt = this.#parts.runtime.monotonic();
  }

  /** Checks a command outside a transaction. Throws CommandError. */
  checkCommand(command: Command, words: Words): void {
    const { keys, findKeys, ring, flags, name } = command;
    if ((keys.first === keys.last && findKeys === undefined) || ring?.merge !== undefined) return;
    if (!flags.includes("write") && !runsScripts(command)) return;
    const named = keysOf(command, words);
    // The patterns of a SORT that does not store its result may refer to any keys.
    if (named.length < 2) return;
    if (this.#withPatterns(this.#tagOf(named), command, words) !== SEVERAL) return;
    this.#found(name, `the keys of '${name}' do not share a hash tag`);
  }

  /** Checks the keys of WATCH, together with those that are already watched. Throws CommandError. */
  checkWatch(keys: Words, watched: WatchedKeys): void {
    if (this.#tagOf(keys, this.#tagOfWatched(watched)) !== SEVERAL) return;
    this.#found("watch", "the watched keys do not share a hash tag");
  }

  /** Checks a command that is about to be queued in a transaction. Throws CommandError. */
  checkQueued(
    transaction: Transaction,
    watched: WatchedKeys,
    command: Command | undefined,
    words: Words,
  ): void {
    if (command === undefined) return;
    const before = transaction.tag ?? this.#tagOfWatched(watched);
    if (before === SEVERAL) return;
    const keys = keysOf(command, words);
    const needsAll = usesAllKeys(command) || (keys.length === 0 && runsScripts(command));
    // In a transaction that may be split, only the keys of each single command need the same owners.
    const maySplit = watched.size === 0 && this.#parts.settings.get("splitTransactions");
    const tag = needsAll
      ? SEVERAL
      : this.#withPatterns(this.#tagOf(keys, maySplit ? undefined : before), command, words);
    transaction.tag = tag;
    if (tag !== SEVERAL) return;
    if (!needsAll) {
      this.#found(
        "multi",
        "the keys of the transaction, watched ones included, do not share a hash tag",
      );
      return;
    }
    const remedy = runsScripts(command) ? DECLARE_KEYS : "Send it outside the transaction";
    this.#found("multi", `'${command.name}' in a transaction can use keys of any hash tag`, remedy);
  }

  /** Returns true if the calls of a script that could run unchecked must go to refusalInScript(). */
  inspectsScript(): boolean {
    if (this.isRefusing) return true;
    const second = Math.floor(this.#parts.runtime.monotonic() / 1000);
    if (second !== this.#inspected.second) this.#inspected = { second, scripts: 0 };
    return this.#inspected.scripts++ < INSPECTED_SCRIPTS_PER_SECOND;
  }

  /**
   * Checks a call of a script that this member runs. Returns the error reply if the call is refused.
   * Only scripts at DC_ONE can use keys that they have not declared.
   */
  refusalInScript(script: ScriptReach, command: Command, args: Arguments): string | undefined {
    const { keys, level } = script.declared;
    if (level !== "DC_ONE") return undefined;
    const declared = this.#tags.get(script) ?? this.#tagOf(keys);
    this.#tags.set(script, declared);
    // The client's member has counted a script whose declared keys have several tags.
    if (declared === SEVERAL) return undefined;
    const words = Array.from({ length: args.length }, (_, index) => args.view(index));
    const tag = this.#withPatterns(this.#tagOf(keysOf(command, words), declared), command, words);
    if (tag === declared && command.ring?.overAll !== true) return undefined;
    if (!this.#countedScripts.has(script)) this.#counterOf(UNDECLARED_KEYS).total++;
    this.#countedScripts.add(script);
    if (!this.isRefusing) return undefined;
    return `CROSSSLOT the script calls '${command.name}' on keys that do not share a hash tag with the keys that it was called with, and ${SETTING}; this command was not run. ${DECLARE_KEYS}`;
  }

  /** Counts a cross-tag command. Throws CommandError if such commands are refused. */
  #found(name: string, reason: string, remedy?: string): void {
    this.#counterOf(name).total++;
    if (!this.isRefusing) return;
    const advice = remedy ?? hashTagAdvice(this.hashTag, this.#parts.runtime.advice);
    throw new CommandError(`CROSSSLOT ${reason}, and ${SETTING}; nothing was run. ${advice}`);
  }

  #counterOf(name: string): Counter {
    let counter = this.#counters.get(name);
    if (counter === undefined) {
      counter = new Counter();
      this.#counters.set(name, counter);
    }
    return counter;
  }

  /** Returns the tag of `keys` together with earlier keys, which have the tag `before`. */
  #tagOf(keys: Words, before?: Tag): Tag {
    const { hashTag } = this.#parts.ring.topology;
    let tag = before;
    for (const key of keys) {
      const own = hashedPart(key, hashTag);
      tag ??= own;
      if (tag === SEVERAL || !isSame(tag, own)) return SEVERAL;
    }
    return tag;
  }

  /** Returns the tag of the first watched key. Watched keys with other tags have been counted. */
  #tagOfWatched(watched: WatchedKeys): Tag {
    return watched.size === 0 ? undefined : this.#tagOf(watched.remote.slice(0, 1).map(keyOf));
  }

  /** Adds the keys to which the patterns of a SORT refer. A pattern needs a tag before its "*". */
  #withPatterns(tag: Tag, { patterns }: Command, words: Words): Tag {
    if (patterns === undefined) return tag;
    const { hashTag } = this.#parts.ring.topology;
    const starts = patternsIn(words).map((pattern) => pattern.subarray(0, pattern.indexOf(STAR)));
    const haveTags = starts.every((start) => hashedPart(start, hashTag).length < start.length);
    return haveTags ? this.#tagOf(starts, tag) : SEVERAL;
  }
}

const SETTING = "require-hash-tags is on";
const DECLARE_KEYS = "Pass the script's keys after numkeys, with a common hash tag";
const STAR = 42;

const keyOf = ({ key }: { readonly key: Uint8Array }): Uint8Array => key;

function keysOf(command: Command, words: Words): Words {
  if (!runsScripts(command)) return keyIndexes(command, words).map((index) => words[index]!);
  // keyIndexes() would convert the script and all of its arguments to strings.
  const count = Number(latin1(words[2]!));
  return count > 0 && count <= words.length - 3 ? words.slice(3, 3 + count) : [];
}

/** Returns true if a transaction can contain the command only while every member holds all keys. */
const usesAllKeys = ({ ring, name, changesIndex }: Command): boolean =>
  ring?.overAll === true && name !== "scan" && !changesIndex;

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length) return false;
  for (let i = 0; i < one.length; i++) if (one[i] !== other[i]) return false;
  return true;
}
