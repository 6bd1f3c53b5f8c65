# An example configuration file that lists every key. A commented-out key shows its default value,
# or an example if it has no default.
# Most keys are also flags, with - instead of _. docs/reference/settings.md describes them.
#
#   npx ringlet serve --conf-file examples/ringlet.yml --test-conf    checks the file
#   npx ringlet serve --conf-file examples/ringlet.yml                starts a node
#   kill -HUP <process id>                                            reloads the file (not on Windows)
#
# Flags and RINGLET_ environment variables override this file. Keys marked (D) come from Dynomite,
# whose files work unchanged. For these keys, 0 selects the default.
# Times are in milliseconds unless stated otherwise. Sizes can have a unit: kb, mb or gb.

ringlet: # the pool name, which can be any word
  # --- The node and its clients -------------------------------------------------------------------

  listen: 127.0.0.1:8102 # (D) address for Redis clients; with data_store: 1, for memcached clients
  # bind: 127.0.0.1 # hosts for Redis clients and members, if listen and dyn_listen are missing
  # port: 8102 # port for Redis clients, if listen is missing
  # tls_port: 6380 # port for TLS clients; listen and port then accept clients without TLS
  # unixsocket: /run/ringlet/ringlet.sock # Unix socket for Redis clients
  # unixsocketperm: 770 # its permissions, in octal
  # advertise: "" # the host or host:port that clients use, if it differs from listen
  # members: "" # the number of member processes on this machine, or auto
  # member_port: 0 # with members: the first of their own client ports; 0 is the client port plus 100
  # answer_as: plain # cluster, sentinel or any: the kind of server that clients detect
  # redis_version: 7.4.0 # the version that INFO and HELLO report
  # one_server: no # CLIENT and CONFIG SET cover all members; yes in a strict cluster with answer_as plain
  # sentinel_port: 0 # with answer_as sentinel: the Sentinel's port; 0 is the client port plus 20000
  # open_sentinel: "" # a master name: the Sentinel lists only this name, and needs no password
  # cluster_enabled: no # yes: answer as a Redis Cluster node, for clients that add up the replies of all masters
  # cluster_redirects: no # yes: the announced ports reply with MOVED for the slots of other members
  # memcached_listen: 127.0.0.1:11211 # address for memcached clients, or off (the default)
  # gossip_json_listen: 127.0.0.1:8103 # address for gossip JSON, or off (the default)
  # web_listen: 127.0.0.1:8104 # address for HTTP and WebSockets, or off (the default)
  stats_listen: 127.0.0.1:22222 # (D) address of the HTTP endpoints for monitoring and administration, or off; 0.0.0.0:22222 by default in a file with data_store or servers
  # entropy_listen: 127.0.0.1:8105 # address for snapshots, or off (the default)
  # log_level: info # debug, info, warn, error, silent; reloaded on SIGHUP

  # Where the data is stored: 0 or redis, 1 or memcache, 2 or embedded (in this node). The default is
  # redis in a file with servers, and embedded otherwise. (D)
  data_store: embedded
  # redis: true # (D) the form of data_store in early releases: true for Redis, false for memcached

  # The backend in proxy mode, as a single host:port:weight or /path:weight, optionally followed by a
  # space and a name. The weight is ignored. (D)
  # servers:
  #   - 127.0.0.1:22122:1
  # datastore_connections: 1 # (D) 1 to 255
  # redis_requirepass: secret # the backend's password
  # server_retry_timeout: 10000 # (D) maximum delay before reconnecting to the backend
  # server_failure_limit: 3 # (D) consecutive failures before the backend is reported as down
  # preconnect: true # (D) false is treated as not set
  # auto_eject_hosts: true # (D) false is treated as not set

  # requirepass: secret # the password that clients must send
  # aclfile: "" # path of a file with ACL users
  # acl_pubsub_default: resetchannels # or allchannels
  # acllog_max_len: 128
  # disable_commands: "" # commands that clients cannot run, such as flushdb,flushall
  # ticket_keys: "" # path of the keys that verify tickets
  # protected_mode: yes
  # tls_cert_file: "" # a path; if set, clients must use TLS
  # tls_key_file: ""
  # tls_ca_cert_file: ""
  # tls_auth_clients: yes # whether clients must present a certificate: yes, no, optional
  # stats_tls: no # serve stats_listen over HTTPS
  # maxclients: 10000
  # maxclients_per_address: 0
  # client_commands_per_second: 0
  # client_bytes_per_second: 0
  # client_burst_ms: 5000
  # data: "" # the data directory; by default, ringlet serve uses ./ringlet
  # fsync: everysec # always, everysec, no
  # bucket: "" # s3://name/prefix or file:///path: a backup of data, or without data its home
  # bucket_sync: always # when a home uploads: always, everysec
  # bucket_retention_days: 7 # without it, the bucket keeps its stored retention
  # bucket_takeover: no # yes: ask a running process to hand its home over
  # rdb_interval: 0 # seconds between saves of the RDB file, or 0 for no schedule
  # rdb_target: redis # the server that must be able to load that file: redis, valkey
  # skip_unsupported: no # yes: the first start imports the files of Redis without the keys of unsupported types
  # changes_buffer: 8mb
  # rewrite_min: 64mb
  # disk_reserve: 16mb
  # databases: 16 # up to 256, on a standalone node or with strict: all
  # strict: "" # the databases to replicate with Raft: all, no, or a list such as 0,1. Omit it, and a new cluster from peers is strict
  # strict_shards: no # yes: divide the strict databases into shards, when the cluster is created
  # strict_clock: slew # step: follow a clock step on which a majority agrees
  # accept_data_loss: no # set to yes for one start to skip damaged or missing data
  # masterauth: "" # the password for the server that REPLICAOF follows
  # masteruser: ""
  # tls_replication: false # true refuses REPLICAOF, which has no TLS
  # tls_cluster: false # true refuses MIGRATE, which has no TLS
  # maxmemory: 0
  # maxmemory_policy: noeviction
  # memory_ceiling: 4095mb
  # idle_timeout: 0 # seconds before an idle client is disconnected; the flag is --timeout
  # tcp_keepalive: 300 # seconds
  # http_keep_alive_seconds: 75
  # proto_max_bulk_len: 64mb
  # client_query_buffer_limit: 512mb
  # output_limit: 256mb
  # subscriber_limit: 32mb # maximum size of the messages queued for one subscriber
  # notify_keyspace_events: "" # keyspace notifications: KEA for most events, Ex for expired keys
  # tracking_table_max_keys: 1000000 # keys tracked for client-side caching
  # busy_reply_threshold: 5000 # in ms
  # script_memory: 256mb
  # The dialect and the time limit (ms) of search queries that do not set their own.
  # search_default_dialect: 1
  # search_timeout: 10000
  # The command logs and the latency statistics: see docs/operations/monitoring.md#finding-slow-commands.
  # slowlog_log_slower_than: 10000 # in microseconds
  # slowlog_max_len: 128
  # commandlog_request_larger_than: 1048576
  # commandlog_large_request_max_len: 128
  # commandlog_reply_larger_than: 1048576
  # commandlog_large_reply_max_len: 128
  # latency_monitor_threshold: 0 # in ms
  # latency_tracking: yes
  # latency_tracking_info_percentiles: 50 99 99.9
  # in_flight_budget: 256mb
  # stalled_request_ms: 10000
  # drain_timeout_ms: 10000
  # hash_max_listpack_entries: 512
  # hash_max_listpack_value: 64
  # list_max_listpack_size: -2
  # hll_sparse_max_bytes: 3000
  # stream_node_max_entries: 100
  # set_max_intset_entries: 512
  # set_max_listpack_entries: 128
  # set_max_listpack_value: 64
  # zset_max_listpack_entries: 128
  # zset_max_listpack_value: 64
  # stats_token: secret
  # console_data: false # key browser, command line and slow log in the console at stats_listen
  # web_origins: "" # origins allowed to use web_listen, such as https://example.org,https://example.com, or *
  # web_message_bytes: 16mb
  # offline_devices: 32 # devices with offline pages, for each ticket subject
  # offline_devices_total: 10000

  # --- Cluster placement. A node without peers or tokens is standalone ----------------------------

  # All members. Ringlet derives the racks and tokens from them, so remove tokens and rack.
  # peers: 10.0.0.1,10.0.0.2,10.0.0.3
  # replicas: 3

  tokens: "0" # (D) one, or several separated by commas
  rack: rack1 # (D) localrack
  datacenter: dc1 # (D) localdc
  # cluster_name: ringlet
  # hash: murmur # (D) must be the same on all members
  # hash_tag: '{}' # (D) two characters, in quotes
  # distribution: vnode # or random_slicing
  # slices:
  #   - rack1:dc1:0=18446744073709551615
  # cache: no
  # counters: "" # declared counters, such as visits:*,total; must be the same on all members

  # --- The other members --------------------------------------------------------------------------

  dyn_listen: 127.0.0.1:8101 # (D)
  # dyn_advertise: 10.0.0.1:8101 # the address that other members use; EC2_PUBLIC_HOSTNAME and PUBLIC_HOSTNAME override it
  # env: aws # (D) if it starts with aws, EC2_PUBLIC_HOSTNAME, EC2_PUBLIC_IPV4 and EC2_LOCAL_IPV4 override the variables without EC2_

  # Each seed is host:port:rack:datacenter:tokens, optionally followed by a space and a name. The list
  # can include this node. (D)
  # dyn_seeds:
  #   - 10.0.0.2:8101:rack2:dc1:0
  #   - 10.0.0.3:8101:rack3:dc1:0

  # How the node discovers more members at startup: simple_provider (no discovery), florida_provider (HTTP; variables
  # DYNOMITE_FLORIDA_IP, _PORT, _REQUEST), dns_provider (TXT records of DYNOMITE_DNS_NAME). (D)
  # dyn_seed_provider: simple_provider
  # dns_server: 127.0.0.1:53

  # read_consistency: dc_one # (D) dc_quorum, dc_safe_quorum, dc_each_safe_quorum; reloaded on SIGHUP for new connections
  # write_consistency: dc_one # (D)
  # timeout: 5000 # (D) how long a command may wait for other members; an alias of request_timeout_ms; reloaded on SIGHUP
  # request_timeout_ms: 5000
  # speculative_retry_ms: 0 # how long a read waits for one replica; 0 means 1/16 of request_timeout_ms

  # cluster_secret_file: /etc/ringlet/secret # encrypts the links between members
  # cluster_previous_secret_file: /etc/ringlet/previous-secret # while the secret is being replaced
  # secure_server_option: none # (D) rack, datacenter, all
  # pem_key_file: conf/dynomite.pem # (D)
  # enable_gossip: false # (D)
  # gos_interval: 30000 # (D)
  # mbuf_size: 16384 # (D) buffer size of the Dynomite nodes: 512 to 512000, a multiple of 16
  # conn_msg_rate: 50000 # (D) requests per second to a Dynomite node in another datacenter
  # local_peer_connections: 1 # (D) 1 to 255; ignored, because a single connection preserves the order of writes
  # remote_peer_connections: 1 # (D) also ignored
  # read_repairs_enabled: false # (D)

  # blocked_retry_ms: 100
  # remembered_writes: 65536
  # pipeline_order: all
  # split_transactions: false
  # require_hash_tags: false
  # max_stamp_ahead_ms: 10000
  # max_pending_requests: 1048576
  # max_link_pending_requests: 1048576
  # peer_transport: tcp # use websocket on networks that allow only HTTP
  # link_framing: 2 # 1 selects Dynomite's protocol for all members
  # max_version_1_connections: 1024
  # max_link_queue: 64mb
  # max_frame: 72mb
  # ping_interval_ms: 1000
  # link_timeout_ms: 3000
  # dial_timeout_ms: 2000
  # handshake_timeout_ms: 5000
  # reconnect_min_ms: 100
  # reconnect_max_ms: 5000
  # require_encryption: false
  # peer_tls_cert_file: "" # a path; if set, members use TLS
  # peer_tls_key_file: ""
  # peer_tls_ca_cert_file: ""
  # peer_tls_auth_clients: yes
  # copy_page: 256kb
  # copy_parallel: 1
  # format_upgrade: auto # postpone delays the permanent switch to new data formats
  # hint_window_ms: 10800000 # how long hints are stored for an unreachable member
  # hint_bytes: 256mb
  # hint_bytes_per_member: 64mb
  # hint_bytes_per_second: 64mb
  # repair_interval_ms: 10000 # how often replicas compare their data
  # repair_bytes_per_second: 32mb
  # repair_parallel: 2
  # repair_settle_ms: 60000 # minimum lifetime of a tombstone

  # member_gossip_ms: 200 # interval of the membership gossip
  # member_fanout: sqrt # bounded, sqrt, unbounded
  # member_fanout_bound: 3
  # member_probe_ms: 1000 # how often each member is pinged

  # move_bytes_per_second: 256mb # copy rate during a membership change; halved while clients are waiting
  # leave_on_stop: false # hand off the data and leave the cluster on SIGTERM; do not use for restarts
  # leave_timeout_ms: 600000 # timeout for leaving the cluster

  # group_voters: 3 # number of voters in a new Raft group
  # group_readers: "" # members that never vote or lead: dc2,dc1/rack3
  # group_ticket: "" # path of the ticket that this node presents to groups that require one
  # group_ticket_keys: "" # path of the keys that verify those tickets
  # group_heartbeat: 50
  # group_election: 300
  # group_timeout: 5000
  # group_max_command: 1mb
  # group_max_waiting: 64mb
  # group_max_collections: 10000
  # group_snapshot_entries: 20000
  # group_sync_batch: 1mb # batch size when a lagging member downloads the state of a group
  # group_sync_retry: 1000
  # group_sync_timeout: 15000
  # group_sync_keep: 30000

  # map_max_entries: 65536 # maximum keys in the cluster-wide map, including deleted keys
  # map_max_version_ahead: 4294967296
  # map_name: "" # this node's unique name in the map; defaults to a name such as dc1/rack1/0
  # gossip_json_peers: "" # applications that receive the map: 10.0.0.5:7000,10.0.0.6:7000
  # gossip_json_interval: 200 # ms
  # gossip_json_fanout: auto # peers contacted at a time: auto, bounded, sqrt or unbounded
  # gossip_json_fanout_bound: 3
  # gossip_json_max_message: 64kb
  # gossip_json_max_connections: 256

  # Snapshots over the entropy channel, for entropy_listen and entropy_peers.
  # recon_key_file: "" # (D) a path: its first 16 bytes are the key
  # recon_iv_file: "" # (D) a path: its first 16 bytes are the iv
  # entropy_allow_plain: no # also accept streams that are not encrypted
  # entropy_peers: "" # host:port, separated by commas
  # entropy_format: records # or commands, if the receiver is not Ringlet
  # entropy_send_address: "" # the local IP address to send from
  # entropy_interval_ms: 300000
  # entropy_timeout_ms: 30000
  # entropy_stream: 64mb
  # entropy_buffer_bytes: 16384
  # entropy_header_bytes: 1024
  # entropy_max_stream: 4294967294
  # entropy_max_staged: 8gb
  # entropy_folder: "" # directory that holds large streams until they are complete
  # entropy_max_connections: 16

  # --- Dynomite keys that Ringlet ignores, with a warning -----------------------------------------

  # backlog: 512
  # client_connections: 0
  # server_connections: 1
  # stats_interval: 30000
  # max_msgs: 200000
  # dyn_read_timeout: 10000
  # dyn_write_timeout: 10000
  # dyn_connections: 100
  # dyn_port: 8101
