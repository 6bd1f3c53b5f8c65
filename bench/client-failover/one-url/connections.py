"""Runs commands through redis-py for connections.ts. Each line of input and output is JSON."""

import json
import os
import sys
import threading

import redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry

output = threading.Lock()


def connect(route, settings):
    settings = dict(settings, decode_responses=True)
    retry = settings["retry"]
    settings["retry"] = Retry(ConstantBackoff(retry["backoff"]), retry["retries"])
    errors = [redis.ConnectionError, redis.TimeoutError]
    if "url" in route:
        return redis.Redis.from_url(route["url"], retry_on_error=errors + [OSError], **settings)
    password = route.get("password")
    settings["sentinel_kwargs"] = dict(settings["sentinel_kwargs"], password=password)
    sentinels = [(one["host"], one["port"]) for one in route["sentinels"]]
    sentinel = redis.Sentinel(sentinels, password=password, retry_on_error=errors, **settings)
    return sentinel.master_for(route["name"])


def run(client, request):
    try:
        result = {"reply": client.execute_command(*request["args"])}
    except Exception as error:
        result = {"error": f"{type(error).__name__}: {error}"}
    with output:
        print(json.dumps({"id": request["id"], **result}), flush=True)


def main():
    route, settings = map(json.loads, sys.argv[1:])
    clients = {}
    for request in map(json.loads, sys.stdin):
        if request["id"] not in clients:
            clients[request["id"]] = connect(route, settings)
        threading.Thread(target=run, args=(clients[request["id"]], request)).start()
    # Threads that still wait for a reply must not keep the process alive.
    os._exit(0)


main()
