// Patches the compiled Lua 5.1.5 of the package wasmoon-lua5.1: it adds the fixes that Redis has made
// to its Lua, and counts the work of Lua's C code. See src/scripts/README.md.
//
//   node tools/lua-patches.mjs <original module> <patched module>
import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { WasmText } from "./wasm-text.mjs";

/** The module has no names, so the numbers below are valid for this build only. */
const ORIGINAL_SHA256 = "cba969b97e8a319eba8996b5df488aed5cdd22a56f2de53b42598e474014e610";

/** Lua's C functions, by their numbers in the output of `wasm-dis`. */
const C = {
  lua_checkstack: 1,
  lua_type: 11,
  lua_tointeger: 21,
  lua_topointer: 28,
  luaL_checknumber: 82,
  luaL_checkinteger: 84,
  luaL_optinteger: 85,
  luaL_addlstring: 93,
  luaB_collectgarbage: 114,
  luaB_gcinfo: 117,
  luaB_tostring: 134,
  luaB_unpack: 136,
  luaG_runerror: 201,
  luaD_throw: 204,
  luaD_reallocstack: 206,
  luaD_precall: 209,
  propagatemark: 229,
  luaS_newlstr: 362,
  str_byte: 364,
  str_find_aux: 369,
  str_lower: 378,
  str_sub: 382,
  str_upper: 383,
  newkey: 387,
  luaH_set: 391,
  luaH_setnum: 392,
  luaV_execute: 422,
  memcpy: 433,
  memcmp: 464,
  /** The allocator's functions, from sbrk() to realloc(). */
  allocator: [507, 508, 509, 510, 511, 512, 513],
};

// Words of memory that Lua does not use, shared with assembly/scripts/control.ts.
const WORK_LEFT = "(i32.const 16)";
const IS_ORIGINAL = "(i32.const 20)";
const IS_UNREPEATABLE = "(i32.const 24)";
const READ_ONLY_TEXT = "(i32.const 64)";

const isOriginal = `(i32.load ${IS_ORIGINAL})`;
const noteUnrepeatable = `(i32.store ${IS_UNREPEATABLE} (i32.const 1))`;

// Lua's type tags.
const STRING = "(i32.const 4)";
const DEAD_KEY = "(i32.const 11)";

const callOf = (name) => `\\(call \\$${name}\\n`;

// ---- Redis's fixes ------------------------------------------------------------------------------

/** Refuses writes to a table that has the highest bit of its `marked` byte set. */
function addReadOnlyTables(lua) {
  lua.declare(`(data $readOnly ${READ_ONLY_TEXT} "Attempt to modify a readonly table\\00")`);
  const check = `
    (if (i32.and (i32.load8_u offset=5 (local.get $1)) (i32.const 128))
      (then (call $${C.luaG_runerror} (local.get $0) ${READ_ONLY_TEXT} (i32.const 0))))`;
  lua.prepend(C.luaH_set, check);
  lua.prepend(C.luaH_setnum, check);
}

/**
 * Hashes every byte of a string; the original looks at 32 bytes at most. Up to 256 bytes the hash
 * is Redis's, so tables have the same order. Longer strings are hashed 8 bytes at a time.
 */
function hashWholeStrings(lua) {
  lua.define(`
    (func $hashLongString (param $text i32) (param $length i32) (result i32)
      (local $at i32) (local $hash i64)
      (local.set $hash (i64.extend_i32_u (local.get $length)))
      (local.set $at (i32.sub (local.get $length) (i32.const 8)))
      (loop $words
        (local.set $hash (i64.mul (i64.const 0x9e3779b97f4a7c15) (i64.xor
          (i64.rotl (local.get $hash) (i64.const 29))
          (i64.load (i32.add (local.get $text) (local.get $at))))))
        (br_if $words
          (i32.gt_s (local.tee $at (i32.sub (local.get $at) (i32.const 8))) (i32.const 0))))
      (local.set $hash (i64.mul (i64.const 0x9e3779b97f4a7c15) (i64.xor
        (i64.rotl (local.get $hash) (i64.const 29)) (i64.load (local.get $text)))))
      (i32.wrap_i64 (i64.shr_u (i64.mul (i64.const 0x9e3779b97f4a7c15)
        (i64.xor (local.get $hash) (i64.shr_u (local.get $hash) (i64.const 32)))) (i64.const 32))))`);
  // $1 is the text, $2 its length, $4 the hash, and $5 the number of bytes to skip in each step.
  // Skipping the whole length bypasses the original loop.
  const skipped = `
    (local.tee $5 (if (result i32) ${isOriginal}
      (then (i32.shr_u (local.get $2) (i32.const 5)))
      (else (if (result i32) (i32.le_u (local.get $2) (i32.const 256))
        (then (i32.const 0))
        (else
          (local.set $4 (call $hashLongString (local.get $1) (local.get $2)))
          (local.get $2))))))`;
  const original = /\(local.tee \$5\s+\(i32.shr_u\s+\(local.get \$2\)\s+\(i32.const 5\)\s+\)\s+\)/;
  lua.replace(C.luaS_newlstr, original, () => skipped, 1);
}

/**
 * Converts numbers to integers as Redis does on x86-64, where lua_Integer has 64 bits. Positions in
 * strings keep their size, and every other argument is cut to the 32 bits of an `int`.
 */
function widenIntegers(lua) {
  const fitsIn = (bits) =>
    `(f64.lt (f64.abs (local.get $number)) (f64.const ${2n ** (bits - 1n)}))`;
  lua.define(`
    (func $toLargeInteger (param $number f64) (result i32)
      (if ${isOriginal} (then (return (i32.const -2147483648))))
      (if (result i32) ${fitsIn(64n)}
        (then (i32.wrap_i64 (i64.trunc_f64_s (local.get $number))))
        (else (i32.const 0))))
    (func $checkPosition (param $state i32) (param $index i32) (result i32)
      (local $number f64)
      (local.set $number (call $${C.luaL_checknumber} (local.get $state) (local.get $index)))
      (if ${fitsIn(32n)} (then (return (i32.trunc_f64_s (local.get $number)))))
      (select (i32.const 2147483647) (i32.const -2147483648)
        (i32.and (i32.eqz ${isOriginal})
          (i32.and ${fitsIn(64n)} (f64.gt (local.get $number) (f64.const 0))))))
    (func $optPosition (param $state i32) (param $index i32) (param $default i32) (result i32)
      (if (result i32)
        (i32.gt_s (call $${C.lua_type} (local.get $state) (local.get $index)) (i32.const 0))
        (then (call $checkPosition (local.get $state) (local.get $index)))
        (else (local.get $default))))`);
  const tooLarge = /\(i32.const -2147483648\)/;
  lua.replace(C.lua_tointeger, tooLarge, () => "(call $toLargeInteger (local.get $3))", 1);
  lua.replace(C.str_sub, callOf(C.luaL_checkinteger), "(call $checkPosition\n", 1);
  for (const [name, count] of [
    [C.str_sub, 1],
    [C.str_byte, 2],
    [C.str_find_aux, 1],
  ]) {
    lua.replace(name, callOf(C.luaL_optinteger), "(call $optPosition\n", count);
  }
}

/** CVE-2025-46817: the number of results of unpack() overflows to a negative one. */
function checkUnpackRange(lua) {
  lua.define(`
    (func $checkResults (param $state i32) (param $count i32) (result i32)
      (if (result i32) (i32.gt_s (local.get $count) (i32.const 0))
        (then (call $${C.lua_checkstack} (local.get $state) (local.get $count)))
        (else (i32.const 0))))`);
  lua.replace(C.luaB_unpack, callOf(C.lua_checkstack), "(call $checkResults\n", 1);
}

/** CVE-2014-5461: a call of a vararg function also needs stack space for its fixed parameters. */
function reserveParameters(lua) {
  const maxStackSize = /\(i32.load8_u offset=75\s+\(local.tee \$11[^)]+\)\s+\)\s+\)\s+\)/;
  const withParameters = (size) => `(i32.add ${size} (i32.load8_u offset=73 (local.get $11)))`;
  lua.replace(C.luaD_precall, maxStackSize, withParameters, 1);
}

// ---- Repeatable scripts -------------------------------------------------------------------------

/** Notes when a script observes an address or the state of the garbage collector. */
function noteObservations(lua) {
  lua.prepend(C.luaB_collectgarbage, noteUnrepeatable);
  lua.prepend(C.luaB_gcinfo, noteUnrepeatable);
  lua.define(`
    (func $addressOf (param $state i32) (param $index i32) (result i32)
      ${noteUnrepeatable}
      (call $${C.lua_topointer} (local.get $state) (local.get $index)))`);
  lua.replace(C.luaB_tostring, callOf(C.lua_topointer), "(call $addressOf\n", 1);
  // A table, function or thread as a key is hashed by its address.
  const isObject = `(i32.gt_s (i32.load offset=8 (local.get $2)) ${STRING})`;
  lua.prepend(C.newkey, `(if ${isObject} (then ${noteUnrepeatable}))`);
}

/**
 * The collector marks the key of a removed field as dead, and the field then gets another slot if
 * it is set again. Keeping string keys alive makes the order of a table independent of when the
 * collector runs.
 */
function keepRemovedKeys(lua) {
  lua.define(`
    (func $removeEntry (param $node i32)
      (local $key i32)
      (if (i32.or ${isOriginal} (i32.ne (i32.load offset=24 (local.get $node)) ${STRING}))
        (then (i32.store offset=24 (local.get $node) ${DEAD_KEY}) (return)))
      (local.set $key (i32.load offset=16 (local.get $node)))
      ;; Clearing its two white bits marks a string as reachable.
      (i32.store8 offset=5 (local.get $key)
        (i32.and (i32.load8_u offset=5 (local.get $key)) (i32.const 252))))`);
  const markDead = /\(i32.store offset=24\s+(\(local.get \$\d+\))\s+\(i32.const 11\)\s+\)/;
  lua.replace(C.propagatemark, markDead, (_, node) => `(call $removeEntry ${node})`, 6);
}

// ---- Counting work ------------------------------------------------------------------------------

/** Subtracts from the work that is left until the next report. A unit is about a nanosecond. */
const spend = (work) => `
  (i32.store ${WORK_LEFT} (i32.sub (i32.load ${WORK_LEFT}) ${work}))
  (if (i32.lt_s (i32.load ${WORK_LEFT}) (i32.const 0)) (then (call $reportWork)))`;

/** Estimates the work of one pass through a loop from its size and its calls. */
function workOf(lines) {
  const calls = lines.filter((line) => line.includes("(call")).length;
  return Math.min(1 + Math.floor(lines.length / 40), 4) + 4 * Math.min(calls, 4);
}

/** Counts every repetition of every loop, so that no C function can run for long unnoticed. */
function countWork(lua) {
  lua.declare(`
    (import "ringlet" "reportWork" (func $reportWork))
    (data $workLeft ${WORK_LEFT} "\\ff\\ff\\ff\\7f")`);
  // An aborted script's stack is read for the error message, and that allocates memory. So a script
  // must not be aborted while its stack moves, or inside the allocator.
  const neverAborted = [C.luaD_reallocstack, ...C.allocator];
  // The last three fill a buffer that regularly becomes a string, which is counted.
  const countedByLength = [C.memcpy, C.memcmp, C.luaL_addlstring, C.str_lower, C.str_upper];
  // The interpreter's own two loops are counted by its hook, and the hash loop by its length.
  const uncountedLoops = { [C.luaV_execute]: 2, [C.luaS_newlstr]: 1 };
  for (const name of lua.functionNames.map(Number)) {
    if (neverAborted.includes(name) || countedByLength.includes(name)) continue;
    lua.onRepeat(name, (lines, position) =>
      position < (uncountedLoops[name] ?? 0) ? undefined : spend(`(i32.const ${workOf(lines)})`),
    );
  }
  const ifLong = (shift) => `
    (if (i32.gt_u (local.get $2) (i32.const 64))
      (then ${spend(`(i32.shr_u (local.get $2) (i32.const ${shift}))`)}))`;
  lua.prepend(C.memcpy, ifLong(3));
  lua.prepend(C.memcmp, ifLong(2));
  lua.prepend(C.luaS_newlstr, ifLong(2));
  // An error is a JavaScript exception.
  lua.prepend(C.luaD_throw, spend("(i32.const 4000)"));
}

const [from, to] = process.argv.slice(2);
const original = readFileSync(from);
if (createHash("sha256").update(original).digest("hex") !== ORIGINAL_SHA256) {
  throw new Error(`${from} is not the build of Lua that tools/lua-patches.mjs was written for`);
}
const lua = new WasmText(original);
// First, while the text still has the layout that onRepeat() expects.
countWork(lua);
addReadOnlyTables(lua);
hashWholeStrings(lua);
widenIntegers(lua);
checkUnpackRange(lua);
reserveParameters(lua);
noteObservations(lua);
keepRemovedKeys(lua);
// The host chooses the size of the stack and grows the memory (src/scripts/lua-instance.ts).
lua.setInitialPages(1);
writeFileSync(to, lua.toBytes());
