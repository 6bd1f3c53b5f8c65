# The configuration of a node, with every key. Keys in comments show their default, or an example if there is none.
# docs/settings.md explains the keys that are flags, too: they are written with _ for -.
#
#   npx ringlet serve --conf-file examples/ringlet.yml --test-conf    checks the file
#   npx ringlet serve --conf-file examples/ringlet.yml                starts a node
#   kill -HUP <process id>                                            makes the node read the file again
#
# Flags and RINGLET_ variables win over the file. Keys marked (D) are those of Dynomite, whose files work unchanged; for these keys,
# 0 means the default. Times are in milliseconds unless the comment says otherwise. Bytes may have a unit: kb, mb, gb.

ringlet: # the name of the pool, any word
  # --- The node and its clients -------------------------------------------------------------------------------------------

  listen: 127.0.0.1:8102 # (D) address for Redis clients; with data_store: 1, for memcached clients; required
  # advertise: "" # where clients reach this node, as host:port or host, if that is not where it listens
  # cluster_enabled: no # yes: answer as a Redis Cluster node, for clients that add up the replies of all masters
  # memcached_listen: 127.0.0.1:11211 # address for memcached clients, or off (the default)
  # gossip_json_listen: 127.0.0.1:8103 # address for gossip JSON, or off (the default)
  # web_listen: 127.0.0.1:8104 # address for HTTP and WebSockets, or off (the default)
  stats_listen: 127.0.0.1:22222 # (D) HTTP pages for operators, or off; 0.0.0.0:22222 if the key is missing
  # entropy_listen: 127.0.0.1:8105 # address for snapshots, or off (the default)
  # log_level: info # debug, info, warn, error, silent; changes on SIGHUP

  # Where the data is: 0 or redis, 1 or memcache, 2 or embedded (in this node). (D), with 0 as the default.
  data_store: embedded

  # The server that keeps the data, unless the store is embedded: one host:port:weight or /path:weight. A name may follow after a
  # space. The weight has no meaning. (D)
  # servers:
  #   - 127.0.0.1:22122:1
  # datastore_connections: 1 # (D) 1 to 255
  # redis_requirepass: secret # password of that server
  # server_retry_timeout: 10000 # (D) longest wait before the node dials a lost server again
  # server_failure_limit: 3 # (D) failures in a row after which the server is reported as down
  # preconnect: true # (D) false counts as not set
  # auto_eject_hosts: true # (D) false counts as not set

  # requirepass: secret # password of this node's clients
  # ticket_keys: "" # a path: the keys of tickets
  # protected_mode: yes
  # tls_cert_file: "" # a path: with it, clients must use TLS
  # tls_key_file: ""
  # tls_ca_cert_file: ""
  # tls_auth_clients: yes # whether they must show a certificate: yes, no, optional
  # stats_tls: no # HTTPS at stats_listen
  # maxclients: 10000
  # maxclients_per_address: 0
  # client_commands_per_second: 0
  # client_bytes_per_second: 0
  # client_burst_ms: 5000
  # data: "" # a path: the directory for the data, which is in memory only without it
  # fsync: everysec # always, everysec, no
  # changes_buffer: 8mb
  # rewrite_min: 64mb
  # disk_reserve: 16mb
  # strict: "" # databases whose commands a majority of the members agrees on: all, or numbers as 0,1
  # accept_data_loss: no # yes, for one start: go on without what is damaged or missing in data
  # maxmemory: 0
  # maxmemory_policy: noeviction
  # memory_ceiling: 4095mb
  # idle_timeout: 0 # seconds after which a silent client is closed; the flag is --timeout
  # tcp_keepalive: 300 # seconds
  # http_keep_alive_seconds: 75
  # proto_max_bulk_len: 64mb
  # client_query_buffer_limit: 512mb
  # output_limit: 256mb
  # subscriber_limit: 32mb # what may wait for a subscriber that reads slowly
  # notify_keyspace_events: "" # which events of keys are told in channels: KEA for most, Ex for keys that expire
  # busy_reply_threshold: 5000 # in ms
  # script_memory: 256mb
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
  # web_origins: "" # pages that may use web_listen, as https://example.org,https://example.com, or *
  # web_message_bytes: 1mb

  # --- Its place in the cluster. With tokens, the node is a member; without, it is alone ---------------------------------------------

  tokens: "0" # (D) one, or several separated by commas
  rack: rack1 # (D) localrack
  datacenter: dc1 # (D) localdc
  # cluster_name: ringlet
  # hash: murmur # (D) the same on all members
  # hash_tag: '{}' # (D) two characters, in quotes
  # distribution: vnode # or random_slicing
  # slices:
  #   - rack1:dc1:0=18446744073709551615
  # cache: no
  # counters: "" # keys that count without loss, as visits:*,total; the same on all members

  # --- The other members ------------------------------------------------------------------------------------------------------

  dyn_listen: 127.0.0.1:8101 # (D)
  # dyn_advertise: 10.0.0.1:8101 # where others reach this node, if at another address; EC2_PUBLIC_HOSTNAME and PUBLIC_HOSTNAME win
  # env: aws # (D) begins with aws: EC2_PUBLIC_HOSTNAME, EC2_PUBLIC_IPV4, EC2_LOCAL_IPV4 count, before those without EC2_

  # host:port:rack:datacenter:tokens of each. A name may follow after a space. This node may be among them. (D)
  # dyn_seeds:
  #   - 10.0.0.2:8101:rack2:dc1:0
  #   - 10.0.0.3:8101:rack3:dc1:0

  # Where the node asks for more members when it starts: simple_provider (nowhere), florida_provider (HTTP; variables
  # DYNOMITE_FLORIDA_IP, _PORT, _REQUEST), dns_provider (TXT records of DYNOMITE_DNS_NAME). (D)
  # dyn_seed_provider: simple_provider
  # dns_server: 127.0.0.1:53

  # read_consistency: dc_one # (D) dc_quorum, dc_safe_quorum, dc_each_safe_quorum; changes on SIGHUP for new connections
  # write_consistency: dc_one # (D)
  # timeout: 5000 # (D) how long a command may wait for other members; request_timeout_ms is the same; changes on SIGHUP
  # request_timeout_ms: 5000
  # speculative_retry_ms: 0 # how long a read waits for one replica; 0: a sixteenth of request_timeout_ms

  # cluster_secret_file: /etc/ringlet/secret # encrypts the links between members
  # secure_server_option: none # (D) rack, datacenter, all
  # pem_key_file: conf/dynomite.pem # (D)
  # enable_gossip: false # (D)
  # gos_interval: 30000 # (D)
  # mbuf_size: 16384 # (D) the buffers of Dynomite nodes: 512 to 512000, a multiple of 16
  # conn_msg_rate: 50000 # (D) requests a second to a Dynomite node in another datacenter
  # local_peer_connections: 1 # (D) 1 to 255; no effect: one connection keeps the order of writes
  # remote_peer_connections: 1 # (D) the same
  # read_repairs_enabled: false # (D)

  # blocked_retry_ms: 100
  # remembered_writes: 65536
  # max_stamp_ahead_ms: 10000
  # max_pending_requests: 1048576
  # max_link_pending_requests: 1048576
  # peer_transport: tcp # websocket: for networks that let only HTTP through
  # link_framing: 2 # 1: use the protocol of Dynomite with all members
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
  # peer_tls_cert_file: "" # a path: with it, members use TLS
  # peer_tls_key_file: ""
  # peer_tls_ca_cert_file: ""
  # peer_tls_auth_clients: yes
  # copy_page: 256kb
  # copy_parallel: 1
  # hint_window_ms: 10800000 # how long writes are kept for a member that is away
  # hint_bytes: 256mb
  # hint_bytes_per_member: 64mb
  # hint_bytes_per_second: 64mb
  # repair_interval_ms: 10000 # how often replicas compare their data
  # repair_bytes_per_second: 32mb
  # repair_parallel: 2
  # repair_settle_ms: 60000 # how long tombstones stay, at least

  # member_gossip_ms: 200 # how often members compare what they know of the others
  # member_fanout: sqrt # bounded, sqrt, unbounded
  # member_fanout_bound: 3
  # member_probe_ms: 1000 # how often each member is pinged

  # move_bytes_per_second: 256mb # what a member copies when it takes over keys of others; half of it while clients wait
  # leave_on_stop: false # hand the data over and leave the cluster on SIGTERM; not for restarts
  # leave_timeout_ms: 600000 # how long that may take

  # group_voters: 3 # members that vote in a new group
  # group_readers: "" # members that never vote or lead: dc2,dc1/rack3
  # group_ticket: "" # a path: the ticket that this node shows to groups with tickets
  # group_ticket_keys: "" # a path: the keys of such tickets
  # group_heartbeat: 50 # ms, as the next two
  # group_election: 300
  # group_timeout: 5000
  # group_max_command: 1mb
  # group_max_waiting: 64mb
  # group_max_collections: 10000
  # group_snapshot_entries: 20000
  # group_sync_batch: 1mb # how members get the state of a group that lack it
  # group_sync_retry: 1000 # ms, as the next two
  # group_sync_timeout: 15000
  # group_sync_keep: 30000

  # map_max_entries: 65536 # keys of the cluster-wide map, deleted ones included
  # map_max_version_ahead: 4294967296
  # map_name: "" # name of this node in the map, another one on every node; its place by default
  # gossip_json_peers: "" # programs that are told the map: 10.0.0.5:7000,10.0.0.6:7000
  # gossip_json_interval: 200 # ms
  # gossip_json_fanout: auto # how many of them at a time: auto, bounded, sqrt or unbounded
  # gossip_json_fanout_bound: 3
  # gossip_json_max_message: 64kb
  # gossip_json_max_connections: 256

  # Snapshots over the entropy channel, for entropy_listen and entropy_peers.
  # recon_key_file: "" # (D) a path: its first 16 bytes are the key
  # recon_iv_file: "" # (D) a path: its first 16 bytes are the iv
  # entropy_allow_plain: no # also accept streams that are not encrypted
  # entropy_peers: "" # host:port, separated by commas
  # entropy_format: records # or commands, for receivers of other engines
  # entropy_send_address: "" # an IP address of this machine to send from
  # entropy_interval_ms: 300000
  # entropy_timeout_ms: 30000
  # entropy_stream: 64mb
  # entropy_buffer_bytes: 16384
  # entropy_header_bytes: 1024
  # entropy_max_stream: 4294967294
  # entropy_max_staged: 8gb
  # entropy_folder: "" # where long streams wait until they are complete
  # entropy_max_connections: 16

  # --- Keys of Dynomite that have no effect here; each gives a warning ------------------------------------------

  # backlog: 512
  # client_connections: 0
  # server_connections: 1
  # stats_interval: 30000
  # max_msgs: 200000
  # dyn_read_timeout: 10000
  # dyn_write_timeout: 10000
  # dyn_connections: 100
  # dyn_port: 8101
