/**
 * An instance of Lua 5.1 with Redis's extensions. Lua is a WebAssembly module compiled from C with
 * Emscripten. scripts.wasm (assembly/scripts/) shares its memory and calls its C API. This file
 * instantiates both modules and provides their imports.
 */

import { LUA_INDEX } from "../base/layouts/scripts.ts";
import { KernelMemory } from "../store/kernel/memory.ts";
import type { IsolateLimits } from "./isolate-limits.ts";
import { PRELUDE } from "./prelude.ts";

export interface LuaModules {
  /** The Lua interpreter. */
  readonly lua: WebAssembly.Module;
  /** scripts.wasm, which implements Redis's extensions. */
  readonly scripts: WebAssembly.Module;
}

/** The Lua exports that the host calls directly. */
interface LuaExports {
  readonly memory: WebAssembly.Memory;
  readonly __indirect_function_table: WebAssembly.Table;
  __wasm_call_ctors(): void;
  emscripten_stack_init(): void;
  emscripten_stack_get_end(): number;
  stackSave(): number;
  stackRestore(at: number): void;
  setThrew(value: number, code: number): void;
  malloc(bytes: number): number;
  lua_newstate(allocate: number, data: number): number;
  lua_createtable(state: number, items: number, fields: number): void;
  lua_getfield(state: number, index: number, name: number): void;
  lua_setfield(state: number, index: number, name: number): void;
  lua_pushboolean(state: number, value: number): void;
  lua_pushcclosure(state: number, at: number, values: number): void;
  lua_pushlightuserdata(state: number, address: number): void;
  lua_pushlstring(state: number, text: number, length: number): void;
  lua_pushnumber(state: number, value: number): void;
  lua_call(state: number, args: number, results: number): void;
  lua_gc(state: number, what: number, data: number): number;
  luaL_loadbuffer(state: number, text: number, length: number, name: number): number;
  luaL_ref(state: number, index: number): number;
  luaopen_base(state: number): number;
  luaopen_table(state: number): number;
  luaopen_string(state: number): number;
  luaopen_math(state: number): number;
}

/** The exports of scripts.wasm that the host calls. Its other exports are called by Lua. */
export interface ScriptExports {
  allocate(data: number, address: number, before: number, wanted: number): number;
  hook(state: number, record: number): void;
  reportWork(): void;
  setOriginal(isOriginal: number): void;
  takeUnrepeatable(): number;
  limitMemory(bytes: number): void;
  usedMemory(): number;
  limitBuffers(bytes: number): void;
  begin(state: number, hook: number, next: number, format: number): void;
  setGlobals(forScripts: number, forLibraries: number, setLoading: number): void;
  setTarget(address: number, bytes: number): void;
  setArea(address: number, bytes: number): void;
  changeCalls(rights: number): void;
  wroteItself(): number;
  beginWrites(records: boolean): void;
  clearWrites(): void;
  noteWrite(count: number, request: number): void;
  writesAt(): number;
  writesLength(): number;
  requestRoom(bytes: number): number;
  replyRoom(bytes: number): number;
  textAt(): number;
  textLength(): number;
  compile(code: number, length: number, isLibrary: number): number;
  forget(reference: number): void;
  start(
    reference: number,
    pairs: number,
    count: number,
    moved: number,
    keys: number,
    way: number,
    rights: number,
  ): number;
  goOn(args: number): number;
  putResult(client3: number, script3: number): void;
  putFailure(): void;
  putPlace(): void;
  drop(): void;
  end(): void;
  sha1(text: number, length: number): number;
  seedRandom(seed: number): void;
  resetJson(): void;
}

/** The host functions that scripts.wasm imports. Addresses refer to Lua's memory. */
export interface LuaHost {
  runCommand(count: number, request: number, bytes: number): number;
  placeRequest(bytes: number): number;
  mayRun(count: number, request: number, bytes: number): number;
  factsOf(count: number, request: number, bytes: number): number;
  takeLarge(): number;
  commandWork(count: number, request: number, bytes: number): number;
  addWork(work: number): boolean;
  checkScript(instructions: number, work: number, canBeSuspended: number): boolean;
  flushWrites(): void;
  writeNumber(value: number, digits: number, to: number): number;
  readNumber(text: number, length: number): number;
  log(level: number, text: number, length: number): void;
  chooseProtocol(version: number): void;
  clock(): number;
  register(
    name: number,
    length: number,
    reference: number,
    facts: number,
    factsLength: number,
  ): number;
}

/** The exports of scripts.wasm that are passed to the prelude by name. */
const FUNCTIONS = [
  "redisCall",
  "redisPcall",
  "mayRunCommand",
  "errorReply",
  "statusReply",
  "sha1Hex",
  "logLine",

  "setProtocol",
  "setReplication",
  "returnTrue",
  "returnFalse",
  "returnNothing",
  "clockSeconds",
  "register",
  "loadString",
  "missingGlobal",
  "pairs",
  "rawGet",
  "rawSet",
  "errorText",
  "protectedCall",
  "goOnCalling",
  "resumeThread",
  "goOnResuming",
  "yieldThread",
  "readOnly",
  "setMetatable",
  "random",
  "randomSeed",
  "jsonEncode",
  "jsonDecode",
  "jsonSparse",
  "jsonDepthIn",
  "jsonDepthOut",
  "jsonInvalidIn",
  "jsonInvalidOut",
  "jsonKeepBuffer",
  "jsonPrecision",
  "msgpackPack",
  "msgpackUnpack",
  "msgpackUnpackOne",
  "msgpackUnpackLimit",
  "structPack",
  "structSize",
  "structUnpack",
  "bitAnd",
  "bitNot",
  "bitOr",
  "bitRotateLeft",
  "bitRotateRight",
  "bitShiftArithmetic",
  "bitShiftLeft",
  "bitShiftRight",
  "bitSwap",
  "bitToBit",
  "bitToHex",
  "bitXor",
  "format",
  "toNumber",
  "protect",
  "jsonArrayMetatable",
];

/** The exception that implements longjmp(), which Lua uses to unwind C functions. */
const LONG_JUMP = Object.freeze({ name: "longjmp" });

/**
 * Thrown when Lua exits after an unprotected error, usually because it ran out of memory. The
 * instance is unusable afterwards.
 */
export class LuaEnded extends Error {}

const PAGE_BYTES = 65536;
/** The option codes of lua_gc(). */
const GC = { collect: 2 } as const;
/** The address of the constants of scripts.wasm, in the part of Lua's C stack that is used last. */
const CONSTANTS_AT = 32768;

/** The address of the word that holds the end of the C heap. The heap starts after the stack. */
const HEAP_END_AT = 26556;
/**
 * The end of the C stack in an isolate, in place of 4 MiB. Lua allows 225 nested C calls and syntax
 * levels together, and none of them takes more than 2 KiB.
 */
const SMALL_STACK_END = 10 * PAGE_BYTES;
/** The initial size of the linear memory, with the usual stack and with the small stack. */
const FIRST_PAGES = { usual: 256, small: 14 } as const;
/** The version that scripts see in log version 1, where every member runs them and must agree. */
const ORIGINAL_REDIS_VERSION = "7.2.4";

export interface LuaOptions {
  /** The kernel exports that scripts.wasm calls directly (see assembly/kernel/run.ts). */
  readonly kernel: object;
  /** The memory limit for all scripts together, in bytes. */
  readonly maxBytes: number;
  /** The Redis version that scripts see. */
  readonly redisVersion: string;
  /** True if Lua must behave as in log version 1, without the fixes that scripts can observe. */
  readonly isOriginal: boolean;
  readonly ofIsolate?: IsolateLimits | undefined;
}

export class LuaInstance {
  readonly scripts: ScriptExports;
  readonly memory: KernelMemory;
  readonly isOriginal: boolean;
  readonly #lua: LuaExports;
  readonly #maxPages: number;
  readonly #ofIsolate: IsolateLimits | undefined;
  #state = 0;
  /** Set when the memory could not grow because of the isolate's budget. */
  isOverBudget = false;

  constructor(modules: LuaModules, host: LuaHost, options: LuaOptions) {
    this.#maxPages = Math.ceil((options.maxBytes * 1.25) / PAGE_BYTES) + FIXED_PAGES;
    const lua = new WebAssembly.Instance(modules.lua, this.#imports(modules.lua))
      .exports as unknown as LuaExports;
    this.#lua = lua;
    this.#ofIsolate = options.ofIsolate;
    const firstPages = options.ofIsolate ? FIRST_PAGES.small : FIRST_PAGES.usual;
    lua.memory.grow(firstPages - this.linearBytes / PAGE_BYTES);
    this.memory = new KernelMemory(lua.memory);
    lua.emscripten_stack_init();
    const heapEnd = this.memory.data.getUint32(HEAP_END_AT, true);
    if (lua.emscripten_stack_get_end() > CONSTANTS_AT || heapEnd !== lua.stackSave()) {
      throw new Error("this build of Lua has an unexpected memory layout");
    }
    if (options.ofIsolate !== undefined) {
      lua.stackRestore(SMALL_STACK_END);
      this.memory.data.setUint32(HEAP_END_AT, SMALL_STACK_END, true);
    }
    lua.__wasm_call_ctors();
    const { kernel } = options;
    const imports = { env: { memory: lua.memory }, lua, host, kernel };
    const { exports } = new WebAssembly.Instance(
      modules.scripts,
      imports as unknown as WebAssembly.Imports,
    );
    this.scripts = exports as unknown as ScriptExports;
    this.isOriginal = options.isOriginal;
    this.scripts.setOriginal(options.isOriginal ? 1 : 0);
    this.scripts.limitMemory(options.maxBytes);
    this.scripts.limitBuffers(options.maxBytes);
    const redisVersion = options.isOriginal ? ORIGINAL_REDIS_VERSION : options.redisVersion;
    this.#begin(exports as Readonly<Record<string, unknown>>, redisVersion);
  }

  /** The size of Lua's linear memory, in bytes. */
  get linearBytes(): number {
    return this.#lua.memory.buffer.byteLength;
  }

  /** Runs a full garbage collection. */
  collect(): void {
    this.#lua.lua_gc(this.#state, GC.collect, 0);
  }

  #begin(exports: Readonly<Record<string, unknown>>, redisVersion: string): void {
    const lua = this.#lua;
    const table = lua.__indirect_function_table;
    const place = (fn: unknown): number => {
      const at = table.grow(1);
      table.set(at, fn);
      return at;
    };
    const state = lua.lua_newstate(place(exports.allocate), 0);
    if (state === 0) throw new LuaEnded("there is no memory for Lua");
    this.#state = state;
    for (const open of [
      lua.luaopen_base,
      lua.luaopen_table,
      lua.luaopen_string,
      lua.luaopen_math,
    ]) {
      lua.lua_pushcclosure(state, place(open), 0);
      lua.lua_call(state, 0, 0);
    }
    const text = this.#writeText(`=ringlet\0next\0null\0string\0format\0${PRELUDE}`);
    const [name, next, nil, strings, format, code] = [0, 9, 14, 19, 26, 33].map(
      (offset) => text + offset,
    ) as [number, number, number, number, number, number];
    const refer = (field: number, table: number) => {
      lua.lua_getfield(state, table, field);
      return lua.luaL_ref(state, LUA_INDEX.registry);
    };
    const nextAt = refer(next, LUA_INDEX.globals);
    lua.lua_getfield(state, LUA_INDEX.globals, strings);
    this.scripts.begin(state, place(exports.hook), nextAt, refer(format, -1));
    lua.luaL_loadbuffer(state, code, PRELUDE.length, name);
    lua.lua_createtable(state, 0, FUNCTIONS.length + 1);
    for (const each of FUNCTIONS) {
      lua.lua_pushcclosure(state, place(exports[each]), 0);
      lua.lua_setfield(state, -2, this.#writeText(`${each}\0`));
    }
    lua.lua_pushlightuserdata(state, 0);
    lua.lua_setfield(state, -2, nil);
    lua.lua_pushlstring(state, this.#writeText(redisVersion), redisVersion.length);
    const [major = 0, minor = 0, patch = 0] = redisVersion.split(".").map(Number);
    lua.lua_pushnumber(state, (major << 16) | (minor << 8) | patch);
    lua.lua_pushboolean(state, this.isOriginal ? 1 : 0);
    lua.lua_call(state, 4, 3);
    const [setLoading, forLibraries, forScripts] = [0, 0, 0].map(() =>
      lua.luaL_ref(state, LUA_INDEX.registry),
    ) as [number, number, number];
    this.scripts.setGlobals(forScripts, forLibraries, setLoading);
  }

  /** Copies ASCII text into Lua's memory and returns its address. The text is never freed. */
  #writeText(text: string): number {
    const at = this.#lua.malloc(text.length);
    const { bytes } = this.memory;
    for (let i = 0; i < text.length; i++) bytes[at + i] = text.charCodeAt(i);
    return at;
  }

  /**
   * Provides the imports of an Emscripten program. Without its io and os libraries Lua calls only a
   * few of them, so the rest are stubs.
   */
  #imports(module: WebAssembly.Module): WebAssembly.Imports {
    const functions: ((state: number, data: number) => void)[] = [];
    const known: Readonly<Record<string, (...args: number[]) => number | undefined>> = {
      reportWork: () => {
        this.scripts.reportWork();
        return undefined;
      },
      exit: () => {
        throw new LuaEnded("Lua has ended");
      },
      // Calls a function that may longjmp(), which is how Lua raises errors.
      invoke_vii: (index, state, data) => {
        const lua = this.#lua;
        const stack = lua.stackSave();
        try {
          let called = functions[index!];
          if (called === undefined) {
            called = lua.__indirect_function_table.get(index!) as (typeof functions)[number];
            functions[index!] = called;
          }
          called(state!, data!);
        } catch (error) {
          if (error !== LONG_JUMP) throw error;
          lua.stackRestore(stack);
          lua.setThrew(1, 0);
        }
        return undefined;
      },
      _emscripten_throw_longjmp: () => {
        throw LONG_JUMP;
      },
      emscripten_memcpy_js: (to, from, length) => {
        this.memory.bytes.copyWithin(to!, from!, from! + length!);
        return undefined;
      },
      emscripten_resize_heap: (bytes) => this.#grow(bytes! >>> 0),
    };
    const imports: Record<string, Record<string, (...args: number[]) => number | undefined>> = {};
    for (const { module: from, name } of WebAssembly.Module.imports(module)) {
      imports[from] ??= {};
      imports[from][name] = known[name] ?? (() => 0);
    }
    return imports;
  }

  #grow(bytes: number): number {
    const { memory } = this.#lua;
    const wanted = Math.ceil(bytes / PAGE_BYTES);
    const present = memory.buffer.byteLength / PAGE_BYTES;
    if (wanted > this.#maxPages) return 0;
    const budget = this.#ofIsolate?.interpreterBudget() ?? Number.POSITIVE_INFINITY;
    const budgetPages = Math.floor(budget / PAGE_BYTES);
    this.isOverBudget = wanted > budgetPages;
    if (this.isOverBudget) return 0;
    // Grow by an extra 25%, so that growing is infrequent.
    const pages = Math.min(this.#maxPages, budgetPages, Math.ceil(wanted * 1.25)) - present;
    try {
      memory.grow(pages);
    } catch {
      return 0;
    }
    this.#ofIsolate?.resized();
    return 1;
  }
}

/** The pages for Lua's constants, stack and initial state. */
const FIXED_PAGES = 80;
