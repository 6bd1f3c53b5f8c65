// The commands that a run may contain although the kernel does not implement them. The host defines
// them at startup (src/ring/commands/batches/run-commands.ts), and runs them at the executor.

/** Their numbers: MULTI and EXEC, then the blocking pops, and then the ordinary commands. */
export const MULTI: u32 = 122;
export const EXEC: u32 = 123;
export const FIRST_ORDINARY: u32 = 128;

/** For each number from MULTI on: u8 length of the name   u8 ring kind   i8 arity   the name. */
const entries: usize = memory.data((256 - MULTI) * 32, 8);
const NAME_AT: u32 = 3;
const MAX_NAME_BYTES: u32 = 29;

/** A hash table with linear probing, which has a u8 command number in each used place. */
const PLACES: u32 = 1024;
const places: usize = memory.data(PLACES, 8);

/** Defines a command. Its name is in lower case, and a negative arity is a minimum. */
export function defineRunCommand(command: u32, name: u32, length: u32, arity: i32, kind: u32): void {
  if (length > MAX_NAME_BYTES) return;
  store<u8>(placeOf(name, length), <u8>command);
  const entry = entryOf(command);
  store<u8>(entry, <u8>length);
  store<u8>(entry, <u8>kind, 1);
  store<i8>(entry, <i8>arity, 2);
  memory.copy(entry + NAME_AT, name, length);
}

/** Returns the number of a command that has a valid number of arguments, or 0. */
export function identifyRunCommand(name: u32, length: u32, argc: u32): u32 {
  const command = length > MAX_NAME_BYTES ? 0 : <u32>load<u8>(placeOf(name, length));
  if (command == 0) return 0;
  const arity = <i32>load<i8>(entryOf(command), 2);
  return (arity < 0 ? <i32>argc >= -arity : <i32>argc == arity) ? command : 0;
}

export function kindOfRunCommand(command: u32): u32 {
  return load<u8>(entryOf(command), 1);
}

export function isPop(command: u32): bool {
  return command > EXEC && command < FIRST_ORDINARY;
}

function entryOf(command: u32): usize {
  return entries + ((command - MULTI) << 5);
}

/** Returns the address of a name's place, which is unused if the name is unknown. */
function placeOf(name: u32, length: u32): usize {
  let hash: u32 = 0;
  for (let i: u32 = 0; i < length; i++) hash = hash * 31 + lowerCaseAt(name + i);
  while (true) {
    const place = places + (hash++ & (PLACES - 1));
    const command = <u32>load<u8>(place);
    if (command == 0 || hasName(entryOf(command), name, length)) return place;
  }
}

function hasName(entry: usize, name: u32, length: u32): bool {
  if (<u32>load<u8>(entry) != length) return false;
  for (let i: u32 = 0; i < length; i++) {
    if (<u32>load<u8>(entry + i, NAME_AT) != lowerCaseAt(name + i)) return false;
  }
  return true;
}

function lowerCaseAt(address: u32): u32 {
  const byte = <u32>load<u8>(address);
  return byte - 65 < 26 ? byte | 32 : byte;
}
