"""redis-py in cluster mode with its default settings, for harness/cluster-clients/libraries.ts.

Arguments: the ports of nodes. Each line of input is a call in JSON, and gets one line of output.
"""
import json
import logging
import sys
import warnings
from collections.abc import Iterator
from itertools import islice

import redis
from redis.cluster import ClusterNode, RedisCluster

logging.disable(logging.CRITICAL)
warnings.simplefilter('ignore', DeprecationWarning)
# redis-py 4.3 raises errors in destructors after it has failed to load the slots.
sys.unraisablehook = lambda _: None
client: RedisCluster
scanned: Iterator[bytes]


def connect(reads_replicas: bool = False) -> None:
    global client
    nodes = [ClusterNode('127.0.0.1', int(port)) for port in sys.argv[1:]]
    client = RedisCluster(startup_nodes=nodes, read_from_replicas=reads_replicas)


def push_one(key: str, value: str) -> None:
    client.rpush(key, value)


def read(key: str) -> list[str]:
    return [value.decode() for value in client.lrange(key, 0, -1)]


def push(key: str, values: list[str]) -> None:
    with client.pipeline() as pipeline:
        for value in values:
            pipeline.rpush(key, value)
        try:
            pipeline.execute()
        except redis.ConnectionError:
            # A pipeline of redis-py 4.3 calls a dead master for ever, with Redis too.
            if redis.VERSION < (4, 4):
                connect()
            raise


def begin_scan(pattern: str) -> None:
    global scanned
    scanned = client.scan_iter(match=pattern)


def next_keys() -> list[str]:
    return [key.decode() for key in islice(scanned, 10)]


CALLS = {call.__name__: call for call in (connect, push_one, read, push, begin_scan, next_keys)}
for line in sys.stdin:
    name, *args = json.loads(line)
    try:
        answer = {'result': CALLS[name](*args)}
    except Exception as error:
        answer = {'error': f'{type(error).__name__}: {error}'}
    print(json.dumps(answer), flush=True)
