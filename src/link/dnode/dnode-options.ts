/** What Dynomite's keys of a configuration say about the members of its kind. */
export interface DnodeOptions {
  /** How often gossip is sent to them, in ms; undefined: never. */
  readonly gossipIntervalMs?: number | undefined;
  /** How many requests a second may be sent to one of them in another datacenter; undefined: there is no bound. */
  readonly farMessagesPerSecond?: number;
  /** Their buffers, in bytes; the same on all nodes. */
  readonly mbufBytes?: number;
}
