/** Settings for a node's data: persistence, memory, eviction and encodings. */
import { MIB, MOST, type Setting } from "./setting.ts";

export const DATA_SETTINGS = {
  dataFolder: {
    type: "text",
    default: "",
    secret: false,
    flag: "data",
    redisNames: ["dir"],
    atRunTime: false,
    description:
      "Directory in which the node persists its data across restarts and crashes. It is created if necessary, and cannot be shared with another node. If not set, the data is held in memory only.",
  },
  strictDatabases: {
    type: "text",
    default: "",
    secret: false,
    flag: "strict",
    atRunTime: false,
    description:
      "Databases to replicate with Raft: all, or a list of numbers such as 0,1. Strict databases are linearizable and support every command of a standalone node. Must be the same on all members.",
  },
  fsync: {
    type: "choice",
    default: "everysec",
    choices: ["always", "everysec", "no"],
    flag: "fsync",
    redisNames: ["appendfsync"],
    atRunTime: true,
    description:
      "When writes to --data are synced to disk, which protects them from a power loss. always: before the reply. everysec: within a second. no: when the operating system decides. A process crash never loses an acknowledged write.",
  },
  changesBufferBytes: {
    type: "bytes",
    default: 8 * MIB,
    min: 64 * 1024,
    max: 1024 * MIB,
    flag: "changes-buffer",
    atRunTime: true,
    description:
      "Size of the buffer of recent key changes for change streams (RINGLET CHANGES). A client that lags further behind must read its keys again.",
  },
  rewriteMinBytes: {
    type: "bytes",
    default: 64 * MIB,
    min: 1024,
    max: MOST,
    flag: "rewrite-min",
    redisNames: ["auto-aof-rewrite-min-size"],
    atRunTime: true,
    description:
      "Minimum size of the change log in --data before it is compacted. The node rewrites the files when the log exceeds both this size and the size of the data.",
  },
  diskReserveBytes: {
    type: "bytes",
    default: 16 * MIB,
    min: 1024,
    max: MOST,
    flag: "disk-reserve",
    atRunTime: false,
    description:
      "Disk space that the node reserves in --data. When the disk is full, writes that were already applied are saved in this space, and later writes are rejected.",
  },
  acceptDataLoss: {
    type: "boolean",
    default: false,
    flag: "accept-data-loss",
    atRunTime: false,
    description:
      "Start even if files in --data are damaged or missing. The node loads whatever is still readable, and the rest is lost. Use this flag for one start only.",
  },
  maxMemoryBytes: {
    type: "bytes",
    default: 0,
    min: 0,
    max: MOST,
    flag: "maxmemory",
    redisNames: ["maxmemory"],
    atRunTime: true,
    description:
      "Memory limit for the data, including keys, values and the index. With 0, only --memory-ceiling applies.",
  },
  maxMemoryPolicy: {
    type: "choice",
    default: "noeviction",
    choices: [
      "noeviction",
      "allkeys-lru",
      "volatile-lru",
      "allkeys-random",
      "volatile-random",
      "volatile-ttl",
    ],
    flag: "maxmemory-policy",
    redisNames: ["maxmemory-policy"],
    atRunTime: true,
    description:
      "What to do when --maxmemory or --memory-ceiling is reached. noeviction: reject writes. allkeys-lru, allkeys-random: evict any key. volatile-lru, volatile-random, volatile-ttl: evict only keys that have an expiry.",
  },
  cache: {
    type: "boolean",
    default: false,
    flag: "cache",
    atRunTime: false,
    description:
      "Declare the cluster a cache, which allows its members to evict keys. Each member evicts independently, so replicas diverge and are not repaired.",
  },
  counters: {
    type: "text",
    default: "",
    secret: false,
    flag: "counters",
    atRunTime: false,
    description:
      "Comma-separated names of declared counters, which merge even before the switch to ring format 2, and show each member's contribution in HGETALL. After the switch, all counters merge without being declared. A trailing * matches all keys with that prefix. Must be the same on all members.",
  },
  ceilingBytes: {
    type: "bytes",
    default: 4_293_918_720,
    min: 16 * MIB,
    max: 4_293_918_720,
    flag: "memory-ceiling",
    atRunTime: false,
    description:
      "Hard limit on the node's WebAssembly memory, up to 4 GiB minus 1 MiB. With --data or --strict, one eighth (at most 256 MiB) is reserved for persistence.",
  },
  activeExpiry: {
    type: "boolean",
    default: true,
    atRunTime: true,
    description:
      "Whether expired keys are removed in the background. A command that accesses an expired key always removes it (DEBUG SET-ACTIVE-EXPIRE).",
  },
  hashListpackEntries: {
    type: "integer",
    unit: "",
    default: 512,
    min: 0,
    max: 2_147_483_647,
    flag: "hash-max-listpack-entries",
    redisNames: ["hash-max-listpack-entries", "hash-max-ziplist-entries"],
    atRunTime: true,
    description: "Maximum number of fields in a hash that uses the compact listpack encoding.",
  },
  hashListpackValueBytes: {
    type: "bytes",
    default: 64,
    min: 0,
    max: 2_147_483_647,
    flag: "hash-max-listpack-value",
    redisNames: ["hash-max-listpack-value", "hash-max-ziplist-value"],
    atRunTime: true,
    description:
      "Maximum length of a field or value in a hash that uses the compact listpack encoding.",
  },
  streamNodeEntries: {
    type: "integer",
    unit: "",
    default: 100,
    min: 0,
    max: 2_147_483_647,
    flag: "stream-node-max-entries",
    redisNames: ["stream-node-max-entries"],
    atRunTime: true,
    description:
      "Number of stream entries that MAXLEN ~ and MINID ~ remove at a time. 0 selects the default.",
  },
  setIntsetEntries: {
    type: "integer",
    unit: "",
    default: 512,
    min: 0,
    max: 2_147_483_647,
    flag: "set-max-intset-entries",
    redisNames: ["set-max-intset-entries"],
    atRunTime: true,
    description:
      "Maximum number of members in a set of integers that uses the most compact encoding, intset.",
  },
  setListpackEntries: {
    type: "integer",
    unit: "",
    default: 128,
    min: 0,
    max: 2_147_483_647,
    flag: "set-max-listpack-entries",
    redisNames: ["set-max-listpack-entries"],
    atRunTime: true,
    description: "Maximum number of members in a set that uses the compact listpack encoding.",
  },
  setListpackValueBytes: {
    type: "bytes",
    default: 64,
    min: 0,
    max: 2_147_483_647,
    flag: "set-max-listpack-value",
    redisNames: ["set-max-listpack-value"],
    atRunTime: true,
    description: "Maximum length of a member in a set that uses the compact listpack encoding.",
  },
  zsetListpackEntries: {
    type: "integer",
    unit: "",
    default: 128,
    min: 0,
    max: 2_147_483_647,
    flag: "zset-max-listpack-entries",
    redisNames: ["zset-max-listpack-entries", "zset-max-ziplist-entries"],
    atRunTime: true,
    description:
      "Maximum number of members in a sorted set that uses the compact listpack encoding.",
  },
  zsetListpackValueBytes: {
    type: "bytes",
    default: 64,
    min: 0,
    max: 2_147_483_647,
    flag: "zset-max-listpack-value",
    redisNames: ["zset-max-listpack-value", "zset-max-ziplist-value"],
    atRunTime: true,
    description:
      "Maximum length of a member in a sorted set that uses the compact listpack encoding.",
  },
  listListpackSize: {
    type: "integer",
    unit: "",
    default: -2,
    min: -2_147_483_648,
    max: 2_147_483_647,
    flag: "list-max-listpack-size",
    redisNames: ["list-max-listpack-size", "list-max-ziplist-size"],
    atRunTime: true,
    description:
      "Maximum number of elements in a list that uses the compact listpack encoding. The values -1 to -5 set a size limit of 4, 8, 16, 32 or 64 KiB instead.",
  },
  sparseSketchBytes: {
    type: "bytes",
    default: 3000,
    min: 0,
    max: 2_147_483_647,
    flag: "hll-sparse-max-bytes",
    redisNames: ["hll-sparse-max-bytes"],
    atRunTime: true,
    description:
      "Maximum size of a HyperLogLog that uses the sparse encoding. The dense encoding takes 12 KiB.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
