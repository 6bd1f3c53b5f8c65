// The results of the parsers in codec.wasm and relay.wasm (assembly/codec/). An offset into the
// parsed bytes counts from the start of the input.

/** The byte offsets in the header of a parser's result. It starts with the status. All are u32. */
export const PARSED_AT = {
  /** The bytes in complete messages. */
  read: 4,
  /** The number of complete messages. */
  count: 8,
  /** The bytes that an incomplete message still needs. */
  wanted: 12,
  /** For RESP requests: the byte that caused an error. */
  badByte: 16,
  /** For memcached requests: the bytes to skip after the input. */
  discard: 20,
} as const;

/** The statuses of the RESP parsers that the host treats specially. Its tables have the errors. */
export const RESP_STATUS = { noDollar: 4, indexFull: 12, tokensFull: 20, named: 32 } as const;

export const RESP_FLAG = {
  /** In the argument count of a request: the command is inline. */
  inline: 0x8000_0000,
  /** In the first word of a reply's token: the value is streamed, so its length is unknown. */
  streamed: 0x100,
} as const;

/** The byte offsets in a reply's token. It starts with the type byte and flags. All are u32. */
export const TOKEN_AT = {
  /** The offset of a text, the low word of an integer, a boolean, or a number of elements. */
  first: 4,
  /** The length of a text, or the high word of an integer. */
  second: 8,
} as const;

export const RESP = {
  tokenBytes: 12,
  /** The maximum number of arguments of a command, including its name. */
  maxArguments: 1024 * 1024,
} as const;

const MAX_DEPTH = 32;

/** The resumable reply scanner. Its state has a header, and 8 bytes for each open aggregate. */
export const REPLY_SCANNER = { maxDepth: MAX_DEPTH, stateBytes: 16 + 8 * MAX_DEPTH } as const;

/** The byte offsets in the result of commandRun(), after those of PARSED_AT. All are u32. */
export const COMMAND_RUN_AT = {
  /** With RESP_STATUS.named: the number of the name, and the end of that command. */
  name: 16,
  stopEnd: 20,
  /** For an incomplete command: where to resume, and the number of missing arguments. */
  resumeAt: 24,
  left: 28,
  /** The start of the last command of the run. */
  lastAt: 32,
} as const;

/** The number that commandRun() reports as the name of an inline command. */
export const COMMAND_NAME = { inline: 0xff } as const;

/** The byte offsets in the result for a run of replies. It starts with the status. All are u32. */
export const REPLY_RUN_AT = {
  /** The bytes in complete replies. */
  whole: 4,
  replies: 8,
  /** The bytes that were scanned, and the bytes to pass on. */
  read: 12,
  given: 16,
  /** i32: the position of the first RESP error, or -1. */
  firstError: 20,
} as const;

/** The statuses of the memcached parsers that the host treats specially. */
export const MEMCACHED_STATUS = {
  replyFull: 7,
  longLine: 10,
  recordFull: 11,
  quit: 33,
  serverLine: 34,
  manyFlags: 35,
  /** An error line ended the reply to a joined request. Each request without a reply gets it. */
  joinedError: 64,
} as const;

export const MEMCACHED = {
  maxKeyBytes: 250,
  /** The limits of a get or gets request, whose line can be longer than other lines. */
  maxGetLineBytes: 64 * 1024 * 1024,
  maxGetKeys: 1024 * 1024,
  /** The flag in a request's `command` that marks an invalid line. The other bits are a status. */
  inError: 0x80,
  /** The lengths of a reply's record, and of a group of joined gets. */
  replyBytes: 32,
  groupBytes: 24,
} as const;

/** The byte offsets in the record of a memcached request. It starts with its u32 size in words. */
export const MEMCACHED_REQUEST_AT = {
  /** u32: the index of the command. */
  command: 4,
  /** u32: 1 or 0. */
  noreply: 8,
  /** u32: the client's flags, or the verbosity level. */
  flags: 12,
  /** i64: the expiry time or the delay. */
  exptime: 16,
  /** u64: the CAS value or the delta. */
  number: 24,
  /** u32: the offset and the length of the data block, or of an invalid line. */
  data: 32,
  dataLength: 36,
  /** u32 */
  argumentCount: 40,
  /** The u32 offset and the u32 length of each argument. */
  arguments: 44,
} as const;

/** The byte offsets in the record of a memcached reply. It starts with its u32 keyword. */
export const MEMCACHED_REPLY_AT = {
  /** u32: the offset and the length of the key of a VALUE, or else of the rest of the line. */
  text: 4,
  textLength: 8,
  /** u32: the offset and the length of the data block. */
  data: 12,
  dataLength: 16,
  /** u32: the client's flags. */
  flags: 20,
  /** u64: the CAS value, or the reply of incr and decr. */
  number: 24,
} as const;

/** The keywords of the memcached replies that have fields of their own. */
export const MEMCACHED_KEYWORD = { value: 1, stat: 2, end: 3, va: 4, number: 25 } as const;

/** The result of memcachedRun(), as indexes of 32-bit words. Word 0 is the status. */
export const MEMCACHED_RUN = {
  /** The bytes in the run, and the number of its requests that expect a reply. */
  end: 1,
  answered: 2,
  /** The bytes that an incomplete request still needs. */
  wanted: 3,
  /** If a request has stopped the run: a MEMCACHED_STATUS, and the end of that request. */
  stop: 4,
  stopEnd: 5,
  /** The number of `version` requests in the run, and 1 if the run must be marked. */
  versions: 6,
  isMarked: 7,
  /** 1 if the partial request expects a reply, must be marked, or lacks only its data block. */
  blockAnswered: 8,
  blockIsMarked: 9,
  isInBlock: 10,
  /** The number of groups of gets that can be joined. */
  groups: 11,
} as const;

/** A group of joined gets, as indexes of 32-bit words. See memcached-joined.ts. */
export const JOINED_GROUP = {
  start: 0,
  end: 1,
  gets: 2,
  before: 3,
  line: 4,
  lineLength: 5,
} as const;

/** The byte offsets in the state of the parser for Dynomite's frames. All but `id` are u32. */
export const DNODE_STATE_AT = {
  /** u64 */
  id: 8,
  type: 16,
  flags: 20,
  version: 24,
  sameDc: 28,
  /** The offset of the data field in the frame, and its length. */
  data: 32,
  dataLength: 36,
  /** The length of the payload according to the header, and its offset in the frame. */
  statedLength: 40,
  payload: 44,
  frameLength: 48,
  /** The state of the reply scanner, which reads the payload. */
  reply: 64,
} as const;

/** The advertisement of a member's capabilities. */
export const ADVERTISEMENT = {
  version: 1,
  headerBytes: 8,
  maxEntries: 1024,
  maxNameBytes: 256,
  maxValueBytes: 16384,
} as const;

/** The channel of Dynomite's entropy service. */
export const ENTROPY = {
  /** The first word of a negotiation. */
  magic: 0x64640001,
  /** The second word. It means that the side that opened the channel is the sender. */
  send: 1,
  /** The maximum plaintext length of a snapshot. */
  maxSnapshotBytes: 0xfffffffe,
} as const;
