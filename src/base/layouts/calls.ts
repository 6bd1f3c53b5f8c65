// How the host runs the commands of clients in the kernel: contexts, connections and results.

/** Why feed() or resume() returned. assembly/kernel/feed.ts says what the host must do next. */
export const STATUS = {
  done: 0,
  host: 1,
  outputFull: 2,
  large: 3,
  protocolError: 4,
  noMemory: 5,
  outboxFull: 6,
  ready: 7,
  forward: 8,
} as const;

/**
 * The fields of a context that the host uses, as indexes of 32-bit words.
 * assembly/kernel/context.ts describes them, and puts the kernel's private fields in the gaps.
 */
export const CONTEXT = {
  status: 0,
  consumed: 1,
  outLength: 2,
  argc: 3,
  argv: 4,
  wanted: 5,
  command: 6,
  large: 7,
  largeLength: 8,
  input: 10,
  inputBytes: 11,
  output: 12,
  outputBytes: 13,
  marksLeft: 28,
  taken: 29,
  runCommands: 32,
  runGroup: 33,
  runLevel: 34,
  runWrites: 35,
  ranCommands: 36,
  lastCommand: 37,
  marks: 1024,
} as const;

/** The flags of a connection, which are its first word. See assembly/kernel/connection.ts. */
export const CONNECTION = {
  host: 1,
  resp3: 2,
  noTouch: 4,
  unauthenticated: 8,
  unheard: 16,
  restricted: 32,
  orderedByKey: 64,
  redirected: 128,
  tracked: 256,
} as const;

/** The other 32-bit fields of a connection that the host uses, as indexes of words. */
export const CONNECTION_WORD = {
  database: 1,
  /** The bytes of a partial command that have been parsed. */
  parsedBytes: 2,
} as const;

/** The byte offsets of the fields that the host uses for the client of a ring. */
export const CONNECTION_AT = {
  /** u8: the GATE flags. */
  gate: 18,
  /** u8: the index of the replica set that the client has written, plus 1. */
  writtenSet: 19,
  /** u64: a bit for the hash of each key with a pending read. */
  reads: 64,
} as const;

/** The flags of a ring's client. See assembly/kernel/connection.ts. */
export const GATE = {
  ready: 1,
  turn: 2,
  hostNext: 4,
  executed: 8,
  watching: 16,
  hostScripts: 32,
  refused: 64,
  hostJson: 128,
} as const;

/**
 * The results of a command in the kernel, as runFor() returns them: the command is done, the host
 * must run it, the output is full, its reply is a large value, or the kernel does not implement it.
 */
export const RAN = { done: 0, host: 1, full: 2, large: 3, unknown: -1 } as const;

/** The flags of runFor(). */
export const RUN_FLAG = {
  /** An argument may be a binary number: a zero byte followed by an f64. */
  givenNumbers: 0x100,
  /** SADD, ZADD or RPUSH creates a new collection, which replaces the key's value in one change. */
  anew: 0x200,
  /** The command of a script writes, so the undo log must record what it changes. */
  writes: 0x400,
} as const;

/** The kinds of number that the host must parse. The bound of a range has more valid forms. */
export const READ_AS = { value: 1, bound: 2 } as const;

/** The rules of a restricted user (assembly/kernel/rules.ts). */
export const RULES = {
  /** The byte offset of the key patterns, which follow 8 bytes for each of 256 commands. */
  patternsAt: 2048,
  /** As a command's last key or its number of arguments: there is no limit. */
  unlimited: 255,
} as const;

/** The byte offsets in a command's rule. It starts with a u32 bit for each allowed pattern. */
export const RULE_AT = {
  /** u8: the distance between two keys. */
  keyStep: 4,
  /** u8: the index of the last key, or 0 if there are no keys. */
  lastKey: 5,
  /** u8: the highest number of arguments, or 0 if the command is not allowed. */
  mostArguments: 6,
} as const;

/** The byte offsets in a key pattern. It starts with the u16 offset of its text. */
export const PATTERN_AT = {
  /** u16 */
  textLength: 2,
  /** u8: 1 if the text is a prefix, 0 if it is a whole key. */
  isPrefix: 4,
} as const;
