// Options for communicating with Dynomite members.

/** Settings for Dynomite members, taken from the Dynomite keys of a configuration file. */
export interface DnodeOptions {
  /**
   * Interval at which gossip is sent to Dynomite members, in ms. If undefined, no gossip is sent.
   */
  readonly gossipIntervalMs?: number | undefined;
  /**
   * Maximum requests per second to a Dynomite member in another datacenter. If undefined, there is
   * no limit.
   */
  readonly farMessagesPerSecond?: number;
  /** Dynomite's buffer size (`mbuf_size`), in bytes. It must be the same on all nodes. */
  readonly mbufBytes?: number;
}
