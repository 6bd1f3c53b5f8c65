/** Lists the commands that need no login or permission on the port of --open-sentinel. */

/** None of these commands reveals data, users or other clients, or changes the cluster. */
const OPEN_COMMANDS: ReadonlySet<string> = new Set([
  "client|getname",
  "client|id",
  "client|setinfo",
  "client|setname",
  "info",
  "ping",
  "psubscribe",
  "punsubscribe",
  "role",
  "sentinel|ckquorum",
  "sentinel|get-master-addr-by-name",
  "sentinel|help",
  "sentinel|master",
  "sentinel|masters",
  "sentinel|myid",
  "sentinel|replicas",
  "sentinel|sentinels",
  "sentinel|slaves",
  "subscribe",
  "unsubscribe",
]);

/** The longest command that runs without a login, counting the bytes of all its arguments. */
const MAX_OPEN_COMMAND_BYTES = 16 * 1024;

export const isOpenCommand = (fullName: string, args: { readonly totalBytes: number }): boolean =>
  OPEN_COMMANDS.has(fullName) && args.totalBytes <= MAX_OPEN_COMMAND_BYTES;

/**
 * The most that the port buffers of a request before a login. Other ports allow as much, but in at
 * most ten arguments, which is too few for a subscription to a Sentinel's channels.
 */
export const MAX_OPEN_REQUEST_BYTES = 10 * MAX_OPEN_COMMAND_BYTES;

/** The limit for each connection. A Redis Sentinel has about 50 channels. */
export const MAX_OPEN_SUBSCRIPTIONS = 100;
