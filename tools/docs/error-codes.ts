// The table of error codes, from which `npm run docs` generates docs/reference/errors.md.
//
// To add a code, add a row to the section in which users meet it, or add the code to a row with the
// same remedy. test/unit/error-codes.test.ts fails for a code of the sources that is missing here.

/** One or more codes, separated by spaces, and their cause and remedy in Markdown. */
export type ErrorRow = readonly [codes: string, text: string];

/** The rows of each section of the page. Links are relative to that page. */
export const ERROR_CODES: Readonly<Record<string, readonly ErrorRow[]>> = {
  start: [
    ["BAD_SETTING BAD_OPTION", "A [setting](settings.md) is unknown or invalid."],
    [
      "BAD_CONF_FILE BAD_ACL_FILE",
      "The file is unreadable or invalid. Correct the line that the message names.",
    ],
    ["LISTEN_IN_USE", "Another program has the port. Stop it, or use port 0 for a free one."],
    [
      "LISTEN_DENIED LISTEN_NO_ADDRESS LISTEN_FAILED",
      "The node cannot listen. Use a port above 1023, and an address of this machine.",
    ],
    ["DATA_IN_USE", "Another node has the data directory. Give each node its own."],
    [
      "DISK_FAILED DISK_FULL",
      "The data directory cannot be read or written. Check its path, permissions and free space.",
    ],
    [
      "DATA_FOREIGN OTHER_CLUSTER",
      "The directory belongs to another application, node or cluster. Use an empty one, or [grow from a standalone node](../operations/resizing.md#grow-from-one-member). If only [one file](failures.md#damaged-and-missing-files) does, restore the directory.",
    ],
    [
      "CONTAINER_TOO_SMALL",
      "The processes of `--members` do not fit into [the container](../operations/sizing.md#in-a-container). Raise its limit.",
    ],
    ["DATA_MEMBERS", "The directory needs `--members`."],
    ["DATA_CORRUPT", "A file is [damaged or missing](failures.md#damaged-and-missing-files)."],
    ["DATA_NEWER STRICT_BAD_ENTRY", "A later release wrote the data. Start that release."],
    ["DATA_DATABASES", "The data uses more databases than the node has. Raise `--databases`."],
    ["DATA_HASH", "Another hash function placed the keys. Set the one that the message names."],
    [
      "DATA_OLD DATA_REPLACED",
      "The member has [an old data directory](../operations/recovery.md#a-member-on-an-old-data-directory).",
    ],
    [
      "TLS_FILE_MISSING TLS_FILE_UNREADABLE TLS_BAD_CERT TLS_BAD_KEY TLS_BAD_CA TLS_KEY_MISMATCH",
      "TLS needs a readable certificate and its key, in PEM format without a passphrase.",
    ],
    [
      "SECRET_UNREADABLE TICKET_KEYS_UNREADABLE TICKET_KEYS_BAD GROUP_TICKET_UNREADABLE PEM_KEY_UNREADABLE PEM_BAD_KEY",
      "The file with the secret, keys or ticket is unreadable or invalid.",
    ],
    [
      "STRICT_HAS_DATA STRICT_LEFT_OUT",
      "The data was written in another mode. Restore the earlier `--strict`, or [copy the data](../operations/changing-modes.md) to a new cluster.",
    ],
    [
      "STRICT_SHARDS_TOO_LATE",
      "A cluster that has strict data, or whose members have changed, cannot get shards.",
    ],
    ["STRICT_SHARDS_NO_DATABASE", "Shards need database 0 in `--strict`."],
    [
      "STRICT_ENDLESS_SCRIPT",
      "A script in [an old Raft log](versions.md#log-versions) does not finish.",
    ],
    [
      "DATA_BEHIND STRICT_BEHIND TICKETS_BEHIND ENTROPY_BEHIND BACKEND_LISTEN MEMCACHED_NEEDS_EMBEDDED_STORE",
      "Proxy mode does not support a setting. Remove the one that the message names.",
    ],
    [
      "BAD_CAPABILITY ADVERTISEMENT_TOO_LONG",
      "A [capability](../library/capabilities.md#limits) is invalid, or all together are too long.",
    ],
    [
      "TOO_MANY_OPEN_FILES",
      "The process has too few free [file descriptors](../operations/deployment.md#file-descriptors). A call can get this code too. Nothing was run, so try again.",
    ],
    [
      "OUT_OF_MEMORY",
      "The process cannot reserve about 10 GiB of address space for each WebAssembly module. Remove `ulimit -v` or `LimitAS`, or use Node.js 24 or later, which then reserves less.",
    ],
  ],
  calls: [
    ["NO_QUORUM", "Too few replicas responded. Nothing was written."],
    ["OUTCOME_UNKNOWN", "The write may or may not have been applied."],
    ["ABORTED TIMEOUT", "The signal was aborted or the timeout expired. The command may have run."],
    [
      "NOT_SENT NOT_RUN",
      "The call was aborted, timed out or lost its connection before the command ran.",
    ],
    ["CLOSED NODE_CLOSED", "The node is closed."],
    [
      "KERNEL_TRAP",
      "The node has [stopped after a bug or a hardware fault](failures.md#after-a-kernel-trap).",
    ],
    [
      "CONNECTION_STATE",
      "The command would change the state of the connection that all callers share.",
    ],
    [
      "CONFLICT",
      "A watched key changed, or the connection that watched it was lost. The transaction did not run.",
    ],
    ["NO_SUCH_INDEX", "The search index does not exist."],
    ["NOT_LISTENING", "`address` or `url` was read on a node with `listen: false`."],
    ["BAD_ARGUMENT", "An argument or option is invalid. Nothing was sent."],
    ["TOO_LONG", "The command exceeds a size limit, which the message names. Nothing was sent."],
    [
      "BAD_REPLY",
      "The command has run, but its reply has more than 1,000 levels of nesting (32 in a ring with Redis backends), more than 16,777,216 elements in an aggregate, or an invalid number. Other calls are not affected, unless the server does not speak RESP.",
    ],
    ["BAD_JSON", 'With `as: "json"`, the value is not JSON.'],
    [
      "NAME_COLLISION",
      "The command has run, but different binary names in its reply decode to the same key of a `Map`. Read a hash with `HSCAN`, and streams one at a time.",
    ],
    ["SUBSCRIBER_SLOW FOLLOWED_TOO_MUCH", "Unread messages or followed keys exceed their limit."],
    [
      "BAD_MAP_KEY BAD_MAP_VALUE BAD_MAP_VERSION MAP_FULL MAP_VERSIONS_ENDED GOSSIP_NO_DIAL",
      "The [cluster-wide map](../cluster/map.md#rules) refuses the call.",
    ],
  ],
  ready: [
    [
      "NOT_READY",
      "`timeoutMs` has passed, or another process has the home. The message gives the reason. The node keeps trying.",
    ],
    [
      "STRICT_NO_MAJORITY",
      "Most voters have restarted without their log. Run `ringlet group recover --group strict` at the member that the message names, then call `ready()` again. On that member, `ready()` keeps waiting, because it may hold the only copy.",
    ],
    [
      "STRICT_FAILED",
      "The node has left the strict databases. After a disk error it [rejoins by itself](../cluster/strict.md#persistence), so call `ready()` again. Otherwise restart it.",
    ],
    [
      "LEFT_CLUSTER",
      "The node has been removed from the cluster. Join again with an empty data directory.",
    ],
  ],
  cluster: [
    [
      "BAD_PEERS NOT_IN_PEERS AMBIGUOUS_PEER DUPLICATE_PEER PEER_UNRESOLVED",
      "The [peer list](../cluster/ring.md#the-peer-list) must name each member once, including this node.",
    ],
    ["PEERS_DIFFER", "Give all members the same list, and the same `--strict` or none."],
    [
      "MODE_NEEDED",
      "The options of a new cluster suggest a ring. [Choose the mode](../cluster/strict.md#the-mode-of-a-cluster) with `--strict all` or `--strict no`.",
    ],
    [
      "CONSISTENCY_NEEDED",
      "A ring from seeds has two racks. [Choose its consistency levels](../cluster/ring.md#assigning-racks-and-tokens-yourself).",
    ],
    [
      "SECRET_REQUIRED BAD_SECRET SECRET_MISSING SECRET_MISMATCH WRONG_SECRET PEER_REFUSED",
      "Give all members the same [cluster secret](../operations/security.md#cluster-secret), of at least 16 characters.",
    ],
    [
      "NOT_ADMITTED NOT_ENCRYPTED NOT_TRUSTED DIAL_UNTRUSTED TICKET_DENIED",
      "A member refuses the other's [settings](../cluster/ring.md#requirements-for-members), certificate or ticket.",
    ],
    [
      "BAD_HELLO WRONG_PEER REFLECTED SELF DUPLICATE HELD_DOWN",
      "A link was refused: the address leads to the wrong node, the link exists, or an operator has closed it.",
    ],
    [
      "BAD_SEED BAD_SEED_SOURCE SEEDS_UNAVAILABLE BAD_NAME BAD_TOKEN BAD_SLICES BAD_HASH BAD_HASH_TAG BAD_DISTRIBUTION DUPLICATE_ADDRESS DUPLICATE_TOKEN",
      "The [layout](../cluster/ring.md#assigning-racks-and-tokens-yourself) is invalid, or its provider does not answer.",
    ],
    [
      "TOO_MANY_MEMBERS TOO_MANY_REPLICAS TOO_MANY_TOKENS",
      "The layout exceeds a [limit](limits.md#clusters).",
    ],
    [
      "DUPLICATE_MEMBER",
      "The data directory is a [copy of a running member](../operations/resizing.md#a-copy-is-not-a-new-member).",
    ],
    ["CANNOT_JOIN", "The cluster refuses the new member, or cannot reach it."],
    [
      "RING_REFUSED RING_BUSY",
      "A [membership change](../operations/resizing.md) is refused, or another is running.",
    ],
    [
      "RING_UNDECIDED LEAVE_TIMEOUT",
      "The change may still happen. Start the members that are down, and run `ringlet member status`.",
    ],
    [
      "GROUP_OFFLINE GROUP_STANDSTILL GROUP_OUTCOME_UNKNOWN",
      "A [Raft group](../library/raft-groups.md) has no majority, would lose it, or has not confirmed the change. Run `ringlet group status`.",
    ],
    [
      "GROUP_BAD_NAME GROUP_BAD_STATE GROUP_BUSY GROUP_CLOSED GROUP_FULL GROUP_LOST GROUP_MISMATCH GROUP_NOT_MEMBER GROUP_NO_TICKET GROUP_NO_VOTERS GROUP_READER GROUP_REFUSED GROUP_TOO_LARGE GROUP_TYPE_MISMATCH GROUP_UNKNOWN_KIND",
      "The group refuses the request for the reason in the message.",
    ],
  ],
  instances: [
    [
      "STARTING STOPPING BOOTSTRAPPING CLAIMING OWNERS_CHANGING",
      "The instance is not ready for a moment.",
    ],
    [
      "NEXT_SIGNALS",
      "A production server of Next.js would exit before the handover. Set [`NEXT_MANUAL_SIG_HANDLE=true`](../cluster/frameworks.md#nextjs) in its environment.",
    ],
    [
      "NO_CLUSTER TOO_FEW_INSTANCES CLAIM_REFUSED CLAIM_FAILED FOUNDER_LOST CLUSTER_CONFLICT",
      "The instance finds no cluster, or two. Check [`bootstrap`](../cluster/autopilot.md#creating-exactly-one-cluster).",
    ],
    [
      "DISCOVERY_FAILED NOT_RESOLVED UNREACHABLE",
      "Check `discover`, and the network between the instances.",
    ],
    [
      "NO_OWNER NO_MAJORITY",
      "Too many owners are down. Start them, or [recover](../operations/recovery.md#instances-of-an-application).",
    ],
    [
      "OPTIONS_DIFFER CLOCK_DIFFERS NODE_FAILED BUCKET_UNCHECKED",
      "Check the instance's options, clock, memory and disk, or bucket.",
    ],
    [
      "HANDOVER_FAILED HANDOVER_TIMEOUT",
      "`close()` did not [hand the data over](../cluster/autopilot.md#stopping).",
    ],
  ],
  imports: [
    [
      "VERIFICATION_FAILED",
      "The data read back differs from the source. The message names the keys and what to do.",
    ],
    [
      "ENTROPY_WOULD_DELETE",
      "The snapshot would flush keys of the target. Add `--flush skip` or `--flush apply`.",
    ],
    [
      "ENTROPY_NO_QUORUM",
      "Too few replicas can store some keys. Import again when the cluster is healthy.",
    ],
    ["RDB_BROKEN AOF_BROKEN AOF_INCOMPLETE", "The file is damaged or incomplete. Copy it again."],
    [
      "RDB_UNKNOWN RDB_MODULE RDB_PACKED RDB_IS_FOLDER",
      "The format or type is [not supported](snapshots.md), or the path is an archive or a folder.",
    ],
    [
      "AOF_NEEDS_REWRITE AOF_TOO_LARGE AOF_UNKNOWN_COMMAND AOF_UNSUPPORTED",
      "The append-only file cannot be replayed. Import an RDB file instead.",
    ],
    ["RDB_DOES_NOT_FIT ENTROPY_DOES_NOT_FIT", "The target has too little memory, or lacks a type."],
    [
      "RDB_BROKE_OFF ENTROPY_NOT_APPLIED ENTROPY_CUT ENTROPY_TIMEOUT",
      "A part may have been imported. Fix the cause, and import again.",
    ],
    [
      "RDB_REFUSED ENTROPY_REFUSED ENTROPY_BUSY ENTROPY_NO_ROOM ENTROPY_INCOMPLETE",
      "The node refuses the transfer, is busy, or does not reach all keys.",
    ],
    ["RDB_TEMPORARY_FILE ENTROPY_STAGING", "Free space in `TMPDIR` or `--entropy-folder`."],
    [
      "ENTROPY_BAD_SETTING ENTROPY_NO_KEY ENTROPY_KEY_UNREADABLE ENTROPY_KEY_TOO_SHORT ENTROPY_BAD_PEM",
      "Check the settings and key files of the [entropy channel](../interop/entropy-channel.md).",
    ],
    [
      "ENTROPY_NOT_A_SNAPSHOT ENTROPY_BAD_RECORD ENTROPY_SOURCE ENTROPY_SINK",
      "The snapshot is invalid, or its producer or consumer has failed.",
    ],
    [
      "REDIS_FILES_UNREADABLE REDIS_FILES_MISMATCH REDIS_FILES_IN_CLUSTER REDIS_IMPORT_UNFINISHED",
      "The [first start](../interop/from-redis.md#the-first-start) cannot import Redis's files.",
    ],
    [
      "REDIS_FILES_CHANGED",
      "Another program has changed or replaced Redis's files since the node got its own data. Move either the files or the data directory away.",
    ],
    [
      "MIGRATION_BAD_SOURCE MIGRATION_BAD_STREAM MIGRATION_BAD_TARGET MIGRATION_COMMAND_REFUSED MIGRATION_EVICTED MIGRATION_INTERRUPTED MIGRATION_MARKER_LOST MIGRATION_SOURCE_LOST MIGRATION_SOURCE_REFUSED MIGRATION_TARGET_LOST MIGRATION_TARGET_NOT_EMPTY MIGRATION_TOO_SLOW",
      "A [live migration](../interop/from-redis.md#live-migration) has failed.",
    ],
  ],
  buckets: [
    [
      "BUCKET_UNAVAILABLE",
      "The store is unreachable, slow, busy or full. If it continues, check the endpoint and the store.",
    ],
    [
      "BUCKET_CREDENTIALS",
      "The credentials are missing, wrong or expired. Set `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. For a cloud role, install `@aws-sdk/credential-provider-node` and add `credentials=aws` to the URL.",
    ],
    [
      "BUCKET_DENIED",
      "A permission is missing, a policy denies the request, or objects are archived. Allow `s3:ListBucket`, `s3:GetObject`, `s3:PutObject` and `s3:DeleteObject`, or access to the directory.",
    ],
    [
      "BUCKET_MISSING",
      "The bucket or the directory's parent does not exist, or the directory has vanished. Create it, or mount it again.",
    ],
    [
      "BUCKET_ENDPOINT",
      "The region or the TLS certificate is wrong, a proxy refuses, or the reply is not from an S3 API. Correct `region`, `endpoint` or `proxy`.",
    ],
    ["BUCKET_CLOCK", "The clocks of the machine and the store differ. Synchronize them."],
    ["BUCKET_REFUSED", "The store gave another error."],
    [
      "BUCKET_UNSUPPORTED",
      "The store ignores conditional writes, or the file system has no hard links. Use another store.",
    ],
    [
      "BUCKET_KEY",
      "The encryption key is wrong or missing, or the data is not encrypted. Use the key that wrote the data.",
    ],
    ["BUCKET_NEWER", "A later release wrote the data. Upgrade."],
    [
      "BUCKET_DAMAGED",
      "An object is missing or has been changed. Put it back, or restore an earlier time.",
    ],
    ["BUCKET_FOREIGN", "The prefix holds objects that are not Ringlet's. Use an empty prefix."],
    [
      "BUCKET_DATASET",
      "The backup belongs to another node or cluster, or this one has lost its data or has [an old data directory](../operations/bucket-backup.md#an-old-data-directory). Use a new prefix, or restore the backup.",
    ],
    [
      "BUCKET_ROLE",
      "A backup is used as a home or the reverse, or a restore into the prefix has not finished. Restore into a new prefix, and use that.",
    ],
    [
      "BUCKET_IMPORT",
      "A new cluster cannot import the restored prefix. It replies `LOADING`, and keeps trying. Fix the cause, such as too little memory.",
    ],
    ["BUCKET_NOT_EMPTY", "The target of a restore already holds data. Use a new prefix."],
    [
      "BUCKET_TIME",
      "The bucket is empty, or the time lies in a gap, before the retention or in the future, or the restore [could lack earlier writes](../operations/bucket-backup.md#restoring-to-a-time). Choose a time that the message names.",
    ],
    ["BUCKET_GAP", "The latest data lies in a gap. Wait for a snapshot, or give `--at`."],
    ["BUCKET_PARTIAL", "A restore would be incomplete. Add `--allow-partial`."],
    [
      "BUCKET_UNSAVED",
      "`close()` could not upload the last writes to a home, or could not [repair](../operations/bucket-backup.md#deleted-and-damaged-objects) it. `ringlet serve` exits with 1. Check the store. Unless objects were deleted or changed, the next start has the earlier writes.",
    ],
    [
      "BUCKET_NO_GROUPS",
      "A home cannot store collections or other Raft groups. Use keys, or a data directory.",
    ],
    ["BUCKET_TOO_LARGE", "One object would exceed 2,000 MiB. Use smaller values."],
  ],
  adapters: [
    ["BAD_URL", "The URL is invalid. Pass a `redis://` URL to ioredis itself."],
    [
      "DIAL_FAILED DIAL_REFUSED DIAL_TIMEOUT",
      "The remote node is unreachable, or the address is not its `--web-listen` address.",
    ],
    [
      "REQUEST_FAILED",
      "The node refused a whole `pipeline()` or `multi()` of `@upstash/redis`, or the response was not from a node.",
    ],
    ["NO_WEBSOCKET", "Pass the class of the `ws` package as the option `WebSocket`."],
    ["EDGE_CANNOT", "An edge node does not have this option."],
    [
      "WORKERS_ONLY",
      "Node.js has imported `ringlet/workers`. Use [`ringlet/workers/client`](../edge/frameworks.md).",
    ],
    [
      "MEMCACHED_BEHIND",
      "The embedded node has a memcached backend, which runs no Redis commands.",
    ],
  ],
  testing: [
    [
      "TESTING_NO_CLIENT",
      "The client (`ioredis`, or one of `redis` and `@redis/client`) is not installed, or is older than version 4. Install it.",
    ],
    [
      "TESTING_RUNTIME",
      "Node.js cannot `require()` ES modules. Use a supported version, and do not turn that feature off.",
    ],
    ["BAD_ARGUMENT", "`data`, `notifyKeyspaceEvents` or the startup nodes are invalid."],
  ],
  collections: [
    ["BAD_COLLECTION", "The definition is invalid."],
    [
      "COLLECTION_OFFLINE",
      "No majority of the voters is reachable. Wait for `when.online()`, then retry.",
    ],
    ["COLLECTION_OUTCOME_UNKNOWN", "No reply arrived. The change was applied at most once."],
    ["COLLECTION_ABORTED", "Your signal was aborted. The outcome can be unknown."],
    ["COLLECTION_BUSY", "This node has too many pending changes."],
    [
      "COLLECTION_TOO_MANY",
      "The group has reached `--group-max-collections`. Combine related values in one Map.",
    ],
    [
      "COLLECTION_TOO_LARGE",
      "The change exceeds the collection's `maxEntryBytes` (1 MiB) or the group's `--group-max-command` (1 MiB).",
    ],
    [
      "COLLECTION_VALIDATION COLLECTION_ENCODING COLLECTION_BAD_INDEX",
      "The value or index is invalid. The message and `issues` give the details.",
    ],
    [
      "COLLECTION_BAD_OPTION COLLECTION_BAD_VERSION",
      "An option of a call is unknown or invalid, or `from` is not a version. The options of a definition give `BAD_SETTING`.",
    ],
    [
      "COLLECTION_GROUP",
      "This node cannot join the collection's [group](../library/raft-groups.md). Its options differ, it is not among the members, or it has no valid ticket.",
    ],
    [
      "COLLECTION_DECODING",
      "Another application wrote a value that the codec cannot decode. Overwrite the value.",
    ],
    [
      "COLLECTION_READ_ONLY COLLECTION_CLOSED",
      "The collection was opened with `reader()`, or is closed.",
    ],
    ["COLLECTION_TYPE_MISMATCH", "The name is already used with a different type, kind or codec."],
    ["COLLECTION_UNSUPPORTED", "Some members run a different release."],
  ],
  objects: [
    [
      "OBJECT_IS_ALONE OBJECT_NEEDS_CLUSTER",
      "Use `memberObject()` with the option `cluster`, and `nodeObject()` without it.",
    ],
    [
      "MEMORY_SHARED",
      "[Other objects](limits.md#objects-in-one-isolate) hold the isolate's memory.",
    ],
    [
      "SHARDS_CHANGED",
      "The [number of shards](../edge/object-shards.md#changing-the-number-of-shards) differs from the stored one.",
    ],
    [
      "REGION_UNREACHABLE",
      "The platform failed the request, or a region did not answer a read within 10 s or a write within 30 s. A write may have run.",
    ],
    [
      "REGION_BEHIND",
      "The client's own writes are in an unreachable region. Nothing was run. Try again, or set `readYourWrites: false`.",
    ],
    [
      "PRIMARY_CHANGED",
      "`primary` differs from the stored primary. Restore the option, or [move the data](../edge/regions.md#moving-data-in) to a new class.",
    ],
    [
      "PRIMARY_EMPTY",
      "The primary's storage was deleted, and other regions still have data. Restore that storage, or use a new class.",
    ],
    [
      "PRIMARY_RESTORED",
      "The primary has returned to an earlier time. [Complete or undo the restore](../edge/regions.md#restoring-earlier-data).",
    ],
    ["REGION_NOT_ROUTED", "The Worker has sent a request directly to a stub. Use `Store.fetch()`."],
  ],
  local: [
    [
      "STORE_FULL",
      "The site's quota or the disk is full. All commands that were waiting are undone, and reads still work. Free space, and try again. If even `DEL` fails, call `exportRdb()` and `deleteLocal()`, and write back what you need.",
    ],
    ["STORE_DELETED", "The database was deleted. Call `openLocal()` again."],
    [
      "STORE_BLOCKED",
      "Another tab blocks IndexedDB. Close it, and try again. A blocked `deleteLocal()` takes effect when that tab resumes or closes.",
    ],
    [
      "STORE_FAILED",
      "IndexedDB is disabled or unreadable. Allow the site to store data. A failure during a commit gives `OUTCOME_UNKNOWN`.",
    ],
    [
      "STORE_TOO_NEW TAB_VERSION",
      "The data or the owner has an incompatible release. Reload all tabs.",
    ],
    ["STORE_CORRUPT", "A record is missing, or has a wrong checksum. Call `deleteLocal()`."],
    [
      "INSECURE_ORIGIN NO_BROWSER",
      "Web Locks or IndexedDB do not exist, as over plain HTTP or during server-side rendering. Use `https://` or `localhost`, or omit `name`.",
    ],
    ["LOAD_FAILED", "The code of a feature could not be downloaded. Nothing was run."],
  ],
  "page-open": [
    ["WASM_BLOCKED", "The browser did not run the WebAssembly module. Allow `'wasm-unsafe-eval'`."],
    [
      "STORE_MISMATCH",
      "The storage belongs to another `database` or another path in `connect`, or a later tab has changed its prefixes. Use another `name`, or reload the older tab.",
    ],
    [
      "OTHER_USER",
      "The storage belongs to another ticket subject. Use one `name` for each user, because the page cannot check the subject while it has no ticket.",
    ],
  ],
  "page-command": [
    [
      "NOT_REPLAYABLE",
      "The command would have [another effect on the server](../edge/offline.md#what-is-provisional).",
    ],
    ["TOO_MANY_PENDING", "The queue has reached its [limit](../edge/offline.md#limits)."],
    ["PENDING_WRITES", "`destroy()` would lose writes. Await `synced()`."],
    ["OUTSIDE_PREFIXES", "A key does not start with one of the page's prefixes. Add a prefix."],
    ["STORE_FULL", "The site's storage quota is used up. Free some space, and try again."],
    ["STORE_FAILED", "IndexedDB failed, or the browser does not allow storage. Try again."],
    [
      "STORE_DELETED",
      'The storage was deleted, or another tab called `destroy()`. The state is `"failed"`. Open the page again.',
    ],
  ],
  "page-write": [
    [
      "NOPERM TOO_LONG",
      "The ticket forbids the write, or it exceeds the server's limit. It did not run.",
    ],
    [
      "WRONGTYPE ERR",
      "A command failed on the server's data, with these or other codes. The other commands of its transaction ran.",
    ],
    [
      "DEVICE_FORGOTTEN",
      "The server has dropped the device, or has lost its data. The write may have run, so check the data. The page continues as a new device, and sends the writes that it had not sent.",
    ],
    ["STORE_DELETED", "The storage was deleted. The write may have run."],
  ],
  "page-sync": [
    [
      "DIAL_FAILED DIAL_TIMEOUT CLOSED",
      "The server is unreachable, or has refused the page's origin. If the server is running, check `--web-origins`.",
    ],
    [
      "NO_PASSWORD",
      "The `password` function failed, or took more than 10 seconds. That is harmless while the device is offline.",
    ],
    [
      "WRONGPASS NOAUTH",
      "The ticket is invalid, expired or missing. Return a new ticket from `password`.",
    ],
    [
      "NOPERM",
      "The ticket cannot read all keys under a prefix. Extend the ticket, or use a narrower prefix.",
    ],
    [
      "PREFIX_TOO_LARGE",
      "The keys under the prefixes exceed the page's limit. Use narrower prefixes, raise `maxBytes`, or delete keys with another client. The page sends no writes meanwhile, not even deletions.",
    ],
    [
      "NOSYNC",
      "The database is in a ring or has shards, the node is in proxy mode, or the server is too old. Use a standalone node, a Durable Object or a strict database without shards.",
    ],
    ["CLUSTERDOWN", "The member has no majority. List several members in `connect`."],
    [
      "OOM MISCONF",
      'The state is `"online"`, but the server cannot accept the oldest pending write. Later writes and `synced()` wait for it. Free memory or disk space on the server. The page cannot cancel one write, but `destroy({ discardPending: true })` discards all.',
    ],
  ],
  replica: [
    [
      "NOSYNC",
      "The database is in a ring or has shards, the node is in proxy mode, or the server is too old. For local reads, use a standalone node, a Durable Object or a strict database without shards.",
    ],
    [
      "TOOLARGE",
      "The keys under the prefixes exceed `maxBytes`, or are more than 100,000. Use narrower prefixes, or raise `maxBytes`.",
    ],
    [
      "NOPERM",
      "The ticket or user may not run `RINGLET COPY`, or may not read all keys under a prefix in this database. Extend the permissions, or use a narrower prefix.",
    ],
    [
      "TRYAGAIN",
      "The server has ended the feed, for example after a flush. The replica loads again by itself, and reads go to the server until then.",
    ],
    ["WASM_BLOCKED", "The browser did not run the WebAssembly module. Allow `'wasm-unsafe-eval'`."],
  ],
  codec: [
    [
      "RESP_BAD_ARGUMENT RESP_BAD_BIG_NUMBER RESP_BAD_BOOLEAN RESP_BAD_CHUNK RESP_BAD_COUNT RESP_BAD_DOUBLE RESP_BAD_END RESP_BAD_INPUT RESP_BAD_INTEGER RESP_BAD_LENGTH RESP_BAD_LIMIT RESP_BAD_LINE RESP_BAD_NULL RESP_BAD_TYPE RESP_BAD_VERBATIM RESP_EMPTY_COMMAND RESP_LONG_ARGUMENT RESP_LONG_BULK RESP_LONG_COMMAND RESP_LONG_COUNT RESP_LONG_INLINE RESP_LONG_LENGTH RESP_LONG_LINE RESP_LONG_MESSAGE RESP_NESTED_PUSH RESP_NO_CRLF RESP_NO_DOLLAR RESP_QUOTES RESP_TOO_DEEP RESP_TOO_MANY RESP_TOO_MANY_ARGUMENTS RESP_UNAUTHENTICATED_COUNT RESP_UNAUTHENTICATED_LENGTH",
      "A Redis request or reply is invalid, or exceeds a limit.",
    ],
    [
      "MEMCACHED_BAD_CHUNK MEMCACHED_BAD_COMMAND MEMCACHED_BAD_DELETE MEMCACHED_BAD_DELTA MEMCACHED_BAD_EXPTIME MEMCACHED_BAD_KEY MEMCACHED_BAD_LINE MEMCACHED_BAD_REPLY_LINE MEMCACHED_BAD_TOKEN MEMCACHED_BAD_WORD MEMCACHED_LONG_LINE MEMCACHED_LONG_VALUE MEMCACHED_NO_CRLF MEMCACHED_TOO_LARGE",
      "The same for memcached.",
    ],
    [
      "DNODE_BAD_FRAME DNODE_BAD_MBUF_SIZE DNODE_BAD_PAYLOAD DNODE_LONG_DATA DNODE_LONG_PAYLOAD",
      "The same for Dynomite's peer protocol.",
    ],
    [
      "CAP_BAD_MAGIC CAP_BAD_VERSION CAP_NAME_TOO_LONG CAP_NON_ASCII_NAME CAP_TOO_MANY_ENTRIES CAP_TOO_MANY_VALUES CAP_TRUNCATED CAP_VALUE_TOO_LONG",
      "The same for a capability advertisement.",
    ],
    [
      "ENTROPY_BAD_BUFFER_SIZE ENTROPY_BAD_CIPHER_SIZE ENTROPY_BAD_COMMAND ENTROPY_BAD_FLAG ENTROPY_BAD_HEADER_SIZE ENTROPY_BAD_MAGIC ENTROPY_CHUNK_TOO_LONG ENTROPY_EMPTY_CHUNK ENTROPY_NOT_ENCRYPTED ENTROPY_OVERSHOOT ENTROPY_TOO_LARGE ENTROPY_TRAILING ENTROPY_TRUNCATED",
      "The same for the entropy channel.",
    ],
    [
      "HASH_BAD_KEY HASH_UNKNOWN TOKEN_EMPTY TOKEN_NOT_DECIMAL TOKEN_SIGN TOKEN_TOO_LARGE TOKEN_TOO_LONG",
      "The hash function, key or token is invalid.",
    ],
    ["AES_BAD_IV AES_BAD_KEY DECRYPT_FAILED", "The key or IV is wrong, or the data was modified."],
  ],
  warnings: [
    ["SETTING_NO_EFFECT CONF_FILE_WARNING", "A setting, or a line of `confFile`, has no effect."],
    [
      "CONTAINER_MEMORY",
      "The container has [too little memory](../operations/sizing.md#size-of-a-process).",
    ],
    [
      "RINGLET_NOT_READY RINGLET_FAILED",
      "The node is still not ready after 5 s, or the instance has stopped.",
    ],
    [
      "RINGLET_JOIN RINGLET_GROWTH RINGLET_ONE_COPY RINGLET_LEAVE",
      "Joining or leaving a cluster has an unexpected effect.",
    ],
    [
      "RINGLET_DATA",
      "The path in `data` is empty under `next dev` or `next build`, so nothing is stored. A production server refuses to start.",
    ],
    ["RINGLET_BUCKET RINGLET_CERTIFICATE", "The bucket or a certificate needs attention."],
    [
      "RINGLET_NEXT_SIGNALS",
      "Next.js needs [`NEXT_MANUAL_SIG_HANDLE`](../cluster/frameworks.md#nextjs).",
    ],
    [
      "RINGLET_CLUSTER_WORKER",
      "A worker of `node:cluster` has [its own data](../library/bundlers.md#several-processes).",
    ],
    ["RINGLET_OPERATOR", "An operator has connected with the cluster secret."],
  ],
  internal: [
    [
      "AFTER_SLOW_SCRIPT BAD_CURSOR BAD_REQUEST CROSS_OWNER FLUSH_INCOMPLETE NOT_COORDINATING NOT_IN_TRANSACTION NO_ANSWER RANGE_UNREACHABLE REFUSED REPLIES_TOO_LONG REPLY_TOO_LONG SEARCH_FAILED TICKET_BAD TICKET_EARLY TICKET_EXPIRED TOO_LATE TOO_MUCH_TO_GATHER TRANSACTION_REFUSED VECTOR_INVALID VERSION_1_PEER STRICT_BUSY STRICT_MOVED STRICT_OFFLINE STRICT_OUTCOME_UNKNOWN STRICT_REPLY_LOST STRICT_SLOTS_MOVED",
      "A command failed. Clients get an error reply instead.",
    ],
    [
      "BACKEND_BUSY BACKEND_LOST BACKEND_REFUSED BACKEND_TIMEOUT BACKEND_UNREACHABLE SERVER_ITEMS SERVER_SCAN SERVER_SCRIPT SERVER_TAKES_LESS SERVER_TROUBLE",
      "A [backend](failures.md#redis-backends-in-a-ring) is unreachable, or has refused a request.",
    ],
    [
      "BAD_ANSWER BAD_FRAME BAD_HINTS BAD_MEMBER_MESSAGE BAD_PAGE DEADLINE FENCED FRAME_TOO_LONG LATE_OPENING LINK_BUSY LINK_DOWN LINK_LOST MALFORMED_OBJECT MALFORMED_REQUEST NOT_A_MEMBER NOT_HERE NO_AEAD PEER_VERSION_1 REGION_ELSEWHERE REMOTE RING_REFUSED_FOR_NOW SHARD_UNCLAIMED TOO_MANY_REQUESTS UNDECRYPTABLE UNKNOWN_ID UNKNOWN_KIND UNKNOWN_RANGE BAD_GOSSIP GOSSIP_CLOSED GOSSIP_STALLED GOSSIP_TOO_LONG IS_HTTP",
      "A request to another member, object or peer has failed.",
    ],
    [
      "BAD_METRIC RAFT_COMMITTED_LOST RAFT_COMMIT_BEYOND_LOG RAFT_COMPACTION_TOO_EARLY RAFT_NOT_READY RAFT_TWO_LEADERS RESP_TOKEN",
      "An invariant is violated. [Report it](../troubleshooting.md#reporting-a-bug).",
    ],
  ],
};
