"""Uses a cluster through redis-py's RedisCluster, and prints what it sees as JSON."""
import json
import sys

from redis.cluster import RedisCluster

client = RedisCluster(host="127.0.0.1", port=int(sys.argv[1]), decode_responses=True)
masters = RedisCluster.PRIMARIES
exists = client.register_script("return redis.call('EXISTS', KEYS[1])")
for name in "abc":
    with client.lock(name, timeout=60):
        assert exists(keys=[name]) == 1
print(json.dumps({
    "masters": len(client.get_primaries()),
    "size": client.dbsize(target_nodes=masters),
    "keys": sorted(client.keys(target_nodes=masters)),
    "scanned": sorted(client.scan_iter(count=7)),
}))
