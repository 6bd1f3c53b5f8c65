/**
 * Sends keyspace notifications for commands, as configured by notify-keyspace-events. While they
 * are enabled, the host compares the keys of each command before and after it runs. An unchanged
 * key produces no event.
 */

import { latin1 } from "../../base/latin1.ts";
import type { Keyspace } from "../../engine/keyspace.ts";
import type { Arguments } from "../../store/arguments.ts";
import type { CommandWatch, WatchedCommand } from "../../store/command-watch.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import type { LongWork } from "../../store/slices/steps.ts";
import { wantsCommands } from "./event-classes.ts";
import {
  type EventsOf,
  eventsOf,
  LAST_FIRST,
  NEW_FIRST,
  needsWords,
  ONLY_GONE,
  PER_ARGUMENT,
  RECREATING,
  SAYS_GONE,
} from "./event-names.ts";
import { hasConsumer, MAKE_CONSUMERS } from "./new-consumers.ts";
import { type Notifier, publishKeyEvent } from "./notifier.ts";
import { type KeyChange, ObservedKey } from "./observed-key.ts";
import { ObservedWork } from "./observed-work.ts";

/** The maximum length of a command option. */
const MAX_WORD_BYTES = 16;

/** The properties of a command's notifications that do not depend on its arguments. */
interface EventPlan {
  readonly name: string;
  readonly events: EventsOf | undefined;
  readonly needsWords: boolean;
}

export class KeyspaceEvents implements CommandWatch<EmbeddedStore> {
  defer: CommandWatch<EmbeddedStore>["defer"];
  readonly #notifier: Notifier;
  /** The plans by command. */
  readonly #plans = new WeakMap<object, EventPlan>();

  constructor(keyspace: Pick<Keyspace, "notifyWith">, notifier: Notifier) {
    this.#notifier = notifier;
    const follow = () => keyspace.notifyWith(wantsCommands(notifier.wanted) ? this : undefined);
    follow();
    notifier.onChange(follow);
  }

  get reportsMisses(): boolean {
    return this.#notifier.wanted.classes.has("m");
  }

  around<T>(watched: WatchedCommand<EmbeddedStore>, run: () => T): T {
    const { command, args, store, rest } = watched;
    if (MAKE_CONSUMERS.has(command.name)) return this.#aroundConsumer(watched, run);
    const isMissing = this.reportsMisses && command.flags.includes("readonly");
    const plan = this.#planOf(watched);
    const { name, events } = plan;
    if (events === undefined && !isMissing) return run();
    const words = plan.needsWords ? wordsOf(name, args) : [];
    const seen = this.#look(watched, words);
    // Looking at the keys has removed their expired fields, and those events come first.
    store.fieldEvents.deliver();
    const lengthBefore = name === "xadd" ? seen[0]!.streamLength : undefined;
    const hadExpiry = name === "increx" && seen[0]!.hasExpiry;
    const result = run();
    if (events === undefined) {
      for (const one of seen) if (!one.existed) this.#publish("mkeymiss", one);
      return result;
    }
    if (seen.length === 1 && rest?.work === undefined) {
      const one = seen[0]!;
      const names = events(words, 0, store.now, hadExpiry);
      if (names.length === 0 || !one.hasChanged) return result;
      this.#publishChange(name, one, names);
      if (lengthBefore !== undefined && one.streamLength <= lengthBefore) {
        this.#publish("txtrim", one);
      }
      return result;
    }
    const perKey = seen.map((one, position) => ({
      one,
      names: events(words, position, store.now),
    }));
    if (LAST_FIRST.has(name)) perKey.reverse();
    const changed = perKey.filter(({ one, names }) => names.length > 0 && one.hasChanged);
    if (NEW_FIRST.has(name)) for (const { one } of changed) this.#publishNew(name, one);
    for (const { one, names } of PER_ARGUMENT.has(name) ? changed : withoutRepeats(changed)) {
      this.#publishChange(name, one, names);
    }
    if (rest?.work === undefined) return result;
    // A key whose events have been sent can only be followed by "del".
    const targets =
      changed.length > 0
        ? changed.map(({ one }) => ({ one, names: [] }))
        : perKey.filter(({ one, names }) => names.length > 0 && !one.isReadOnly);
    rest.work = this.#observeWork(name, rest.work, [...withoutRepeats(targets)]);
    return result;
  }

  #observeWork(command: string, work: LongWork, targets: readonly KeyEvents[]): LongWork {
    const keys = targets.map(({ one }) => one);
    return new ObservedWork(work, keys, (changes) => {
      for (const { one, names } of targets) {
        const change = changes.get(one);
        if (change !== undefined) this.#publishChange(command, change, names);
      }
    });
  }

  deleted(database: number, key: Uint8Array): void {
    this.#publish("gdel", { database, key });
  }

  #planOf(watched: WatchedCommand<EmbeddedStore>): EventPlan {
    let plan = this.#plans.get(watched.command);
    if (plan === undefined) {
      const name = nameOf(watched);
      plan = { name, events: eventsOf(name), needsWords: needsWords(name) };
      this.#plans.set(watched.command, plan);
    }
    return plan;
  }

  #aroundConsumer<T>(watched: WatchedCommand<EmbeddedStore>, run: () => T): T {
    const { args, store } = watched;
    const without = this.#look(watched, []).filter((one) => !hasConsumer(store, one, args));
    const result = run();
    for (const one of without) {
      if (hasConsumer(store, one, args)) this.#publish("txgroup-createconsumer", one);
    }
    return result;
  }

  #look(watched: WatchedCommand<EmbeddedStore>, words: readonly string[]): ObservedKey[] {
    const { command, args, database } = watched;
    const indexes = keyIndexes(command, args);
    const [name] = words;
    const target = name === "copy" ? numberAfter(words, "db") : undefined;
    const keys = indexes.map((index, position) => ({
      database: position === 1 ? (target ?? database) : database,
      index,
    }));
    if (name === "move") keys.push({ database: Number(words[2]), index: indexes[0]! });
    return keys.map((one, position) => new ObservedKey(watched, one, position, keys.length));
  }

  /** Sends the events for a key that the command changed. */
  #publishChange(command: string, key: KeyChange, names: readonly string[]): void {
    if (!NEW_FIRST.has(command)) this.#publishNew(command, key);
    const isGone = !key.exists;
    if (!isGone || !ONLY_GONE.has(command)) for (const name of names) this.#publish(name, key);
    if (isGone && !names.some((name) => SAYS_GONE.has(name))) this.#publish("gdel", key);
  }

  #publishNew(command: string, key: KeyChange): void {
    if ((!key.existed || RECREATING.has(command)) && key.exists) this.#publish("nnew", key);
  }

  #publish(event: string, key: Pick<KeyChange, "database" | "key">): void {
    if (!this.#notifier.wanted.classes.has(event[0]!)) return;
    const name = event.slice(1);
    if (this.defer === undefined) {
      publishKeyEvent(this.#notifier, key, name);
      return;
    }
    const copy = { database: key.database, key: key.key.slice() };
    this.defer(() => publishKeyEvent(this.#notifier, copy, name), copy.key.length);
  }
}

/** The events of a command for one of its key arguments. */
interface KeyEvents {
  readonly one: ObservedKey;
  readonly names: readonly string[];
}

/** Drops the repeated events of a key that a command names twice, as SUNIONSTORE a a b does. */
function withoutRepeats(all: readonly KeyEvents[]): Iterable<KeyEvents> {
  if (all.length < 2) return all;
  const idOf = ({ one, names }: KeyEvents) => `${one.database} ${names.join()} ${latin1(one.key)}`;
  return new Map(all.map((each) => [idOf(each), each])).values();
}

/** Returns the command's name, or "parent|subcommand" for a subcommand. */
function nameOf({ command, args }: WatchedCommand<EmbeddedStore>): string {
  const parent = args.word(0);
  return command.name === parent ? parent : `${parent}|${command.name}`;
}

/** Returns the arguments in lower case. Long arguments are left empty. */
function wordsOf(name: string, args: Arguments): string[] {
  const words = [name];
  for (let index = 1; index < args.length; index++) {
    words.push(args.size(index) > MAX_WORD_BYTES ? "" : args.word(index));
  }
  return words;
}

function numberAfter(words: readonly string[], option: string): number | undefined {
  const at = words.indexOf(option, 3);
  return at < 0 ? undefined : Number(words[at + 1]);
}
