/**
 * The constants of the protocol between offline pages and the server. src/offline/README.md
 * describes the protocol.
 */

/** The first item of every push. */
export const SYNC_TOPIC = "ringlet:sync";

/** The error codes after which a retry cannot succeed. Every other error is temporary. */
export const SYNC_ERROR = {
  /** The server has no record of the device, or has lost writes that it had confirmed. */
  forgotten: "NODEVICE",
  /** The device belongs to another ticket subject or to another database. */
  foreign: "WRONGDEVICE",
  /** The keys under the prefixes exceed the page's limit. */
  tooLarge: "TOOLARGE",
  /** The database cannot serve offline pages. */
  unsupported: "NOSYNC",
  /** The ticket cannot read a prefix. */
  forbidden: "NOPERM",
} as const;

/** The valid IDs of devices. */
export const DEVICE_ID = /^[\w-]{16,64}$/;
/** The size of a key's digest. */
export const DIGEST_BYTES = 8;
/**
 * A page that takes patches sends these bytes before its digests. To a server without patches, they
 * are a digest that matches no key.
 */
export const TAKES_PATCHES = "+patches";
/** The maximum number of keys and of prefixes that one page can hold. */
export const MAX_PAGE_KEYS = 100_000;
export const MAX_PAGE_PREFIXES = 256;
/** The maximum distance between a write's number and the last number that the page has confirmed. */
export const MAX_UNCONFIRMED_WRITES = 128;
