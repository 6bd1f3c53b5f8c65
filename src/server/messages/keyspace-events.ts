/**
 * Sends keyspace notifications for commands, as configured by notify-keyspace-events. While they
 * are enabled, the host runs all commands and compares their keys before and after. An unchanged
 * key produces no event.
 */
import { SettingError, type Settings } from "../../base/settings/settings.ts";
import type { Keyspaces } from "../../engine/keyspace.ts";
import { keyIndexes } from "../../ring/commands/command-keys.ts";
import type { CommandWatch, WatchedCommand } from "../../store/command-watch.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { ClientState } from "../client-state.ts";
import type { ClientRegistry } from "../clients.ts";
import type { Channels } from "./channels.ts";
import { type WantedEvents, wantedEvents, wantsCommands } from "./event-classes.ts";
import { eventsOf, LAST_FIRST, NEW_FIRST, ONLY_GONE, SAYS_GONE } from "./event-names.ts";
import { publishKeyEvent } from "./key-channels.ts";
import { hasConsumer, MAKE_CONSUMERS } from "./new-consumers.ts";

export interface KeyspaceEventsParts {
  readonly settings: Settings;
  readonly store: EmbeddedStore;
  readonly clients: ClientRegistry;
  readonly channels: Pick<Channels, "deliver">;
  readonly keyspaces: Keyspaces<ClientState>;
}

/** A key as it was before the command. `stamp` is undefined if the key did not exist. */
interface Seen {
  readonly database: number;
  readonly key: Uint8Array;
  readonly stamp: bigint | undefined;
}

/** The maximum length of a command option. */
const MAX_WORD_BYTES = 16;

/** The error for event classes that a ring does not support. */
export const UNSUPPORTED_IN_RING =
  "a ring sends notifications only for expired keys (Kx, Ex or KEx) and evicted keys (e); use RINGLET CHANGES to follow all changes, or strict databases, which support all events";

export class KeyspaceEvents implements CommandWatch<EmbeddedStore> {
  readonly #parts: KeyspaceEventsParts;
  #wanted: WantedEvents = wantedEvents("");

  /** Throws SettingError. */
  constructor(parts: KeyspaceEventsParts) {
    this.#parts = parts;
    const { settings, store, keyspaces, clients } = parts;
    const setting = settings.get("keyspaceEvents");
    if (store.replicated && keyspaces.all.length === 1 && wantsCommands(setting)) {
      throw new SettingError("keyspaceEvents", UNSUPPORTED_IN_RING);
    }
    this.#follow();
    settings.onChange("keyspaceEvents", () => this.#follow());
    clients.onAdd(({ session }) => {
      if (store.watch !== undefined) session.setHostOnly("events", true);
    });
  }

  #follow(): void {
    const { settings, keyspaces } = this.#parts;
    const setting = settings.get("keyspaceEvents");
    this.#wanted = wantedEvents(setting);
    const watch = wantsCommands(setting) ? this : undefined;
    for (const keyspace of keyspaces.all) keyspace.notifyWith(watch);
  }

  around<T>(watched: WatchedCommand<EmbeddedStore>, run: () => T): T {
    const { command, args, store } = watched;
    if (MAKE_CONSUMERS.has(command.name)) return this.#aroundConsumer(watched, run);
    const isMissing = this.#wanted.classes.has("m") && command.flags.includes("readonly");
    const events = isMissing ? undefined : eventsOf(nameOf(watched));
    if (events === undefined && !isMissing) return run();
    const words = Array.from({ length: args.length }, (_, index) =>
      args.size(index) > MAX_WORD_BYTES ? "" : args.word(index),
    );
    const seen = this.#look(watched, words);
    // Looking at the keys has removed their expired fields, and those events come first.
    store.fieldEvents.deliver();
    const result = run();
    if (events === undefined) {
      for (const one of seen) if (one.stamp === undefined) this.#publish("mkeymiss", one);
      return result;
    }
    const perKey = seen.map((one, position) => ({
      one,
      names: events(words, position, store.now),
    }));
    const name = words[0]!;
    if (LAST_FIRST.has(name)) perKey.reverse();
    if (NEW_FIRST.has(name)) for (const { one } of perKey) this.#publishNew(store, one);
    for (const { one, names } of perKey) this.#compare(store, name, one, names);
    return result;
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

  #look(
    { command, args, store, database }: WatchedCommand<EmbeddedStore>,
    words: readonly string[],
  ): Seen[] {
    const views = Array.from({ length: args.length }, (_, index) => args.view(index));
    const indexes = keyIndexes(command, views);
    const [name] = words;
    const target = name === "copy" ? numberAfter(words, "db") : undefined;
    const keys = indexes.map((index, position) => ({
      database: position === 1 ? (target ?? database) : database,
      key: args.bytes(index),
    }));
    if (name === "move") keys.push({ database: Number(words[2]), key: keys[0]!.key });
    return keys.map((one) => ({ ...one, stamp: stampOf(store, one) }));
  }

  /** Sends the events for a key if the command changed it. */
  #compare(store: EmbeddedStore, command: string, before: Seen, names: readonly string[]): void {
    const stamp = stampOf(store, before);
    if (stamp === before.stamp) return;
    if (!NEW_FIRST.has(command)) this.#publishNew(store, before);
    const isGone = stamp === undefined;
    if (!isGone || !ONLY_GONE.has(command)) for (const name of names) this.#publish(name, before);
    if (isGone && !names.some((name) => SAYS_GONE.has(name))) this.#publish("gdel", before);
  }

  #publishNew(store: EmbeddedStore, before: Seen): void {
    if (before.stamp === undefined && stampOf(store, before) !== undefined) {
      this.#publish("nnew", before);
    }
  }

  #publish(event: string, seen: Seen): void {
    if (!this.#wanted.classes.has(event[0]!)) return;
    publishKeyEvent(this.#parts.channels, this.#wanted, seen, event.slice(1));
  }
}

/** Returns the command's name, or "parent|subcommand" for a subcommand. */
function nameOf({ command, args }: WatchedCommand<EmbeddedStore>): string {
  const parent = args.word(0);
  return command.name === parent ? parent : `${parent}|${command.name}`;
}

function stampOf(
  store: EmbeddedStore,
  { database, key }: Pick<Seen, "database" | "key">,
): bigint | undefined {
  const table = store.databases[database];
  const entry = table?.peek(store.place(key)) ?? 0;
  return entry === 0 ? undefined : table!.stamp(entry);
}

function numberAfter(words: readonly string[], option: string): number | undefined {
  const at = words.indexOf(option, 3);
  return at < 0 ? undefined : Number(words[at + 1]);
}
