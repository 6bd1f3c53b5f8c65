// The recommended settings of each client, in addition to its addresses and passwords.

/** The delay between attempts to reconnect or to repeat a command, in ms. */
const RETRY_MS = 50;
/** The number of attempts, which together last longer than a restart or a failover. */
const RETRIES = 200;
/** The timeout for connecting, and for replies about the topology, in ms. */
const DISCOVERY_MS = 1000;
/** The timeout for the reply to a command, in ms. Blocking commands need a longer one. */
const REPLY_MS = 2000;

/** ioredis 5 and 6. */
export const IOREDIS = {
  plain: { retryStrategy: () => RETRY_MS, maxRetriesPerRequest: RETRIES },
  sentinel: {
    retryStrategy: () => RETRY_MS,
    maxRetriesPerRequest: RETRIES,
    socketTimeout: REPLY_MS,
    sentinelCommandTimeout: DISCOVERY_MS,
  },
  cluster: {
    maxRedirections: RETRIES,
    // A retry can go to the frozen master again, so this timeout may elapse several times.
    redisOptions: { socketTimeout: REPLY_MS / 2 },
  },
};

/** The `connection` of BullMQ with one URL. Its workers accept no limit on the retries. */
export const BULLMQ = { retryStrategy: () => RETRY_MS, maxRetriesPerRequest: null };

export const NODE_REDIS = {
  plain: { socket: { reconnectStrategy: RETRY_MS } },
  sentinel: {
    sentinelClientOptions: { socket: { socketTimeout: DISCOVERY_MS }, pingInterval: 250 },
  },
  cluster: {
    topologyRefreshOnReconnectionAttemptStrategy: RETRY_MS,
    defaults: { socket: { reconnectStrategy: RETRY_MS } },
  },
};

/**
 * Keyword arguments, with times in seconds. `retry` holds the arguments of
 * `Retry(ConstantBackoff(backoff), retries)`, which applies to ConnectionError and TimeoutError,
 * and in plain mode also to the OSError of a refused connection.
 */
export const REDIS_PY = {
  plain: { retry: { backoff: RETRY_MS / 1000, retries: RETRIES } },
  sentinel: {
    retry: { backoff: RETRY_MS / 1000, retries: RETRIES },
    socket_timeout: REPLY_MS / 1000,
    sentinel_kwargs: { socket_timeout: DISCOVERY_MS / 1000 },
  },
  cluster: {
    // The client tries an address five times, 0.25 s apart, before it refreshes the slots.
    socket_timeout: 0.5,
    cluster_error_retry_attempts: 10,
    // Version 4.3 cannot reconnect to a seed ("cannot pickle '_thread.lock' object"). The seeds are
    // therefore fixed, and each gets a `redis_connection` with these arguments.
    dynamic_startup_nodes: false,
    seed_kwargs: { socket_timeout: 0.25, decode_responses: true },
  },
};

/** Fields of `Options` and `FailoverOptions`, with durations in ns. */
export const GO_REDIS = {
  plain: { MaxRetries: 3 },
  sentinel: { MaxRetries: 3, ReadTimeout: 1000 * 1e6, DialTimeout: DISCOVERY_MS * 1e6 },
};
