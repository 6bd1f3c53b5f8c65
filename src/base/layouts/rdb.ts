// The input of the encoder in rdb.wasm (assembly/rdb/encode.ts), and the parts of an RDB file.

/** The first byte of the parts of an RDB file that are not keys. */
export const RDB_PART = { auxiliary: 250, expiryMs: 252, database: 254, end: 255 } as const;

/** The length of the footer of a DUMP payload, and of the checksum with which the footer ends. */
export const PAYLOAD_BYTES = { footer: 10, checksum: 8 } as const;

/**
 * The byte offsets in a value that the host has gathered for the encoder. Each value starts at a
 * multiple of 4 bytes.
 */
export const GATHERED_AT = {
  /** f64: in ms since the epoch, or 0 for no expiry. */
  expiry: 0,
  /** u32: the length of a string, or the number of elements of a collection. */
  size: 8,
  /** u32 */
  keyLength: 12,
  /** u8: the RDB type. */
  type: 16,
  /** u8: a GATHERED_FORM. */
  form: 17,
  /** u64: the logical digest of the stored value, if the batch has digests. */
  digest: 20,
  /** A string follows the key directly. Elements (COPIED_AT) start at the next multiple of 4. */
  key: 28,
} as const;

/** The forms of a value in a batch: a string, or elements with the given parts. */
export const GATHERED_FORM = { string: 0, names: 1, namesAndValues: 2, namesAndScores: 3 } as const;

/** The byte offsets in the index entry of an encoded value, and the entry's length. */
export const ENCODED_AT = {
  /** u32: the offsets in the output at which the name of the key starts and ends. */
  keyStart: 0,
  keyEnd: 4,
  /** u32: the offset in the output at which the value ends. */
  end: 8,
  /** u64: the seal of the key's digest. Only keys of a file have it. */
  seal: 12,
  next: 20,
} as const;

/** The byte offsets in the entry of a key whose digest the reader has computed, and its length. */
export const READ_KEY_AT = {
  /** Two u64, as in DIGEST_AT. */
  digest: 0,
  expiry: 8,
  /** u64, if the reader only counts. */
  seal: 16,
  next: 24,
} as const;

/** The rules of LZF compression. Both encoders must produce the same bytes. */
export const LZF = {
  /** Shorter strings are not worth compressing. */
  minBytes: 21,
  /** Compression is abandoned if it has saved almost nothing after this many bytes. */
  probeBytes: 16 * 1024,
  maxLiterals: 32,
  maxDistance: 8192,
  /** The maximum length of a back reference, which also bounds the output for each input byte. */
  maxReference: 264,
  /** In a control byte, the length that another byte extends. */
  longLength: 7,
} as const;
