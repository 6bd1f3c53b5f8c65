// What the scripts of a server have to do more where it is full (maxmemory): a write of another
// member comes in where it takes no more than what is there, so that a full ring can be emptied,
// and none grows beyond its limit.

/**
 * In front of a script that writes: a full server runs it. What it adds is less than what it, or
 * the command before it, removes.
 */
export const AT_FULL = "#!lua flags=allow-oom\n";

/** What an item takes beside its bytes, about. */
const ITEM_BYTES = 16;

/** About what values take, the same however a server keeps them. */
export const WEIGHT_OF = `
local ITEMS = {
  list = function(key) return redis.call('LRANGE', key, 0, -1) end,
  set = function(key) return redis.call('SMEMBERS', key) end,
  zset = function(key) return redis.call('ZRANGE', key, 0, -1) end,
  hash = function(key) return redis.call('HGETALL', key) end,
}

local function weightOf(key)
  local type = redis.call('TYPE', key).ok
  if type == 'none' then return 0 end
  if type == 'string' then return redis.call('STRLEN', key) end
  if not ITEMS[type] then return #redis.call('DUMP', key) end
  local weight = 0
  for _, item in ipairs(ITEMS[type](key)) do weight = weight + #item + ${ITEM_BYTES} end
  return weight
end
`;

/**
 * Where a write of another member (see APPLY) is about to be put in the place of what is older:
 * refuses it where it weighs more, beside ARGV[9], the weight of what has gone with the same write.
 * `database`: where nothing of clients is.
 */
export const requireFit = (database: number): string => `
local weight = 0
if ARGV[6] == 's' then weight = #ARGV[8] end
if ARGV[6] == 'd' then
  redis.call('SELECT', ${database})
  redis.call('RESTORE', 'weighed', 0, ARGV[8], 'REPLACE')
  weight = weightOf('weighed')
  redis.call('UNLINK', 'weighed')
  redis.call('SELECT', 0)
end
if weight > weightOf(key) + tonumber(ARGV[9]) then
  return redis.error_reply("OOM command not allowed when used memory > 'maxmemory'.")
end
`;

/** KEYS: keys. Answers their weight together. */
export const WEIGH = `${WEIGHT_OF}
local weight = 0
for _, key in ipairs(KEYS) do weight = weight + weightOf(key) end
return {weight}
`;
