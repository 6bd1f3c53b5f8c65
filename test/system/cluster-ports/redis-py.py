"""The steps of clients.ts for the Cluster client of redis-py."""
import json
import logging
import sys

from redis.cluster import ClusterNode, RedisCluster

logging.disable()
sys.unraisablehook = lambda _: None
options = json.loads(sys.argv[1])
tls = {"ssl": True, "ssl_ca_certs": options["ca"]} if "ca" in options else {}


def connect():
    nodes = [ClusterNode(options["host"], port) for port in options["ports"]]
    return RedisCluster(startup_nodes=nodes, decode_responses=True, **tls)


client = connect()
steps = {
    "write": lambda: [client.set(key, 1) for key in options["keys"]],
    "count": lambda: client.dbsize(target_nodes=RedisCluster.PRIMARIES),
    "scan": lambda: list(client.scan_iter()),
    "load": lambda: client.function_load(options["library"]),
    "unload": lambda: client.function_delete("shop"),
    "flush": lambda: client.flushall(),
}
for line in sys.stdin:
    try:
        print(json.dumps({"result": steps[line.strip()]()}), flush=True)
    except Exception as error:
        print(json.dumps({"error": repr(error)}), flush=True)
        # redis-py 4.3 cannot refresh its slots while its first node is down, also with Valkey.
        client = connect()
