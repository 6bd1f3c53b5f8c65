/** Loads Lua, search, stemmers and the RDB value format when a command first needs them. */
import type { Feature } from "../base/advice.ts";
import type { RingletError } from "../base/errors.ts";
import type { LazyCommands, PartialDispatcher } from "../server/command-set.ts";
import type { Arguments } from "../store/arguments.ts";
import type { Persistence } from "../store/persistence.ts";
import { loaded } from "./loaded.ts";

/** Adds a loaded feature to a node. If it rejects, the node must be unchanged. */
export type AttachFeature = (
  dispatcher: PartialDispatcher,
  persistence: Persistence | undefined,
) => Promise<void>;

export type FeatureLoaders = Readonly<Record<Feature, () => Promise<AttachFeature>>>;

const NAMES: Readonly<Record<Feature, string>> = {
  lua: "Lua scripts",
  search: "search",
  languages: "the stemmers",
  values: "DUMP and RESTORE",
};

/** A script can call any command, and cannot wait for its code. */
const OF_SCRIPTS: readonly Feature[] = ["values", "search", "lua"];
const SERIALIZING: ReadonlySet<string> = new Set([
  "dump",
  "mdump",
  "mexport",
  "mdigest",
  "restore",
]);
/** After a failed download, commands are refused for this long before the next attempt. */
const RETRY_MS = 1000;

/** Matches the options of search that can need a stemmer, also in the text of a script. */
const LANGUAGE_OPTION = /(?:^|["'])language(?:_field)?(?:$|["'])/i;

function languagesFor(args: Arguments): Feature[] {
  for (let i = 1; i < args.length; i++)
    if (LANGUAGE_OPTION.test(args.text(i))) return ["languages"];
  return [];
}

export class LateFeatures implements LazyCommands {
  readonly #loaders: FeatureLoaders;
  readonly #persistence: Persistence | undefined;
  #dispatcher!: PartialDispatcher;
  readonly #attached = new Set<Feature>();
  readonly #loading = new Map<Feature, Promise<void>>();
  readonly #failures = new Map<Feature, { readonly error: RingletError; readonly at: number }>();

  constructor(loaders: FeatureLoaders, persistence: Persistence | undefined) {
    this.#loaders = loaders;
    this.#persistence = persistence;
  }

  /** Implements `CommandSet.late`. */
  serve(dispatcher: PartialDispatcher): this {
    this.#dispatcher = dispatcher;
    return this;
  }

  awaits(args: Arguments): Promise<void> | undefined {
    const facts = this.#dispatcher.table.commandOf(args)?.facts;
    if (facts === undefined) return undefined;
    if (facts.group === "scripting") return this.#load([...OF_SCRIPTS, ...languagesFor(args)]);
    if (facts.group === "search") return this.#load(["search", ...languagesFor(args)]);
    return SERIALIZING.has(facts.name) ? this.#load(["values"]) : undefined;
  }

  /** Implements Advice.loadFailure(). */
  failureOf(feature: Feature): string | undefined {
    const error = this.#failures.get(feature)?.error;
    return error && `${error.code} ${error.message}`;
  }

  #load(features: readonly Feature[]): Promise<void> | undefined {
    const due = features.filter((feature) => this.#isDue(feature));
    if (due.length === 0) return undefined;
    return Promise.all(due.map((feature) => this.#loadOnce(feature))).then(() => {
      // The waiting command must not start another attempt if one download ended long before another.
      const at = this.#dispatcher.runtime.monotonic();
      for (const [feature, { error }] of this.#failures) this.#failures.set(feature, { error, at });
    });
  }

  #isDue(feature: Feature): boolean {
    if (this.#attached.has(feature)) return false;
    const failure = this.#failures.get(feature);
    return failure === undefined || this.#dispatcher.runtime.monotonic() - failure.at >= RETRY_MS;
  }

  #loadOnce(feature: Feature): Promise<void> {
    const loading = this.#loading.get(feature) ?? this.#attach(feature);
    this.#loading.set(feature, loading);
    return loading;
  }

  async #attach(feature: Feature): Promise<void> {
    const dispatcher = this.#dispatcher;
    // The stemmers are added to the search engine.
    if (feature === "languages") await this.#load(["search"]);
    const attached = this.#loaders[feature]().then((add) => add(dispatcher, this.#persistence));
    try {
      await loaded(NAMES[feature], attached);
      this.#attached.add(feature);
      this.#failures.delete(feature);
    } catch (error) {
      const at = dispatcher.runtime.monotonic();
      this.#failures.set(feature, { error: error as RingletError, at });
    }
    this.#loading.delete(feature);
  }
}
