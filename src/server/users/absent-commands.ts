// The commands and ACL categories of Redis, Valkey and their modules that Ringlet does not have.
// ACL rules and rename-command may name them, while a misspelled name is still an error. A client
// that sends such a command gets a hint. docs/reference/limits.md lists the same features.

interface AbsentFeature {
  /** Completes the sentence "Ringlet does not support", and may add an alternative. */
  readonly hint: string;
  /** Each entry is a prefix, and the names that follow it. */
  readonly names: Readonly<Record<string, string>>;
}

export const ABSENT_FEATURES: readonly AbsentFeature[] = [
  {
    hint: "arrays. Use a list or a hash",
    names: {
      ar: `count del delrange get getrange grep info insert lastitems len mget mset next op ring
        scan seek set`,
    },
  },
  {
    hint: "vector sets. Use FT.CREATE with a VECTOR field",
    names: { v: "add card dim emb getattr info ismember links randmember range rem setattr sim" },
  },
  {
    hint: "time series. Use a stream or a sorted set",
    names: {
      "ts.": `add alter create createrule decrby del deleterule get incrby info madd mget mrange
        mrevrange queryindex range revrange`,
      "timeseries.": "clusterset refreshcluster",
    },
  },
  {
    hint: "cuckoo filters. Use a Bloom filter, or a set if you remove items",
    names: {
      "cf.": `add addnx compact count debug del exists info insert insertnx loadchunk mexists
        reserve scandump`,
    },
  },
  {
    hint: "count-min sketches, Top-K or t-digests. Use a sorted set",
    names: {
      "cms.": "incrby info initbydim initbyprob merge query",
      "topk.": "add count incrby info list query reserve",
      "tdigest.": `add byrank byrevrank cdf create info max merge min quantile rank reset revrank
        trimmed_mean`,
    },
  },
  { hint: "Valkey's format of Bloom filters. Add the items again", names: { "bf.": "load" } },
  {
    hint: "graphs",
    names: { "graph.": "config constraint delete explain list profile query ro_query slowlog" },
  },
  { hint: "RedisGears. Use Lua functions", names: { "": "tfcall tfcallasync tfunction" } },
  {
    hint: "idempotent stream producers. Use XADD with explicit IDs",
    names: { "": "xcfgset xidmprecord" },
  },
  {
    hint: "statistics on hot keys or slots",
    names: { "": "hotkeys", "hotkeys|": "get help reset start stop", "cluster|": "slot-stats" },
  },
  { hint: "CLUSTERSCAN. Use SCAN", names: { "": "clusterscan" } },
  {
    hint: "the administration of Redis Cluster. Use the ringlet command to resize a cluster",
    names: {
      "": "restore-asking trimslots",
      "cluster|": `addslots addslotsrange bumpepoch cancelslotmigrations count-failure-reports
        delslots delslotsrange flushslot flushslots forget getslotmigrations meet migrateslots
        migration replicate reset saveconfig set-config-epoch setslot syncslots`,
    },
  },
  { hint: "this connection option of Valkey", names: { "client|": "capa import-source" } },
  {
    hint: "loading modules. MODULE LIST shows the built-in modules",
    names: { "module|": "load loadex unload" },
  },
  {
    hint: "this deprecated or internal command",
    names: {
      "ft.":
        "_aliasaddifnx _aliasdelifx _alterifnx _createifnx _dropifx _dropindexifx add del synadd",
      "_ft.": "config debug",
      "json.": "numpowby",
      "search.": "clusterinfo clusterrefresh clusterset",
    },
  },
];

const CATEGORIES = ["@array", "@cms", "@cuckoo", "@graph", "@tdigest", "@timeseries", "@topk"];

/** Returns the hint for an absent command. Takes a name in lower case, such as "cluster|reset". */
export function hintForAbsent(name: string): string | undefined {
  const feature = ABSENT_FEATURES.find(({ names }) =>
    Object.entries(names).some(
      ([prefix, rests]) =>
        name.startsWith(prefix) && rests.split(/\s+/).includes(name.slice(prefix.length)),
    ),
  );
  return feature && `Ringlet does not support ${feature.hint}`;
}

/** Takes a name in lower case, such as "hotkeys", "cluster|reset" or "@cuckoo". */
export const isAbsent = (name: string): boolean =>
  CATEGORIES.includes(name) || hintForAbsent(name) !== undefined;
