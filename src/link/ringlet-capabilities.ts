/**
 * The built-in capabilities. A node advertises only the values that it can actually use. Every
 * supported release has all of them, but release 0.9.0 takes a peer that omits one for an older one.
 */
import { LATEST_RING_FORMAT, RING_FORMAT } from "../base/ring-format.ts";
import type { Capability } from "./capability.ts";

/** The framing version between nodes. A link opens in version 1 and carries data in version 2. */
export const FRAMING = numbers("ringlet_framing", [1, 2]);

/** The ciphers for link-level encryption, whose keys are derived from the cluster secret. */
export const AEAD_NAMES = ["none", "aes-256-gcm"] as const;
export type AeadName = (typeof AEAD_NAMES)[number];

/** True if frames that modify records carry the stamp of the change. */
export const VALUE_STAMPS: Capability<boolean> = {
  name: "ringlet_value_stamps",
  supportedValues: [false, true],
  merge: (peer) => (peer.includes(true) ? true : peer.includes(false) ? false : undefined),
  encode: (value) => Uint8Array.of(value ? 1 : 0),
  decode: ([byte, ...rest]) =>
    rest.length === 0 && (byte === 0 || byte === 1) ? byte === 1 : undefined,
};

/** The compression methods for frames. */
export const COMPRESSION_NAMES = ["none"] as const;

/**
 * Support for comparing and copying data between replicas. 1: copying a range in pages of records.
 * 3: also comparing digests. 2 is not supported: it stands for digests that cover hashes
 * differently, so equal replicas would never match.
 */
export const ANTI_ENTROPY = numbers("ringlet_anti_entropy", [1, 3]);

/**
 * Support for MEMBERS frames. 0: none. 1: member records, gossip and pings
 * (gossip/member-messages.ts). 2: also topologies.
 */
export const MEMBERS = numbers("ringlet_members", [0, 1, 2]);

/**
 * Support for capabilities that do not fit in the advertisement. 0: they are not sent. 1: they are
 * sent in a CAPABILITIES frame before the hello.
 */
export const MORE_CAPABILITIES = numbers("ringlet_more", [0, 1]);

/**
 * Returns the encryption capability of a node. Encryption requires a cluster secret and a runtime
 * that supports the cipher.
 */
export function aead(canEncrypt: boolean): Capability<AeadName> {
  return names("ringlet_aead", AEAD_NAMES, canEncrypt ? AEAD_NAMES : ["none"]);
}

export const COMPRESSION = names("ringlet_compression", COMPRESSION_NAMES, COMPRESSION_NAMES);

/**
 * Support for READ frames that request only some elements of an object (frame.ts). 0: no. 1: yes.
 */
export const PART_READS = numbers("ringlet_part_reads", [0, 1]);

/**
 * Support for pub/sub messages and subscriptions (cluster/messages/records.ts). 0: no. 1: yes. 2: also
 * ordering dependencies.
 */
export const MESSAGES = numbers("ringlet_messages", [0, 1, 2]);

/** Support for large Raft packets in parts (cluster/peers/group-parts.ts). 0: no. 1: yes. */
export const GROUP_PARTS = numbers("ringlet_group_parts", [0, 1]);

/**
 * Support for numbered pub/sub frames, and for relaying them around a broken link
 * (cluster/messages/relay-packets.ts). 0: no. 1: yes.
 */
export const RELAY = numbers("ringlet_relay", [0, 1]);

/**
 * The newest ring format that both members can read and write (cluster/peers/format-switch.ts). A node
 * advertises only the floor and the newest, in one byte
 * each, because the built-in capabilities fill the advertisement (opening.ts).
 */
export const FORMAT: Capability<number> = {
  name: "ringlet_data",
  supportedValues: [RING_FORMAT.initial, LATEST_RING_FORMAT],
  merge: (peer) => Math.min(LATEST_RING_FORMAT, Math.max(...peer)),
  encode: (value) => Uint8Array.of(value),
  decode: ([value = 0, ...rest]) => (rest.length === 0 && value !== 0 ? value : undefined),
};

/**
 * The built-in capabilities in the advertisement, where release 0.9.0 looks for them. They fill it
 * completely, so none of them can take a further value. All other built-in capabilities are sent in
 * the hello.
 */
export const OPENING_NAMES: ReadonlySet<string> = new Set(
  [
    FRAMING,
    aead(false),
    VALUE_STAMPS,
    COMPRESSION,
    ANTI_ENTROPY,
    MEMBERS,
    MORE_CAPABILITIES,
    PART_READS,
    MESSAGES,
    FORMAT,
  ].map(({ name }) => name),
);

/** Returns all built-in capabilities that a node advertises. */
export function ringletCapabilities(canEncrypt: boolean): Capability<unknown>[] {
  return [
    FRAMING,
    aead(canEncrypt),
    VALUE_STAMPS,
    COMPRESSION,
    ANTI_ENTROPY,
    MEMBERS,
    MORE_CAPABILITIES,
    PART_READS,
    MESSAGES,
    FORMAT,
    GROUP_PARTS,
    RELAY,
  ];
}

/** Creates a capability with numeric values. The highest common value wins. */
export function numbers(name: string, supportedValues: readonly number[]): Capability<number> {
  return {
    name,
    supportedValues,
    merge: (peer) => {
      const common = supportedValues.filter((value) => peer.includes(value));
      return common.length === 0 ? undefined : Math.max(...common);
    },
    encode: (value) => {
      const bytes = new Uint8Array(4);
      new DataView(bytes.buffer).setUint32(0, value, true);
      return bytes;
    },
    decode: (bytes) =>
      bytes.length === 4
        ? new DataView(bytes.buffer, bytes.byteOffset, 4).getUint32(0, true)
        : undefined,
  };
}

/** Creates a capability with named values. The common value that comes last in `order` wins. */
export function names<Name extends string>(
  name: string,
  order: readonly Name[],
  supportedValues: readonly Name[],
): Capability<Name> {
  return {
    name,
    supportedValues,
    merge: (peer) =>
      order.filter((one) => supportedValues.includes(one) && peer.includes(one)).at(-1),
    encode: (value) => new TextEncoder().encode(value),
    decode: (bytes) => {
      const text = new TextDecoder().decode(bytes);
      return order.find((one) => one === text);
    },
  };
}
