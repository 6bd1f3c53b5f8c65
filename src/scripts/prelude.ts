/**
 * The Lua code that sets up the globals of scripts and functions, once per Lua instance. It
 * receives the functions of scripts.wasm by name. It returns the globals for scripts, the globals
 * for library functions, and a function that switches library loading mode on or off.
 *
 * A script must not be able to affect other scripts, so every reachable table is read-only (see
 * assembly/scripts/sealed.ts). Log version 1 (`isOriginal`) depends on the order of these tables,
 * and on the number of instructions in the functions that scripts call.
 */
export const PRELUDE = `
local host, version, versionNumber, isOriginal = ...
local base, setmetatable, getmetatable, environment = {}, setmetatable, getmetatable, _G
for name, value in next, environment do base[name] = value end

local protect = host.protect
local locked = setmetatable({}, { __newindex = host.readOnly, __real = {} })
getmetatable(locked).__metatable = locked

-- Returns the table that scripts see. That is a proxy in log version 1.
local function seal(real, proxy)
  if not isOriginal then return protect(real, true) end
  local meta = { __index = real, __newindex = host.readOnly, __real = real, __metatable = locked }
  return setmetatable(proxy or {}, meta), meta
end

local refuseMissing = protect({ __index = host.missingGlobal }, true)

local function strict(real)
  return setmetatable(real, refuseMissing)
end

base.math.random, base.math.randomseed, base.string.format = host.random, host.randomSeed, host.format
local strings = seal(base.string)
if isOriginal then getmetatable("").__metatable = seal({ __index = strings }) else seal(getmetatable("")) end

local bit = {
  arshift = host.bitShiftArithmetic, band = host.bitAnd, bnot = host.bitNot, bor = host.bitOr, bswap = host.bitSwap,
  bxor = host.bitXor, lshift = host.bitShiftLeft, rol = host.bitRotateLeft, ror = host.bitRotateRight,
  rshift = host.bitShiftRight, tobit = host.bitToBit, tohex = host.bitToHex,
}

local function newJson()
  local json = {
    _NAME = "cjson", _VERSION = "2.1.0", null = host.null, encode = host.jsonEncode, decode = host.jsonDecode,
    encode_sparse_array = host.jsonSparse, encode_max_depth = host.jsonDepthOut, decode_max_depth = host.jsonDepthIn,
    encode_number_precision = host.jsonPrecision, encode_keep_buffer = host.jsonKeepBuffer,
    encode_invalid_numbers = host.jsonInvalidOut, decode_invalid_numbers = host.jsonInvalidIn, new = newJson,
  }
  if not isOriginal then json.decode_array_with_array_mt = host.jsonArrayMetatable end
  return json
end

local cmsgpack = {
  _NAME = "cmsgpack", _VERSION = "lua-cmsgpack 0.4.0", _COPYRIGHT = "", _DESCRIPTION = "MessagePack for Lua",
  pack = host.msgpackPack, unpack = host.msgpackUnpack, unpack_one = host.msgpackUnpackOne,
  unpack_limit = host.msgpackUnpackLimit,
}

local struct = { pack = host.structPack, unpack = host.structUnpack, size = host.structSize }

local function load(read, name)
  local parts = {}
  while true do
    local part = read()
    if part == nil or part == "" then break end
    parts[#parts + 1] = part
  end
  return host.loadString(base.table.concat(parts), name or "=(load)")
end

-- A nil result means that the script was suspended: see assembly/scripts/threads.ts.
local call, goOnCalling, errorText = host.protectedCall, host.goOnCalling, host.errorText

local function called(isDone, ...)
  if isDone then return true, ... end
  if isDone == nil then return called(goOnCalling()) end
  return false, errorText(...)
end

local function pcall(...) return called(call(...)) end

local function handled(handler, isDone, ...)
  if isDone then return true, ... end
  if isDone == nil then return handled(handler, goOnCalling()) end
  local _, result = called(call(handler, ...))
  return false, result
end

local function xpcall(body, handler) return handled(handler, call(body)) end

local resumeThread, goOnResuming, create = host.resumeThread, host.goOnResuming, base.coroutine.create

local function resumed(thread, isDone, ...)
  if isDone ~= nil then return isDone, ... end
  return resumed(thread, goOnResuming())
end

local function wrapped(isDone, ...)
  if isDone then return ... end
  base.error((...), 3)
end

base.coroutine.yield = host.yieldThread
function base.coroutine.resume(thread, ...) return resumed(thread, resumeThread(thread, ...)) end
function base.coroutine.wrap(body)
  local thread = create(body)
  return function(...) return wrapped(resumed(thread, resumeThread(thread, ...))) end
end

-- A script may not stop the garbage collector, since that would affect all later scripts.
local function collectgarbage(option, argument)
  if option == "count" or option == "step" or option == "collect" or option == nil then
    return base.collectgarbage(option, argument)
  end
  return 0
end

local function globals(shown, redis)
  local real = strict({
    _G = shown, _VERSION = base._VERSION, assert = base.assert, collectgarbage = collectgarbage, error = base.error,
    gcinfo = base.gcinfo, getmetatable = getmetatable, ipairs = base.ipairs, load = load, loadstring = host.loadString,
    next = base.next, pairs = host.pairs, pcall = pcall, rawequal = base.rawequal, rawget = host.rawGet,
    rawset = host.rawSet, select = base.select, setmetatable = host.setMetatable, tonumber = host.toNumber,
    tostring = base.tostring, type = base.type, unpack = base.unpack, xpcall = xpcall,
    bit = seal(bit), cjson = seal(newJson()), cmsgpack = seal(cmsgpack), coroutine = seal(base.coroutine),
    math = seal(base.math), os = seal({ clock = host.clockSeconds }), redis = redis, server = redis, string = strings,
    struct = seal(struct), table = seal(base.table),
  })
  if isOriginal then
    seal(real, shown)
    return real
  end
  for name, value in base.next, real do shown[name] = value end
  return seal(strict(shown))
end

local function forLoading()
  return {
    LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
    REDIS_VERSION = version, REDIS_VERSION_NUM = versionNumber, log = host.logLine,
  }
end

local function forRunning()
  local redis = forLoading()
  redis.REPL_NONE, redis.REPL_AOF, redis.REPL_SLAVE, redis.REPL_REPLICA, redis.REPL_ALL = 0, 1, 2, 2, 3
  redis.call, redis.pcall, redis.acl_check_cmd = host.redisCall, host.redisPcall, host.mayRunCommand
  redis.error_reply, redis.status_reply, redis.sha1hex = host.errorReply, host.statusReply, host.sha1Hex
  redis.setresp, redis.set_repl = host.setProtocol, host.setReplication
  return redis
end

local function fail(text)
  base.error({ err = "ERR " .. text }, 0)
end

local function flagsOf(flags)
  if base.type(flags) ~= "table" then
    fail("flags argument to redis.register_function must be a table representing function flags")
  end
  local known = {
    ["no-writes"] = true, ["allow-oom"] = true, ["allow-stale"] = true, ["no-cluster"] = true,
    ["allow-cross-slot-keys"] = true,
  }
  for _, flag in base.ipairs(flags) do if not known[flag] then fail("unknown flag given") end end
  return base.table.concat(flags, ",")
end

local function register_function(...)
  local count, name, callback = base.select("#", ...), ...
  local flags, description = "", nil
  if count == 1 then
    if base.type(name) ~= "table" then
      fail("calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).")
    end
    local given = name
    name, callback = nil, nil
    for key, value in base.next, given do
      if key == "function_name" then
        if base.type(value) ~= "string" and base.type(value) ~= "number" then
          fail("function_name argument given to redis.register_function must be a string")
        end
        name = base.tostring(value)
      elseif key == "description" then
        if base.type(value) ~= "string" and base.type(value) ~= "number" then
          fail("description argument given to redis.register_function must be a string")
        end
        description = base.tostring(value)
      elseif key == "callback" then
        if base.type(value) ~= "function" then
          fail("callback argument given to redis.register_function must be a function")
        end
        callback = value
      elseif key == "flags" then
        flags = flagsOf(value)
      else
        fail("unknown argument given to redis.register_function")
      end
    end
    if name == nil then fail("redis.register_function must get a function name argument") end
    if callback == nil then fail("redis.register_function must get a callback argument") end
  elseif count == 2 then
    if base.type(name) ~= "string" and base.type(name) ~= "number" then
      fail("first argument to redis.register_function must be a string")
    end
    if base.type(callback) ~= "function" then
      fail("second argument to redis.register_function must be a function")
    end
    name = base.tostring(name)
  else
    fail("wrong number of arguments to redis.register_function")
  end
  local reason = host.register(name, callback, flags .. "\\0" .. (description and "+" .. description or "-"))
  if reason then fail(reason) end
end

local redis = forRunning()
redis.replicate_commands, redis.breakpoint, redis.debug = host.returnTrue, host.returnFalse, host.returnNothing

for name in base.next, base do environment[name] = nil end
local ofScripts = globals(environment, (seal(redis)))

local loading, running = strict(forLoading()), forRunning()
loading.register_function = register_function
local ofFunctions = {}
local functionRedis, proxyMeta = seal(isOriginal and running or {})
globals(ofFunctions, functionRedis)

-- A library may keep a reference to the table, so its contents change rather than the global.
local function setLoading(isLoading)
  local contents = isLoading and loading or running
  if isOriginal then
    proxyMeta.__index, proxyMeta.__real = contents, contents
    return
  end
  protect(functionRedis, false)
  for name in base.next, functionRedis do functionRedis[name] = nil end
  for name, value in base.next, contents do functionRedis[name] = value end
  seal(setmetatable(functionRedis, getmetatable(contents)))
end

return ofScripts, ofFunctions, setLoading
`;
